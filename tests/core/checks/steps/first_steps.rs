//! The steps for a finding fit what happened: a wrong one can delete the last copy of the data.

use crate::checks::timeline::Timeline;
use common::captures;
use common::recommended_commands::CHANGING;
use common::scenario::{self, Analyzer, CheckedPoll, analyze, analyze_second};
use common::simulated_cluster::{Cluster, Link, Server};
use rce_cluster::model::cluster_nodes::FailureFlag;
use rce_diagnosis::advice::find_steps;

fn healthy() -> Cluster {
    Cluster::healthy(3, 1)
}

fn with_keys(cluster: Cluster, name: &str, keys: u64) -> Cluster {
    cluster.info(name, "db0", &format!("keys={keys},expires=0,avg_ttl=0"))
}

/// The texts of the steps for the one finding of a check.
fn steps(checked: &CheckedPoll, code: &str) -> Vec<String> {
    scenario::steps(checked, code).into_iter().map(|step| step.text).collect()
}

/// The first primary fails, and no replica takes over.
fn fail_primary(cluster: Cluster) -> Cluster {
    cluster.kill("m1").seen_by_all("m1", FailureFlag::Fail).link("r1", Link::Down { seconds: 20 })
}

/// Compares the situation and the changing commands of the one finding of a check. An expected command may name its node
/// before the first word in capitals.
fn assert_situation(checked: &CheckedPoll, code: &str, situation: &str, commands: &[&str]) {
    let finding = checked.finding(code);
    assert_eq!(finding.situation, situation, "{finding:#?}");

    let mut printed = scenario::commands(checked, code);
    printed.retain(|line| CHANGING.iter().any(|words| line.contains(words)));
    assert_eq!(printed.len(), commands.len(), "{printed:#?}");

    for (line, expected) in printed.iter().zip(commands) {
        let end_of_node = expected.find(char::is_uppercase).filter(|at| *at > 9).unwrap_or(0);
        let (node, words) = expected.split_at(end_of_node);
        assert!(line.contains(node), "{expected} is not {line}");
        assert!(line.contains(words), "{expected} is not {line}");
    }
}

/// `CheckedPoll::firing` fails for a finding without steps.
#[test]
fn every_finding_in_a_recorded_state_has_steps() {
    let mut firing = 0;
    for state in captures::states() {
        let replies: Vec<_> = state.nodes().into_iter().map(|(_, replies)| replies).collect();
        firing += Analyzer::new().replies(&replies).firing().len();
    }

    assert!(firing > 100, "{firing}");
}

#[test]
fn unassigned_slots_are_given_back_to_the_node_that_has_their_keys() {
    let lost = healthy().unassign(400..=401).key_count("m1", 400, 40).key_count("m1", 401, 1);
    let add = "repair assign 400-401 --to 10.0.0.1:6379";
    assert_situation(&analyze(&lost), "slots_uncovered", "former_owner_has_the_keys", &[add]);

    let contested = analyze(&lost.key_count("m2", 401, 1));
    let add = "repair assign 400 --to 10.0.0.1:6379";
    assert_situation(&contested, "slots_uncovered", "former_owner_has_the_keys", &[add]);

    let without_keys = analyze(&healthy().unassign(400..=401));
    assert_eq!(without_keys.finding("slots_uncovered").situation, "no_node_has_keys");

    // CLUSTER DELSLOTS on the owner alone: peers still name it.
    let cluster = healthy().told("m1", "m1", |row| row.slots = Default::default()).key_count("m1", 7, 1);
    let add = "repair assign 0-5460 --to 10.0.0.1:6379";
    assert_situation(&analyze(&cluster), "slots_uncovered", "former_owner_has_the_keys", &[add]);
}

#[test]
fn unassigned_slots_are_not_given_to_the_smallest_primary_if_servers_hide_keys() {
    let servers =
        healthy().server(Server::Redis84).cluster_info("m1", "cluster_slot_migration_active_tasks", "0");

    let lost = servers.clone().unassign(400..=401);
    let add = "repair assign 400-401 --seed";
    assert_situation(&analyze(&lost), "slots_uncovered", "servers_hide_their_keys", &[add]);

    // The exporter has seen the former owner.
    let add = "repair assign 400-401 --to 10.0.0.1:6379";
    let mut timeline = Timeline::new();
    timeline.poll(&servers, 1);
    assert_situation(&timeline.poll(&lost, 2), "slots_uncovered", "servers_hide_their_keys", &[add]);
}

#[test]
fn replica_with_the_keys_is_promoted_before_a_failed_owner_is_started() {
    let promote = "repair promote 10.0.0.4:6379 --replaces 10.0.0.1:6379 --yes";
    let before = with_keys(with_keys(healthy(), "m1", 1000), "r1", 1000);

    let checked = analyze(&fail_primary(before.clone()));

    assert_situation(&checked, "slots_uncovered", "replica_has_the_keys", &[promote]);
    assert!(steps(&checked, "slots_uncovered")[1].starts_with("Copy the data directory of `10.0.0.1:6379`"));
    assert!(steps(&checked, "slots_uncovered")[2].starts_with("Start `10.0.0.1:6379`"));

    let emptied = analyze(&fail_primary(with_keys(before.clone(), "r1", 0)));
    assert_eq!(emptied.finding("slots_uncovered").situation, "owner_has_the_keys");
    assert!(scenario::commands(&emptied, "slots_uncovered").iter().all(|line| !line.contains("promote")));

    // What the owner saved to disk is known from earlier polls.
    let old_link = |cluster: Cluster| cluster.link("r1", Link::Down { seconds: 4000 });
    // The settings `appendonly` and `save` of the owner, and the situation.
    for (aof, save, situation) in [
        ("yes", "", "owner_has_the_keys"),
        ("no", "3600 1", "replica_has_old_keys"),
        ("no", "", "replica_has_old_keys"),
    ] {
        let saving = before.clone().setting("m1", "appendonly", aof).setting("m1", "save", save);
        let saving = saving.info("m1", "aof_enabled", if aof == "yes" { "1" } else { "0" });
        let checked = analyze_second(&saving, &old_link(fail_primary(saving.clone())));
        assert_eq!(checked.finding("slots_uncovered").situation, situation, "{aof} {save}");
    }
}

#[test]
fn only_one_finding_about_a_shard_has_steps() {
    let checked = analyze(&fail_primary(with_keys(healthy(), "r1", 1000)));

    assert!(checked.firing().contains(&"node_failed"));

    for open in checked.0.problems.list_findings() {
        let code = open.result.check.code;
        let expected = if code == "slots_uncovered" { None } else { Some("slots_uncovered") };
        assert_eq!(checked.preceding_check(open), expected, "{code}");
    }
}

/// Starting the failed replica would delete the last copy of the keys, whatever `node_failed` recommends otherwise.
#[test]
fn nothing_recommends_to_start_a_node_that_may_have_the_last_copy() {
    let before = with_keys(with_keys(healthy(), "m1", 1000), "r1", 1000)
        .kill("r1")
        .seen_by_all("r1", FailureFlag::Fail);
    let emptied = with_keys(before.clone(), "m1", 0);
    let emptied = emptied.info("m1", "run_id", "restarted").info("m1", "uptime_in_seconds", "2");

    let checked = analyze_second(&before, &emptied);

    assert_eq!(checked.finding("data_lost").situation, "silent_replica_may_have_the_keys");

    assert_eq!(checked.preceding_check(checked.open_finding("node_failed")), Some("data_lost"));
}

#[test]
fn no_finding_heals_a_split_brain_before_its_losing_side_is_saved() {
    let partitioned = Cluster::healthy(5, 1).split(&["m1", "m2", "r2"]);
    let split = partitioned.clone().claims("r1", 0..=3276);

    for (cluster, code) in [(partitioned, "slots_uncovered"), (split, "split_brain")] {
        let checked = analyze(&cluster);

        let result = checked.0.problems.find_result(code).unwrap();
        let steps = find_steps(result, &result.state.findings()[0], &checked.0.view);
        let starts = [
            "Set `cluster-require-full-coverage` to `no`",
            "Save the keys of `10.0.0.1:6379`",
            "Repair the network",
        ];
        let find = |start| steps.iter().position(|step| step.text.starts_with(start));
        let order = starts.map(|start| find(start).unwrap_or_else(|| panic!("{steps:#?}")));
        assert_eq!(order[0], 0, "{steps:#?}");
        assert!(order.is_sorted(), "{steps:#?}");
        assert!(checked.findings("slots_uncovered").iter().all(|finding| finding.group.is_some()));
    }
}

#[test]
fn lost_links_of_a_failed_node_are_no_findings_about_its_peers() {
    let mut cluster = healthy().seen_by_all("m1", FailureFlag::Fail);
    for peer in ["m2", "m3", "r1", "r2", "r3"] {
        cluster = cluster.told("m1", peer, |row| row.link_up = false);
    }

    let checked = analyze_second(&cluster, &cluster);

    assert_eq!(*checked.finding("node_suspected").subject.nodes[0], cluster.address("m1").to_string());
}

#[test]
fn connection_of_a_running_owner_is_restored_first() {
    let checked = analyze(&healthy().split(&["m1", "r1"]));
    assert_eq!(checked.finding("slots_uncovered").situation, "owner_is_cut_off");
}

#[test]
fn failed_atomic_migration_is_started_again() {
    for (server, node, start) in [
        (Server::Valkey9, "10.0.0.1", "CLUSTER MIGRATESLOTS SLOTSRANGE 0 199 NODE"),
        (Server::Redis84, "10.0.0.2", "CLUSTER MIGRATION IMPORT 0 199"),
    ] {
        let failed = healthy().server(server).atomic("m1", "m2", 0..=199, "failed");

        let commands = scenario::commands(&analyze(&failed), "migration_stalled");

        assert!(commands[0].starts_with(&format!("redis-cli -h {node} -p 6379 {start}")), "{commands:#?}");
        assert_eq!(commands.len(), 1);
    }
}

#[test]
fn link_to_an_empty_primary_is_repaired_only_after_a_save() {
    let down = healthy().link("r1", Link::Down { seconds: 30 });

    let empty = analyze(&with_keys(down.clone(), "m1", 0).info("m1", "cmdstat_flushall", "calls=1,usec=9"));
    empty.assert_steps(
        "replica_link_down",
        &[
            "Let `10.0.0.1:6379` hold",
            "Save the keys",
            "Repair the link",
            "Let `10.0.0.4:6379` rejoin",
            "Decide",
        ],
    );
    assert!(empty.finding("replica_link_down").guards_last_copy);

    let commands = scenario::commands(&analyze(&down), "replica_link_down");
    assert!(commands.iter().all(|command| !command.contains("promote")), "{commands:?}");
}

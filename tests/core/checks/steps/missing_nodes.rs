//! A missing node is rescued only with evidence, and each list says what to do if the node never returns.

use rce_cluster::model::address::{Address, Target};
use rce_cluster::model::cluster_nodes::FailureFlag;
use rce_cluster::model::cluster_view::SeedAddress;
use rce_output::status::check_report::render_json;

use super::procedures::find_json;
use crate::checks::polls::healthy;
use crate::checks::timeline::{Timeline, failed, restarted, with_keys};
use common::scenario::{CheckedPoll, analyze, commands};
use common::simulated_cluster::{Cluster, Link, Server};

const HOLD: &str = "Let `10.0.0.4:6379` hold back";
const REJOIN: &str = "Let `10.0.0.1:6379` rejoin";

fn lose(cluster: Cluster, name: &str) -> Cluster {
    cluster.hang(name).seen_by_all(name, FailureFlag::Fail)
}

/// The first replica has taken over, and has received the writes before this offset.
fn fail_over(cluster: Cluster, offset: u64) -> Cluster {
    cluster.promote("r1").info("r1", "second_repl_offset", &offset.to_string())
}

fn watch(clusters: &[Cluster]) -> CheckedPoll {
    let mut timeline = Timeline::new();

    let mut last = None;
    for cluster in clusters {
        last = Some(timeline.poll(cluster, 2));
    }
    last.unwrap()
}

pub(super) fn list_last_resort(checked: &CheckedPoll, code: &str) -> Vec<String> {
    let finding = find_json(checked, code);
    let steps = finding["last_resort"]["steps"].as_array().unwrap_or_else(|| panic!("{finding:#}"));
    let lines = steps.iter().flat_map(|step| step["commands"].as_array().unwrap());
    lines.map(|line| line.as_str().unwrap().replace("redis-cluster-exporter ", "")).collect()
}

#[test]
fn ordinary_failover_has_one_step_and_its_headline_tells_of_the_takeover() {
    for server in [Server::Redis72, Server::Valkey9] {
        let before = healthy().server(server).offset("m1", 5000).offset("r1", 5000);
        let cases = [(failed(before.clone(), "m1"), "Start"), (lose(before.clone(), "m1"), "Bring back")];

        for (down, step) in cases {
            let checked = watch(&[before.clone(), fail_over(down, 5001)]);

            checked.assert_steps("node_failed", &[step]);
            let summary = &checked.finding("node_failed").summary();
            let takeover =
                "Failed primary 10.0.0.1:6379: its replica 10.0.0.4:6379 has taken over. Clients are served.";
            assert!(summary.starts_with(takeover), "{summary}");

            let last_resort = list_last_resort(&checked, "node_failed");
            assert!(last_resort[0].starts_with("repair forget 10.0.0.1:6379 --seed"), "{last_resort:#?}");
            assert_eq!(last_resort[1], "repair meet 10.0.0.4:6379 NEW_HOST:NEW_PORT --as-replica --yes");
        }
    }
}

#[test]
fn node_that_may_return_at_another_address_is_awaited_by_its_id() {
    let before = healthy().offset("m1", 5000).offset("r1", 4000);

    let checked = watch(&[before.clone(), fail_over(lose(before.clone(), "m1"), 4001)]);

    let rejoin = format!("repair rejoin {:.8} --primary 10.0.0.4:6379", before.id("m1").to_string());
    assert!(commands(&checked, "node_failed").concat().contains(&rejoin));
}

#[test]
fn unseen_node_is_saved_when_it_rejoins() {
    let forced = healthy().info("m2", "cmdstat_cluster|bumpepoch", "calls=1,usec=9");
    let moved = lose(healthy(), "m1").assign("m2", 0..=5460);
    for cluster in [lose(healthy(), "r1"), lose(forced, "r1"), moved] {
        let lines = commands(&analyze(&cluster), "node_failed").concat();

        assert!(lines.contains("repair rejoin"), "{lines}");
        assert!(lines.contains("--no-restore"), "{lines}");
    }
}

#[test]
fn primary_that_has_lost_only_its_identity_joins_again_with_its_keys() {
    let before = Cluster::healthy(3, 0);
    let mut timeline = Timeline::new();
    timeline.analyzer.seeds =
        Some(vec![SeedAddress { target: Target::Tcp(before.address("m2")), was_member: true }]);
    timeline.poll(&before, 1);

    let checked = timeline.poll(&before.replace("m1", "new").claims("new", 7..=9), 2);

    assert_eq!(checked.finding("slots_uncovered").situation, "owner_has_a_new_id");
    let lines = commands(&checked, "slots_uncovered");
    assert!(lines.last().unwrap().contains("repair assign 0-5460 --to 10.0.0.1:6379"), "{lines:#?}");
}

#[test]
fn full_disk_of_any_node_is_repaired_before_the_topology_changes() {
    let before = healthy().info("r2", "rdb_last_bgsave_status", "err");
    let checked = watch(&[before.clone(), failed(before, "r1")]);
    checked.assert_steps(
        "node_failed",
        &["Give the data directory of `10.0.0.5:6379` free space", "Save `10.0.0.5:6379` to disk", "Start"],
    );
}

#[test]
fn missing_replica_is_the_replaced_primary_also_if_its_shard_was_never_seen() {
    let checked = analyze(&fail_over(lose(healthy(), "m1"), 5001));

    assert_eq!(checked.finding("replicas_missing").situation, "replica_does_not_run");
    assert_eq!(checked.shown_steps("replicas_missing"), ["See node_failed"]);

    let last_resort = list_last_resort(&checked, "node_failed");
    assert!(
        last_resort.iter().any(|line| line.starts_with("repair forget 10.0.0.1:6379")),
        "{last_resort:?}"
    );
}

#[test]
fn primary_is_rescued_if_its_successor_lagged_had_no_link_or_was_away() {
    let before = healthy().offset("m1", 5000).offset("r1", 5000);
    let after = |offset| fail_over(lose(before.clone(), "m1"), offset);
    let histories = [
        vec![before.clone().offset("r1", 4000), after(4001)],
        vec![before.clone().link("r1", Link::Down { seconds: 3 }), after(5001)],
        vec![before.clone(), lose(lose(before.clone(), "m1"), "r1"), after(5001)],
    ];

    for history in histories {
        let checked = watch(&history);

        checked.assert_steps("node_failed", &[HOLD, "Bring back", REJOIN, "Decide whether"]);
        assert_eq!(list_last_resort(&checked, "node_failed")[0], "repair release 10.0.0.4:6379 --yes");
    }
}

#[test]
fn evidence_survives_a_restart_of_the_exporter() {
    let before = healthy().offset("m1", 5000).offset("r1", 4000);
    let mut timeline = Timeline::new();
    timeline.poll(&before, 2);
    timeline.restart(5);

    let checked = timeline.poll(&fail_over(lose(before, "m1"), 4001), 2);

    checked.assert_steps("node_failed", &[HOLD, "Bring back", REJOIN, "Decide whether"]);
}

#[test]
fn exporter_without_history_saves_the_node_and_json_does_not_restore_it() {
    let silent = analyze(&fail_over(lose(healthy(), "m1"), 5001));

    silent.assert_steps("node_failed", &[HOLD, "Bring back", REJOIN, "Decide whether"]);
    assert!(silent.shown_commands("node_failed").concat().contains("repair restore keys-"));
    assert!(!commands(&silent, "node_failed").concat().contains("repair restore"));
    assert!(silent.finding("node_failed").summary().contains("has taken over"));

    let stopped = analyze(&fail_over(failed(healthy(), "m1"), 5001));
    stopped.assert_steps("node_failed", &["Copy the data directory", "Start", "Decide whether"]);
}

#[test]
fn spare_replica_is_replaced_and_forgotten_if_it_never_returns() {
    let before = healthy().join_replica("x", "m1");

    let checked = watch(&[before.clone(), lose(before.clone(), "x")]);

    checked.assert_steps("node_failed", &["Bring back"]);

    let last_resort = list_last_resort(&checked, "node_failed");
    assert!(
        last_resort[0].starts_with(&format!("repair forget {}", before.address("x"))),
        "{last_resort:#?}"
    );
    assert!(last_resort[1].starts_with("repair meet 10.0.0.1:6379 NEW_HOST"), "{last_resort:#?}");
}

#[test]
fn dead_node_that_was_forgotten_on_some_nodes_only_is_forgotten_on_all() {
    let before = healthy().join_replica("x", "m1");
    let dead = lose(before.clone(), "x");
    let mut forgotten = dead.clone();
    for name in ["m1", "m2", "m3"] {
        forgotten = forgotten.forget(name, "x");
    }

    let mut timeline = Timeline::new();
    timeline.poll(&before, 1);
    timeline.poll(&dead, 2);
    timeline.poll(&forgotten, 12);

    let checked = timeline.poll(&dead, 2);

    assert!(checked.finding("node_failed").summary().contains("was forgotten on only some nodes"));
    checked.assert_steps("node_failed", &["Forget"]);
}

#[test]
fn replica_that_calls_an_old_address_is_told_to_replicate_again() {
    let moved = healthy().at("m1", &Address::new("10.0.1.1", 6379)).link("r1", Link::Down { seconds: 60 });

    let checked = analyze(&moved.clone().info("r1", "master_host", "10.0.0.1"));
    assert_eq!(checked.finding("replica_link_down").situation, "primary_has_another_address");
    assert!(commands(&checked, "replica_link_down")[0].ends_with(&format!("REPLICATE {}", moved.id("m1"))));

    assert_eq!(analyze(&moved).finding("replica_link_down").situation, "no_connection");
}

#[test]
fn whole_unassigned_range_goes_back_to_the_only_node_with_keys_in_it() {
    let unassigned = healthy().unassign(5461..=10921).key_count("m2", 5470, 8);
    let assign = "redis-cluster-exporter repair assign 5461-10921 --to 10.0.0.2:6379 --yes";
    assert_eq!(commands(&analyze(&unassigned), "slots_uncovered"), [assign]);

    let shared = commands(&analyze(&unassigned.key_count("m3", 5480, 1)), "slots_uncovered");
    assert!(shared.concat().contains("assign 5470 --to 10.0.0.2:6379"), "{shared:#?}");
}

#[test]
fn slots_without_keys_go_to_the_primary_whose_range_they_complete() {
    let lines = commands(&analyze(&healthy().unassign(5461..=6007)), "slots_uncovered");
    assert_eq!(lines.len(), 1, "{lines:#?}");
    assert!(lines[0].contains("repair assign 5461-6007 --to 10.0.0.2:6379 --yes"), "{lines:#?}");

    // A whole share, or parts of several shares, may belong to a node that was forgotten.
    for cluster in [healthy().unassign(5461..=10922), healthy().unassign(0..=99).unassign(5461..=5560)] {
        let texts = analyze(&cluster).shown_steps("slots_uncovered");
        assert!(texts[0].starts_with("Find out which node owned the slots"), "{texts:#?}");
    }
}

#[test]
fn replica_that_may_have_missed_a_loss_of_slots_is_copied_before_it_returns() {
    let forced = healthy().info("m2", "cmdstat_cluster|bumpepoch", "calls=1,usec=9");
    let texts = analyze(&lose(forced, "r1")).shown_steps("node_failed");

    assert!(texts[1].starts_with("Copy the data directory of `10.0.0.4:6379`"), "{texts:#?}");
    assert!(texts.last().unwrap().starts_with("Decide whether"), "{texts:#?}");
}

#[test]
fn unseen_owner_that_has_lost_some_slots_by_force_is_copied_before_it_returns() {
    let forced = Cluster::healthy(3, 0).assign("m2", 0..=3999).epoch("m2", 9);
    for (down, is_stopped) in [(lose(forced.clone(), "m1"), false), (failed(forced, "m1"), true)] {
        let is_copied = |cluster: &Cluster| {
            analyze(cluster).shown_steps("slots_uncovered")[1].starts_with("Copy the data")
        };

        assert_eq!(is_copied(&down), is_stopped);
        assert!(is_copied(&down.info("m2", "cmdstat_cluster|bumpepoch", "calls=1,usec=9")));
    }
}

#[test]
fn last_copy_of_keys_comes_before_missing_redundancy() {
    let emptied =
        healthy().info("m1", "cmdstat_flushall", "calls=1,usec=9").info("m1", "db0", "keys=0,expires=0");

    let checked = analyze(&lose(emptied, "r1").link("r2", Link::Down { seconds: 100 }));

    let json = render_json([&checked.0].into_iter());
    assert_eq!(json["clusters"][0]["findings"][0]["situation"], "primary_may_have_lost_its_keys", "{json:#}");
}

#[test]
fn disks_are_looked_at_once_before_a_shard_is_started_that_the_exporter_has_not_seen_stop() {
    let count = |checked: CheckedPoll| {
        checked.shown_steps("slots_uncovered").iter().filter(|it| it.contains("free disk space")).count()
    };

    for dead in [failed(failed(healthy(), "m1"), "r1"), lose(failed(healthy(), "m1"), "r1")] {
        assert_eq!(count(analyze(&dead)), 1);
        assert_eq!(count(watch(&[healthy(), dead])), 0);
    }
}

#[test]
fn disk_of_a_missing_node_is_looked_at_first_if_another_node_of_its_shard_cannot_save() {
    let full = |node| healthy().info(node, "rdb_last_bgsave_status", "err");

    for (broken, check, missing) in [
        (lose(full("r1"), "m1"), "slots_uncovered", "10.0.0.1"),
        (lose(full("m1"), "r1"), "node_failed", "10.0.0.4"),
    ] {
        let steps = watch(&[healthy(), broken]).shown_steps(check);

        let find = |text: &str| {
            steps.iter().position(|step| step.contains(text)).unwrap_or_else(|| panic!("{steps:#?}"))
        };
        let look = find(&format!("Make sure that there is free disk space on `{missing}:6379`"));
        assert!(look < find("If the server runs"), "{steps:#?}");
    }

    let steps = watch(&[healthy(), lose(full("m2"), "r1")]).shown_steps("node_failed");
    assert!(steps.iter().all(|step| !step.contains("free disk space")), "{steps:#?}");
}

#[test]
fn old_volume_that_was_full_gets_space_before_a_server_is_started_with_it() {
    let lone = || Cluster::healthy(3, 0);
    let replaced = lone().replace("m1", "new").noaddr("m1");
    let full = lone().info("m1", "rdb_last_bgsave_status", "err");
    let find = "Find the old volume";
    let start = "Start";

    watch(&[lone(), replaced.clone()]).assert_steps("slots_uncovered", &[find, start]);
    watch(&[lone(), full, replaced])
        .assert_steps("slots_uncovered", &[find, "Give the data directory", start]);
}

#[test]
fn emptied_primary_is_reconnected_before_its_replica_returns_and_is_elected() {
    let full = with_keys(healthy(), &["m1", "r1"], 5000);
    let away = lose(full.clone(), "r1");
    let cut_off = restarted(away.clone(), "m1", 0).seen_by_all("m1", FailureFlag::Fail);

    let steps = watch(&[full, away, cut_off]).shown_steps("data_lost");

    let find = |text: &str| {
        steps.iter().position(|step| step.starts_with(text)).unwrap_or_else(|| panic!("{steps:#?}"))
    };
    let reconnect = find("Open the cluster bus ports and the client ports between `10.0.0.1:6379`");
    assert!(reconnect < find("Bring back `10.0.0.4:6379`"), "{steps:#?}");
}

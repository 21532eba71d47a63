//! A procedure is printed only where it can work, and only after the steps that make it harmless.

use rce_cluster::model::cluster_nodes::FailureFlag;
use rce_output::status::check_report::render_json;
use serde_json::{Value as Json, json};

use crate::checks::timeline::{Timeline, failed, restarted, with_keys};
use common::scenario::{CheckedPoll, analyze, analyze_second, commands};
use common::simulated_cluster::{Cluster, Link, Server};

fn healthy() -> Cluster {
    Cluster::healthy(3, 1)
}

pub(super) fn find_json(checked: &CheckedPoll, code: &str) -> Json {
    let report = render_json([&checked.0].into_iter());
    let findings = report["clusters"][0]["findings"].as_array().unwrap();
    findings.iter().find(|finding| finding["check"] == code).unwrap().clone()
}

fn has_command(checked: &CheckedPoll, code: &str, words: &str) -> bool {
    commands(checked, code).iter().any(|line| line.contains(words))
}

/// Fails unless steps with these beginnings are shown in this order. Other steps may stand between them.
fn assert_order(checked: &CheckedPoll, code: &str, beginnings: &[&str]) {
    let steps = checked.shown_steps(code);
    let mut remaining = steps.iter();
    for words in beginnings {
        let is_shown = remaining.any(|step| step.starts_with(words));
        assert!(is_shown, "{steps:#?}");
    }
}

/// The first primary was restarted without its keys, and has taken ten writes since.
fn refill(cluster: Cluster) -> Cluster {
    restarted(cluster, "m1", 10).info("m1", "master_replid", &"a".repeat(40))
}

#[test]
fn first_step_for_a_silent_primary_has_both_ways_but_json_promotes_only_as_a_last_resort() {
    const PROMOTE: &str =
        "redis-cluster-exporter repair promote 10.0.0.4:6379 --replaces 10.0.0.1:6379 --primary-is-gone";

    let checked = analyze(&healthy().hang("m1").seen_by_all("m1", FailureFlag::Fail));

    checked.assert_steps("slots_uncovered", &["Look at the host of `10.0.0.1:6379`"]);
    assert_eq!(checked.shown_commands("slots_uncovered"), [PROMOTE]);

    let finding = find_json(&checked, "slots_uncovered");
    assert_eq!(finding["situation"], json!("owner_does_not_reply"));
    assert_eq!(finding["commands"], json!([]));

    let resume = &finding["steps"][0];
    assert_eq!(resume["action"], json!("resume"));
    assert_eq!(resume["nodes"], json!(["10.0.0.1:6379"]));

    let [stop, promote] = &finding["last_resort"]["steps"].as_array().unwrap()[..] else {
        panic!("{finding:#}")
    };
    assert_eq!(stop["action"], "keep_stopped");
    assert_eq!(promote["commands"], json!([format!("{PROMOTE} --yes")]));
    assert_eq!(promote["procedures"], json!(["give-up-a-shard"]));
}

#[test]
fn silent_primaries_are_resumed_when_the_quorum_is_lost() {
    let lose = |cluster: Cluster, name| cluster.hang(name).seen_by_all(name, FailureFlag::Pfail);

    let checked = analyze(&lose(lose(healthy(), "m1"), "m2"));

    assert!(!has_command(&checked, "quorum_lost", "promote"));
    checked.assert_steps(
        "quorum_lost",
        &["Look at the host of `10.0.0.1:6379`, `10.0.0.2:6379`: is it dead, or", "Decide whether to treat"],
    );

    let last_resort = find_json(&checked, "quorum_lost")["last_resort"].to_string();
    let call = "--each 10.0.0.4:6379,10.0.0.5:6379 --replaces 10.0.0.1:6379,10.0.0.2:6379 --primary-is-gone --without-election";
    assert!(last_resort.contains(call), "{last_resort}");
}

#[test]
fn last_resort_gives_the_slots_of_a_shard_without_a_replica_to_another_primary_and_sets_the_setting_back() {
    let checked = analyze(&failed(Cluster::healthy(3, 0), "m1"));

    let finding = find_json(&checked, "slots_uncovered");
    let steps = finding["last_resort"]["steps"].as_array().unwrap();
    assert!(steps[1]["commands"].to_string().contains("repair assign 0-5460 --to"), "{finding:#}");
    assert!(steps[2]["commands"].to_string().contains("cluster-require-full-coverage yes"), "{finding:#}");
    assert!(!finding["commands"].to_string().contains("assign"));
}

#[test]
fn missing_replica_of_a_dead_primary_is_brought_back_and_promoted_before_the_shard_is_given_away() {
    let dead = healthy().hang("m1").seen_by_all("m1", FailureFlag::Fail);
    for (away, action) in [(dead.clone().kill("r1"), "start"), (dead.hang("r1"), "resume_or_start")] {
        let checked = analyze_second(&healthy(), &away.seen_by_all("r1", FailureFlag::Fail));

        let finding = find_json(&checked, "slots_uncovered");
        let steps = finding["last_resort"]["steps"].as_array().unwrap();
        assert_eq!(steps[1]["action"], json!(action));
        assert_eq!(steps[1]["nodes"], json!(["10.0.0.4:6379"]));

        let promote = format!("promote {:.8} ", healthy().id("r1").to_string());
        assert!(steps[2]["commands"].to_string().contains(&promote), "{finding:#}");
        assert!(steps[3]["commands"].to_string().contains("repair assign"), "{finding:#}");
    }
}

#[test]
fn replica_that_is_cut_off_from_an_emptied_primary_is_reconnected_under_a_hold() {
    let cut_off = refill(healthy()).split(&["r1"]);

    let steps =
        ["Let `10.0.0.1:6379` hold back", "Open the cluster bus", "Let `10.0.0.4:6379` rejoin", "Decide"];
    analyze_second(&healthy(), &cut_off).assert_steps("data_lost", &steps);
    analyze(&cut_off).assert_steps("node_failed", &steps);
}

#[test]
fn replica_that_has_missed_a_flush_is_copied_because_a_partial_sync_passes_the_hold() {
    let flushed =
        with_keys(healthy(), &["m1"], 0).info("m1", "cmdstat_flushall", "calls=1,usec=5,failed_calls=0");

    let checked = analyze(&failed(flushed, "r1"));

    assert_order(
        &checked,
        "node_failed",
        &["Copy the data directory of `10.0.0.4:6379`", "Start", "Decide whether to restore"],
    );
}

#[test]
fn no_failover_is_forced_without_a_quorum() {
    let lose = |cluster: Cluster, name| cluster.kill(name).seen_by_all(name, FailureFlag::Pfail);
    let emptied = refill(healthy()).link("r1", Link::Down { seconds: 5 });

    let checked = analyze_second(&healthy(), &lose(lose(emptied, "m2"), "m3"));

    assert!(has_command(&checked, "data_lost", "repair hold"));
    assert!(!has_command(&checked, "data_lost", "promote"));
    assert_order(
        &checked,
        "data_lost",
        &["Save the keys", "Follow [quorum_lost]", "Let `10.0.0.4:6379` rejoin"],
    );
    assert!(checked.shown_steps("quorum_lost").iter().all(|step| !step.starts_with("Follow")));
}

#[test]
fn keys_of_a_missing_replica_are_restored_only_with_a_quorum() {
    let lose = |cluster: Cluster, name| cluster.kill(name).seen_by_all(name, FailureFlag::Pfail);
    let emptied = lose(refill(healthy()), "r1");

    let checked = analyze_second(&healthy(), &lose(lose(emptied, "m2"), "m3"));

    assert_order(
        &checked,
        "data_lost",
        &["Let `10.0.0.1:6379` hold", "Start", "Follow [quorum_lost]", "Let `10.0.0.4:6379` rejoin"],
    );
}

#[test]
fn keys_of_a_split_brain_are_restored_only_with_a_quorum() {
    let lose = |cluster: Cluster, name| cluster.kill(name).seen_by_all(name, FailureFlag::Pfail);
    let split = healthy().split(&["m1"]).claims("r1", 0..=5460);
    let count = |cluster| {
        let steps = analyze(&cluster).shown_steps("split_brain");
        assert!(steps[0].starts_with("Save the keys"), "{steps:#?}");
        steps.iter().filter(|step| step.starts_with("Follow [quorum_lost]")).count()
    };

    assert_eq!(count(split.clone()), 0);
    assert_eq!(count(lose(split.clone(), "m2")), 0);
    assert_eq!(count(lose(lose(split, "m2"), "m3")), 1);
}

#[test]
fn replica_of_an_emptied_primary_is_saved_and_the_decision_counts_the_missing_keys() {
    let checked = analyze(&refill(healthy()).link("r1", Link::Down { seconds: 5 }));
    let decision = checked.shown_steps("replica_link_down").pop().unwrap();

    assert!(has_command(&checked, "replica_link_down", "repair save 10.0.0.4:6379"));
    assert!(!has_command(&checked, "replica_link_down", "promote"));
    assert!(decision.contains("Its shard lacks at least 16,"), "{decision}");
    assert!(decision.contains("deleted"), "{decision}");
}

#[test]
fn loser_of_a_split_brain_is_saved_and_waits_under_a_hold_if_it_becomes_a_replica() {
    let split = healthy().server(Server::Redis84).split(&["m1"]).claims("r1", 0..=5460);

    let save = "Save the keys of `10.0.0.1:6379`";
    let restore = "Decide whether to restore";
    let steps = [
        save,
        "Let `10.0.0.4:6379` hold back",
        "Repair the network",
        "Let `10.0.0.1:6379` rejoin",
        "Decide whether to restore",
    ];
    analyze(&split).assert_steps("split_brain", &steps);

    let one_slot = analyze(&healthy().server(Server::Redis84).epoch("m2", 9).claims("m2", 5460..=10921));
    one_slot.assert_steps("split_brain", &[save, "Repair the network", restore]);

    let tie = healthy().claims("m2", 5460..=10921).told("m2", "m2", |row| row.epoch = 1);
    assert!(analyze(&tie).shown_commands("split_brain").last().unwrap().contains("restore --each"));
}

#[test]
fn loser_of_a_split_brain_rejoins_only_after_unassigned_slots_have_an_owner() {
    let split = healthy().server(Server::Redis84).split(&["m1"]).claims("r1", 0..=5460);
    let checked = analyze(&split.unassign(0..=545));

    let steps = ["Repair the network", "Follow [slots_uncovered]", "Let `10.0.0.1:6379` rejoin"];
    assert_order(&checked, "split_brain", &steps);
}

#[test]
fn full_disk_is_repaired_before_a_node_is_reconnected() {
    let full = healthy().info("m1", "rdb_last_bgsave_status", "err");

    let checked = analyze(&full.split(&["m1"]).claims("r1", 0..=5460));

    let steps = [
        "Save the keys",
        "Give the data directory of `10.0.0.1:6379` free space",
        "Save `10.0.0.1:6379` to disk",
        "Repair the network",
    ];
    assert_order(&checked, "split_brain", &steps);
}

#[test]
fn setting_of_all_nodes_is_changed_by_one_command() {
    for shards in [3, 12] {
        let checked = analyze(&failed(Cluster::healthy(shards, 0), "m1"));

        let change = &commands(&checked, "slots_uncovered")[0];
        let seed =
            change.strip_prefix("redis-cluster-exporter repair set cluster-require-full-coverage no --seed ");
        assert!(seed.is_some_and(|seed| !seed.starts_with("10.0.0.1:")), "{change}");
    }
}

#[test]
fn replica_that_cannot_save_is_repaired_before_its_primary_accepts_writes_again() {
    let mut full = healthy();
    for name in ["m1", "r1"] {
        full = full.info(name, "rdb_last_bgsave_status", "err");
    }
    let mut timeline = Timeline::new();
    timeline.poll(&full, 1);

    let checked = timeline.poll(&full.info("m1", "errorstat_MISCONF", "count=50"), 1);

    let steps = ["Repair the data directory of `10.0.0.4:6379`", "Save `10.0.0.4:6379`", "Set `stop-writes"];
    assert_order(&checked, "commands_refused", &steps);
}

#[test]
fn disk_of_a_node_that_could_not_save_is_repaired_before_its_start() {
    let mut timeline = Timeline::new();
    timeline.poll(&healthy(), 1);
    timeline.poll(&healthy().info("r1", "rdb_last_bgsave_status", "err"), 1);

    let checked = timeline.poll(&failed(healthy(), "r1"), 2);

    assert_order(&checked, "node_failed", &["Give the data directory of `10.0.0.4:6379`", "Start"]);
}

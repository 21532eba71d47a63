//! The findings about a silent node, and about its failover, say what the node was doing when it was last seen.

use rce_cluster::model::cluster_nodes::FailureFlag::Fail;

use crate::checks::polls::healthy;
use crate::checks::timeline::{Timeline, failed};
use common::scenario::CheckedPoll;
use common::simulated_cluster::{Cluster, Link, Server};

fn watch(clusters: &[Cluster]) -> CheckedPoll {
    let mut timeline = Timeline::new();

    let mut last = None;
    for cluster in clusters {
        last = Some(timeline.poll(cluster, 2));
    }
    last.unwrap()
}

fn block(cluster: Cluster, name: &str) -> Cluster {
    cluster.hang(name).seen_by_all(name, Fail)
}

fn saving() -> Cluster {
    healthy().info("m1", "rdb_bgsave_in_progress", "1").info("m1", "rdb_current_bgsave_time_sec", "3")
}

#[track_caller]
fn assert_says(checked: &CheckedPoll, code: &str, words: &str) {
    let summary = &checked.finding(code).summary();
    assert!(summary.contains(words), "{summary}");
}

#[test]
fn replica_that_blocks_in_its_full_sync_is_not_restarted() {
    let syncing = healthy().link("r1", Link::Syncing);
    let blocked =
        block(healthy(), "r1").info("m1", "slave0", "ip=10.0.0.4,port=6379,state=online,offset=0,lag=20");

    let checked = watch(&[healthy(), syncing.clone(), blocked]);
    assert!(checked.findings("replica_link_down").is_empty(), "its steps are for the network");
    assert_says(
        &checked,
        "node_failed",
        "When last seen, it was receiving a full sync. It is probably blocked",
    );
    checked.assert_steps("node_failed", &["Wait for `10.0.0.4:6379`", "Bring back"]);

    let unreachable = watch(&[syncing.clone(), healthy().hang("r1")]);
    assert_says(&unreachable, "node_unreachable", "receiving a full sync");

    let killed = watch(&[syncing, failed(healthy(), "r1")]);
    assert_says(&killed, "node_failed", "receiving a full sync. It may have been killed");
    // No poll has shown the replica with the keys of its primary.
    killed.assert_steps("node_failed", &["Copy the data directory", "Start", "Decide"]);
}

#[test]
fn each_finding_about_a_missing_primary_names_its_last_work() {
    const WORDS: &str = "When last seen, it was saving its keys.";
    let dead = failed(healthy(), "m1");

    assert_says(&watch(&[saving(), dead.clone()]), "slots_uncovered", WORDS);

    let replaced = watch(&[saving(), dead.clone(), dead.promote("r1")]);
    assert_says(&replaced, "node_failed", WORDS);
    assert_says(&replaced, "failover_happened", "When last seen, 10.0.0.1:6379 was saving its keys.");
}

#[test]
fn each_kind_of_work_has_its_words() {
    let keys = |seconds: u64| {
        let calls = format!("calls={seconds},usec={seconds}000000,rejected_calls=0,failed_calls=0");
        healthy().info("m1", "cmdstat_keys", &calls)
    };
    let written = |changes: &str| {
        healthy().link("r1", Link::Down { seconds: 9 }).info("m1", "rdb_changes_since_last_save", changes)
    };
    let migrating = saving().server(Server::Redis84).atomic("m1", "m2", 0..=9, "send-bulk-and-stream");

    for (polls, words) in [
        (vec![healthy().info("m1", "aof_rewrite_in_progress", "1")], "rewriting its AOF"),
        (vec![saving().link("r1", Link::Syncing)], "sending a full sync"),
        (vec![migrating], "sending slots to another shard"),
        (vec![healthy().loading("m1")], "loading its keys"),
        (vec![healthy(), healthy().busy("m1")], "running a long script"),
        (Vec::from_iter((0..5).map(|poll| keys(3 * poll))), "running long KEYS commands"),
        (vec![written("5"), written("9")], "taking writes that no replica received"),
        (vec![healthy(), healthy().forget("m2", "m1")], "being removed"),
    ] {
        let mut timeline = Timeline::new();
        for cluster in &polls {
            timeline.poll(cluster, 1);
        }

        assert_says(&timeline.poll(&block(healthy(), "m1"), 2), "slots_uncovered", words);
    }
}

#[test]
fn work_that_had_ended_or_is_long_ago_is_not_named() {
    let dead = failed(healthy(), "m1");
    let mut away = Timeline::new();
    away.poll(&saving(), 2);
    away.restart(300);
    let joining = healthy().forget("m2", "m1");

    let results = [watch(&[saving(), healthy(), dead.clone()]), away.poll(&dead, 2), watch(&[joining, dead])];

    for checked in results {
        let summary = &checked.finding("slots_uncovered").summary();
        assert!(!summary.contains("When last seen"), "{summary}");
    }
}

#[test]
fn link_that_a_loop_of_meet_closes_again_and_again_is_not_lost() {
    let without_link = |pong_millis: u64| {
        healthy().told("m1", "m3", |row| {
            row.link_up = false;
            row.last_pong_ago = std::time::Duration::from_millis(pong_millis);
        })
    };
    let count_findings = |first_pong_millis, second_pong_millis| {
        let mut timeline = Timeline::new();
        timeline.poll(&without_link(first_pong_millis), 1);
        timeline.poll(&without_link(second_pong_millis), 1).findings("node_suspected").len()
    };

    assert_eq!(count_findings(130, 270), 0);
    assert_eq!(count_findings(130, 5130), 1);
    // A time in whole seconds is from the gossip of a third node.
    assert_eq!(count_findings(1000, 1000), 1);
}

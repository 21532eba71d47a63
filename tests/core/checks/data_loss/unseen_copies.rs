//! Steps protect a copy of the keys if there is evidence that no other node or file has them, and also if the
//! exporter has not seen enough.

use rce_cluster::model::cluster_nodes::FailureFlag;

use crate::checks::polls::on_all;
use crate::checks::timeline::{Timeline, failed, restarted, with_keys};
use common::scenario::{CheckedPoll, analyze, commands};
use common::simulated_cluster::{Cluster, Link};

const UNCOVERED: &str = "slots_uncovered";

/// The beginnings of the steps that let a stopped node rejoin: without a rescue, with one, and with a copy of its files.
const REJOINING: [&str; 1] = ["Start"];
const RESCUING: [&str; 5] = ["Let", "Copy the data directory", "Start", "Let", "Decide whether to restore"];
const COPYING: [&str; 3] = ["Copy the data directory", "Start", "Decide whether to restore"];

/// A healthy cluster in which `how` names what the nodes save: `aof`, `rdb` or `nothing`.
fn saving(how: &str) -> Cluster {
    on_all(Cluster::healthy(3, 1), |cluster, name| {
        let cluster = cluster.info(name, "aof_enabled", if how == "aof" { "1" } else { "0" });
        cluster.setting(name, "save", if how == "rdb" { "3600 1" } else { "" })
    })
}

/// The result for a broken cluster, of an exporter that has seen it healthy.
fn watch(healthy: &Cluster, broken: &Cluster) -> CheckedPoll {
    let mut timeline = Timeline::new();
    timeline.poll(healthy, 2);
    timeline.poll(broken, 3)
}

fn lose_quorum(cluster: Cluster) -> Cluster {
    let cluster = cluster
        .kill("m1")
        .kill("m2")
        .link("r1", Link::Down { seconds: 20 })
        .link("r2", Link::Down { seconds: 20 });
    cluster.seen_by_all("m1", FailureFlag::Pfail).seen_by_all("m2", FailureFlag::Pfail)
}

fn fail_primary(cluster: Cluster) -> Cluster {
    failed(cluster, "m1").link("r1", Link::Down { seconds: 20 })
}

#[test]
fn without_a_quorum_only_a_primary_with_an_aof_is_started_first() {
    let promote = "Promote `10.0.0.4:6379`, `10.0.0.5:6379` without";
    let start = "Start `10.0.0.1:6379`, `10.0.0.2:6379`";

    for how in ["aof", "rdb", "nothing"] {
        let healthy = saving(how);
        let broken = lose_quorum(saving(how));

        let expected = if how == "aof" { vec![COPYING[0], start] } else { vec![promote, start] };
        watch(&healthy, &broken).assert_steps("quorum_lost", &expected);

        let first = if how == "aof" { "Save the keys" } else { promote };
        let unseen = [first, COPYING[0], start, COPYING[2]];
        analyze(&broken).assert_steps("quorum_lost", &unseen);
    }
}

#[test]
fn replicas_are_saved_if_the_aof_was_seen_long_before_the_failure() {
    let mut timeline = Timeline::new();
    timeline.poll(&saving("aof"), 2);
    timeline.restart(3600);

    let checked = timeline.poll(&lose_quorum(saving("aof")), 2);

    assert!(checked.shown_steps("quorum_lost")[0].starts_with("Save the keys"));
}

#[test]
fn stopped_replica_comes_back_first_if_only_replicas_write_files() {
    let mut on_replicas = saving("nothing");
    for name in ["r1", "r2", "r3"] {
        on_replicas = on_replicas.setting(name, "save", "3600 1");
    }

    let steps = [
        "Set `cluster-require-full-coverage` to `no`",
        "Make sure that there is free disk space on `10.0.0.1:6379`, `10.0.0.4:6379`",
        "Start `10.0.0.4:6379`",
        "Promote",
        "Let `10.0.0.4:6379` hold back",
        "Copy the data directory of `10.0.0.1:6379`",
        "Start `10.0.0.1:6379`",
        "Let `10.0.0.1:6379` rejoin",
        "Set `cluster-require-full-coverage` to `yes`",
        "Decide whether to restore",
    ];

    analyze(&failed(failed(on_replicas.clone(), "m1"), "r1")).assert_steps(UNCOVERED, &steps);

    // The file of a replica's last full sync can be months old.
    let without_files = watch(&saving("nothing"), &failed(failed(saving("nothing"), "m1"), "r1"));
    assert_eq!(without_files.finding(UNCOVERED).situation, "only_a_backup_has_the_keys");

    let unseen = analyze(&failed(failed(saving("aof"), "m1"), "r1"));
    assert_eq!(unseen.finding(UNCOVERED).situation, "owner_has_the_keys");

    let with_aof = watch(&saving("aof"), &failed(failed(saving("aof"), "m1"), "r1"));
    assert_eq!(with_aof.finding(UNCOVERED).situation, "owner_has_the_keys");

    let without_quorum = lose_quorum(on_replicas).kill("r1");
    let steps = analyze(&without_quorum).shown_steps("quorum_lost");
    assert!(steps.iter().any(|step| step.starts_with("Start `10.0.0.4:6379`")), "{steps:#?}");
    assert!(steps.iter().all(|step| !step.starts_with("Start `10.0.0.1:6379`")), "{steps:#?}");
}

#[test]
fn stopped_node_is_rescued_only_if_its_primary_may_lack_its_keys() {
    let dead_replica = failed(saving("rdb"), "r1");
    watch(&saving("rdb"), &dead_replica).assert_steps("node_failed", &REJOINING);
    analyze(&dead_replica).assert_steps("node_failed", &COPYING);

    // A primary that has loaded its RDB file lacks the last writes, although it has nearly as many keys.
    let young_primary =
        restarted(dead_replica, "m1", 16_000).info("m1", "rdb_last_load_keys_loaded", "16000");
    watch(&saving("rdb"), &young_primary).assert_steps("node_failed", &RESCUING);

    let emptied = analyze(&restarted(young_primary, "m1", 0));
    emptied.assert_steps("node_failed", &RESCUING);

    let promoted = saving("rdb").kill("m1").promote("r1").info("r1", "second_repl_offset", "1");
    analyze(&promoted).assert_steps("node_failed", &COPYING);
}

#[test]
fn replica_with_far_more_keys_is_saved_before_its_link_is_repaired() {
    let cluster = with_keys(saving("rdb").link("r1", Link::Down { seconds: 30 }), &["m1"], 7);

    // Clients have deleted the keys, perhaps by mistake.
    analyze(&cluster).assert_steps(
        "replica_link_down",
        &["Read in the log", "Save the keys", "Open the network", "Decide whether to restore"],
    );

    let flushed = cluster.info("m1", "cmdstat_flushall", "calls=1,usec=9,rejected_calls=0,failed_calls=0");
    analyze(&flushed).assert_steps(
        "replica_link_down",
        &[
            "Read in the log",
            "Save the keys of `10.0.0.4:6379`",
            "Open the network",
            "Decide whether to restore",
        ],
    );
}

/// The primary has restarted empty, and its replica has copied that.
fn lose_keys(healthy: &Cluster) -> (Timeline, Cluster) {
    let mut timeline = Timeline::new();
    let emptied = with_keys(restarted(healthy.clone(), "m1", 0), &["r1"], 0);

    timeline.poll(healthy, 2);
    assert_eq!(timeline.poll(&emptied, 2).finding("data_lost").situation, "only_files_have_the_keys");

    (timeline, emptied)
}

#[test]
fn old_loss_withholds_only_the_steps_that_can_delete_its_copy() {
    let (mut timeline, emptied) = lose_keys(&saving("rdb"));

    let refusing = emptied.clone().info("m1", "errorstat_NOREPLICAS", "count=50");
    timeline
        .poll(&refusing, 1)
        .assert_steps("commands_refused", &["Set `min-replicas", "Follow [data_lost]", "Set `min-replicas"]);

    let not_saving = emptied.clone().info("m1", "rdb_last_bgsave_status", "err");
    timeline.poll(&not_saving, 1).assert_steps(
        "persistence_failing",
        &["Read the end of the log", "Give the data", "Follow [data_lost]"],
    );

    let checked = timeline.poll(&failed(emptied, "r1"), 2);
    assert_eq!(
        checked.finding("data_lost").situation,
        "only_files_have_the_keys",
        "the replica was seen empty"
    );
    checked.assert_steps("node_failed", &REJOINING);
}

#[test]
fn last_step_sets_back_the_value_that_the_first_one_has_changed() {
    let (mut timeline, emptied) = lose_keys(&saving("rdb").setting("m1", "save", "86400 1"));
    let checked = timeline.poll(&emptied.setting("m1", "save", ""), 2);
    assert!(commands(&checked, "data_lost").last().unwrap().ends_with("CONFIG SET save '86400 1'"));

    let (mut timeline, emptied) = lose_keys(&saving("nothing"));
    assert!(commands(&timeline.poll(&emptied, 1), "data_lost").iter().all(|line| !line.contains("SET save")));

    let healthy = Cluster::healthy(3, 0);
    let mut timeline = Timeline::new();
    timeline.poll(&healthy, 1);

    let down = failed(healthy, "m1");
    timeline
        .poll(&down, 2)
        .assert_steps(UNCOVERED, &["Set", "Copy", "Start", "Set `cluster-require-full-coverage` to `yes`"]);

    let mut relaxed = down;
    for name in ["m2", "m3"] {
        relaxed = relaxed.setting(name, "cluster-require-full-coverage", "no");
    }
    timeline
        .poll(&relaxed, 2)
        .assert_steps(UNCOVERED, &["Copy", "Start", "Set `cluster-require-full-coverage` to `yes`"]);
}

#[test]
fn replica_with_an_outdated_epoch_takes_over_only_with_its_keys_and_a_failed_primary() {
    let outdated = |cluster: Cluster| cluster.epoch("m1", 9).told("r1", "m1", |row| row.epoch = 1);

    let checked = analyze(&outdated(fail_primary(saving("nothing"))));

    let summary = &checked.finding(UNCOVERED).summary();
    assert!(summary.contains("outdated epoch 1 for its primary, and the voting primaries have 9"));
    assert!(checked.finding("failover_stalled").summary().contains("outdated epoch"));
    checked.assert_steps(UNCOVERED, &[&["Promote `10.0.0.4:6379`"][..], &COPYING].concat());
    assert!(commands(&checked, UNCOVERED)[0].contains("--without-election"));

    let suspected = fail_primary(saving("nothing")).seen_by_all("m1", FailureFlag::Pfail);
    let empty = with_keys(fail_primary(saving("nothing")), &["r1"], 0);
    for cluster in [suspected, empty] {
        let checked = analyze(&outdated(cluster));
        assert!(commands(&checked, UNCOVERED).iter().all(|line| !line.contains("promote")));
    }

    // The other four votes of five are enough.
    let one_voter = fail_primary(Cluster::healthy(6, 1)).told("m2", "m1", |row| row.epoch = 9);
    assert_eq!(analyze(&one_voter).finding(UNCOVERED).situation, "replica_has_the_keys");
}

#[test]
fn promoted_replica_gets_the_slots_that_stayed_with_its_primary() {
    let promoted = saving("nothing").kill("m1").promote("r1");
    let promoted = promoted.cluster_info("r1", "cluster_stats_messages_auth-req_sent", "5");
    let left_behind = promoted.clone().assign("m1", 100..=119);

    let mut timeline = Timeline::new();
    timeline.poll(&saving("nothing"), 1);
    timeline.poll(&promoted, 1);
    let checked = timeline.poll(&left_behind, 2);

    assert!(
        checked.finding(UNCOVERED).summary().contains("10.0.0.4:6379, its former replica, has taken over")
    );
    assert_eq!(checked.0.history.topology.totals.failovers, 1);
    let steps = [&["Give the slots to `10.0.0.4:6379`"][..], &RESCUING].concat();
    checked.assert_steps(UNCOVERED, &steps);

    // Without history, an election and an epoch do not show whose replica the promoted node was.
    analyze(&left_behind).assert_steps(UNCOVERED, &["Set", COPYING[0], "Start `10.0.0.1:6379`", "Set"]);

    // A small shard without a replica has not failed over to another shard.
    let small = promoted.join("m4").assign("m4", 100..=119);
    let checked = watch(&small, &failed(small.clone(), "m4"));
    assert!(checked.finding(UNCOVERED).summary().contains("has no replica"));
}

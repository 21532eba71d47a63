//! A node is rescued if it has writes that its successor never got, or if that successor has lost something since. A node that
//! was merely away is not rescued, however many keys clients have deleted meanwhile.

mod decisions;
mod offers;

use rce_diagnosis::advice::find_marked_steps;
use rce_operations::holds::check_release;

use crate::checks::polls::on_all;
use crate::checks::timeline::{Timeline, failed, restarted, with_keys};
use common::scenario::{CheckedPoll, analyze, evidence};
use common::simulated_cluster::{Cluster, Link};

const OLD_HISTORY: &str = "1111111111111111111111111111111111111111";
const NEW_HISTORY: &str = "2222222222222222222222222222222222222222";

/// The offset of all nodes when a scenario begins.
const START: u64 = 1_000_000;

type Change = fn(Cluster) -> Cluster;

/// The ways in which the first replica is away, each with the check that reports it.
const ABSENCES: [(&str, &str, Change); 4] = [
    ("stopped", "node_failed", |it| failed(it, "r1")),
    ("frozen", "node_failed", |it| failed(it, "r1").hang("r1")),
    ("cut off", "node_failed", |it| it.split(&["r1"]).link("r1", Link::Down { seconds: 60 })),
    ("without a link", "replica_link_down", |it| it.link("r1", Link::Down { seconds: 60 })),
];

/// Three shards with 1000 keys on each node.
fn filled(replicas: u16, has_aof: bool) -> Cluster {
    on_all(Cluster::healthy(3, replicas), |it, name| {
        with_keys(it, &[name], 1000).info(name, "aof_enabled", if has_aof { "1" } else { "0" })
    })
}

/// Sets the replication ID of the named nodes.
fn with_history(mut cluster: Cluster, names: &[&str], history: &str) -> Cluster {
    for name in names {
        cluster = cluster.info(name, "master_replid", history);
    }
    cluster
}

fn run(cluster: Cluster, name: &str, command: &str) -> Cluster {
    cluster.info(name, &format!("cmdstat_{command}"), "calls=1,usec=9,rejected_calls=0,failed_calls=0")
}

fn delete(cluster: Cluster, name: &str, keys_left: u64) -> Cluster {
    with_keys(run(cluster, name, "del"), &[name], keys_left).offset(name, START + 5000)
}

fn restart(cluster: Cluster, name: &str, keys: u64) -> Cluster {
    restarted(cluster, name, keys).info(name, "master_replid", NEW_HISTORY)
}

/// Another primary takes slots from the first one, which its replica does not learn.
fn take_slots(cluster: Cluster) -> Cluster {
    let cluster = cluster.assign("m2", 0..=99).told("r1", "m1", |row| row.slots.insert_range(0, 99));
    cluster.told("r1", "m2", |row| row.slots = row.slots.difference(&[(0, 99)].into_iter().collect()))
}

/// Polls a healthy cluster, and then the result of each change.
fn play(healthy: Cluster, changes: &[Change]) -> CheckedPoll {
    let mut timeline = Timeline::new();
    let mut cluster = healthy;
    let mut checked = timeline.poll(&cluster, 2);

    for change in changes {
        cluster = change(cluster);
        checked = timeline.poll(&cluster, 2);
    }
    checked
}

/// Whether the steps save keys, and offer to restore them. Every scenario fails if a step restores keys by itself.
fn is_rescued(checked: &CheckedPoll, code: &str) -> bool {
    let result = checked.0.problems.find_result(code).unwrap();
    let steps = find_marked_steps(result, &checked.findings(code)[0], &checked.0.view);
    steps.iter().any(|marked| marked.step.text.starts_with("Decide whether to restore"))
}

#[test]
fn restore_is_a_decision_whatever_has_happened_to_the_shard() {
    fn load(cluster: Cluster, keys: u64) -> Cluster {
        restart(cluster, "m1", keys).info("m1", "rdb_last_load_keys_loaded", &keys.to_string())
    }

    let refill: Change = |it| with_keys(it, &["m1"], 1000);
    let events: [(&str, &[Change]); 5] = [
        ("a start from a file", &[|it| load(it, 800)]),
        ("deletes after a start from a file", &[|it| load(it, 1000), |it| delete(it, "m1", 100)]),
        ("new keys after an empty start", &[|it| load(it, 0), refill]),
        (
            "new keys after a flush",
            &[|it| with_keys(run(it, "m1", "flushall"), &["m1"], 0).offset("m1", START + 5000), refill],
        ),
        ("slots are taken", &[take_slots]),
    ];

    for (absence, code, leave) in ABSENCES {
        for (event, changes) in events {
            let checked = play(filled(1, false), &[&[leave], changes].concat());

            assert!(is_rescued(&checked, code), "{absence}, {event}");
        }
    }
}

#[test]
fn split_brain_ends_with_one_decision_that_has_the_figures() {
    let split: Change = |it| {
        let it = it.promote("r1").split(&["m1"]).told("m1", "m1", |row| {
            row.primary = None;
            row.slots = [(0, 5460)].into_iter().collect();
            row.epoch = 1;
        });
        let it = it.info("r1", "master_replid", NEW_HISTORY);
        it.info("r1", "master_replid2", OLD_HISTORY).info("r1", "second_repl_offset", "1000001")
    };

    let diverge: Change = |it| {
        let it = with_keys(it, &["r1"], 298).offset("m1", START + 500);
        let it = it.info("m1", "rdb_changes_since_last_save", "99000");
        it.info("r1", "cmdstat_del", "calls=702,usec=9,rejected_calls=0,failed_calls=0")
    };

    let healthy = with_history(filled(1, false), &["m1", "r1"], OLD_HISTORY);

    let checked = play(healthy, &[split, diverge]);

    checked.assert_steps(
        "split_brain",
        &["Save", "Let", "Repair the network", "Let", "Decide whether to restore"],
    );

    let decision = checked.shown_steps("split_brain").pop().unwrap();
    for figure in ["1,000 keys", "500 B", "702 delete commands"] {
        assert!(decision.contains(figure), "{decision}");
    }
}

#[test]
fn replica_that_was_merely_away_is_not_rescued() {
    let events: [(&str, &[Change]); 4] = [
        ("some keys are deleted", &[|it| delete(it, "m1", 800)]),
        ("most keys are deleted", &[|it| delete(it, "m1", 100)]),
        ("a restart with an AOF", &[|it| restart(it, "m1", 1000), |it| delete(it, "m1", 100)]),
        ("a reshard", &[|it| with_keys(run(it, "m1", "migrate"), &["m1"], 950).assign("m2", 0..=99)]),
    ];

    for (absence, code, leave) in ABSENCES {
        for (event, changes) in events {
            let checked = play(filled(1, true), &[&[leave], changes].concat());

            assert!(!is_rescued(&checked, code), "{absence}, {event}");
        }
    }
}

#[test]
fn replica_is_rescued_after_a_loss_although_its_primary_has_as_many_keys() {
    let refill: Change = |it| with_keys(it, &["m1"], 1000);
    // The event, whether the nodes have an AOF, and the changes.
    let events: [(&str, bool, &[Change]); 5] = [
        ("a restart without an AOF", false, &[|it| restart(it, "m1", 1000)]),
        ("a restart with a new AOF", false, &[|it| restart(it, "m1", 1000).info("m1", "aof_enabled", "1")]),
        ("a restart with a shortened AOF", true, &[|it| restart(it, "m1", 800), refill]),
        ("slots are taken", true, &[take_slots]),
        (
            "a flush",
            true,
            &[|it| with_keys(run(it, "m1", "flushall"), &["m1"], 0).offset("m1", START + 5000), refill],
        ),
    ];

    for (absence, code, leave) in ABSENCES {
        for (event, has_aof, changes) in events {
            let checked = play(filled(1, has_aof), &[&[leave], changes].concat());

            let is_guarded = checked.shown_steps(code).iter().any(|step| step.starts_with("Follow ["));
            assert!(is_rescued(&checked, code) || is_guarded, "{absence}, {event}");
        }
    }
}

#[test]
fn loss_that_a_replica_has_copied_is_no_reason_for_its_rescue() {
    let copy: Change = |it| restart(it, "m1", 1000).info("r1", "master_replid", NEW_HISTORY);

    for (absence, code, leave) in ABSENCES {
        let checked = play(filled(1, false), &[copy, leave, |it| delete(it, "m1", 800)]);

        assert!(!is_rescued(&checked, code), "{absence}");
    }
}

#[test]
fn without_history_a_restart_with_an_aof_makes_the_rescue_a_choice() {
    for (absence, code, leave) in ABSENCES {
        let deleted = delete(restart(leave(filled(1, true)), "m1", 1000), "m1", 100);

        let checked =
            analyze(&deleted.info("m1", "cmdstat_del", "calls=900,usec=9,rejected_calls=0,failed_calls=0"));

        assert!(is_rescued(&checked, code), "{absence}");
        assert!(checked.findings("data_lost").is_empty(), "{absence}");
    }
}

#[test]
fn state_file_keeps_the_reason_for_a_rescue() {
    for has_aof in [true, false] {
        let mut timeline = Timeline::new();
        let away = failed(filled(1, has_aof), "r1");
        timeline.poll(&filled(1, has_aof), 2);
        timeline.poll(&restart(away.clone(), "m1", 1000), 2);

        timeline.restart(60);
        let checked = timeline.poll(&restart(away, "m1", 1000), 2);

        assert_eq!(is_rescued(&checked, "node_failed"), !has_aof);
    }
}

#[test]
fn former_primary_is_rescued_only_after_its_successor_has_lost_something() {
    let fail_over: Change = |it| failed(it, "m1").promote("r1").info("r1", "second_repl_offset", "1000001");

    // The event, whether the former primary is rescued, and the change.
    let events: [(&str, bool, Change); 4] = [
        ("most keys are deleted", false, |it| delete(it, "r1", 100)),
        ("a restart with an AOF", false, |it| restart(it, "r1", 1000)),
        ("a restart without an AOF", true, |it| restart(it, "r1", 1000).info("r1", "aof_enabled", "0")),
        ("slots are taken", true, |it| it.assign("m2", 0..=99)),
    ];

    for (event, expected, change) in events {
        let checked = play(filled(1, true), &[fail_over, change]);

        assert_eq!(is_rescued(&checked, "node_failed"), expected, "{event}");
    }
}

#[test]
fn replica_is_rescued_after_a_failover_only_if_the_new_primary_lacks_its_writes() {
    let healthy = with_history(filled(2, false), &["m1", "r1_1", "r1_2"], OLD_HISTORY);

    for (next_offset, expected) in [(START + 1, false), (START - 5000, true)] {
        let mut timeline = Timeline::new();
        let away = failed(healthy.clone(), "r1_1");
        timeline.poll(&healthy, 2);
        timeline.poll(&away, 2);

        let promoted = away.promote("r1_2").info("r1_2", "master_replid2", OLD_HISTORY);
        let promoted = promoted.info("r1_2", "second_repl_offset", &next_offset.to_string());
        let promoted = with_history(promoted, &["m1", "r1_2"], NEW_HISTORY);

        assert_eq!(is_rescued(&timeline.poll(&promoted, 2), "node_failed"), expected);
    }
}

#[test]
fn node_that_has_loaded_an_older_file_of_its_successor_waits_without_keys_of_its_own() {
    let returned = with_keys(filled(1, false), &["r1"], 900)
        .link("r1", Link::NeverUp)
        .info("m1", "master_replid", OLD_HISTORY)
        .info("r1", "master_replid", NEW_HISTORY)
        .info("r1", "master_replid2", OLD_HISTORY)
        .info("r1", "second_repl_offset", "501");

    let may_release = |cluster: Cluster| {
        let view = analyze(&cluster).0.view.clone();
        check_release(&view, view.member(cluster.id("m1")).unwrap().replies_at().unwrap()).is_ok()
    };

    assert!(may_release(returned.clone().offset("r1", 500)));
    assert!(!may_release(returned.clone().offset("r1", 600)), "it has written since its start");
    assert!(!may_release(run(returned.offset("r1", 500), "m1", "flushall")));
}

#[test]
fn without_history_a_primary_that_has_started_empty_is_a_reason_for_a_rescue() {
    for has_aof in [false, true] {
        let emptied = restart(failed(filled(1, has_aof), "r1"), "m1", 0);

        assert!(is_rescued(&play(emptied, &[]), "node_failed"), "{has_aof}");
    }
}

#[test]
fn without_history_an_aof_with_few_keys_is_no_reason_to_give_up_a_replica() {
    let unlinked = filled(1, true).link("r1", Link::Down { seconds: 60 });

    let checked = play(restart(unlinked, "m1", 20), &[]);

    assert_eq!(checked.finding("replica_link_down").situation, "primary_is_empty");
}

#[test]
fn without_history_the_restore_of_a_cut_off_replica_is_a_choice() {
    let checked = analyze(&restart(filled(1, true).split(&["r1"]), "m1", 990));

    checked
        .assert_steps("partitioned", &["Save the keys", "Open the cluster bus", "Decide whether to restore"]);
}

/// A cluster with an AOF, in which the named nodes have the old replication ID.
fn in_old_history(replicas: u16, names: &[&str]) -> Cluster {
    with_history(filled(replicas, true), names, OLD_HISTORY)
}

/// The named replica has left the old history at the offset with which the scenario began.
fn fork(cluster: Cluster, name: &str) -> Cluster {
    let cluster = cluster.info(name, "master_replid", NEW_HISTORY).info(name, "master_replid2", OLD_HISTORY);
    cluster.info(name, "second_repl_offset", &(START + 1).to_string())
}

fn save(cluster: Cluster) -> Cluster {
    cluster.info("m1", "rdb_last_save_time", "1760000009").info("m1", "rdb_changes_since_last_save", "0")
}

/// What the first primary does while its offset grows, and whether clients have written.
const ADVANCES: [(&str, Change, bool); 4] = [
    ("pings and expiries", |it| it, false),
    ("a save", save, false),
    ("a write", |it| it.info("m1", "rdb_changes_since_last_save", "7"), true),
    ("a write and a save", |it| save(run(it, "m1", "set")), true),
];

#[test]
fn replica_that_is_ahead_only_by_pings_and_expiries_is_not_rescued() {
    for (what, advance, has_written) in ADVANCES {
        let mut timeline = Timeline::new();
        let healthy = run(in_old_history(2, &["m1", "r1_1", "r1_2"]), "m1", "get");
        timeline.poll(&healthy, 2);

        let ahead = advance(healthy).offset("m1", START + 500).offset("r1_1", START + 500);
        // As after a full sync, the replica has counted no change.
        timeline.poll(&ahead, 2);

        let promoted =
            fork(failed(ahead, "r1_1").promote("r1_2"), "r1_2").info("m1", "master_replid", NEW_HISTORY);

        assert_eq!(is_rescued(&timeline.poll(&promoted, 2), "node_failed"), has_written, "{what}");
    }
}

#[test]
fn cut_off_primary_has_writes_of_its_own_only_if_clients_have_written() {
    let ends: [(&str, Change); 2] = [
        ("node_failed", |it| failed(it, "m1")),
        ("replica_link_down", |it| it.link("m1", Link::NeverUp).offset("m1", START + 514)),
    ];

    for (what, advance, has_written) in ADVANCES {
        for (code, end) in ends {
            let mut timeline = Timeline::new();
            let healthy = run(in_old_history(1, &["m1", "r1"]), "m1", "get");
            timeline.poll(&healthy, 2);

            let ahead = fork(advance(healthy).offset("m1", START + 500), "r1");
            let split = ahead.clone().split(&["m1"]).claims("r1", 0..=5460);
            let split = split.cluster_info("m1", "cluster_state", "fail");
            let lost = evidence(timeline.poll(&split, 3).finding("split_brain"), "bytes_lost");
            assert_eq!(lost, if has_written { "500 B" } else { "0 B" }, "{what}");

            let checked = timeline.poll(&end(ahead).promote("r1"), 2);
            assert_eq!(is_rescued(&checked, code), has_written, "{what}, {code}");
        }
    }
}

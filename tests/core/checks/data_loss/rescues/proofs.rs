//! Keys are put back, and an older copy is promoted, only after an observation that proves a loss.

use redis_cluster_exporter::model::cluster_nodes::FailureFlag;

use super::{
    ABSENCES, Change, OLD_HISTORY, START, delete, filled, fork, is_choice, is_rescued, is_restored, play,
    restart,
};
use crate::checks::timeline::failed;
use crate::common::scenario::{analyze, commands};
use crate::common::simulated_cluster::{Cluster, Link};

fn with_one_history(has_aof: bool) -> Cluster {
    filled(1, has_aof).info("m1", "master_replid", OLD_HISTORY).info("r1", "master_replid", OLD_HISTORY)
}

/// The first primary has saved at its shutdown, and has loaded so many keys.
fn restart_cleanly(cluster: Cluster, keys: u64) -> Cluster {
    let cluster = fork(restart(cluster, "m1", keys), "m1").offset("m1", START + 5000);
    cluster.info("m1", "second_repl_offset", &(START + 5001).to_string())
}

#[test]
fn fewer_keys_after_a_clean_restart_are_no_loss() {
    let events: [(&str, bool, &[Change]); 5] = [
        (
            "keys expire",
            false,
            &[|it| restart_cleanly(it, 200).info("m1", "rdb_last_load_keys_expired", "800")],
        ),
        ("a queue shrinks", false, &[|it| delete(it, "m1", 200), |it| restart_cleanly(it, 200)]),
        ("it shrinks after the last poll", false, &[|it| restart_cleanly(it, 200)]),
        ("it becomes empty", false, &[|it| delete(it, "m1", 0), |it| restart_cleanly(it, 0)]),
        (
            "it becomes empty with an AOF",
            true,
            &[|it| delete(it, "m1", 0), |it| restart(it, "m1", 0).info("m1", "aof_base_size", "89")],
        ),
    ];
    for (absence, code, leave) in ABSENCES {
        for (event, has_aof, changes) in events {
            let changes = [&[leave], changes].concat();
            let watched = play(with_one_history(has_aof), &changes);
            assert!(!is_rescued(&watched, code), "{absence}, {event}");
            let unseen = analyze(&changes.iter().fold(with_one_history(has_aof), |it, change| change(it)));
            assert!(!is_restored(&unseen, code), "{absence}, {event}");
            for checked in [watched, unseen] {
                assert!(checked.findings("data_lost").is_empty(), "{absence}, {event}");
                assert!(!commands(&checked, code).concat().contains("promote"), "{absence}, {event}");
            }
        }
    }
}

#[test]
fn second_copy_is_a_decision_after_the_first_one_was_restored() {
    let emptied = restart(failed(filled(1, false), "r1"), "m1", 0);
    assert!(is_restored(&analyze(&emptied), "node_failed"));
    let restored = analyze(&emptied.info("m1", "cmdstat_restore", "calls=1000,usec=9"));
    assert!(!is_restored(&restored, "node_failed") && is_choice(&restored, "node_failed"));
}

#[test]
fn restarted_replicas_are_not_promoted_after_a_power_cut() {
    for has_aof in [true, false] {
        let one = failed(filled(1, has_aof), "m1").link("r1", Link::NeverUp);
        let two = one.clone().kill("m2").seen_by_all("m2", FailureFlag::Pfail).link("r2", Link::NeverUp);
        for (code, cluster) in [("slots_uncovered", one), ("quorum_lost", two)] {
            let checked = analyze(&cluster);
            let steps = checked.shown_steps(code);
            let find = |words| steps.iter().position(|step| step.starts_with(words));
            assert!(find("Promote").is_none() && find("Compare").is_some() != has_aof, "{steps:#?}");
            assert!(find("Save the keys").unwrap() < find("Start `10.0.0.1:6379`").unwrap(), "{steps:#?}");
        }
    }
}

fn split() -> Cluster {
    let cluster = fork(with_one_history(true), "r1").promote("r1").split(&["m1"]);
    let cluster = cluster.told("m1", "m1", |row| {
        (row.primary, row.slots, row.epoch) = (None, [(0, 5460)].into_iter().collect(), 1);
    });
    cluster.cluster_info("m1", "cluster_state", "fail")
}

#[test]
fn loser_is_saved_before_it_reconnects_while_the_winner_is_down() {
    let checked = analyze(&failed(split().seen_by_all("m1", FailureFlag::Fail), "r1"));
    let order =
        ["Save the keys of `10.0.0.1:6379`", "Start `10.0.0.4:6379`", "Open the cluster bus", "Decide"];
    checked.assert_steps("slots_uncovered", &order);
}

#[test]
fn loser_gets_a_decision_only_if_it_has_writes_or_takes_some() {
    let losers =
        [split(), split().offset("m1", START + 500), split().cluster_info("m1", "cluster_state", "ok")];
    assert_eq!(losers.map(|it| is_choice(&analyze(&it), "split_brain")), [false, true, true]);
}

//! Fewer keys are no loss if their holder has all writes, and a person decides on every restore.

use rce_cluster::model::cluster_nodes::FailureFlag;

use super::{
    ABSENCES, Change, OLD_HISTORY, START, delete, filled, fork, is_rescued, play, restart, with_history,
};
use crate::checks::timeline::{failed, with_keys};
use common::scenario::{analyze, commands};
use common::simulated_cluster::{Cluster, Link};

fn with_one_history(has_aof: bool) -> Cluster {
    filled(1, has_aof).info("m1", "master_replid", OLD_HISTORY).info("r1", "master_replid", OLD_HISTORY)
}

/// The first primary has saved at its shutdown, and has loaded `keys` keys.
fn restart_cleanly(cluster: Cluster, keys: u64) -> Cluster {
    let cluster = fork(restart(cluster, "m1", keys), "m1").offset("m1", START + 5000);
    cluster.info("m1", "second_repl_offset", &(START + 5001).to_string())
}

#[test]
fn fewer_keys_after_a_clean_restart_are_no_loss() {
    // The event, whether the nodes have an AOF, and the changes.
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

            let mut changed = with_one_history(has_aof);
            for change in &changes {
                changed = change(changed);
            }
            let unseen = analyze(&changed);

            for checked in [watched, unseen] {
                assert!(checked.findings("data_lost").is_empty(), "{absence}, {event}");
                assert!(!commands(&checked, code).concat().contains("promote"), "{absence}, {event}");
            }
        }
    }
}

#[test]
fn fewer_keys_after_a_restart_are_a_loss_only_if_the_aof_is_shorter_or_new() {
    // The AOF after the restart, the restart, and whether keys are lost.
    let starts: [(&str, Change, bool); 3] = [
        ("longer", |it| restart(it, "m1", 200).info("m1", "aof_current_size", "70000"), false),
        ("shorter", |it| restart(it, "m1", 200).info("m1", "aof_current_size", "10000"), true),
        ("new", |it| restart(it, "m1", 20).info("m1", "aof_current_size", "70000"), true),
    ];

    for (aof, start, is_loss) in starts {
        let healthy = with_one_history(true).info("m1", "aof_current_size", "50000");
        let checked = play(healthy, &[|it| failed(it, "r1"), start]);

        assert_eq!(checked.findings("data_lost").len(), usize::from(is_loss), "{aof}");
    }
}

#[test]
fn fewer_keys_after_a_failover_are_a_loss_only_if_the_replica_has_lacked_writes_or_keys() {
    let fail_over: Change = |it| with_keys(fork(failed(it, "m1").promote("r1"), "r1"), &["r1"], 100);
    let drain: Change = |it| with_keys(it.kill("m1"), &["r1"], 100);

    // The state of the replica, the cluster before the failover, and whether keys are lost.
    let befores = [
        ("in sync", with_one_history(false), false),
        ("behind", with_one_history(false).offset("m1", START + 5000), true),
        ("without the keys", with_keys(with_one_history(false), &["r1"], 100), true),
    ];

    for (replica, before, is_loss) in befores {
        let checked = play(before, &[drain, fail_over]);

        assert_eq!(checked.findings("data_lost").len(), usize::from(is_loss), "{replica}");
    }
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
            assert!(find("Promote").is_none(), "{steps:#?}");
            assert!(find("Save the keys").unwrap() < find("Start `10.0.0.1:6379`").unwrap(), "{steps:#?}");
        }
    }
}

fn split() -> Cluster {
    let cluster = fork(with_one_history(true), "r1").promote("r1").split(&["m1"]);
    let cluster = cluster.told("m1", "m1", |row| {
        row.primary = None;
        row.slots = [(0, 5460)].into_iter().collect();
        row.epoch = 1;
    });
    cluster.cluster_info("m1", "cluster_state", "fail")
}

#[test]
fn loser_is_saved_before_it_reconnects_while_the_winner_is_down() {
    let checked = analyze(&failed(split().seen_by_all("m1", FailureFlag::Fail), "r1"));

    let order = [
        "Save the keys of `10.0.0.1:6379`",
        "Copy the data",
        "Start `10.0.0.4:6379`",
        "Open the cluster bus",
        "Decide",
    ];
    checked.assert_steps("slots_uncovered", &order);
}

#[test]
fn loser_gets_a_decision_whether_it_has_writes_or_not() {
    let losers =
        [split(), split().offset("m1", START + 500), split().cluster_info("m1", "cluster_state", "ok")];

    assert_eq!(losers.map(|it| is_rescued(&analyze(&it), "split_brain")), [true; 3]);
}

/// The commands that restore a file, after the first primary has lost its keys. Its two replicas still have them.
fn list_restores(leave: Change) -> Vec<String> {
    let empty: Change = |it| restart(it, "m1", 0).info("m1", "rdb_last_load_keys_loaded", "0");
    let healthy = with_history(filled(2, false), &["m1", "r1_1", "r1_2"], OLD_HISTORY);
    let checked = play(healthy, &[leave, empty]);

    let steps = checked.safe_steps("data_lost");
    let commands = steps.iter().flat_map(|marked| &marked.step.commands);
    let restores =
        commands.filter(|command| command.line.contains("repair restore") && command.line.contains(".resp"));
    restores.map(|command| format!("{} # {}", command.line, command.comment)).collect()
}

fn unlink(cluster: Cluster, name: &str) -> Cluster {
    cluster.link(name, Link::Down { seconds: 60 })
}

#[test]
fn only_the_newer_of_two_copies_is_offered_if_their_offsets_are_known() {
    let restores = list_restores(|it| unlink(unlink(it, "r1_1"), "r1_2").offset("r1_2", START + 500));

    assert_eq!(restores.len(), 1, "{restores:#?}");
    assert!(!restores[0].contains("--each"), "{restores:#?}");
    assert!(!restores[0].contains("newest copy"), "{restores:#?}");
}

#[test]
fn copies_of_two_silent_replicas_are_both_offered_with_a_caution() {
    let restores = list_restores(|it| failed(failed(it, "r1_1"), "r1_2").hang("r1_1").hang("r1_2"));

    assert_eq!(restores.len(), 2, "{restores:#?}");
    assert!(restores.iter().all(|line| line.contains("# Caution: only if")), "{restores:#?}");
}

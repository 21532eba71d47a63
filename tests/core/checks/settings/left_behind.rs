//! Settings that the steps for an outage have changed, and that nobody has set back.

use rce_cluster::model::cluster_nodes::FailureFlag;

use crate::checks::polls::{healthy, on_all, poll_once};
use crate::checks::timeline::{Timeline, failed, with_keys};
use common::scenario::{CheckedPoll, commands};
use common::simulated_cluster::{Cluster, Link};

const DRIFT: &str = "config_drift";
const COVERAGE: &str = "cluster-require-full-coverage";
const SURVIVORS: [&str; 4] = ["m2", "m3", "r2", "r3"];

fn set(mut cluster: Cluster, names: &[&str], setting: &str, value: &str) -> Cluster {
    for name in names {
        cluster = cluster.setting(name, setting, value);
    }
    cluster
}

fn dead_shard() -> Cluster {
    failed(failed(healthy(), "m1"), "r1")
}

/// Polls each state twice, and fails if one before the last has a finding.
fn poll_through(states: &[Cluster]) -> (Timeline, CheckedPoll) {
    let mut timeline = Timeline::new();
    let (last, earlier) = states.split_last().unwrap();
    for (index, cluster) in earlier.iter().enumerate() {
        assert_eq!(timeline.poll(cluster, 2).findings(DRIFT), [], "state {index}");
    }

    let checked = timeline.poll(last, 2);
    (timeline, checked)
}

fn assert_way_back(checked: &CheckedPoll, situation: &str, nodes: usize, change: &str) {
    let finding = checked.finding(DRIFT);
    let commands = commands(checked, DRIFT);

    assert_eq!(finding.situation, situation, "{finding:#?}");
    assert_eq!(finding.subject.nodes.len(), nodes, "{finding:#?}");
    assert!(!commands.is_empty(), "{commands:#?}");
    assert!(commands.iter().all(|line| line.contains(change)), "{commands:#?}");
}

#[test]
fn full_coverage_is_set_back_when_the_shard_is_back() {
    let relax = |cluster| set(cluster, &SURVIVORS, COVERAGE, "no");
    let (mut timeline, back) =
        poll_through(&[healthy(), dead_shard(), relax(dead_shard()), relax(healthy())]);
    assert_way_back(&back, "emergency_value_left", 4, "coverage yes");

    timeline.restart(3600);
    assert_way_back(&timeline.poll(&relax(healthy()), 2), "emergency_value_left", 4, "coverage yes");

    let set_back = timeline.poll(&healthy(), 1);
    assert!(set_back.is_clear(DRIFT));

    // Each poll reads the settings of the nodes that have an emergency value.
    let count_followed =
        |it: &CheckedPoll| it.0.history.node_states.list_with_emergency_values(&it.0.view).len();
    assert_eq!(count_followed(&back), 4);
    assert_eq!(count_followed(&set_back), 0);
}

#[test]
fn value_that_all_nodes_got_in_an_outage_is_reported_also_if_it_is_read_after_its_end() {
    let relaxed = on_all(healthy(), |cluster, name| cluster.setting(name, COVERAGE, "no"));
    let (_, back) = poll_through(&[healthy(), healthy().unassign(0..=9), healthy(), relaxed]);
    assert_way_back(&back, "emergency_value_left", 6, "coverage yes");
}

#[test]
fn emergency_value_is_not_spread_without_history() {
    for (setting, value, usual) in [(COVERAGE, "no", "yes"), ("stop-writes-on-bgsave-error", "no", "yes")] {
        let checked = poll_once(&set(healthy(), &SURVIVORS, setting, value));
        assert_way_back(&checked, "emergency_value_suspected", 4, &format!("{setting} {usual}"));
    }

    // The default of min-replicas-to-write is 0, so the command leaves the value to the reader.
    let checked = poll_once(&healthy().setting("m1", "min-replicas-to-write", "1"));
    assert!(commands(&checked, DRIFT)[0].contains("min-replicas-to-write VALUE"));
}

#[test]
fn emergency_value_is_not_set_back_during_the_outage_without_history() {
    for names in [&SURVIVORS[..1], &SURVIVORS[..3]] {
        assert_eq!(poll_once(&set(dead_shard(), names, COVERAGE, "no")).findings(DRIFT), []);
    }
}

#[test]
fn value_that_was_always_there_or_was_chosen_outside_an_outage_is_no_leftover() {
    let relax = |cluster| on_all(cluster, |cluster, name| cluster.setting(name, COVERAGE, "no"));
    let (_, always_relaxed) = poll_through(&[relax(healthy()), relax(dead_shard()), relax(healthy())]);
    assert!(always_relaxed.is_clear(DRIFT));

    let (mut timeline, _) = poll_through(&[healthy(), dead_shard(), healthy()]);
    timeline.poll(&healthy(), 25);
    let half_done = timeline.poll(&set(healthy(), &SURVIVORS, COVERAGE, "no"), 1);
    assert!(half_done.finding(DRIFT).summary().starts_with("1 setting differs"));
    let lines = commands(&half_done, DRIFT);
    assert!(!lines.is_empty());
    assert!(lines.iter().all(|line| !line.contains("coverage no")));

    assert!(timeline.poll(&relax(healthy()), 1).is_clear(DRIFT));
}

#[test]
fn writes_are_refused_again_when_the_node_can_save_or_has_its_replica() {
    let stop = "stop-writes-on-bgsave-error";
    let full = healthy().info("m1", "rdb_last_bgsave_status", "err");
    let states = [full.clone(), full.setting("m1", stop, "no"), healthy().setting("m1", stop, "no")];
    assert_way_back(&poll_through(&states).1, "emergency_value_left", 1, "error yes");

    let wanted = "min-replicas-to-write";
    let strict = on_all(healthy(), |cluster, name| cluster.setting(name, wanted, "1"));
    let alone = failed(strict.clone(), "r1");
    let states = [alone.clone(), alone.setting("m1", wanted, "0"), strict.setting("m1", wanted, "0")];
    assert_way_back(&poll_through(&states).1, "emergency_value_left", 1, "to-write 1");
}

#[test]
fn automatic_saves_are_turned_on_again_when_the_flush_is_over() {
    for (setting, off, change) in [
        ("save", "", "save '3600 1 300 100 60 10000'"),
        ("auto-aof-rewrite-percentage", "0", "percentage 100"),
    ] {
        let filled = with_keys(healthy(), &["m1", "r1"], 1000);
        let flushed =
            with_keys(healthy(), &["m1", "r1"], 0).info("m1", "cmdstat_flushall", "calls=1,usec=70");
        let protected = flushed.clone().setting("m1", setting, off);

        let (mut timeline, during) = poll_through(&[filled, flushed, protected.clone()]);
        assert_eq!(during.firing_of(&["keys_flushed", DRIFT]), ["keys_flushed"]);

        timeline.seconds += 900;
        assert_way_back(&timeline.poll(&protected, 2), "automatic_saves_left_off", 1, change);
    }
}

#[test]
fn long_sync_delay_is_a_finding_in_the_first_poll() {
    let delayed = |name, seconds| healthy().setting(name, "repl-diskless-sync-delay", seconds);
    assert_eq!(poll_once(&delayed("m1", "60")).findings("config_risky"), []);

    for (name, seconds) in [("m1", "600"), ("m1", "86400"), ("r1", "91234")] {
        let checked = poll_once(&delayed(name, seconds));

        assert_eq!(checked.firing(), ["config_risky"]);
        let finding = checked.finding("config_risky");
        assert!(
            finding.summary().contains(&format!("repl-diskless-sync-delay is {seconds}")),
            "{finding:#?}"
        );
        assert_eq!(finding.situation, "syncs_held_back");
        assert!(!commands(&checked, "config_risky").is_empty());
    }
}

#[test]
fn hold_is_not_released_first_while_it_may_protect_keys() {
    let hold = |cluster: Cluster, name| cluster.setting(name, "repl-diskless-sync-delay", "86400");
    for cluster in [
        hold(failed(healthy(), "m1").promote("r1"), "r1"),
        hold(healthy().link("r1", Link::Down { seconds: 20 }), "m1"),
        hold(healthy().split(&["m1"]).promote("r1").claims("m1", 0..=5460), "r1"),
    ] {
        let checked = poll_once(&cluster);
        assert_eq!(checked.finding("config_risky").situation, "syncs_held_for_a_node");
        assert!(checked.shown_steps("config_risky")[0].starts_with("Follow the steps of the findings"));
    }
}

#[test]
fn steps_for_a_second_outage_set_full_coverage_back() {
    let relax = |cluster| set(cluster, &SURVIVORS, COVERAGE, "no");
    let cut_off = healthy().seen_by_all("m2", FailureFlag::Fail);
    for (first_outage, sets_back) in [(relax(dead_shard()), true), (dead_shard(), false)] {
        let second_outage = if sets_back { relax(cut_off.clone()) } else { cut_off.clone() };
        let (_, checked) = poll_through(&[healthy(), dead_shard(), first_outage, second_outage]);

        assert_eq!(checked.finding("slots_uncovered").situation, "owner_is_cut_off");
        let lines = commands(&checked, "slots_uncovered");
        assert_eq!(lines.iter().any(|line| line.contains("coverage yes")), sets_back, "{lines:#?}");
    }
}

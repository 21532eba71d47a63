//! A former primary returns without a copy only if the polls show that its successor has all its writes.

use rce_diagnosis::advice::Reader;

use crate::checks::polls::healthy;
use crate::checks::timeline::{Timeline, failed, restarted, with_keys};
use common::scenario::{CheckedPoll, analyze};
use common::simulated_cluster::{Cluster, Link};

const CODE: &str = "node_failed";
const HOLD: &str = "Let `10.0.0.4:6379` hold back";
const COPY: &str = "Copy the data directory of `10.0.0.1:6379`";
const REJOIN: &str = "Let `10.0.0.1:6379` rejoin";
const DECIDE: &str = "Decide whether to restore";

/// The offset of the first shard before and after its last write.
const BEFORE: u64 = 4000;
const AFTER: u64 = 5000;

fn at_offset(offset: u64) -> Cluster {
    healthy().offset("m1", offset).offset("r1", offset)
}

fn written() -> Cluster {
    at_offset(AFTER).info("m1", "rdb_changes_since_last_save", "77")
}

/// An exporter that has seen clients write to the first primary, and its replica receive these writes.
fn watch_writes() -> Timeline {
    let mut timeline = Timeline::new();
    timeline.poll(&at_offset(BEFORE), 1);
    timeline.poll(&written(), 1);
    timeline
}

/// The first primary has crashed, and its replica has taken over at this offset.
fn crash(offset: u64) -> Cluster {
    failed(written(), "m1").promote("r1").info("r1", "second_repl_offset", &(offset + 1).to_string())
}

fn reshard(cluster: Cluster) -> Cluster {
    let migrations = "calls=9,usec=9,rejected_calls=0,failed_calls=0";
    cluster.assign("m2", 0..=299).info("r1", "cmdstat_migrate", migrations)
}

#[test]
fn silent_primary_that_took_writes_is_saved_although_its_replica_was_in_sync() {
    for silent in [crash(AFTER).black_hole("m1"), crash(AFTER).hang("m1")] {
        let mut timeline = watch_writes();
        timeline.poll(&silent, 2).assert_steps(CODE, &[HOLD, "Bring back", REJOIN, DECIDE]);

        timeline.restart(5);
        timeline.poll(&silent, 2).assert_steps(CODE, &[HOLD, "Bring back", REJOIN, DECIDE]);
    }
}

#[test]
fn crashed_primary_whose_replica_was_in_sync_is_only_started() {
    watch_writes().poll(&crash(AFTER), 2).assert_steps(CODE, &["Start"]);

    let mut with_crash_report = watch_writes();
    with_crash_report.poll(&written().hang("m1"), 1);
    with_crash_report.poll(&crash(AFTER), 2).assert_steps(CODE, &["Start"]);
}

#[test]
fn primary_that_was_out_of_reach_before_it_stopped_is_copied() {
    let mut timeline = watch_writes();
    timeline.poll(&crash(AFTER).black_hole("m1"), 2);

    timeline.poll(&crash(AFTER), 2).assert_steps(CODE, &[COPY, "Start", DECIDE]);
}

#[test]
fn silent_primary_that_has_sent_only_pings_is_only_brought_back() {
    let mut timeline = Timeline::new();
    timeline.poll(&at_offset(BEFORE), 1);
    timeline.poll(&at_offset(AFTER), 1);

    timeline.poll(&crash(AFTER).black_hole("m1"), 2).assert_steps(CODE, &["Bring back"]);
}

#[test]
fn silent_primary_whose_last_write_is_long_ago_is_only_brought_back() {
    let mut timeline = watch_writes();
    timeline.seconds += 290;
    timeline.poll(&written(), 3);

    timeline.poll(&crash(AFTER).black_hole("m1"), 2).assert_steps(CODE, &["Bring back"]);
}

#[test]
fn stopped_primary_with_writes_of_its_own_is_copied_despite_the_hold() {
    let checked = watch_writes().poll(&crash(BEFORE), 2);

    checked.assert_steps(CODE, &[HOLD, COPY, "Start", REJOIN, DECIDE]);
}

#[test]
fn former_primary_does_not_rely_on_a_hold_after_a_reshard() {
    let stopped = (crash(BEFORE), &[COPY, "Start", DECIDE][..]);
    let on_host = "Save `10.0.0.1:6379` on its own host";
    let silent = (crash(AFTER).black_hole("m1"), &[COPY, on_host, "Bring back", DECIDE][..]);

    for (down, steps) in [stopped, silent] {
        let mut timeline = watch_writes();
        timeline.poll(&down, 2);
        let resharded = reshard(down);

        timeline.poll(&resharded, 2).assert_steps(CODE, steps);
        analyze(&resharded).assert_steps(CODE, steps);
    }
}

fn list_last_resort(checked: &CheckedPoll, code: &str) -> Vec<String> {
    let last_resort = checked.open_finding(code).find_last_resort(&checked.0.view, Reader::Program).unwrap();
    last_resort.steps.into_iter().map(|marked| marked.step.text).collect()
}

#[test]
fn last_resort_saves_the_replica_that_waits_at_the_hold() {
    let full = with_keys(Cluster::healthy(3, 2), &["m1", "r1_1", "r1_2"], 1000);
    let away = failed(full.clone(), "r1_2").black_hole("r1_2").link("r1_1", Link::Down { seconds: 20 });
    let emptied = restarted(away.clone(), "m1", 0).info("m1", "master_replid", &"f".repeat(40));
    let mut timeline = Timeline::new();
    timeline.poll(&full, 2);
    timeline.poll(&away, 2);

    let steps = list_last_resort(&timeline.poll(&emptied, 2), "data_lost");

    let waiting = full.address("r1_1");
    let mut remaining = steps.iter();
    for start in [&format!("Let `{waiting}` rejoin"), "Remove", "Add a new", DECIDE] {
        assert!(remaining.any(|step| step.starts_with(start)), "{start}: {steps:#?}");
    }
    assert!(steps.iter().all(|step| !step.starts_with("Allow full syncs")), "{steps:#?}");
}

//! Links that are up in some polls, while their replica makes no progress.

use rce_analysis::maintenance::ok_to_stop::StopSimulation;

use crate::checks::polls::healthy;
use crate::checks::timeline::Timeline;
use common::simulated_cluster::{Cluster, Link};

const CODE: &str = "replica_link_down";
const START: u64 = 1_000_000;
const WRITTEN_PER_POLL: u64 = 200_000;

/// The shard in a poll, when its replica has applied so many bytes, after so many partial resyncs.
fn shard(poll: u64, applied: u64, resyncs: u64) -> Cluster {
    let cluster = healthy().offset("m1", START + WRITTEN_PER_POLL * poll).offset("r1", START + applied);
    cluster.info("m1", "sync_partial_ok", &resyncs.to_string())
}

/// The link is down in the polls 1 to 3, and then in every second one.
fn with_breaks(cluster: Cluster, poll: u64) -> Cluster {
    if poll == 2 || poll % 2 == 1 { cluster.link("r1", Link::Down { seconds: 0 }) } else { cluster }
}

/// Asserts that the polls have one steady problem, whose alert is due after one hold. Returns its summary.
fn follow_problem(state: impl Fn(u64) -> Cluster) -> String {
    let mut timeline = Timeline::new();
    for poll in 0..3 {
        timeline.poll(&state(poll), 1);
    }

    for poll in 3..28 {
        let checked = timeline.poll(&state(poll), 1);
        for code in [CODE, "replicas_missing", "failover_not_ready"] {
            assert_eq!(checked.findings(code).len(), 1, "{code} in poll {poll}");
        }
        assert!(checked.is_clear("replication_lag"));
        assert!(checked.is_clear("replication_lag_critical"));
    }

    let checked = timeline.poll(&state(28), 1);
    assert_eq!(checked.is_due(CODE), Some(true));
    let primary = checked.0.view.index_of(healthy().id("m1")).unwrap();
    assert_eq!(StopSimulation::new(&checked.0).stop(&[primary]).handovers, []);

    assert!(timeline.poll(&shard(29, WRITTEN_PER_POLL * 29, 2900), 1).is_clear(CODE));
    checked.finding(CODE).summary()
}

#[test]
fn loop_of_partial_resyncs_is_one_problem_with_its_cause() {
    for summary in [
        follow_problem(|poll| with_breaks(shard(poll, 0, 100 * poll), poll)),
        follow_problem(|poll| shard(poll, 1000 * poll, 100 * poll)),
    ] {
        assert!(summary.contains("again and again"), "{summary}");
        assert!(summary.contains("partial resyncs"), "{summary}");
    }
}

#[test]
fn link_that_returns_and_carries_nothing_is_one_problem() {
    let summary = follow_problem(|poll| with_breaks(shard(poll, 0, 0), poll));
    assert!(!summary.contains("partial resyncs"), "{summary}");
}

#[test]
fn replica_that_keeps_up_between_partial_resyncs_is_quiet() {
    let mut timeline = Timeline::new();
    for poll in 1..8 {
        assert!(timeline.poll(&shard(poll, WRITTEN_PER_POLL * poll - 500, 5 * poll), 1).is_clear(CODE));
    }
}

#[test]
fn replica_that_catches_up_after_one_break_is_quiet() {
    let mut timeline = Timeline::new();
    for poll in 0..5 {
        timeline.poll(&shard(poll, 0, 0).link("r1", Link::Down { seconds: 5 }), 1);
    }

    for poll in 5..10 {
        assert!(timeline.poll(&shard(poll, 250_000 * (poll - 4), 1), 1).is_clear(CODE));
    }
}

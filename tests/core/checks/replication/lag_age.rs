//! Lags of few bytes that last long, and long times that are no lag.

use std::time::Duration;

use super::stream::{LAG, Stream};
use crate::checks::polls::{PollSequence, healthy, later};
use common::scenario::Analyzer;
use common::simulated_cluster::{Link, START};

#[test]
fn write_that_is_missing_for_30_seconds_is_reported_at_once() {
    let mut stream = Stream::new();
    stream.report("blocked_clients", "1").poll([10, 10, 0], 1);
    assert!(stream.poll([0; 3], 5).is_clear(LAG));

    let checked = stream.poll([0; 3], 2);
    let summary = &checked.finding(LAG).summary();
    assert!(summary.contains("lags 50 B (40 s)"), "{summary}");
    assert!(summary.ends_with("The alert threshold for the lag is 30 s."), "{summary}");

    assert_eq!(stream.poll([0; 3], 12).is_due(LAG), Some(true));
}

#[test]
fn limit_may_be_longer_than_the_polls_that_are_kept() {
    let mut analyzer = Analyzer::new();
    analyzer.setup.limits.replication_lag_seconds = 13.0;
    let cluster = |poll: u32| healthy().offset("m1", 1000 + u64::from(poll)).offset("r1", 1000);

    let mut last = None;
    for poll in 0..135 {
        last = Some(analyzer.poll(&cluster(poll).later(Duration::from_millis(100) * poll)));
    }

    assert_eq!(last.unwrap().findings(LAG).len(), 1);
}

#[test]
fn pause_from_before_the_first_poll_is_reported_by_the_second() {
    let mut stream = Stream::unobserved();
    stream.report("blocked_clients", "1");
    stream.offsets = [1_200_000, 1_200_000, 1_000_000];

    assert!(stream.poll([0; 3], 1).unknown(LAG).contains("for how long"));
    assert_eq!(stream.poll([0; 3], 1).finding(LAG).situation, "replica_is_paused");
}

#[test]
fn ping_on_its_way_is_no_lag_however_rare_the_polls_are() {
    let mut analyzer = Analyzer::new();
    analyzer.poll(&healthy().offset("m1", 1000).offset("r1", 1000));

    for poll in 1..5 {
        let cluster = healthy().offset("m1", 1000 + 14 * poll).offset("r1", 1000 + 14 * (poll - 1));
        assert!(analyzer.poll(&later(&cluster, 120 * poll)).is_clear(LAG));
    }
}

#[test]
fn reply_that_a_busy_exporter_reads_late_is_no_lag() {
    let mut sequence = PollSequence::default();
    sequence.poll(&healthy().offset("m1", 1000).offset("r1", 1000));
    let cluster = healthy().offset("m1", 1014).offset("r1", 1000).clock_ahead("r1", Duration::from_secs(40));

    let checked = sequence.poll_at(START.plus(Duration::from_secs(5)), &cluster, |name, snapshot| {
        if name == "r1" {
            snapshot.duration = Duration::from_secs(40);
        }
    });

    assert!(checked.is_clear(LAG));
}

#[test]
fn replica_that_catches_up_after_a_full_sync_is_quiet_until_it_stops() {
    let mut stream = Stream::new();
    stream.change(|it| it.link("r1", Link::Syncing)).poll([2000, 0, 0], 20);
    stream.change(|it| it.link("r1", Link::Up));

    for _ in 0..12 {
        assert!(stream.poll([2000, 3000, 3000], 1).is_clear(LAG));
    }

    assert_eq!(stream.poll([2000, 0, 0], 3).findings(LAG).len(), 1);
}

#[test]
fn handover_is_quiet_while_the_old_primary_is_still_paused() {
    let mut sequence = PollSequence::default();
    let before = healthy().offset("m1", 1000).offset("r1", 1000);
    for _ in 0..10 {
        sequence.poll(&before);
    }

    let after = before.promote("r1").offset("r1", 2000).info("m1", "slave_read_repl_offset", "2000");
    for _ in 0..3 {
        assert!(sequence.poll(&after.clone().info("m1", "blocked_clients", "1")).is_clear(LAG));
    }
}

//! A reshard that was interrupted is told from one that is only slow.

use rce_output::status::check_report::render_text;

use crate::checks::polls::{healthy, later};
use common::scenario::{Analyzer, CheckedPoll, commands};
use common::simulated_cluster::Cluster;

const SLOW: &str = "migration_slow";
const STALLED: &str = "migration_stalled";

/// Slot 300 is open on both nodes, and the source has sent so many of its 1000 keys.
fn with_moved_keys(moved: u64) -> Cluster {
    let calls = format!("calls={moved},usec=9,rejected_calls=0,failed_calls=0");
    healthy()
        .open_slot(300, "m1", "m2")
        .key_count("m1", 300, 1000 - moved)
        .info("m1", "cmdstat_migrate", &calls)
        .info("m2", "cmdstat_restore-asking", &calls)
}

/// Polls a healthy cluster, and then the cluster of each second up to `end`, `interval` seconds apart. Returns each result with its second.
fn poll_until(end: u64, interval: u64, cluster_at: impl Fn(u64) -> Cluster) -> Vec<(u64, CheckedPoll)> {
    let mut analyzer = Analyzer::new();
    analyzer.poll(&healthy());

    let mut polls = Vec::new();
    for poll in 1..=end / interval {
        let second = poll * interval;
        polls.push((second, analyzer.poll(&later(&cluster_at(second), second))));
    }
    polls
}

#[test]
fn killed_tool_loses_its_speed_and_gets_its_steps_within_two_minutes() {
    let killed_at = 20;

    let polls = poll_until(120, 5, |second| with_moved_keys(second.min(killed_at)));

    for (second, checked) in &polls[2..] {
        let report = render_text([&checked.0].into_iter());
        for words in ["Reshard in progress", "keys/s", " min left"] {
            assert_eq!(report.contains(words), *second <= killed_at, "{words} at {second}: {report}");
        }
        assert_eq!(
            report.contains("Reshard paused"),
            (killed_at + 1..=killed_at + 30).contains(second),
            "{report}"
        );
        assert_eq!(checked.is_clear(SLOW), *second <= killed_at + 75, "{second}");
    }

    let (_, last) = polls.last().unwrap();
    assert_eq!(last.firing_of(&[SLOW, STALLED]), [SLOW]);
    assert_eq!(
        last.finding(SLOW).summary(),
        "Slot migration stopped: no key has moved from 10.0.0.1:6379 to 10.0.0.2:6379 for 100 s. Slot 300 has been open for 115 s. \
         980 keys are left."
    );
    assert_eq!(
        commands(last, SLOW),
        ["redis-cluster-exporter repair close-slots 10.0.0.1:6379 10.0.0.2:6379 --yes"]
    );
}

#[test]
fn stopped_migration_keeps_its_steps_until_it_is_a_p2_after_15_minutes() {
    // In the second case, the tool was killed before it gave the empty slot to the target.
    for moved in [100, 1000] {
        for (second, checked) in &poll_until(1020, 60, |_| with_moved_keys(moved))[2..] {
            let code = if *second <= 960 { SLOW } else { STALLED };

            assert_eq!(checked.firing_of(&[SLOW, STALLED]), [code], "{second}");
            assert_eq!(checked.finding(code).situation, "slots_left_open", "{second}");
        }
    }
}

#[test]
fn tool_that_moves_one_key_a_minute_is_only_slow() {
    let moves_one_slot = |second| with_moved_keys(second / 60);
    let has_opened_the_next_slot =
        |second| moves_one_slot(second).open_slot(301, "m1", "m2").key_count("m1", 301, 1000);

    for polls in [poll_until(1020, 30, moves_one_slot), poll_until(1020, 30, has_opened_the_next_slot)] {
        for (second, checked) in polls {
            let situations = Vec::from_iter(checked.findings(SLOW).iter().map(|finding| finding.situation));
            let expected: &[&str] = if second > 330 { &["setslot"] } else { &[] };

            assert_eq!(situations, expected, "{second}");
            assert!(checked.findings(STALLED).is_empty(), "{second}");
        }
    }
}

#[test]
fn large_key_that_blocks_its_source_is_no_stop() {
    let polls = poll_until(130, 10, |second| match second {
        ..=10 => with_moved_keys(999),
        11..=110 => with_moved_keys(999).hang("m1"),
        _ => with_moved_keys(1000),
    });

    for (second, checked) in polls {
        assert_eq!(checked.firing_of(&[SLOW, STALLED]), [""; 0], "{second}");
    }
}

#[test]
fn higher_idle_limit_allows_longer_pauses() {
    let mut analyzer = Analyzer::new();
    analyzer.setup.limits.migration_idle_seconds = 1000.0;
    analyzer.poll(&healthy());
    let mut poll = |second| analyzer.poll(&later(&with_moved_keys(1), second));

    poll(10);

    assert!(poll(260).is_clear(SLOW));
    assert_eq!(poll(265).finding(SLOW).situation, "slots_left_open");
}

#[test]
fn slot_that_is_open_on_one_node_has_only_the_steps_of_the_p2() {
    let polls = poll_until(360, 60, |_| healthy().importing("m2", 300, "m1").key_count("m1", 300, 5));

    for (second, checked) in &polls[1..] {
        assert_eq!(checked.firing_of(&[SLOW, STALLED]), [STALLED], "{second}");
    }
}

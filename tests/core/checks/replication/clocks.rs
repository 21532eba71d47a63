//! The clocks of the servers and of the exporter.

use std::time::Duration;

use rce_cluster::commands::CommandId;
use rce_cluster::model::node_snapshot::NodeSnapshot;
use rce_cluster::model::time::{WallClock, WallTime};

use crate::checks::check_groups::SETUP_CHECKS;
use crate::checks::polls::{DAY, PollSequence, healthy, on_all, poll_once};
use common::scenario::{commands, evidence, steps};
use common::simulated_cluster::{Cluster, START, Server};

/// A healthy cluster in which the clock of `m2` is ahead by this many milliseconds.
fn with_clock_ahead(millis: u64) -> Cluster {
    healthy().clock_ahead("m2", Duration::from_millis(millis))
}

/// Makes the whole query of `m2` take a second.
fn delay_replies(name: &str, snapshot: &mut NodeSnapshot) {
    if name == "m2" {
        snapshot.duration = Duration::from_secs(1);
        let clock = snapshot.clock_reading.as_mut().unwrap();
        clock.received = clock.sent.plus(snapshot.duration);
    }
}

#[test]
fn clock_difference_beyond_the_round_trip_time_is_reported() {
    let skewed = poll_once(&with_clock_ahead(1500));

    assert_eq!(skewed.firing_of(&SETUP_CHECKS), ["clock_skew"]);
    let finding = skewed.finding("clock_skew");
    assert_eq!(evidence(finding, "ahead"), "10.0.0.2:6379");
    assert_eq!(
        commands(&skewed, "clock_skew")[0],
        "redis-cluster-exporter repair promote 10.0.0.5:6379 --yes"
    );
    assert!(steps(&skewed, "clock_skew")[1].text.contains("of `10.0.0.2:6379`"), "the others agree");

    assert!(poll_once(&with_clock_ahead(900)).is_clear("clock_skew"));

    // The reply took a second, in which the clock may have been read at any time.
    assert!(PollSequence::default().poll_with(&with_clock_ahead(1500), delay_replies).is_clear("clock_skew"));
}

#[test]
fn clock_difference_from_a_fast_reply_is_kept_during_slow_ones() {
    let mut watch = PollSequence::default();
    watch.poll(&with_clock_ahead(1500));

    let slow = watch.poll_with(&with_clock_ahead(1500), delay_replies);
    assert_eq!(slow.firing_of(&SETUP_CHECKS), ["clock_skew"]);
    assert!(watch.poll(&with_clock_ahead(0)).is_clear("clock_skew"), "the clock was corrected");
}

/// Removes the time from INFO of all nodes.
fn without_time_in_info(cluster: Cluster) -> Cluster {
    on_all(cluster, |cluster, name| cluster.info(name, "server_time_usec", "?"))
}

#[test]
fn clock_is_read_from_time_when_info_has_none() {
    let skewed = without_time_in_info(with_clock_ahead(1500));
    assert_eq!(poll_once(&skewed).firing_of(&SETUP_CHECKS), ["clock_skew"]);

    let refused = on_all(without_time_in_info(with_clock_ahead(1500)), |c, name| {
        c.refuse(name, CommandId::Time, "NOPERM no permissions")
    });
    assert!(poll_once(&refused).unknown("clock_skew").contains("0 nodes"));
}

#[test]
fn old_reply_to_time_is_not_a_clock_difference() {
    let mut watch = PollSequence::default();
    let first = watch.poll(&without_time_in_info(healthy()));
    let m2 = first.0.view.member(healthy().id("m2")).unwrap();
    let clock = m2.snapshot.as_ref().unwrap().clock_reading.clone();

    // The reply from five seconds ago must not count as a clock that is five seconds behind.
    let then = watch.poll_with(&without_time_in_info(healthy()), |name, snapshot| {
        if name == "m2" {
            snapshot.clock_reading = clock.clone();
        }
    });

    assert!(then.is_clear("clock_skew"));
}

/// The exporter started with a clock that was a day behind, which has been corrected since.
#[test]
fn times_from_servers_and_certificates_are_compared_with_the_corrected_wall_clock() {
    let tomorrow = |cluster: Cluster| {
        on_all(cluster, |cluster, name| cluster.clock_ahead(name, Duration::from_secs(86400)))
    };
    let mut watch = PollSequence::default();
    watch.analyzer.wall_clock = WallClock::ahead_by(DAY as i64);

    let judged = watch.poll_with(&tomorrow(healthy()), |_, snapshot| {
        snapshot.certificate_expiry.server = Some(WallTime(START.0 + 4 * DAY));
    });

    assert_eq!(judged.firing_of(&SETUP_CHECKS), ["cert_expiring"]);
    let finding = &judged.findings("cert_expiring")[0];
    assert_eq!(evidence(finding, "remaining"), "3.0 d");
    assert_eq!(evidence(finding, "ends"), "2025-10-13 08:53:20 UTC");

    let moving = tomorrow(healthy()).server(Server::Valkey9).atomic("m1", "m2", 0..=199, "snapshotting");
    let begun = |minutes: u64| {
        move |_: &str, snapshot: &mut NodeSnapshot| {
            for entry in snapshot.migration_log.iter_mut().flatten() {
                entry.requested_at = Some(WallTime(START.0 + DAY - minutes * 60_000_000));
                entry.updated_at = Some(WallTime(START.0 + DAY));
            }
        }
    };
    let wall = watch.analyzer.wall_clock;
    let watch = || {
        let mut watch = PollSequence::default();
        watch.analyzer.wall_clock = wall;
        watch
    };

    assert_eq!(watch().poll_with(&moving, begun(3)).firing_of(&SETUP_CHECKS), [""; 0]);

    let slow = watch().poll_with(&moving, begun(7));
    assert_eq!(slow.firing_of(&SETUP_CHECKS), ["migration_slow"]);
    assert_eq!(evidence(slow.finding("migration_slow"), "open_for"), "7 min");
    assert_eq!(slow.finding("migration_slow").situation, "atomic");
}

#[test]
fn change_of_the_wall_clock_causes_no_finding() {
    let mut watch = PollSequence::default();
    watch.poll(&healthy());

    for ahead in [60_000_000, DAY as i64, -3_600_000_000] {
        watch.analyzer.wall_clock = WallClock::ahead_by(ahead);
        assert_eq!(watch.poll(&healthy()).firing(), [""; 0], "{ahead}");
    }
}

#[test]
fn clocks_that_were_all_set_back_are_reported_without_a_handover() {
    let cluster = on_all(healthy(), |cluster, name| cluster.clock_set_back(name, Duration::from_secs(3600)));
    let checked = poll_once(&cluster);

    let summary = &checked.finding("clock_skew").summary();
    assert!(summary.contains("60 min behind"), "{summary}");
    assert!(summary.contains("set back"), "{summary}");
    assert_eq!(checked.shown_commands("clock_skew"), [""; 0]);
}

#[test]
fn clock_of_the_exporter_is_doubted_when_all_nodes_agree() {
    for (seconds, expected) in [(-3600, Some("60 min ahead of")), (30, Some("30 s behind")), (2, None)] {
        let mut watch = PollSequence::default();
        watch.analyzer.wall_clock = WallClock::ahead_by(seconds * 1_000_000);
        let checked = watch.poll(&healthy());

        let note = checked.0.notes.iter().find(|note| note.code == "exporter_clock_differs");
        assert_eq!(note.is_some(), expected.is_some(), "{seconds}");
        if let (Some(note), Some(words)) = (note, expected) {
            let summary = &note.content.summary();
            assert!(summary.contains(words), "{summary}");
            assert!(summary.contains("may be the wrong one"), "{summary}");
        }
    }
}

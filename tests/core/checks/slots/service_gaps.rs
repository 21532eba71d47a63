//! Which gaps in service add up to a page: those that did not page themselves, and that more than the exporter's path shows.

use std::time::Duration;

use rce_cluster::commands::CommandId;
use rce_cluster::model::finding::Severity;
use rce_cluster::model::reply::Reply;
use rce_diagnosis::checks::CheckSettings;

use crate::checks::timeline::{Timeline, failed};
use common::scenario::CheckedPoll;
use common::simulated_cluster::Cluster;

#[test]
fn three_outages_page_together_unless_each_has_paged() {
    let healthy = Cluster::healthy(3, 1);
    let lowered = CheckSettings { enabled: None, severity: Some(Severity::P2), hold: None };
    let delayed = CheckSettings { hold: Some(Duration::from_secs(120)), ..CheckSettings::default() };

    // The polls until the peers flag the owner, the polls after that, and the settings of `slots_uncovered`.
    for (unflagged, flagged, settings) in [
        (1, 2, None),
        (8, 2, None),
        (20, 6, None),
        (1, 7, None),
        (1, 7, Some(lowered)),
        (1, 7, Some(delayed)),
    ] {
        let mut timeline = Timeline::new();
        if let Some(settings) = settings {
            timeline.analyzer.setup.overrides.insert("slots_uncovered".into(), settings);
        }

        let mut pages = 0;
        timeline.poll(&healthy, 1);
        for _ in 0..3 {
            timeline.poll(&healthy.clone().kill("m1"), unflagged);
            let alerts = timeline.poll(&failed(healthy.clone(), "m1"), flagged).0.alerts;
            let due = alerts.iter().filter(|alert| alert.is_due && alert.check == "slots_uncovered");
            pages += due.filter(|alert| alert.severity == Severity::P1).count();
            timeline.poll(&healthy, 2);
        }

        let is_flapping = timeline.poll(&healthy, 1).is_due("slots_flapping") == Some(true);
        assert_eq!(is_flapping, pages == 0, "{unflagged} {flagged} {settings:?}");
    }
}

/// What the first primary does while one of its replies is two seconds late.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Delay {
    /// It runs the commands at once, and the reply is held up.
    OnTheWayBack,
    /// It runs the commands half a second late, and the reply is held up for the rest of the time.
    BothWays,
    /// It runs the commands at once, and the exporter does not run. The server does not report its clock.
    ExporterPauses,
    /// It serves its clients as usual, and gets the commands late.
    OnTheWayThere,
    /// Like `OnTheWayThere`, without clients. It is probed between all polls, and the delay holds up the probe, too.
    WithProbes,
    Sleeps,
    Computes,
    /// Like `OnTheWayThere`, while its slow log grows, which shows neither when it was blocked nor for how long.
    SlowLog,
}

/// Polls a cluster whose first primary has so many late replies, with four normal ones before each.
fn poll_with_delays(delay: Delay, count: u64) -> CheckedPoll {
    const LATE: Duration = Duration::from_secs(2);
    let mut timeline = Timeline::new();
    let mut cycles = 0;
    let mut busy = 0;
    let mut last = None;
    let run_after = match delay {
        Delay::OnTheWayBack | Delay::ExporterPauses => 0,
        Delay::BothWays => 500,
        _ => 2000,
    };

    for poll in 1..=5 * count + 1 {
        let is_late = poll % 5 == 0;
        // The counters are those of the moment in which the server ran INFO.
        let millis = match poll % 5 {
            0 => 5000 + run_after,
            1 => 5000 - run_after,
            _ => 5000,
        };
        let blocked = if is_late && matches!(delay, Delay::Sleeps | Delay::Computes) { 2000 } else { 0 };
        cycles += match delay {
            Delay::WithProbes => 1 + 4 * u64::from(!is_late),
            Delay::Computes => millis / 5,
            _ => (millis - blocked) / 5,
        };
        if delay == Delay::WithProbes {
            timeline.analyzer.add_to_snapshot =
                Some(Box::new(move |node| node.exporter_connections = poll - poll / 5));
        }
        busy += millis * 100 + if delay == Delay::Computes { blocked * 1000 } else { 0 };

        let mut cluster = timeline.advance(&Cluster::healthy(3, 1));
        cluster = cluster.info("m1", "eventloop_cycles", &cycles.to_string());
        cluster = cluster.info("m1", "eventloop_duration_sum", &busy.to_string());
        let wait = if is_late { LATE } else { Duration::ZERO };
        if delay == Delay::ExporterPauses {
            timeline.analyzer.own_pause = wait;
            cluster = cluster.info("m1", "server_time_usec", "?");
        } else if is_late {
            cluster = cluster.clock_ahead("m1", Duration::from_millis(run_after));
        }

        let mut replies = cluster.replies();
        let slow_commands = if delay == Delay::SlowLog { poll / 5 } else { 0 };
        replies[0].duration += wait;
        replies[0].response_time = replies[0].response_time.map(|time| time + wait);
        for reply in &mut replies[0].command_replies {
            reply.duration += wait;
            if reply.command == CommandId::SlowlogLen {
                reply.reply = Reply::Int(slow_commands as i64).into();
            }
        }

        last = Some(timeline.analyzer.replies(&replies));
    }
    last.unwrap()
}

#[test]
fn late_replies_page_only_if_the_server_shows_that_it_was_blocked() {
    for delay in [Delay::Sleeps, Delay::Computes] {
        let checked = poll_with_delays(delay, 3);
        assert_eq!(checked.firing(), ["slots_flapping", "node_stalled"], "{delay:?}");
        assert!(checked.finding("slots_flapping").summary().ends_with("was blocked."));
        let seconds = checked.0.history.service.unserved.map(|time| (time / 5461.0).round());
        assert_eq!(seconds, [0.0, 6.0, 0.0, 0.0], "{delay:?}");
    }

    for delay in [Delay::OnTheWayThere, Delay::SlowLog] {
        let unproven = poll_with_delays(delay, 5);
        assert!(unproven.is_clear("slots_flapping"));
        assert!(unproven.is_clear("slots_interrupted"));
        assert_eq!(unproven.0.history.service.unserved, [0.0; 4]);
    }

    assert!(poll_with_delays(Delay::WithProbes, 5).is_clear("slots_flapping"));

    let disproven = poll_with_delays(Delay::OnTheWayBack, 5);
    // Replies of only one node are late, as with packet loss: that is worth a P2, but no slot was unserved.
    assert_eq!(disproven.firing(), vec!["node_slow"]);
    assert_eq!(disproven.0.history.service.unserved, [0.0; 4]);
}

#[test]
fn reply_that_is_held_up_after_the_server_ran_the_commands_is_no_stall() {
    for delay in [Delay::OnTheWayBack, Delay::BothWays, Delay::ExporterPauses] {
        let firing = poll_with_delays(delay, 3).firing();

        assert!(!firing.contains(&"node_stalled"), "{delay:?}");
        assert!(!firing.contains(&"slots_flapping"), "{delay:?}");
    }
}

#[test]
fn steps_against_repeated_gaps_follow_from_what_the_owner_reported() {
    let healthy = Cluster::healthy(3, 1);
    let cut_off = healthy.clone().cluster_info("m1", "cluster_state", "fail");
    let paused =
        healthy.clone().info("m1", "paused_actions", "write").info("m1", "paused_reason", "client_pause");
    for (broken, situation) in [(cut_off, "owner_is_cut_off"), (paused, "writes_are_paused")] {
        let mut timeline = Timeline::new();
        for _ in 0..3 {
            timeline.poll(&healthy, 2);
            timeline.poll(&broken, 2);
        }

        assert_eq!(timeline.poll(&healthy, 2).finding("slots_flapping").situation, situation);
    }
}

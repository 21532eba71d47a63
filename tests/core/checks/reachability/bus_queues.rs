//! Messages that wait in the send buffers of the cluster bus, or get lost there. In all scenarios, m1 publishes.

use std::time::Duration;

use rce_cluster::commands::CommandId;
use rce_cluster::model::cluster_nodes::FailureFlag;
use rce_cluster::model::errors::CommandError;
use rce_cluster::model::node_snapshot::{NodeSnapshot, Settings};

use crate::checks::polls::{PollSequence, healthy, later, on_all};
use crate::checks::timeline::failed;
use common::scenario::{Analyzer, CheckedPoll};
use common::simulated_cluster::Cluster;

const CODE: &str = "bus_links_saturated";
const LIMIT: &str = "cluster-link-sendbuf-limit";
const MEGABYTE: u64 = 1_000_000;

/// The memory of the links of a node whose buffers are empty.
const IDLE_BYTES: u64 = 10_720;

/// The cluster after `m1` has sent 100 messages of this kind per second until `second`.
fn sending(cluster: Cluster, kind: &str, second: u64) -> Cluster {
    let messages = 100 * second;
    let all = 2010 + messages;
    cluster
        .cluster_info("m1", &format!("cluster_stats_messages_{kind}_sent"), &messages.to_string())
        .cluster_info("m1", "cluster_stats_messages_sent", &all.to_string())
}

fn publishing(second: u64) -> Cluster {
    sending(healthy(), "publish", second)
}

fn with_queue(cluster: Cluster, bytes: u64) -> Cluster {
    cluster.info("m1", "mem_cluster_links", &(IDLE_BYTES + bytes).to_string())
}

fn with_waiting_ping(cluster: Cluster, peer: &str, seconds: u64) -> Cluster {
    cluster.told("m1", peer, |row| row.unanswered_for = Some(Duration::from_secs(seconds)))
}

fn with_closed_links(cluster: Cluster, count: u64) -> Cluster {
    let limited = on_all(cluster, |cluster, name| cluster.setting(name, LIMIT, "8000000"));
    limited.cluster_info("m1", "total_cluster_links_buffer_limit_exceeded", &count.to_string())
}

/// The link to m2 carries a tenth of what m1 publishes.
fn with_slow_link(cluster: Cluster, second: u64) -> Cluster {
    with_waiting_ping(with_queue(cluster, 360_000 * second), "m2", second)
}

/// Polls every five seconds up to the second `end`, with all replays, and returns the last result.
fn poll_until(end: u64, cluster_at: impl Fn(u64) -> Cluster) -> CheckedPoll {
    let mut sequence = PollSequence::default();
    for second in (0..end).step_by(5) {
        sequence.poll(&cluster_at(second));
    }
    sequence.poll(&cluster_at(end))
}

/// What the check has reported in a long scenario.
#[derive(Debug, Default)]
struct Course {
    /// The seconds of the polls with a finding.
    open_at: Vec<u64>,
    /// The seconds of the polls with a due alert.
    due_at: Vec<u64>,
}

/// Polls every five seconds up to the second `end`, without the replays.
fn follow_with(mut analyzer: Analyzer, end: u64, cluster_at: impl Fn(u64) -> Cluster) -> Course {
    let mut course = Course::default();
    for second in (0..=end).step_by(5) {
        let replies = later(&cluster_at(second), second).replies();
        let checked = CheckedPoll(analyzer.analyze_without_replays(&replies));

        if !checked.findings(CODE).is_empty() {
            course.open_at.push(second);
        }
        if checked.is_due(CODE) == Some(true) {
            course.due_at.push(second);
        }
    }
    course
}

fn follow(end: u64, cluster_at: impl Fn(u64) -> Cluster) -> Course {
    follow_with(Analyzer::new(), end, cluster_at)
}

#[track_caller]
fn assert_due_from(course: &Course, first: u64, end: u64) {
    for second in (first..=end).step_by(5) {
        assert!(course.due_at.contains(&second), "{course:?}");
    }
}

#[test]
fn slow_link_without_a_limit_is_reported_with_its_peer_and_its_delay() {
    let checked = poll_until(45, |second| with_slow_link(publishing(second), second));

    let finding = checked.finding(CODE);
    assert_eq!(
        finding.headline,
        "Cluster bus saturated on 10.0.0.1:6379: a ping to 10.0.0.2:6379 has waited for 45 s."
    );
    assert!(finding.details.contains("hold 16.2 MB, and grow by 360.0 kB/s"), "{}", finding.summary());
    checked.assert_steps(
        CODE,
        &[
            "Reduce the load on the host of `10.0.0.2:6379`",
            "Let the application publish less",
            "Stop the slow commands",
        ],
    );
}

#[test]
fn single_poll_shows_a_ping_that_waits_behind_a_queue() {
    let checked = PollSequence::default().poll(&with_slow_link(publishing(100), 100));

    assert_eq!(checked.findings(CODE).len(), 1);
}

#[test]
fn buffer_that_keeps_growing_is_reported_before_any_ping_is_late() {
    let checked = poll_until(70, |second| with_queue(publishing(second), MEGABYTE * second));

    assert!(checked.finding(CODE).headline.ends_with("its send buffers keep growing."));
    checked.assert_steps(CODE, &["Let the application publish less", "Relieve the network"]);
}

#[test]
fn application_with_sharded_channels_is_not_told_to_use_them() {
    let checked = poll_until(30, |second| with_slow_link(sending(healthy(), "publishshard", second), second));

    let steps = checked.shown_steps(CODE).join(" ");
    assert!(steps.contains("fewer or smaller"), "{steps}");
    assert!(!steps.contains("SSUBSCRIBE"), "{steps}");
}

#[test]
fn steady_queue_is_one_problem_although_each_pong_ends_a_wait() {
    // Each ping takes 12 seconds, and the next one follows 8 seconds after its pong.
    let course = follow(420, |second| {
        let cluster = with_queue(publishing(second), 5 * MEGABYTE);
        let wait = second % 20;
        if wait <= 12 { with_waiting_ping(cluster, "m2", wait) } else { cluster }
    });

    assert_due_from(&course, 360, 420);
}

#[test]
fn server_that_reports_no_buffers_is_judged_by_its_pings() {
    let follow_old_servers = |cluster_at: &dyn Fn(u64) -> Cluster| {
        let mut analyzer = Analyzer::new();
        analyzer.add_to_snapshot = Some(Box::new(remove_limit));
        follow_with(analyzer, 400, |second| {
            on_all(cluster_at(second), |cluster, name| {
                let cluster = cluster.refuse(name, CommandId::ClusterLinks, "ERR unknown subcommand 'LINKS'");
                let cluster = cluster.cluster_info(name, "total_cluster_links_buffer_limit_exceeded", "?");
                cluster.info(name, "mem_cluster_links", "?")
            })
        })
    };

    let slow = follow_old_servers(&|second| with_waiting_ping(publishing(second), "m2", second));
    let fast = follow_old_servers(&publishing);

    assert_due_from(&slow, 330, 400);
    assert!(fast.open_at.is_empty(), "{fast:?}");
}

/// Removes the limit of the send buffers from a snapshot, because Redis 6.2 does not have that setting.
fn remove_limit(snapshot: &mut NodeSnapshot) {
    if let Ok(settings) = &mut snapshot.settings {
        let others = settings.0.iter().filter(|(name, _)| name != LIMIT);
        *settings = Settings(others.cloned().collect()).into();
    }
    snapshot.setting_index = None;
}

#[test]
fn late_ping_without_waiting_messages_is_no_saturation() {
    let course = follow(60, |second| with_waiting_ping(healthy(), "m2", second));

    assert!(course.open_at.is_empty(), "{course:?}");
}

#[test]
fn short_bursts_that_drain_are_no_finding() {
    let course = follow(400, |second| match second % 60 {
        5 => with_queue(publishing(second), 80 * MEGABYTE),
        10 => with_waiting_ping(with_queue(publishing(second), 90 * MEGABYTE), "m2", 6),
        15 => with_waiting_ping(with_queue(publishing(second), 30 * MEGABYTE), "m2", 11),
        _ => publishing(second),
    });

    assert!(course.open_at.is_empty(), "{course:?}");
}

#[test]
fn busy_link_that_keeps_up_is_no_finding() {
    const MEGABYTES: [u64; 7] = [6, 8, 7, 9, 6, 10, 7];

    let course = follow(300, |second| {
        let poll = second as usize / 5;
        with_queue(publishing(second), MEGABYTES[poll % MEGABYTES.len()] * MEGABYTE)
    });

    assert!(course.open_at.is_empty(), "{course:?}");
}

#[test]
fn finding_closes_soon_after_the_link_has_caught_up() {
    let course = follow(400, |second| {
        if second <= 60 { with_slow_link(publishing(second), second) } else { publishing(second) }
    });

    assert!(course.open_at.contains(&60), "{course:?}");
    assert!(!course.open_at.contains(&100), "{course:?}");
    assert!(course.due_at.is_empty(), "{course:?}");
}

#[test]
fn link_that_is_closed_again_and_again_is_one_lasting_problem() {
    for period in [20, 45, 240] {
        let first_due = 3 * period + 300;
        let end = first_due + 2 * period;

        let course = follow(end, |second| with_closed_links(publishing(second), second / period));

        assert_due_from(&course, first_due, end);
    }
}

#[test]
fn two_bursts_that_close_a_link_send_no_alert() {
    let closings = [20, 25, 30, 260, 265];

    let course = follow(700, |second| {
        let count = closings.iter().filter(|at| **at <= second).count();
        with_closed_links(publishing(second), count as u64)
    });

    assert!(course.open_at.contains(&260), "{course:?}");
    assert!(!course.open_at.contains(&310), "{course:?}");
    assert!(course.due_at.is_empty(), "{course:?}");
}

#[test]
fn messages_for_a_frozen_or_cut_off_peer_are_no_second_problem() {
    let frozen = |second| {
        let wait = Duration::from_secs(second);
        publishing(second).hang("r2").everywhere("r2", |row| row.unanswered_for = Some(wait))
    };
    let flagged = |second| frozen(second).everywhere("r2", |row| row.health = FailureFlag::Fail);
    let blocked = |second| publishing(second).told("m1", "r2", |row| row.health = FailureFlag::Pfail);
    let faults: [&dyn Fn(u64) -> Cluster; 3] = [&frozen, &flagged, &blocked];

    for fault in faults {
        let unlimited = follow(90, |second| with_queue(fault(second), MEGABYTE * second));
        let limited = follow(90, |second| with_closed_links(fault(second), second / 15));

        assert!(unlimited.open_at.is_empty(), "{unlimited:?}");
        assert!(limited.open_at.is_empty(), "{limited:?}");
    }
}

#[test]
fn links_that_are_closed_during_short_freezes_of_a_peer_are_no_second_problem() {
    // No peer notices a freeze. One closing shows during each freeze, and one in the poll after it.
    let course = follow(300, |second| {
        let closings = (second + 50) / 60 + (second + 45) / 60;
        let cluster = with_closed_links(publishing(second), closings);
        if second % 60 == 10 { cluster.hang("r2") } else { cluster }
    });

    assert!(course.open_at.is_empty(), "{course:?}");
}

#[test]
fn frozen_peer_does_not_excuse_the_slow_link_to_another_peer() {
    let course = follow(60, |second| {
        let frozen = publishing(second).hang("r3").everywhere("r3", |row| row.health = FailureFlag::Fail);
        with_slow_link(frozen, second)
    });

    assert!(course.open_at.contains(&60), "{course:?}");
}

#[test]
fn peer_without_a_link_or_that_only_the_exporter_misses_excuses_nothing() {
    let stopped = |second| failed(publishing(second), "r3");
    let hidden = |second| publishing(second).black_hole("r3");
    let others: [&dyn Fn(u64) -> Cluster; 2] = [&stopped, &hidden];

    for other in others {
        let course = follow(90, |second| with_queue(other(second), MEGABYTE * second));

        assert!(course.open_at.contains(&90), "{course:?}");
    }
}

#[test]
fn node_of_a_large_cluster_is_judged_without_its_links() {
    let mut analyzer = Analyzer::new();
    analyzer.add_to_snapshot = Some(Box::new(|snapshot| {
        snapshot.bus_links = Err(CommandError::NotQueried);
    }));
    let large = Cluster::healthy(20, 1);

    let course = follow_with(analyzer, 70, |second| {
        with_queue(sending(large.clone(), "publish", second), MEGABYTE * second)
    });

    assert!(course.open_at.contains(&70), "{course:?}");
}

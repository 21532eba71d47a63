//! A value that crosses its limit for a moment opens no finding, and a finding that keeps returning stays open.

use rce_cluster::model::finding::Severity;

use crate::checks::noise::Noise;
use crate::checks::polls::healthy;
use crate::checks::timeline::Timeline;
use common::scenario::{CheckedPoll, analyze_second};
use common::simulated_cluster::Cluster;

/// Brings a value of a healthy cluster above its limit.
type Peak = fn(Cluster) -> Cluster;

const GAUGES: [(&str, Peak); 8] = [
    ("replication_lag", |it| it.offset("r1", 880_000_000)),
    ("replication_lag_critical", |it| it.offset("r1", 899_000_000)),
    ("clients_near_limit", |it| it.info("m1", "connected_clients", "9000")),
    ("fragmentation_high", |it| fragment(it, "1.6")),
    ("fragmentation_elevated", |it| fragment(it, "1.35")),
    ("lua_memory_high", |it| it.info("m1", "used_memory_vm_total", "6000000")),
    ("load_imbalanced", |it| it.info("m1", "db0", "keys=900000,expires=0")),
    ("memory_swapping", |it| {
        it.info("r2", "used_memory", "2000000000").info("r2", "mem_fragmentation_ratio", "0.8")
    }),
];

fn fragment(cluster: Cluster, ratio: &str) -> Cluster {
    cluster.info("m1", "mem_fragmentation_ratio", ratio).info("m1", "mem_fragmentation_bytes", "150000000")
}

fn calm() -> Cluster {
    healthy().offset("m1", 900_000_000).offset("r1", 900_000_000)
}

/// An exporter that has watched the calm cluster for a while.
fn start() -> Timeline {
    let mut timeline = Timeline::new();
    timeline.poll(&calm(), 3);
    timeline
}

fn is_open(checked: &CheckedPoll, code: &str) -> bool {
    !checked.findings(code).is_empty()
}

/// Polls for 200 seconds, with a peak in this share of the polls. Returns how often the finding has opened or closed.
fn count_changes(timeline: &mut Timeline, (code, peak): (&str, Peak), share: f64) -> usize {
    let mut noise = Noise(5);
    let mut states = vec![false];
    for _ in 0..40 {
        let cluster = if noise.draw() < share { peak(calm()) } else { calm() };
        states.push(is_open(&timeline.poll(&cluster, 1), code));
    }

    states.dedup();
    states.len() - 1
}

#[test]
fn short_peaks_open_no_finding() {
    let changes = GAUGES.map(|gauge| (gauge.0, count_changes(&mut start(), gauge, 0.2)));
    assert_eq!(changes, GAUGES.map(|(code, _)| (code, 0)));
}

#[test]
fn value_that_is_mostly_above_its_limit_stays_open_once_it_has_returned() {
    let changes = GAUGES.map(|gauge| (gauge.0, count_changes(&mut start(), gauge, 0.85)));
    assert_eq!(changes, GAUGES.map(|(code, _)| (code, 3)), "opened, closed and opened");
}

#[test]
fn lasting_problem_opens_after_six_polls_and_closes_at_once() {
    for (code, peak) in GAUGES {
        let mut timeline = start();
        assert!(timeline.poll(&peak(calm()), 5).unknown(code).contains("further polls"), "{code}");
        assert!(is_open(&timeline.poll(&peak(calm()), 1), code), "{code}");
        assert!(timeline.poll(&calm(), 1).is_clear(code), "{code}");
    }
}

#[test]
fn confirmation_does_not_delay_the_alert() {
    let (code, peak) = GAUGES[0];
    let mut timeline = start();

    assert_ne!(timeline.poll(&peak(calm()), 12).is_due(code), Some(true));
    assert_eq!(timeline.poll(&peak(calm()), 1).is_due(code), Some(true));
}

#[test]
fn finding_is_open_whenever_its_alert_becomes_due() {
    let (code, peak) = GAUGES[0];
    let mut timeline = start();

    for _ in 0..10 {
        let checked = timeline.poll(&peak(calm()), 5);
        if checked.is_due(code) == Some(true) {
            assert!(is_open(&checked, code));
            return;
        }
        timeline.poll(&calm(), 1);
    }

    panic!("no alert");
}

#[test]
fn two_polls_report_only_what_both_show() {
    let later = |cluster: Cluster| cluster.later(std::time::Duration::from_secs(5));
    let (code, peak) = GAUGES[1];

    assert!(is_open(&analyze_second(&peak(calm()), &later(peak(calm()))), code));
    assert!(!is_open(&analyze_second(&calm(), &later(peak(calm()))), code));
}

#[test]
fn p1_opens_at_once_and_stays_open_while_it_returns() {
    let full: (&str, Peak) = ("memory_exhaustion", |it| it.info("m1", "used_memory", "810000000"));
    assert!(is_open(&start().poll(&full.1(calm()), 1), full.0));

    let mut timeline = start();
    assert!(count_changes(&mut timeline, full, 0.5) <= 3);
    assert!(timeline.poll(&calm(), 13).is_clear(full.0));

    let (code, peak) = GAUGES[0];
    let mut timeline = start();
    timeline.analyzer.setup.overrides.entry(code.to_owned()).or_default().severity = Some(Severity::P1);
    assert!(is_open(&timeline.poll(&peak(calm()), 1), code));
}

#[test]
fn rejected_connections_are_reported_at_once() {
    let rejecting = GAUGES[2].1(calm()).info("m1", "rejected_connections", "5");
    assert!(is_open(&start().poll(&rejecting, 1), "clients_near_limit"));
}

/// Sets a counter that has grown for so many polls at a high rate.
type Burst = fn(u64) -> Cluster;

const RATES: [(&str, Burst); 3] = [
    // All clients of a deployment start with an empty slot map.
    ("redirect_storm", |polls| calm().info("m1", "errorstat_MOVED", &format!("count={}", polls * 9000))),
    ("gossip_rate_high", |polls| {
        let sent = (polls * 9000).to_string();
        let cluster = calm().cluster_info("m1", "cluster_stats_messages_sent", &sent);
        cluster.cluster_info("m1", "cluster_stats_messages_ping_sent", &sent)
    }),
    ("config_risky", |polls| {
        let offset = 900_000_000 + polls * 5_000_000;
        calm().offset("m1", offset).offset("r1", offset)
    }),
];

#[test]
fn burst_opens_no_finding_about_a_rate_and_a_lasting_rate_does() {
    let count_open_polls = |(code, burst): (&'static str, Burst), polls: u64| {
        let mut timeline = Timeline::new();
        timeline.poll(&burst(0), 15);
        (code, (1..=30).filter(|poll| is_open(&timeline.poll(&burst(polls.min(*poll)), 1), code)).count())
    };

    assert_eq!(RATES.map(|rate| count_open_polls(rate, 3)), RATES.map(|(code, _)| (code, 0)));
    assert_eq!(RATES.map(|rate| count_open_polls(rate, 30)), RATES.map(|(code, _)| (code, 25)));
}

#[test]
fn finding_stays_open_when_more_nodes_get_its_problem() {
    let written = |polls: u64, shards: &[[&str; 2]]| {
        let offset = 900_000_000 + polls * 5_000_000;
        let mut cluster = calm();
        for name in shards.as_flattened() {
            cluster = cluster.offset(name, offset);
        }
        cluster
    };

    let mut timeline = Timeline::new();
    let idle = written(0, &[["m1", "r1"], ["m2", "r2"]]);
    timeline.poll(&idle, 15);

    let mut counts = Vec::new();
    let first = [["m1", "r1"]];
    for poll in 1..=30_u64 {
        let second = 900_000_000 + poll.saturating_sub(20) * 5_000_000;
        let checked = timeline.poll(&written(poll, &first).offset("m2", second).offset("r2", second), 1);
        counts.push(checked.findings("config_risky").first().map_or(0, |it| it.subject.nodes.len()));
    }

    counts.dedup();
    assert_eq!(counts, [0, 1, 2]);
}

#[test]
fn finding_that_joins_two_earlier_ones_is_listed_once() {
    let mut timeline = Timeline::new();
    let mut offset = 900_000_000;
    let mut counts = Vec::new();
    // The nodes with a small backlog, and the number of polls.
    let phases: [(&[&str], usize); 6] =
        [(&[], 15), (&["m2"], 7), (&[], 1), (&["m2"], 1), (&["m1"], 7), (&["m1", "m2"], 1)];

    for (risky, polls) in phases {
        for _ in 0..polls {
            offset += 5_000_000;
            let mut cluster = calm().offset("r1", offset).offset("r2", offset);
            for name in ["m1", "m2"] {
                let size = if risky.contains(&name) { "1048576" } else { "100000000" };
                cluster = cluster.offset(name, offset).setting(name, "repl-backlog-size", size);
            }

            counts.push(timeline.poll(&cluster, 1).findings("config_risky").len());
        }
    }

    counts.dedup();
    assert_eq!(counts, [0, 1, 0, 1, 2, 1]);
}

#[test]
fn two_polls_report_a_rate() {
    let served = |calls: u64| {
        let mut cluster = calm();
        for (name, count) in [("m1", calls * 10), ("m2", calls), ("m3", calls)] {
            cluster = cluster.info(name, "total_commands_processed", &count.to_string());
        }
        cluster
    };

    let checked = analyze_second(&served(0), &served(10_000).later(std::time::Duration::from_secs(5)));
    assert!(is_open(&checked, "load_imbalanced"));
}

#[test]
fn main_thread_that_is_busy_for_twenty_seconds_is_not_saturated() {
    let count_open_polls = |busy_polls: u64| {
        let mut timeline = Timeline::new();
        let mut is_saturated = |poll: u64| {
            let seconds = 5 * poll.saturating_sub(10).min(busy_polls);
            let cluster = calm().info("m1", "used_cpu_user_main_thread", &format!("{seconds}.0"));
            is_open(&timeline.poll(&cluster, 1), "node_saturated")
        };

        (0..30).filter(|poll| is_saturated(*poll)).count()
    };

    assert_eq!(count_open_polls(4), 0);
    assert!(count_open_polls(30) >= 10);
}

#[test]
fn finding_stays_confirmed_across_a_worse_poll() {
    let near = GAUGES[2].1(calm());
    let rejecting = near.clone().info("m1", "rejected_connections", "5");

    for polls_before in [1, 7] {
        let mut timeline = start();
        timeline.poll(&near, polls_before);

        // The second poll has no new rejections.
        assert!(is_open(&timeline.poll(&rejecting, 2), "clients_near_limit"), "{polls_before}");
    }
}

#[test]
fn nodes_of_a_finding_stay_the_same_while_a_rate_is_at_its_limit() {
    let mut timeline = Timeline::new();
    let mut noise = Noise(3);
    let mut second = 900_000_000;
    let mut counts = Vec::new();

    for poll in 0..100_u64 {
        // A minute of these writes fills the backlog of 1 MB.
        second += 77_400 + (noise.draw() * 20_000.0) as u64;
        let first = 900_000_000 + poll * 5_000_000;
        let cluster =
            calm().offset("m1", first).offset("r1", first).offset("m2", second).offset("r2", second);
        let cluster = cluster.setting("m2", "repl-backlog-size", "1048576");

        let checked = timeline.poll(&cluster, 1);
        if let Some(finding) = checked.findings("config_risky").first() {
            counts.push(finding.subject.nodes.len());
        }
    }

    counts.dedup();
    assert_eq!(counts.len(), 1, "{counts:?}");
}

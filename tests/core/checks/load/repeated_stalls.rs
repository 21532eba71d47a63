//! Stalls that the PINGs between polls have met: their number, their cause, and when they are a finding.

use std::sync::Arc;

use rce_cluster::model::node_snapshot::pings::Scope::{
    EachConnection, Node, NodeOrPath, OneConnection, Unknown,
};

use super::workload::Work::{self, Calls, Counter, Cpu, Ping, PingAfterPause, Queued, Waits};
use super::workload::with;
use super::{USUAL, Workload, describe, firing};
use crate::checks::polls::on_all;
use common::analyzed_replies::samples;
use common::scenario::CheckedPoll;
use common::simulated_cluster::{Cluster, Link};

const FREEZE: [Work; 1] = [Ping(700, Node)];

/// Adds this work to every second poll, so many times.
fn repeat(workload: &mut Workload, usual: &[Work], work: &[Work], times: usize) -> CheckedPoll {
    workload.poll(usual, 1);
    let checked = workload.poll(&with(usual, work), 1);
    if times > 1 { repeat(workload, usual, work, times - 1) } else { checked }
}

/// The number of stalls of the first primary and their seconds, rounded to one decimal.
fn count(checked: CheckedPoll) -> [f64; 2] {
    let all = samples(&Arc::new(checked.0));
    ["rediscluster_node_stalls_total", "rediscluster_node_stalled_seconds_total"]
        .map(|name| (all.value(name, &[("redis_node", "10.0.0.1:6379")]) * 10.0).round() / 10.0)
}

#[test]
fn fifth_stall_is_a_finding_that_ends_with_the_stalls() {
    let mut workload = Workload::new();
    assert_eq!(firing(&repeat(&mut workload, &USUAL, &FREEZE, 4)), [""; 0]);

    let summary = "5 stalls of about 700 ms blocked 10.0.0.1:6379 for at least 3.5 s in 5 min. \
        No command, fork, expiry or eviction explains them, so check its host. Waits below 250 ms are not counted.";
    assert_eq!(describe(&repeat(&mut workload, &USUAL, &FREEZE, 1), "node_slow"), ("host_blocked", summary));

    assert_ne!(workload.poll(&USUAL, 8).is_due("node_slow"), Some(true), "one burst sends no alert");
    let checked = workload.poll(&USUAL, 1);
    assert_eq!(firing(&checked), [""; 0]);
    assert_eq!(count(checked), [5.0, 3.5]);

    assert_eq!(repeat(&mut workload, &USUAL, &FREEZE, 8).is_due("node_slow"), Some(true));
}

#[test]
fn pause_of_the_exporter_does_not_join_separate_calls_into_one_stall() {
    // In each poll interval, so many calls per second take 3 s together. The last call holds up a PING.
    for calls in [5.0, 1.0] {
        let mut workload = Workload::new();
        let work = [Calls("eval", calls, 0.6), Cpu(0.6), PingAfterPause(600)];

        let checked = repeat(&mut workload, &USUAL, &work, 3);

        assert!(checked.is_clear("slots_flapping"), "{calls}");
        let longest = checked.0.history.loads.iter().flat_map(|load| load.stalls.iter()).map(|it| it.seconds);
        assert!((0.55..0.65).contains(&longest.fold(0.0, f64::max)), "{calls}");
    }
}

#[test]
fn stall_counts_as_harm_for_a_minute() {
    let read_harm =
        |checked: CheckedPoll| samples(&Arc::new(checked.0)).value("rediscluster_uncounted_harm", &[]);
    let mut workload = Workload::new();

    assert_eq!(read_harm(repeat(&mut workload, &USUAL, &FREEZE, 1)), 1.0);
    assert_eq!(read_harm(workload.poll(&USUAL, 10)), 1.0);
    assert_eq!(read_harm(workload.poll(&USUAL, 3)), 0.0);
}

#[test]
fn work_of_the_server_is_blamed_before_the_host() {
    let expiry = [Counter("expire_cycle_cpu_milliseconds", 160.0), Counter("expired_keys", 900.0)];
    let cases: [(&[Work], &str, &str); 6] = [
        (&[Calls("get", 0.2, 0.16)], "command_blocked", "GET"),
        (&[Calls("hset", 9e3, 0.09), Calls("sadd", 9e3, 0.07)], "command_blocked", "HSET"),
        (&[Calls("bgsave", 0.2, 0.16), Counter("total_forks", 0.2)], "fork_blocked", "A fork for a snapshot"),
        (&expiry, "expiry_blocked", "Removing expired keys"),
        (&[Counter("evicted_keys", 0.2)], "eviction_blocked", "Evicting keys"),
        (&[Calls("client|pause", 0.2, 0.0)], "clients_were_paused", "CLIENT PAUSE"),
    ];
    for (work, situation, cause) in cases {
        let mut workload = Workload::new();
        workload.cluster = workload.cluster.clone().info("m1", "latest_fork_usec", "800000");
        workload.poll(&with(&USUAL, &[Counter("total_forks", 0.0)]), 1);

        let checked = repeat(&mut workload, &USUAL, &with(work, &[FREEZE[0], Cpu(0.16)]), 5);

        let (found, summary) = describe(&checked, "node_slow");
        assert!(summary.starts_with("5 stalls"), "{summary}");
        assert!(summary.contains(&format!("{cause} caused them.")), "{summary}");
        assert_eq!(found, situation);
    }
}

#[test]
fn steady_work_is_not_blamed_for_a_freeze_or_a_slow_disk() {
    let cache = [
        Calls("get", 5e4, 0.3),
        Counter("evicted_keys", 90.0),
        Counter("expire_cycle_cpu_milliseconds", 150.0),
        Cpu(0.6),
    ];

    for waits in [0.0, 0.16] {
        let mut workload = Workload::unobserved();
        workload.cluster = workload.cluster.clone().info("m1", "aof_enabled", "1");
        workload.poll(&cache, 4);

        let checked = repeat(&mut workload, &cache, &with(&FREEZE, &[Waits(waits)]), 5);
        assert_eq!(describe(&checked, "node_slow").0, "host_blocked");
    }
}

#[test]
fn wait_that_may_be_on_the_path_needs_the_counters() {
    let usual = with(&USUAL, &[Counter("eventloop_cycles", 100.0)]);

    // The scope of the wait, the change in the cycles of the event loop per second, and the expected stalls.
    for (scope, cycles, stalls) in [
        (Unknown, -16.0, 0.0),
        (OneConnection, -16.0, 0.0),
        (EachConnection, -16.0, 0.0),
        (NodeOrPath, 0.0, 0.0),
        (NodeOrPath, -16.0, 2.0),
    ] {
        let mut workload = Workload::unobserved();
        workload.poll(&usual, 5);

        let work = [Ping(700, scope), Counter("eventloop_cycles", cycles)];
        assert_eq!(count(repeat(&mut workload, &usual, &work, 2))[0], stalls, "{scope:?}");
    }
}

#[test]
fn each_long_call_is_a_stall_without_a_ping() {
    let checked = Workload::new().poll(&[Calls("hgetall", 1.0, 0.36), Cpu(0.4)], 3);
    assert!(describe(&checked, "node_slow").1.starts_with("15 stalls of about 360 ms"));
    assert_eq!(count(checked), [15.0, 5.4]);
}

#[test]
fn batch_job_makes_no_stall_and_no_hiccup_long() {
    let mut workload = Workload::new();
    let job = [Calls("set", 9e4, 0.6), Cpu(0.6)];
    assert_eq!(count(repeat(&mut workload, &USUAL, &job, 1)), [0.0; 2]);

    workload.poll(&USUAL, 4);
    assert_eq!(firing(&repeat(&mut workload, &USUAL, &with(&job, &[Ping(300, Node)]), 1)), [""; 0]);
}

#[test]
fn raised_limits_tolerate_stalls_that_are_still_counted() {
    for (response_seconds, slow_reply_seconds, stalled_ratio) in
        [(2.0, 0.05, 0.01), (1.0, 0.9, 0.01), (1.0, 0.05, 0.02)]
    {
        let mut workload = Workload::new();
        let limits = &mut workload.timeline.analyzer.setup.limits;
        limits.node_response_seconds = response_seconds;
        limits.slow_reply_seconds = slow_reply_seconds;
        limits.stalled_ratio = stalled_ratio;

        let checked = repeat(&mut workload, &USUAL, &FREEZE, 5);

        assert_eq!(firing(&checked), [""; 0]);
        assert_eq!(count(checked)[0], 5.0);
    }
}

#[test]
fn eviction_stays_the_cause_after_a_restart_of_the_exporter() {
    let mut workload = Workload::new();
    let checked =
        repeat(&mut workload, &USUAL, &[Counter("evicted_keys", 0.2), Cpu(0.4), Ping(1900, Node)], 2);
    assert!(describe(&checked, "node_stalled").1.contains("The node had 2 stalls in the last 15 min."));

    workload.timeline.restart(10);
    assert_eq!(describe(&workload.poll(&USUAL, 2), "node_stalled").0, "eviction_blocked");
}

#[test]
fn freeze_of_all_nodes_shows_by_further_pings_or_by_their_timers() {
    for (cycles, during) in [(100.0, &[Ping(2000, NodeOrPath)][..]), (12.0, &[])] {
        let mut workload = Workload::unobserved();
        let usual = with(&USUAL, &[Counter("eventloop_cycles", cycles)]);
        let healthy = workload.cluster.clone().info("m1", "configured_hz", "10");
        workload.poll(&usual, 6);

        workload.cluster = on_all(healthy.clone(), Cluster::hang);
        workload.poll(during, 1);
        workload.poll(&[], 2);

        workload.cluster = healthy;
        let checked = workload.poll(&usual, 1);

        assert_eq!(describe(&checked, "node_stalled").0, "host_blocked");
        assert_eq!(count(checked)[0], 1.0);
    }
}

/// The seconds for which the slots of the first primary were not served.
fn count_unserved(checked: &CheckedPoll) -> f64 {
    (checked.0.history.service.unserved.iter().sum::<f64>() / 5461.0 * 10.0).round() / 10.0
}

fn list_pages(checked: &CheckedPoll) -> Vec<&'static str> {
    ["node_slow", "slots_flapping"].into_iter().filter(|code| checked.is_due(code) == Some(true)).collect()
}

#[test]
fn series_has_one_page_and_its_measured_time_whether_or_not_polls_meet_it() {
    for (millis, page) in [(1500, "node_slow"), (2500, "slots_flapping")] {
        for queued in [1, 1400] {
            let checked = repeat(&mut Workload::new(), &USUAL, &[Ping(millis, Node), Queued(queued)], 12);

            let seconds = 12.0 * millis as f64 / 1e3;
            assert_eq!(list_pages(&checked), vec![page], "{queued}");
            assert_eq!(count_unserved(&checked), seconds, "{queued}");
            let description = describe(&checked, page);
            assert!(description.1.contains(&format!(" {seconds}")), "{description:?}");
            assert_eq!(checked.0.incidents[0].harm.unserved_seconds.round(), seconds, "{millis} {queued}");
            assert_eq!(count(checked), [12.0, seconds]);
        }
    }
}

#[test]
fn missed_poll_does_not_change_the_time_of_a_stall() {
    let mut workload = Workload::new();
    let healthy = workload.cluster.clone();

    workload.cluster = healthy.clone().hang("m1");
    workload.poll(&USUAL, 1);

    workload.cluster = healthy;
    let checked = workload.poll(&with(&USUAL, &[Ping(3000, Node)]), 1);

    let gaps = Vec::from_iter(checked.0.history.service.gaps.iter().map(|gap| gap.seconds.round()));
    assert_eq!(gaps, vec![3.0]);
    assert_eq!(count_unserved(&checked), 3.0);
}

#[test]
fn replica_is_slow_only_with_readers_and_leaves_no_slot_unserved() {
    for (usual, pages) in [(&USUAL[..], vec!["node_slow"]), (&[Calls("set", 50.0, 0.01)], vec![])] {
        let reads = Counter("keyspace_hits", 50.0 * pages.len() as f64);
        let mut workload = Workload::unobserved();
        workload.nodes = vec!["r1"];

        let checked = repeat(&mut workload, &with(usual, &[reads]), &FREEZE, 14);

        assert_eq!(list_pages(&checked), pages);
        assert_eq!(count_unserved(&checked), 0.0);
    }
}

#[test]
fn command_that_got_little_cpu_time_is_not_called_the_cause() {
    let stall = |command| {
        repeat(&mut Workload::new(), &USUAL, &[Calls(command, 0.2, 0.14), Cpu(0.005), Waits(0.135)], 5)
    };

    let checked = stall("eval");
    let (situation, summary) = describe(&checked, "node_slow");
    assert_eq!(situation, "work_lacked_cpu");
    assert!(summary.contains("EVAL ran during them, but got little CPU time"), "{summary}");
    checked.assert_steps("node_slow", &["Look up the slow command", "Find out why", "Remove the cause"]);

    assert_eq!(describe(&stall("save"), "node_slow").0, "command_blocked");
}

#[test]
fn rare_short_stalls_are_no_finding_even_if_polls_meet_all_of_them() {
    let mut workload = Workload::new();
    for _ in 0..6 {
        workload.poll(&USUAL, 5);
        assert_eq!(firing(&workload.poll(&with(&USUAL, &[Ping(300, Node), Queued(280)]), 1)), [""; 0]);
    }
}

#[test]
fn page_of_a_series_has_the_steps_for_its_cause() {
    let usual = with(&USUAL, &[Counter("aof_delayed_fsync", 0.0)]);

    for (work, situation) in [
        (Counter("aof_delayed_fsync", 0.2), "disk_is_slow"),
        (Calls("client|pause", 0.2, 0.0), "clients_were_paused"),
        (Waits(0.5), "host_blocked"),
    ] {
        let mut workload = Workload::new();
        let checked = repeat(&mut workload, &usual, &[Ping(2500, Node), work], 3);
        assert_eq!(describe(&checked, "slots_flapping").0, situation);
        assert!(checked.findings("node_slow").is_empty());

        workload.timeline.restart(10);
        assert_eq!(describe(&workload.poll(&usual, 2), "slots_flapping").0, situation);
    }
}

#[test]
fn full_sync_is_the_cause_only_of_a_stall_that_began_in_it() {
    for (offset, situation) in [(0, "full_sync_blocked"), (900, "host_blocked")] {
        let mut workload = Workload::new();
        let healthy = workload.cluster.clone();
        let line = format!("ip=10.0.0.4,port=6379,state=online,offset={offset},lag=9");
        workload.nodes = vec!["r1"];
        workload.cluster = healthy.clone().hang("r1").info("m1", "slave0", &line);
        let silent = workload.poll(&[], 3);
        assert_eq!(describe(&silent, "node_unreachable").1.contains("replaces its keys"), offset == 0);

        workload.cluster = healthy.link("r1", Link::Syncing);
        workload.poll(&[Ping(15_000, Node)], 1);
        workload.timeline.restart(10);
        assert_eq!(describe(&workload.poll(&USUAL, 2), "node_stalled").0, situation);
    }
}

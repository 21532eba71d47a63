//! When slow replies count as the exporter's own path, or as usual: only while the requests of applications go on.

use rce_cluster::model::node_snapshot::pings::Scope::{EachConnection, OneConnection};

use super::workload::Work::{self, Calls, Cpu, Delayed, Ping};
use super::workload::with;
use super::{USUAL, Workload, describe, firing};
use common::scenario::{CheckedPoll, commands};

const ALL: [&str; 6] = ["m1", "m2", "m3", "r1", "r2", "r3"];
const NOTHING: [&str; 0] = [];

/// The application of `USUAL`, when its clients wait for each reply.
const WAITING: [Work; 2] = [Calls("get", 2.0, 0.001), Cpu(0.01)];

/// Replies that take 400 ms, with each result that the PINGs on further connections have on such a path.
const DELAYS: [&[Work]; 3] =
    [&[Delayed(400)], &[Delayed(400), Ping(400, EachConnection)], &[Delayed(400), Ping(400, OneConnection)]];

/// A cluster whose nodes have all had the usual work for a minute, and all get the next work.
fn observe_all_nodes() -> Workload {
    let mut workload = Workload::unobserved();
    workload.nodes = ALL.to_vec();
    workload.poll(&USUAL, 12);
    workload
}

/// Lets 80 minutes pass, in which the chosen nodes get so many requests per second, and reply after so many milliseconds.
fn poll_for_80_minutes(workload: &mut Workload, requests: f64, millis: u64) -> CheckedPoll {
    const SKIPPED_POLLS: u64 = 59;

    for _ in 0..16 {
        workload.timeline.seconds += 5 * SKIPPED_POLLS;
        workload.poll(&[Calls("get", requests * (SKIPPED_POLLS + 1) as f64, 0.01), Delayed(millis)], 1);
    }
    workload.poll(&[Calls("get", requests, 0.01), Delayed(millis)], 2)
}

#[test]
fn slow_network_is_reported_while_the_requests_have_fallen() {
    for delay in DELAYS {
        let mut workload = observe_all_nodes();

        let checked = workload.poll(&with(&WAITING, delay), 24);

        let finding = &checked.findings("node_slow")[0];
        assert_eq!(finding.situation, "network_is_slow");
        let beginning = "10.0.0.1:6379 replies slowly: replies take 400 ms instead of 1.0 ms. \
             Most nodes are slow, so the cause is probably the network or a host that they share. \
             Its successful requests have fallen from 119/s to ";
        assert!(finding.summary().starts_with(beginning), "{}", finding.summary());
        assert_eq!(checked.is_due("node_slow"), Some(true));
        assert_eq!(checked.0.notes.len(), 0, "no note calls the applications quiet");
        assert_eq!(firing(&workload.poll(&USUAL, 10)), NOTHING);
    }
}

#[test]
fn slow_path_of_the_exporter_is_no_finding_while_the_requests_go_on() {
    for delay in DELAYS {
        let mut workload = observe_all_nodes();

        assert_eq!(firing(&workload.poll(&with(&USUAL, delay), 24)), NOTHING);
    }
}

#[test]
fn requests_that_end_long_before_or_after_the_path_becomes_slow_prove_nothing() {
    for first in [with(&USUAL, &[Delayed(400)]), WAITING.to_vec()] {
        let mut workload = observe_all_nodes();
        workload.poll(&first, 16);

        assert_eq!(firing(&workload.poll(&with(&WAITING, &[Delayed(400)]), 12)), NOTHING);
    }
}

#[test]
fn requests_that_pause_as_the_path_becomes_slow_send_no_alert() {
    let mut workload = observe_all_nodes();
    workload.poll(&with(&WAITING, &[Delayed(400)]), 4);

    let checked = workload.poll(&with(&USUAL, &[Delayed(400)]), 16);

    assert_eq!(firing(&checked), NOTHING);
    assert_ne!(checked.is_due("node_slow"), Some(true));
}

#[test]
fn job_of_one_shard_that_ends_as_the_path_becomes_slow_proves_nothing() {
    let mut workload = Workload::unobserved();
    workload.poll(&with(&USUAL, &[Calls("hset", 2000.0, 0.02)]), 12);
    workload.nodes = ALL.to_vec();

    assert_eq!(firing(&workload.poll(&with(&USUAL, &[Delayed(400)]), 12)), NOTHING);
}

#[test]
fn slow_path_of_the_exporter_does_not_hide_a_later_delay_that_costs_requests() {
    let mut workload = observe_all_nodes();
    workload.poll(&with(&USUAL, &[Delayed(100)]), 20);

    let checked = workload.poll(&with(&WAITING, &[Delayed(500)]), 10);

    assert_eq!(firing(&checked), ["node_slow"]);
}

#[test]
fn slow_replies_become_usual_within_an_hour_only_if_the_requests_go_on() {
    for (requests, expected) in [(120.0, &NOTHING[..]), (3.0, &["node_slow"])] {
        let mut workload = observe_all_nodes();
        workload.nodes = vec!["m1"];
        let checked = workload.poll(&[Calls("get", requests, 0.01), Delayed(300)], 8);
        assert_eq!(firing(&checked), ["node_slow"]);

        assert_eq!(firing(&poll_for_80_minutes(&mut workload, requests, 300)), expected, "{requests}");
    }
}

#[test]
fn slow_node_stays_slow_after_a_restart_of_the_exporter() {
    for slow_polls_before in [0, 20] {
        let slow = with(&USUAL, &[Delayed(300)]);
        let mut workload = Workload::new();
        for _ in 0..slow_polls_before {
            workload.poll(&slow, 1);
        }
        workload.timeline.restart(10);

        let checked = workload.poll(&slow, 20);

        assert!(checked.finding("node_slow").headline.ends_with("300 ms instead of 1.0 ms."));
        assert_eq!(checked.is_due("node_slow"), Some(true));
    }
}

#[test]
fn slow_node_stays_slow_after_its_own_restart() {
    let slow = with(&USUAL, &[Delayed(300)]);
    let mut workload = Workload::new();
    workload.poll(&slow, 8);
    workload.cluster = workload.cluster.clone().info("m1", "run_id", "restarted");

    let checked = workload.poll(&slow, 10);

    assert_eq!(describe(&checked, "node_slow").0, "thread_is_idle");
    assert!(commands(&checked, "node_slow").concat().contains("--latency"));
}

#[test]
fn slow_network_stays_slow_after_a_restart_of_the_exporter() {
    let slow = with(&WAITING, &[Delayed(400)]);
    let mut workload = observe_all_nodes();
    workload.poll(&slow, 10);
    workload.timeline.restart(120);

    let checked = workload.poll(&slow, 10);

    assert_eq!(firing(&checked), ["node_slow"]);
    assert_eq!(checked.findings("node_slow")[0].situation, "network_is_slow");
}

#[test]
fn exporter_that_moves_with_its_state_file_calls_no_node_slow() {
    let far = with(&USUAL, &[Delayed(90)]);
    let moves: [(&[&str], &[&str]); 3] =
        [(&[], &ALL), (&["m1", "r2"], &["m1", "r2"]), (&["m1", "m2", "r1", "r3"], &["m3", "r2"])];

    for (far_before, far_after) in moves {
        let mut workload = Workload::unobserved();
        workload.nodes = far_before.to_vec();
        workload.poll(&far, 6);
        workload.timeline.restart(10);
        workload.nodes = far_after.to_vec();

        assert_eq!(firing(&workload.poll(&far, 10)), NOTHING, "{far_after:?}");
    }
}

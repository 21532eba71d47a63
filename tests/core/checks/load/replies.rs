//! Replies that are slow, but take less than a second.

use super::workload::Work::{self, Calls, Counter, Cpu, Delayed, Queued, SlowPings, Waits};
use super::workload::with;
use super::{USUAL, Workload, change, describe, firing};
use common::scenario::{CheckedPoll, commands};

const ALL: [&str; 6] = ["m1", "m2", "m3", "r1", "r2", "r3"];

/// Polls so many times. Every third reply has this delay.
fn delay_some(workload: &mut Workload, work: &[Work], delay: Work, polls: usize) -> CheckedPoll {
    let mut last = None;
    for poll in 0..polls {
        let reply = if poll % 3 == 0 { delay } else { Delayed(1) };
        last = Some(workload.poll(&with(work, &[reply]), 1));
    }
    last.unwrap()
}

#[test]
fn slow_replies_of_an_idle_thread_point_to_host_or_network() {
    let mut workload = Workload::new();
    let checked = delay_some(&mut workload, &USUAL, Delayed(210), 12);

    let (situation, summary) = describe(&checked, "node_slow");
    assert_eq!(situation, "thread_is_idle");
    assert_eq!(
        summary,
        "10.0.0.1:6379 replies slowly: 33 % of its replies take 210 ms instead of 1.0 ms. \
         The cause is probably its host or the network. Its thread is only 8 % busy."
    );
    assert!(commands(&checked, "node_slow").concat().contains("repair promote"));

    assert_eq!(delay_some(&mut workload, &USUAL, Delayed(210), 12).is_due("node_slow"), Some(true));
    assert_eq!(firing(&workload.poll(&USUAL, 8)), [""; 0]);
}

#[test]
fn slow_replies_go_on_while_the_pings_show_them_although_the_polls_are_fast() {
    let script = [Calls("eval", 1.0, 0.15), Cpu(0.2), SlowPings(2, 110)];
    let mut workload = Workload::new();
    assert_eq!(firing(&workload.poll(&script, 3)), [""; 0], "PINGs alone begin no finding");
    assert_eq!(firing(&delay_some(&mut workload, &script, Queued(110), 12)), ["node_slow"]);

    for _ in 0..50 {
        assert_eq!(firing(&workload.poll(&script, 1)), ["node_slow"]);
    }
    let checked = workload.poll(&script, 1);
    assert!(
        checked.finding("node_slow").headline.ends_with("10 % of its replies take 110 ms instead of 1.0 ms.")
    );

    assert_eq!(firing(&workload.poll(&with(&USUAL, &[SlowPings(0, 0)]), 7)), [""; 0]);
}

#[test]
fn unusual_traffic_of_an_idle_thread_is_shown() {
    let checked = change(&with(&USUAL, &[Counter("total_net_output_bytes", 120e6), Delayed(150)]));
    let summary = describe(&checked, "node_slow").1;
    assert!(
        summary.contains("At the same time, data sent to clients rose from 0 B/s to 120.0 MB/s"),
        "{summary}"
    );
}

#[test]
fn long_calls_are_the_cause_and_no_failover_is_advised() {
    let work = [Calls("hgetall", 2.0, 0.36), Cpu(0.4)];
    let checked = delay_some(&mut Workload::new(), &work, Queued(180), 12);

    let (situation, summary) = describe(&checked, "node_slow");
    assert!(
        summary.contains("take 180 ms instead of 1.0 ms. HGETALL takes 36 % of its time (each call 180 ms;"),
        "{summary}"
    );
    assert_eq!(situation, "calls_are_slow");
    assert!(!commands(&checked, "node_slow").concat().contains("FAILOVER"));
}

#[test]
fn steady_work_is_not_blamed_for_lost_packets() {
    let mut workload = Workload::unobserved();
    let work = [Calls("get", 50_000.0, 0.1), Cpu(0.6)];
    workload.poll(&work, 4);

    let checked = delay_some(&mut workload, &work, Delayed(210), 12);

    assert_eq!(describe(&checked, "node_slow").0, "thread_is_idle");
}

#[test]
fn remote_node_is_compared_with_itself() {
    let mut workload = Workload::unobserved();
    assert_eq!(firing(&workload.poll(&with(&USUAL, &[Delayed(90)]), 8)), [""; 0]);
    assert_eq!(firing(&workload.poll(&with(&USUAL, &[Delayed(160)]), 6)), [""; 0]);

    let checked = workload.poll(&with(&USUAL, &[Delayed(400)]), 4);
    assert!(checked.finding("node_slow").headline.ends_with("400 ms instead of 90 ms."));
}

#[test]
fn small_or_rare_delays_are_healthy() {
    assert_eq!(firing(&change(&with(&USUAL, &[Queued(40)]))), [""; 0]);
    assert_eq!(firing(&delay_some(&mut Workload::new(), &USUAL, Queued(900), 9)), [""; 0]);
}

#[test]
fn all_nodes_are_slow_only_if_they_are_busy() {
    let poll = |work: &[Work]| {
        let mut workload = Workload::new();
        workload.nodes = ALL.to_vec();
        firing(&workload.poll(&with(&USUAL, work), 8))
    };

    assert_eq!(poll(&[Delayed(300)]), [""; 0]);
    assert_eq!(poll(&[Queued(300)]), [""; 0]);
    assert_eq!(poll(&[Queued(300), Waits(0.6)]), ["node_slow"]);
}

#[test]
fn pauses_of_the_exporter_do_not_make_a_node_slow() {
    let poll = |pause_ms| {
        let mut workload = Workload::new();
        workload.timeline.analyzer.own_pause = std::time::Duration::from_millis(pause_ms);
        firing(&workload.poll(&with(&USUAL, &[Delayed(300)]), 5))
    };

    assert_eq!(poll(280), [""; 0]);
    assert_eq!(poll(100), vec!["node_slow"]);
}

#[test]
fn slow_replies_with_less_traffic_are_no_failed_requests() {
    let job = with(&USUAL, &[Calls("set", 3000.0, 0.01)]);
    let mut workload = Workload::unobserved();
    workload.poll(&job, 10);
    workload.poll(&with(&job, &[Queued(150)]), 8);

    let checked = workload.poll(&with(&USUAL, &[Queued(150)]), 6);

    assert_eq!(firing(&checked), ["node_slow"]);
    assert_eq!(checked.0.impact.unwrap()[0].commands, None);
}

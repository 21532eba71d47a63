//! When a thread is saturated, and how urgent that is.

use std::sync::Arc;

use rce_cluster::model::address::Target;
use rce_cluster::model::info::Info;
use rce_trackers::load::HotSlot;

use super::workload::Work::{Calls, Counter, Cpu, Queued, Waits};
use super::workload::with;
use super::{HOT, USUAL, Workload, change, describe, firing};
use common::analyzed_replies::samples;
use common::scenario::commands;

fn measure_slots(workload: &mut Workload, shares: &[f64]) {
    let slot =
        |(slot, share)| HotSlot { slot, keys: 1, cpu_ratio: Some(share), network_bytes_per_second: None };
    let slots = (3300..).zip(shares.iter().copied()).map(slot).collect();
    workload.timeline.analyzer.history.hot_slots.insert(Target::Tcp(workload.cluster.address("m1")), slots);
}

#[test]
fn overloaded_shard_pages_with_command_slot_and_reply_time() {
    let mut workload = Workload::new();
    let work = with(&HOT, &[Queued(280)]);
    measure_slots(&mut workload, &[0.7, 0.01]);

    let checked = workload.poll(&work, 5);

    assert_eq!(firing(&checked), ["shard_overloaded", "node_saturated"]);
    let (situation, summary) = describe(&checked, "shard_overloaded");
    assert_eq!(situation, "shard_is_hot");
    assert_eq!(
        summary,
        "10.0.0.1:6379 is 97 % busy. EVALSHA takes 72 % of its time (950/s, before 20/s), nearly all in slot 3300. \
         The other primaries are 8 % busy. Replies take 280 ms instead of 1.0 ms."
    );

    let advice = commands(&checked, "shard_overloaded").concat();
    assert!(!advice.contains("FAILOVER"), "{advice}");
    assert!(!advice.contains("rebalance"), "{advice}");

    assert_eq!(workload.poll(&work, 24).is_due("shard_overloaded"), Some(true));
    assert_eq!(firing(&workload.poll(&USUAL, 4)), [""; 0]);
}

#[test]
fn saturation_with_fast_replies_does_not_page() {
    assert_eq!(firing(&change(&HOT)), ["node_saturated"]);
}

#[test]
fn saturated_replica_does_not_page() {
    let mut workload = Workload::new();
    workload.nodes = vec!["r1"];
    let checked = workload.poll(&with(&HOT, &[Queued(280)]), 5);

    assert_eq!(firing(&checked), ["node_slow", "node_saturated"]);
    assert_eq!(describe(&checked, "node_saturated").0, "replica_is_busy");
}

#[test]
fn hot_shard_is_told_from_a_small_cluster_and_from_busy_slots() {
    let mut workload = Workload::new();
    assert_eq!(describe(&workload.poll(&HOT, 10), "node_saturated").0, "shard_is_hot");

    measure_slots(&mut workload, &[0.05, 0.04, 0.04]);
    assert_eq!(describe(&workload.poll(&HOT, 1), "node_saturated").0, "many_slots_are_busy");

    workload.nodes = vec!["m1", "m2", "m3"];
    assert_eq!(workload.poll(&HOT, 10).findings("node_saturated")[0].situation, "cluster_is_too_small");
}

#[test]
fn node_that_is_overloaded_from_the_start_is_compared_with_its_peers() {
    let checked = Workload::unobserved().poll(&with(&HOT, &[Queued(280)]), 6);
    assert!(describe(&checked, "shard_overloaded").1.ends_with("Replies take 280 ms instead of 1.0 ms."));
}

#[test]
fn batch_of_half_a_minute_sends_no_alert() {
    let mut workload = Workload::new();
    for poll in 0..30 {
        let work = if poll < 7 { with(&HOT, &[Queued(280)]) } else { USUAL.to_vec() };
        let checked = workload.poll(&work, 1);
        for code in ["shard_overloaded", "node_saturated", "node_slow"] {
            assert_ne!(checked.is_due(code), Some(true), "{code} in poll {poll}");
        }
    }
}

#[test]
fn steady_load_and_waiting_for_the_disk_are_healthy() {
    assert_eq!(firing(&change(&[Calls("get", 50_000.0, 0.1), Cpu(0.6)])), [""; 0]);
    assert_eq!(firing(&change(&[Calls("set", 900.0, 0.01), Cpu(0.05), Waits(0.93), Queued(3)])), [""; 0]);
}

#[test]
fn saturation_ends_only_clearly_below_the_limit() {
    let mut workload = Workload::new();
    assert_eq!(firing(&workload.poll(&[Cpu(0.88)], 5)), [""; 0]);

    workload.poll(&HOT, 10);
    assert_eq!(firing(&workload.poll(&[Cpu(0.88)], 5)), ["node_saturated"]);
    assert_eq!(firing(&workload.poll(&[Cpu(0.8)], 5)), [""; 0]);
}

#[test]
fn load_near_the_limit_alerts_although_no_page_is_due() {
    let mut workload = Workload::new();
    let mut last = workload.poll(&USUAL, 1);
    for cpu in [0.97, 0.8].repeat(4) {
        last = workload.poll(&[Calls("eval", 10.0, cpu - 0.02), Cpu(cpu), Queued(280)], 5);
    }

    assert_eq!(last.is_due("node_slow"), Some(true));
}

#[test]
fn time_of_commands_counts_where_only_cpu_time_is_reported() {
    let mut workload = Workload::unobserved();
    workload.timeline.analyzer.add_to_snapshot = Some(Box::new(|node| {
        let lines =
            node.info.iter().flat_map(|info| info.iter()).filter(|(key, _)| !key.starts_with("eventloop"));
        let text: String = lines.map(|(key, value)| format!("{key}:{value}\r\n")).collect();
        node.info = node.info.clone().map(|_| Arc::new(Info::parse(&text)));
    }));

    let checked = workload.poll(&[Calls("eval", 10.0, 0.98), Cpu(0.8)], 5);
    assert!(describe(&checked, "node_saturated").1.starts_with("10.0.0.1:6379 is 98 % busy. EVAL"));
}

#[test]
fn waiting_for_io_threads_is_no_saturation() {
    let spinning = [Calls("get", 50_000.0, 0.1), Cpu(0.99), Counter("io_threaded_reads_processed", 50_000.0)];
    let poll = |work: &[_]| {
        let mut workload = Workload::unobserved();
        workload.cluster = workload.cluster.clone().info("m1", "valkey_version", "8.1.1");
        workload.poll(work, 5)
    };

    assert_eq!(firing(&poll(&spinning)), [""; 0]);

    let exact = |share| with(&spinning, &[Counter("used_active_time_main_thread", share)]);
    assert_eq!(firing(&poll(&exact(0.95))), ["node_saturated"]);

    let metrics = samples(&Arc::new(poll(&exact(0.3)).0));
    assert_eq!(metrics.value("rediscluster_node_busy_ratio", &[("redis_node", "10.0.0.1:6379")]), 0.3);
}

#[test]
fn node_that_loads_its_data_is_not_saturated() {
    let mut workload = Workload::new();
    workload.nodes = vec!["r1"];
    workload.cluster = workload.cluster.clone().loading("r1");

    assert_eq!(firing(&workload.poll(&[Cpu(1.0), Queued(300)], 6)), [""; 0]);
}

#[test]
fn busy_time_is_unknown_in_the_first_poll() {
    assert_eq!(
        Workload::unobserved().poll(&HOT, 1).unknown("node_saturated"),
        "the busy time of 10.0.0.1:6379 cannot be compared with an earlier poll"
    );
}

#[test]
fn metrics_leave_out_the_commands_of_monitoring() {
    let work = with(&HOT, &[Calls("info", 1.0, 0.001), Counter("expire_cycle_cpu_milliseconds", 100.0)]);
    let metrics = samples(&Arc::new(change(&work).0));

    let node = ("redis_node", "10.0.0.1:6379");
    let command = |name| metrics.find("rediscluster_node_command_time_ratio", &[node, ("command", name)]);
    assert_eq!(command("evalsha"), Some(0.72));
    assert_eq!(command("get"), Some(0.01));
    assert_eq!(command("info"), None);
    assert_eq!(metrics.value("rediscluster_node_activity_time_ratio", &[node, ("activity", "expiry")]), 0.1);
}

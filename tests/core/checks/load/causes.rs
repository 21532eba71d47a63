//! What a saturated thread spends its time on.

use super::workload::Work::{self, Calls, Counter, Cpu, Queued, Waits};
use super::workload::{Workload, with};
use super::{change, describe};

/// Asserts the situation, and the words behind "is 97 % busy. ".
#[track_caller]
fn assert_cause(work: &[Work], situation: &str, words: &str) {
    let checked = change(&with(work, &[Cpu(0.97)]));

    let (found, summary) = describe(&checked, "node_saturated");
    assert!(summary.starts_with(&format!("10.0.0.1:6379 is 97 % busy. {words}.")), "{summary}");
    assert_eq!(found, situation);
}

#[test]
fn slower_calls_are_told_from_more_calls() {
    let slower = "GET takes 90 % of its time (each call 9.0 ms, before 0.1 ms; 100/s)";
    assert_cause(&[Calls("get", 100.0, 0.9)], "calls_are_slow", slower);

    let more = "GET takes 90 % of its time (9000/s, before 100/s)";
    assert_cause(&[Calls("get", 9000.0, 0.9)], "shard_is_hot", more);

    let new = "KEYS takes 90 % of its time (each call 90 ms; 10/s, before none)";
    assert_cause(&[Calls("keys", 10.0, 0.9)], "calls_are_slow", new);
}

#[test]
fn commands_inside_scripts_and_transactions_are_not_counted_twice() {
    let script =
        [Calls("fcall", 10.0, 0.95), Calls("smembers", 10.0, 0.8), Counter("total_reads_processed", 10.0)];
    let words = "FCALL takes 95 % of its time (each call 95 ms; 10/s, before none), mostly in SMEMBERS";
    assert_cause(&script, "calls_are_slow", words);

    let transaction = [Calls("exec", 10.0, 0.91), Calls("sort", 10.0, 0.9)];
    assert_cause(
        &transaction,
        "calls_are_slow",
        "SORT takes 90 % of its time (each call 90 ms; 10/s, before none)",
    );
}

#[test]
fn storm_of_a_monitoring_command_is_named() {
    let words = "CLUSTER NODES takes 80 % of its time (4000/s, before none)";
    assert_cause(&[Calls("cluster|nodes", 4000.0, 0.8)], "shard_is_hot", words);
}

#[test]
fn expiry_and_eviction_are_named() {
    let expiry = [Counter("expire_cycle_cpu_milliseconds", 600.0), Counter("expired_keys", 300_000.0)];
    assert_cause(
        &expiry,
        "keys_expire",
        "Removing expired keys takes 60 % of its time (300000/s, before none)",
    );

    let eviction = [Calls("set", 200_000.0, 0.15), Counter("evicted_keys", 200_000.0)];
    assert_cause(
        &eviction,
        "keys_are_evicted",
        "Evicting keys takes about 68 % of its time (200000/s, before none)",
    );
}

#[test]
fn connections_requests_and_bytes_explain_the_rest() {
    let io = |rate| [Counter("total_reads_processed", rate), Counter("total_writes_processed", rate)];
    let storm =
        with(&io(12_000.0), &[Calls("get", 12_000.0, 0.02), Counter("total_connections_received", 12_000.0)]);
    assert_cause(
        &storm,
        "connection_storm",
        "New connections take about 71 % of its time (12000/s, before none)",
    );

    let small = with(&io(90_000.0), &[Calls("get", 90_000.0, 0.07)]);
    let words =
        "Reading and answering requests takes most of its time, mainly for GET (90000/s, before 100/s)";
    assert_cause(&small, "shard_is_hot", words);

    let large = with(&io(900.0), &[Calls("get", 900.0, 0.1), Counter("total_net_output_bytes", 9e8)]);
    assert_cause(
        &large,
        "values_are_large",
        "It sends large replies (900.0 MB/s, before none), probably with GET",
    );

    let messages = [Calls("publish", 500.0, 0.1), Counter("total_writes_processed", 100_000.0)];
    let words =
        "Sending messages to subscribers takes most of its time, mainly for PUBLISH (500/s, before none)";
    assert_cause(&messages, "shard_is_hot", words);
}

#[test]
fn thread_without_a_processor_is_not_blamed_on_its_commands() {
    let checked = change(&[Calls("get", 5000.0, 0.6), Cpu(0.2), Waits(0.78), Queued(90)]);

    let (situation, summary) = describe(&checked, "shard_overloaded");
    assert_eq!(situation, "thread_waits");
    assert!(
        summary.contains("runs only 20 % of the time, and waits for a disk, a processor or swap"),
        "{summary}"
    );
}

#[test]
fn forks_and_defragmentation_are_named() {
    let mut workload = Workload::new();
    workload.cluster = workload.cluster.info("m1", "latest_fork_usec", "400000");
    let checked = workload.poll(&[Counter("total_forks", 2.0), Cpu(0.97)], 10);
    assert_eq!(describe(&checked, "node_saturated").0, "forks_are_slow");

    let others = [Calls("get", 100.0, 0.24), Counter("expire_cycle_cpu_milliseconds", 240.0)];
    let defragmenting = with(&others, &[Counter("total_active_defrag_time", 1000.0), Cpu(0.95)]);
    assert_eq!(describe(&change(&defragmenting), "node_saturated").0, "memory_is_defragmented");
}

#[test]
fn busy_thread_without_commands_is_not_blamed_on_clients() {
    let checked = Workload::unobserved().poll(&[Calls("get", 0.0, 0.0), Cpu(0.97)], 10);
    let (situation, summary) = describe(&checked, "node_saturated");
    assert!(summary.contains("No command explains it"), "{summary}");
    assert_eq!(situation, "cause_is_unknown");
}

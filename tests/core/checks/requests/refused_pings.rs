//! Which refused commands count as those of clients. A primary that cannot save refuses writes and PINGs with the same error.

use std::time::Duration;

use common::scenario::{Analyzer, CheckedPoll, evidence};
use common::simulated_cluster::Cluster;
use rce_cluster::commands::CommandId;

/// A cluster whose first primary has sent `errors` MISCONF errors.
fn failing(errors: u64) -> Cluster {
    let cluster = Cluster::healthy(3, 1).info("m1", "errorstat_MISCONF", &format!("count={errors}"));
    cluster.refuse("m1", CommandId::Ping, "MISCONF Redis is configured to save RDB snapshots")
}

/// Like `failing`, and INFO commandstats counts `pings` refused PINGs.
fn counting(errors: u64, pings: u64) -> Cluster {
    let counts = format!("calls=7,usec=9,usec_per_call=1.29,rejected_calls={pings},failed_calls=0");
    failing(errors).info("m1", "cmdstat_ping", &counts)
}

/// The result of the second of two polls. The exporter has sent `own_commands` commands between them.
fn poll_twice(before: &Cluster, after: &Cluster, own_commands: u64) -> CheckedPoll {
    let mut analyzer = Analyzer::new();
    analyzer.poll(before);

    let mut replies = after.clone().later(Duration::from_secs(5)).replies();
    for node in &mut replies {
        node.exporter_commands = own_commands;
    }

    analyzer.replies(&replies)
}

/// Errors by kind; empty if the check is clear.
fn refused(before: &Cluster, after: &Cluster) -> String {
    let checked = poll_twice(before, after, 7);
    if checked.is_clear("commands_refused") {
        return String::new();
    }

    evidence(checked.finding("commands_refused"), "refused")
}

#[test]
fn refused_pings_do_not_count_whoever_sends_them() {
    let before = counting(100, 50);
    assert_eq!(refused(&before, &counting(130, 80)), "");
    assert_eq!(refused(&before, &counting(140, 80)), "MISCONF: 2.0/s");
}

#[test]
fn pings_that_get_another_error_are_not_subtracted() {
    let other = |cluster: Cluster, errors: u64, command: &str, calls: u64| {
        let cluster = cluster.info("m1", "errorstat_NOAUTH", &format!("count={errors}"));
        cluster.info("m1", &format!("cmdstat_{command}"), &format!("calls=0,rejected_calls={calls}"))
    };

    let before = other(counting(100, 50), 5, "set", 0);
    assert_eq!(refused(&before, &other(counting(102, 62), 15, "set", 0)), "");
    assert_eq!(refused(&before, &other(counting(107, 62), 15, "set", 5)), "MISCONF: 1.0/s");

    let denied = other(counting(102, 62), 18, "cluster|links", 3);
    assert_eq!(refused(&before, &denied), "", "a command of a monitoring tool");
}

#[test]
fn is_unknown_while_a_primary_counts_no_errors() {
    let disabled = |name| Cluster::healthy(3, 1).info(name, "errorstat_ERRORSTATS_DISABLED", "count=1");

    let checked = poll_twice(&disabled("m2"), &disabled("m2"), 7);
    assert!(
        checked.unknown("commands_refused").contains("10.0.0.2:6379 has replied with too many error codes")
    );

    assert!(poll_twice(&disabled("r2"), &disabled("r2"), 7).is_clear("commands_refused"));

    let refusing = disabled("m2").info("m1", "errorstat_OOM", "count=10");
    assert_eq!(refused(&disabled("m2"), &refusing), "OOM: 2.0/s");
}

#[test]
fn counts_from_a_reset_of_the_counters() {
    assert_eq!(refused(&counting(1000, 900), &counting(6, 6)), "");
    assert_eq!(refused(&counting(1000, 900), &counting(16, 6)), "MISCONF: 2.0/s");
}

#[test]
fn subtracts_own_commands_if_the_server_does_not_count_refused_pings() {
    assert!(poll_twice(&failing(10), &failing(17), 7).is_clear("commands_refused"));
    assert_eq!(refused(&failing(10), &failing(27)), "MISCONF: 2.0/s");
}

//! Replicas that fall behind the backlog.

use rce_cluster::model::finding::EvidenceValue;

use crate::checks::check_groups::NODE_CHECKS;
use crate::checks::polls::{find_evidence, healthy, label, poll_all, poll_once};
use common::simulated_cluster::{Cluster, Link};

#[test]
fn replica_beyond_the_backlog_is_reported() {
    let lagging = |lag: u64| healthy().offset("m1", 900_000_000).offset("r1", 900_000_000 - lag);

    let checked = poll_once(&lagging(600_000));
    assert_eq!(checked.firing_of(&NODE_CHECKS), ["replication_lag_critical"]);
    let finding = checked.finding("replication_lag_critical");
    assert_eq!(
        finding.summary(),
        format!(
            "Replica {} lags 600.0 kB behind its primary 10.0.0.1:6379. Cause: either the link is too slow, or the replica is \
             held up by a disk, a processor, swap or clients. The alert threshold for the lag is 524.3 kB, because the \
             backlog has 1.0 MB. If the link breaks, the replica needs a full sync.",
            label(&healthy(), "r1")
        )
    );
    assert_eq!(*find_evidence(finding, "backlog_size"), EvidenceValue::Bytes(1_048_576));
    assert_eq!(*find_evidence(finding, "lag"), EvidenceValue::Bytes(600_000));

    let roomy = |lag: u64| lagging(lag).info("m1", "repl_backlog_size", "1000000000");
    assert_eq!(poll_once(&roomy(60_000_000)).firing_of(&NODE_CHECKS), ["replication_lag_critical"], "50 MB");
    assert_eq!(
        poll_once(&roomy(40_000_000)).firing_of(&NODE_CHECKS),
        ["replication_lag_critical"],
        "soft limit"
    );

    let hard = "normal 0 0 0 slave 64000000 0 0 pubsub 0 0 0";
    let hard = poll_once(&roomy(40_000_000).setting("m1", "client-output-buffer-limit", hard));
    assert!(hard.is_clear("replication_lag_critical"), "a hard limit below the backlog has no effect");

    let valkey = poll_once(&roomy(40_000_000).info("m1", "mem_replicas_repl_buffer", "0"));
    assert!(valkey.is_clear("replication_lag_critical"), "nor has a soft one");

    let limit = "normal 0 0 0 slave 0 64000000 60 pubsub 0 0 0";
    let backlog = roomy(40_000_000).setting("m1", "client-output-buffer-limit", limit);
    let backlog = backlog.info("m1", "repl_backlog_size", "50000000");
    let finding = poll_once(&backlog).finding("replication_lag_critical").clone();
    assert_eq!(
        *find_evidence(&finding, "output_buffer"),
        EvidenceValue::Bytes(64_000_000),
        "only the soft limit is set"
    );

    assert!(poll_once(&lagging(400_000)).is_clear("replication_lag_critical"));

    let down = lagging(60_000_000).link("r1", Link::Down { seconds: 9 });
    assert!(poll_once(&down).is_clear("replication_lag_critical"), "replica_link_down reports this");

    let alone = Cluster::healthy(1, 1).hide("m1");
    assert!(poll_once(&alone).unknown("replication_lag_critical").contains("its primary does not report"));
}

#[test]
fn lag_of_milliseconds_is_no_problem_of_a_busy_replica() {
    // 100 MB/s: the backlog of 1 MB holds 10 ms.
    let polls = |lag: u64| {
        let poll = |number: u64| {
            let offset = 1_000_000_000 + number * 500_000_000;
            healthy().offset("m1", offset).offset("r1", offset - lag)
        };
        poll_all(&[poll(0), poll(1), poll(2)])
    };

    assert!(polls(800_000).is_clear("replication_lag_critical"));
    assert!(polls(800_000).is_clear("replication_lag"));
    assert_eq!(polls(120_000_000).firing_of(&NODE_CHECKS), ["replication_lag_critical"]);
}

#[test]
fn nearly_empty_backlog_is_not_a_problem() {
    // 14 of 28 bytes: half of the history, but nothing compared to the size of the backlog.
    let young = healthy().offset("m1", 28).offset("r1", 14).info("m1", "repl_backlog_histlen", "28");
    assert!(poll_once(&young).is_clear("replication_lag_critical"));
}

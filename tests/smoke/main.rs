//! Follows a fault on a real cluster to `/metrics`. This program is small, so that `make test` builds it in seconds.
#![allow(
    clippy::disallowed_methods,
    clippy::expect_used,
    clippy::print_stderr,
    clippy::string_slice,
    clippy::unwrap_used,
    reason = "a test fails by panicking, runs programs and reads clocks"
)]

use common::exporter::Exporter;
use common::real_servers::{Cluster, available, server};
use common::samples::Samples;

#[test]
fn slots_of_a_dead_primary_without_a_replica_are_uncovered_until_it_returns() {
    if !available(&server()) {
        return;
    }

    let cluster = Cluster::of(3, 0).node_timeout_ms(2000).boot();
    let exporter = Exporter::start(&[cluster.primary(0)]);
    exporter.until("all nodes reply", |s| s.find("rediscluster_slots_covered", &[]) == Some(16384.0));
    let owned = |s: &Samples, reason| s.value("rediscluster_slots_uncovered", &[("reason", reason)]);

    cluster.kill(cluster.primary(2));
    let samples = exporter.until("peers flag it FAIL", |s| owned(s, "owner_failed") > 0.0);
    assert_eq!(samples.value("rediscluster_slots_covered", &[]), 10922.0);
    assert_eq!(owned(&samples, "owner_failed"), 5462.0);
    assert_eq!(owned(&samples, "unassigned") + owned(&samples, "owner_loading"), 0.0);
    assert_eq!(samples.value("rediscluster_voting_primaries", &[]), 3.0);
    assert_eq!(samples.value("rediscluster_voting_primaries_reachable", &[]), 2.0);
    assert_eq!(samples.value("rediscluster_quorum_size", &[]), 2.0);
    assert_eq!(
        samples.value("rediscluster_node_suspected_by", &[("redis_node", cluster.primary(2))]),
        2.0,
        "both remaining peers flag it"
    );

    let count_pages = |s: &Samples| s.sum("rediscluster_alert", &[("priority", "P1")]);
    exporter.until("a P1 alert is due", |s| count_pages(s) > 0.0);

    cluster.start(cluster.primary(2));
    exporter.until("all slots are covered", |s| s.find("rediscluster_slots_covered", &[]) == Some(16384.0));
}

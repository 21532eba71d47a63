//! A new replica gets no keys while its primary holds back full syncs. So the hold ends first, unless it may protect a missing node.

use crate::checks::polls::{healthy, poll_once};
use crate::checks::timeline::failed;
use common::simulated_cluster::Cluster;

const CHECK: &str = "replicas_missing";

/// A cluster in which only `m1` has no replica.
fn without_first_replica() -> Cluster {
    Cluster::healthy(3, 0).join_replica("r2", "m2").join_replica("r3", "m3")
}

fn with_hold_on_m1(cluster: Cluster) -> Cluster {
    cluster.setting("m1", "repl-diskless-sync-delay", "86400")
}

#[test]
fn hold_that_protects_no_node_ends_before_a_replica_is_added() {
    let with_spare_replica = healthy().everywhere("r1", |row| row.primary = Some("m2".to_owned()));

    for (cluster, addition) in [(without_first_replica(), "Start a new"), (with_spare_replica, "Make")] {
        let checked = poll_once(&with_hold_on_m1(cluster));

        checked.assert_steps(CHECK, &["Allow full syncs again on `10.0.0.1:6379`", addition]);
    }
}

#[test]
fn failed_node_that_a_hold_may_protect_counts_as_the_missing_replica() {
    // The node tables do not show which shard a failed primary without slots belongs to.
    let cluster = failed(without_first_replica().join("former"), "former");

    let without_hold = poll_once(&cluster);
    let with_hold = poll_once(&with_hold_on_m1(cluster));

    assert_eq!(without_hold.finding(CHECK).situation, "no_replica");
    assert_eq!(with_hold.finding(CHECK).situation, "replica_does_not_run");
}

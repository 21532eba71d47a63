//! The steps for slots without a working owner depend on which copy of the keys remains.

use crate::checks::polls::{healthy, on_all};
use crate::checks::timeline::{Timeline, failed, with_keys};
use common::simulated_cluster::Cluster;

/// The situation of the one finding of a check, after a fault in a cluster that the exporter has watched.
fn find_situation(code: &str, before: Cluster, fault: impl FnOnce(Cluster) -> Cluster) -> &'static str {
    let mut timeline = Timeline::new();
    timeline.poll(&before, 2);
    timeline.poll(&fault(before), 2).finding(code).situation
}

#[test]
fn replica_of_a_failed_replica_has_the_keys() {
    let chain = with_keys(healthy().join_replica("last", "r1"), &["m1", "r1", "last"], 1000);
    let situation = find_situation("slots_uncovered", chain, |cluster| failed(failed(cluster, "m1"), "r1"));
    assert_eq!(situation, "indirect_replica_has_the_keys");
}

#[test]
fn owner_without_replicas_and_files_leaves_only_a_backup() {
    let volatile = on_all(Cluster::healthy(3, 0), |cluster, name| {
        cluster.setting(name, "save", "").setting(name, "appendonly", "no").info(name, "aof_enabled", "0")
    });
    let situation =
        find_situation("slots_uncovered", with_keys(volatile, &["m1"], 1000), |it| failed(it, "m1"));

    assert_eq!(situation, "only_a_backup_has_the_keys");
}

#[test]
fn owner_that_lost_an_empty_volume_has_lost_no_keys() {
    let empty = with_keys(healthy(), &["m1", "r1"], 0);
    let situation = find_situation("slots_uncovered", empty, |it| it.replace("m1", "new").noaddr("m1"));
    assert_eq!(situation, "owner_is_gone_and_had_no_keys");
}

#[test]
fn losing_side_without_keys_has_nothing_to_save() {
    let empty = with_keys(healthy(), &["m1", "r1"], 0);
    let situation = find_situation("split_brain", empty, |cluster| cluster.claims("r1", 0..=5460));
    assert_eq!(situation, "losing_side_has_no_keys");
}

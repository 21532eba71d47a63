//! What proves a loss for `restore --if-lost`.

use redis_cluster_exporter::model::time::WallTime;
use redis_cluster_exporter::operations::origin::{Loss, Origin};

use super::{poll, with_keys};
use crate::common::simulated_cluster::Cluster;

/// Saves m1 of one cluster, and judges an owner of the other.
fn find_loss(before: &Cluster, after: &Cluster, owner: &str) -> Option<Loss> {
    let view = poll(before);
    let saved = view.member(before.id("m1")).unwrap();
    let origin =
        Origin::new(saved.to_string(), saved.info().unwrap(), saved.cluster_nodes(), None, WallTime(0));
    origin.with_counters(&view).find_loss(poll(after).member(after.id(owner)).unwrap())
}

fn with_flushes(cluster: Cluster, name: &str, calls: u64) -> Cluster {
    with_keys(cluster, name, 0).info(name, "cmdstat_flushall", &format!("calls={calls},usec=9"))
}

#[test]
fn only_a_flush_after_the_save_is_a_loss() {
    let before = with_flushes(Cluster::healthy(3, 1), "m1", 1);
    assert_eq!(find_loss(&before, &before, "m1"), None);
    assert_eq!(find_loss(&before, &with_flushes(before.clone(), "m1", 2), "m1"), Some(Loss::Flush));
}

#[test]
fn new_node_of_a_scale_out_has_no_loss() {
    let before = Cluster::healthy(3, 1);
    let after = with_flushes(before.clone().join("new").assign("new", 0..=99), "new", 1);
    assert_eq!(find_loss(&before, &after, "new"), None);
}

//! What proves a loss for `restore --if-lost`.

use rce_cluster::model::time::WallTime;
use rce_operations::origin::{Loss, Origin};

use super::{poll, with_keys};
use common::simulated_cluster::Cluster;

fn save_primary(cluster: &Cluster) -> Origin {
    let view = poll(cluster);
    let saved = view.member(cluster.id("m1")).unwrap();
    Origin::new(saved.to_string(), saved.info().unwrap(), saved.cluster_nodes(), None, WallTime(0))
        .with_counters(&view)
}

/// Saves m1 of one cluster, and judges an owner of the other.
fn find_loss(before: &Cluster, after: &Cluster, owner: &str) -> Option<Loss> {
    save_primary(before).find_loss(poll(after).member(after.id(owner)).unwrap())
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
fn only_the_same_process_proves_that_nothing_was_lost() {
    let before = with_flushes(Cluster::healthy(3, 1), "m1", 1);
    let origin = save_primary(&before);
    let is_kept = |after: Cluster| origin.is_kept_by(poll(&after).member(after.id("m1")).unwrap());

    assert!(is_kept(before.clone()));
    assert!(!is_kept(with_flushes(before.clone(), "m1", 2)));
    assert!(!is_kept(before.info("m1", "run_id", &"7".repeat(40))));
}

#[test]
fn new_node_of_a_scale_out_has_no_loss() {
    let before = Cluster::healthy(3, 1);
    let after = with_flushes(before.clone().join("new").assign("new", 0..=99), "new", 1);
    assert_eq!(find_loss(&before, &after, "new"), None);
}

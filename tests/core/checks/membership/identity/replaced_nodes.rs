//! The cluster is recognised although most of its nodes have new addresses or new ids.

use std::collections::BTreeSet;

use rce_cluster::model::address::{Address, Target};
use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::cluster_view::Member;

use super::{later, member_count, replies_of, seed, target, two_clusters, watch};
use common::scenario::Analyzer;
use common::simulated_cluster::Cluster;

/// The cluster after a restart of all its pods with new addresses.
fn at_new_addresses(cluster: &Cluster) -> Cluster {
    let mut moved = later(cluster, 60);
    for name in cluster.names() {
        let old = cluster.address(&name);
        moved = moved.at(&name, &Address::new(&old.host.replace("10.0", "10.77"), old.port));
    }
    moved
}

#[test]
fn nodes_that_all_restart_with_new_addresses_are_found_by_host_name() {
    let before = Cluster::healthy(3, 1);
    let mut analyzer = watch(&before, vec![seed(target(&before, "m1"), true)]);
    let moved = at_new_addresses(&before);
    analyzer.seeds = Some(moved.names().iter().map(|name| seed(target(&moved, name), false)).collect());

    // At first each node table has the old addresses of all other nodes.
    let names = moved.names();
    let mut lost = moved.clone();
    for viewer in &names {
        for name in &names {
            if viewer != name {
                let old = before.address(name);
                lost = lost.told(viewer, name, |row| row.address = Some(old));
            }
        }
    }

    let checked = analyzer.poll(&lost);
    assert_eq!(member_count(&checked), 6);
    assert_eq!(checked.0.view.count_reachable(), 6);
    assert!(!checked.0.view.is_other_cluster);

    let checked = analyzer.poll(&later(&moved, 5));
    assert_eq!(member_count(&checked), 6);
    assert_eq!(checked.firing(), [""; 0]);
}

/// The cluster after a pause of the exporter in which all nodes except one were replaced. The new nodes have other ids, and
/// other addresses unless `reuses_addresses`.
fn replace_all_except(before: &Cluster, kept: &str, reuses_addresses: bool) -> Cluster {
    let new = Cluster::healthy(3, 1).renamed(7);

    let mut cluster = later(before, 60);
    for name in before.names().into_iter().filter(|name| name != kept) {
        cluster = cluster.with_id(&name, new.id(&name));
        if !reuses_addresses {
            cluster = cluster.at(&name, &new.address(&name));
        }
    }
    cluster
}

#[test]
fn cluster_is_recognised_by_a_single_node_that_was_not_replaced() {
    let before = Cluster::healthy(3, 1);
    let names = before.names();
    // The exporter only knows the old addresses.
    let known: Vec<Target> = names.iter().map(|name| target(&before, name)).collect();
    for (kept, reuses_addresses) in names.iter().flat_map(|name| [(name, false), (name, true)]) {
        let after = replace_all_except(&before, kept, reuses_addresses);
        let replies: Vec<_> =
            after.replies().into_iter().filter(|replies| known.contains(&replies.target)).collect();

        for seed_name in ["m1", "r2"] {
            let mut analyzer = watch(&before, vec![seed(target(&before, seed_name), true)]);
            let view = analyzer.replies(&replies).0.view;

            let members: BTreeSet<NodeId> = view.ids().collect();
            let expected: BTreeSet<NodeId> = names.iter().map(|name| after.id(name)).collect();
            assert_eq!(
                members, expected,
                "kept {kept}, seed {seed_name}, same addresses: {reuses_addresses}"
            );
            assert!(!view.is_other_cluster);
        }
    }
}

#[test]
fn known_nodes_outvote_foreign_nodes_at_most_of_the_old_addresses() {
    let (ours, theirs) = two_clusters();
    let after = replace_all_except(&ours, "m1", false);
    // Two thirds of the old addresses, and that of the seed, belong to another cluster now.
    let foreign = ["m2", "m3", "r1", "r2"];
    let mut theirs = later(&theirs, 60);
    for name in foreign {
        theirs = theirs.at(name, &ours.address(name));
    }
    let mut analyzer = watch(&ours, vec![seed(target(&ours, "m2"), true)]);

    let checked = analyzer.replies(&[replies_of(&after, &["m1"]), replies_of(&theirs, &foreign)].concat());

    assert!(checked.0.view.member(after.id("r3")).is_some());
    assert!(checked.0.view.member(theirs.id("m2")).is_none());
}

#[test]
fn node_of_a_small_cluster_that_moved_to_another_one_takes_nobody_along() {
    let ours = Cluster::healthy(1, 1);
    let theirs = Cluster::healthy(3, 1).renamed(9);
    let mut analyzer = Analyzer::new();
    analyzer.seeds = Some(vec![seed(target(&ours, "m1"), true), seed(target(&ours, "r1"), true)]);
    analyzer.poll(&ours);

    // The exporter was paused while the replica moved, with its id, and a new one took its place.
    let after = later(&ours, 60).with_id("r1", theirs.id("r1")).at("r1", &Address::new("10.7.0.1", 6379));
    let moved = later(&theirs, 60).at("r3", &ours.address("r1")).with_id("r3", ours.id("r1"));

    let checked = analyzer.replies(&[replies_of(&after, &["m1"]), replies_of(&moved, &["r3"])].concat());

    assert_eq!(member_count(&checked), 2);
    assert!(checked.0.view.member(ours.id("m1")).is_some_and(Member::is_up));
}

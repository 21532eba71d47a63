//! What the operations do about absent nodes.

use rce_cluster::model::address::Target;
use rce_cluster::model::cluster_nodes::FailureFlag::Fail;
use rce_cluster::model::slots::SlotSet;
use rce_operations::rejoin::absent::list_awaited_nodes;
use rce_operations::topology::assign::{self, Census, Request};
use rce_operations::topology::close_slots::decide_move;

use super::poll;
use common::simulated_cluster::{Cluster, Link};

fn keeps_hold(cluster: &Cluster, named: &str, holder: &str) -> bool {
    let holder = Target::Tcp(cluster.address(holder));
    let view = poll(cluster);
    let named = [cluster.id(named)];
    !list_awaited_nodes(&view, &named, &holder).is_empty()
}

#[test]
fn absent_replica_needs_only_the_hold_of_its_shard() {
    let cluster = Cluster::healthy(3, 1).kill("r1");
    assert!(keeps_hold(&cluster, "r1", "m1"));
    assert!(!keeps_hold(&cluster, "r1", "m2"));
}

#[test]
fn former_primary_that_the_call_omits_keeps_a_hold_without_a_returned_node() {
    let cluster = Cluster::healthy(3, 1).kill("m1").promote("r1");
    assert!(keeps_hold(&cluster, "r2", "r1"));
    assert!(!keeps_hold(&cluster, "r2", "m2"));
}

#[test]
fn former_primary_needs_no_hold_of_a_shard_that_has_kept_its_history() {
    let is_awaited = |cluster: &Cluster, holder| {
        let named = [cluster.id("m1"), cluster.id("r2")];
        !list_awaited_nodes(&poll(cluster), &named, &Target::Tcp(cluster.address(holder))).is_empty()
    };
    let cluster = Cluster::healthy(3, 1).kill("m1").promote("r1");

    assert!(is_awaited(&cluster, "r1"));
    assert!(!is_awaited(&cluster, "m2"));
    assert!(is_awaited(&cluster.link("r2", Link::Down { seconds: 60 }), "m2"));
}

#[test]
fn change_of_slots_names_only_the_absent_nodes_of_its_shards() {
    for (name, is_named) in [("r2", true), ("r3", false)] {
        let cluster = Cluster::healthy(3, 1).kill(name).seen_by_all(name, Fail);
        let address = cluster.address(name).to_string();

        let view = poll(&cluster.clone().open_slot(7, "m1", "m2"));
        let plan = decide_move(&view, cluster.id("m1"), cluster.id("m2")).unwrap();
        assert_eq!(plan.cautions.concat().contains(&address), is_named);

        let request =
            Request { slots: SlotSet::from_slots([7]), to: Some(cluster.id("m2")), ..Request::default() };
        let plan = assign::decide(&poll(&cluster.unassign(7..=7)), &request, &Census::new()).unwrap();
        assert_eq!(plan.cautions.concat().contains(&address), is_named);
    }
}

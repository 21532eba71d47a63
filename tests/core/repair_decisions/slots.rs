//! Which primary gets slots, and which open slots are closed.

use std::ops::RangeInclusive;

use rce_cluster::model::slots::SlotSet;
use rce_operations::topology::assign::{self, Census, KeyPlaces, Request};
use rce_operations::topology::close_slots;

use super::{assert_begins, describe, poll, with_failed_m1, with_keys};
use common::simulated_cluster::Cluster;

/// Each entry is a node, the slots in which it shows keys, and the number of its hidden keys.
fn count(cluster: &Cluster, places: &[(&str, &[u16], u64)]) -> Census {
    let mut census = Census::new();
    for (name, slots, hidden) in places {
        let slots = SlotSet::from_slots(slots.to_vec());
        census.insert(cluster.id(name), KeyPlaces { slots, hidden: *hidden });
    }
    census
}

fn request(cluster: &Cluster, slots: RangeInclusive<u16>, to: Option<&str>, from: Option<&str>) -> Request {
    let to = to.map(|name| cluster.id(name));
    let from = from.map(|name| cluster.id(name));
    Request { slots: SlotSet::from_slots(slots), to, from, is_gone: false }
}

fn assign(cluster: &Cluster, request: &Request, places: &[(&str, &[u16], u64)]) -> String {
    describe(cluster, assign::decide(&poll(cluster), request, &count(cluster, places)))
}

#[test]
fn whole_range_goes_to_the_only_node_with_keys_also_hidden_ones() {
    let cluster = Cluster::healthy(3, 1).unassign(0..=99);
    let any = request(&cluster, 0..=99, None, None);

    assert_eq!(
        assign(&cluster, &any, &[("m1", &[7], 0), ("m2", &[6000], 0)]),
        "m1 CLUSTER ADDSLOTSRANGE 0 99"
    );
    assert_eq!(assign(&cluster, &any, &[("m2", &[], 5)]), "m2 CLUSTER ADDSLOTSRANGE 0 99");
    assert_eq!(assign(&cluster, &any, &[]), "m1 CLUSTER ADDSLOTSRANGE 0 99");

    let whole_share = Cluster::healthy(3, 1).unassign(0..=5460);
    let all_slots = request(&whole_share, 0..=5460, None, None);
    assert_begins(&assign(&whole_share, &all_slots, &[]), "refuse: No primary");

    assert_begins(
        &assign(&cluster, &any, &[("m1", &[7], 0), ("m2", &[8], 0)]),
        "refuse: Keys of these slots",
    );
}

#[test]
fn keys_of_another_node_do_not_block_a_slot_that_the_heir_needs_or_has() {
    let cluster = Cluster::healthy(3, 1).unassign(0..=99);
    let to_m1 = request(&cluster, 0..=100, Some("m1"), None);

    for other in [7, 100] {
        assert_begins(
            &assign(&cluster, &to_m1, &[("m1", &[7], 0), ("m2", &[other], 0)]),
            "m1 CLUSTER ADDSLOTSRANGE 0 99",
        );
    }

    assert_begins(
        &assign(&cluster, &to_m1, &[("m1", &[7], 0), ("m2", &[7, 8], 0)]),
        "refuse: Keys of these slots",
    );
}

#[test]
fn slots_do_not_go_past_the_node_with_their_keys() {
    let cluster = Cluster::healthy(3, 1).unassign(0..=99);
    let to_m3 = request(&cluster, 0..=99, Some("m3"), None);

    assert_eq!(assign(&cluster, &to_m3, &[]), "m3 CLUSTER ADDSLOTSRANGE 0 99");
    for places in [("m1", &[7][..], 0), ("m1", &[], 1)] {
        assert_begins(&assign(&cluster, &to_m3, &[places]), "refuse: Keys of these slots may be on m1");
    }

    let with_owned_slot = |to| request(&cluster, 0..=100, Some(to), None);
    assert_begins(&assign(&cluster, &with_owned_slot("m3"), &[]), "refuse: m1 owns the slots 100");
    assert_eq!(assign(&cluster, &with_owned_slot("m1"), &[]), "m1 CLUSTER ADDSLOTSRANGE 0 99");
}

#[test]
fn slots_are_taken_only_from_a_gone_owner_without_a_replica() {
    let failed = with_failed_m1(Cluster::healthy(3, 1).kill("m1"), &["r1"]);
    let from = request(&failed, 0..=99, Some("m2"), Some("m1"));
    assert_begins(&assign(&failed, &from, &[]), "refuse: The replica r1 has keys of m1");

    let empty = with_keys(failed, "r1", 0);
    let commands = "m2 CLUSTER DELSLOTSRANGE 0 99; m2 CLUSTER ADDSLOTSRANGE 0 99; m2 CLUSTER BUMPEPOCH";
    assert_eq!(assign(&empty, &from, &[]), commands);
    assert_begins(&assign(&empty, &Request { from: None, ..from.clone() }, &[]), "refuse: m1 owns the slots");

    let silent = empty.hang("m1");
    assert_begins(&assign(&silent, &from, &[]), "refuse: m1 does not reply");

    let gone = Request { is_gone: true, ..from };
    assert_eq!(assign(&silent, &gone, &[]), commands);
    assert_begins(&assign(&silent.promote("r1"), &gone, &[]), "done: The slots 0-99 are served by r1");
    assert_begins(&assign(&Cluster::healthy(3, 1), &gone, &[]), "done: The slots 0-99 are served by m1");
}

#[test]
fn half_open_slot_is_marked_on_both_nodes_before_keys_move() {
    let decide = |cluster: &Cluster, owner, target| {
        describe(cluster, close_slots::decide_move(&poll(cluster), cluster.id(owner), cluster.id(target)))
    };
    let healthy = Cluster::healthy(3, 1);

    for cluster in [healthy.clone().migrating("m1", 7, "m2"), healthy.clone().importing("m2", 7, "r1")] {
        let marks = "m2 CLUSTER SETSLOT 7 IMPORTING m1; m1 CLUSTER SETSLOT 7 MIGRATING m2";
        assert_eq!(decide(&cluster, "m1", "m2"), marks);
    }

    assert_begins(&decide(&healthy, "m1", "m2"), "done:");
    let open = healthy.open_slot(7, "m1", "m2");
    assert_begins(&decide(&open, "m2", "m1"), "refuse: m2 does not own");
    assert_begins(&decide(&open.importing("m3", 7, "m1"), "m1", "m2"), "refuse: Slot 7 is open on m3, too");
}

#[test]
fn target_learns_the_new_owner_of_the_source_before_keys_move() {
    let decide = |cluster: &Cluster| {
        describe(cluster, close_slots::decide_move(&poll(cluster), cluster.id("r1"), cluster.id("m2")))
    };

    let open = Cluster::healthy(3, 1).promote("r1").importing("m2", 0, "m1");
    let down = open.cluster_info("m2", "cluster_state", "fail");
    assert_begins(&decide(&down), "wait: m2 reports that the cluster is down");

    let missed = down.told("m2", "r1", |row| row.slots = [(1, 5460)].into_iter().collect());
    assert_eq!(
        decide(&missed),
        "m2 CLUSTER SETSLOT 0 NODE r1; m2 CLUSTER SETSLOT 0 IMPORTING r1; r1 CLUSTER SETSLOT 0 MIGRATING m2"
    );

    let without_other_slots =
        missed.told("m2", "m3", |row| row.slots = [(16_000, 16_383)].into_iter().collect());
    assert_begins(&decide(&without_other_slots), "wait: m2 reports that the cluster is down");
}

#[test]
fn marks_are_removed_only_if_no_key_has_moved() {
    let cluster = Cluster::healthy(3, 1).open_slot(7, "m1", "m2");
    let decide = |places| {
        let decision = close_slots::decide_keep(&poll(&cluster), cluster.id("m1"), &count(&cluster, places));
        describe(&cluster, decision)
    };

    assert_eq!(
        decide(&[("m1", &[7], 0), ("m2", &[6000], 0)]),
        "m1 CLUSTER SETSLOT 7 STABLE; m2 CLUSTER SETSLOT 7 STABLE"
    );
    assert!(decide(&[("m2", &[7], 0)]).ends_with("Run `repair close-slots m1 m2`."));
}

#[test]
fn migrate_ends_before_the_owner_is_flagged() {
    let cluster = Cluster::healthy(3, 1).setting("m1", "cluster-node-timeout", "3000");
    assert_eq!(close_slots::compute_migrate_timeout(&poll(&cluster)).as_millis(), 2000);
}

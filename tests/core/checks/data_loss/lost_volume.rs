//! A primary has lost its volume and runs at the same address, empty, with a new id. Tests what the checks report about
//! the old id and the slots that it still owns.

use std::time::Duration;

use crate::checks::polls::on_all;
use crate::checks::timeline::{Timeline, failed};
use common::scenario::{self, Analyzer, CheckedPoll, analyze, evidence};
use common::simulated_cluster::{Cluster, Link};
use rce_cluster::model::cluster_nodes::FailureFlag;
use rce_cluster::model::slots::SlotSet;

/// `m1` lost its files, and the node `new` replies at its address. The peers no longer have an address for the old id.
fn with_lost_volume(primaries: u16, replicas: u16) -> Cluster {
    Cluster::healthy(primaries, replicas).replace("m1", "new").noaddr("m1")
}

fn uncovered_slots(checked: &CheckedPoll) -> Vec<(&'static str, u32)> {
    let reasons = checked.0.view.coverage.uncovered_by_reason();
    reasons.into_iter().map(|(reason, slots)| (reason, slots.len())).filter(|(_, count)| *count > 0).collect()
}

#[test]
fn slots_are_uncovered_when_their_owner_has_no_address() {
    for replicas in [0, 1, 2] {
        let checked = analyze(&with_lost_volume(3, replicas));

        assert_eq!(uncovered_slots(&checked), [("owner_gone", 5461)], "{replicas} replicas");
        assert_eq!(evidence(checked.finding("slots_uncovered"), "reason"), "owner_gone");
    }
}

#[test]
fn slots_are_uncovered_when_another_node_replies_at_the_owner_address() {
    let unnoticed = Cluster::healthy(3, 1).replace("m1", "new");
    assert_eq!(uncovered_slots(&analyze(&unnoticed)), [("owner_gone", 5461)]);

    // The new node has joined the cluster with CLUSTER MEET.
    let joined = Cluster::healthy(3, 1).join("new");
    let at = joined.address("m1");
    assert_eq!(uncovered_slots(&analyze(&joined.at("new", &at).noaddr("m1"))), [("owner_gone", 5461)]);
}

#[test]
fn owner_is_alive_when_its_peers_are_connected_to_it() {
    // Only the exporter reaches another node at this address: through a forwarded port, or because two networks use the
    // same addresses.
    let ours = Cluster::healthy(3, 1).replace("m1", "new").everywhere("m1", |row| row.link_up = true);
    assert_eq!(uncovered_slots(&analyze(&ours)), []);
}

#[test]
fn owner_is_alive_when_it_replies_with_its_own_id() {
    let mut moved = Cluster::healthy(3, 1);
    for peer in ["m2", "m3", "r1", "r2", "r3"] {
        moved = moved.told(peer, "m1", |row| {
            row.address = None;
            row.link_up = false;
        });
    }

    assert_eq!(uncovered_slots(&analyze(&moved)), []);
}

#[test]
fn slots_are_unassigned_when_most_node_tables_have_no_owner() {
    // CLUSTER FORGET was sent to every node; a replica refuses it for its own primary.
    let mut forgotten = with_lost_volume(3, 1);
    for peer in ["m2", "m3", "r2", "r3"] {
        forgotten = forgotten.forget(peer, "m1");
    }
    assert_eq!(uncovered_slots(&analyze(&forgotten)), [("unassigned", 5461)]);

    // A single node table is not enough.
    let forgotten_by_one = with_lost_volume(3, 1).forget("r2", "m1");
    assert_eq!(uncovered_slots(&analyze(&forgotten_by_one)), [("owner_gone", 5461)]);
}

/// A node that has joined later knows the owner only from gossip, which has no slots. It may have learned the old address, too.
#[test]
fn owner_keeps_its_slots_if_only_a_new_node_lists_it_without_them() {
    let joined = failed(Cluster::healthy(3, 1), "m1").noaddr("m1").join("new");

    for address in [None, Some(joined.address("m1"))] {
        let cluster = joined.clone().told("new", "m1", |row| {
            row.slots = SlotSet::new();
            row.address.clone_from(&address);
        });

        let checked = analyze(&cluster);

        let owner = checked.0.view.member(cluster.id("m1")).unwrap();
        assert_eq!(owner.slots.len(), 5461, "{address:?}");
        assert_eq!(owner.announced_address, address);
    }
}

#[test]
fn slots_are_covered_after_a_failover_or_with_the_old_volume() {
    let mut analyzer = Analyzer::new();
    assert_eq!(uncovered_slots(&analyzer.poll(&with_lost_volume(3, 1))), [("owner_gone", 5461)]);
    assert_eq!(uncovered_slots(&analyzer.poll(&with_lost_volume(3, 1).promote("r1"))), []);
    assert_eq!(uncovered_slots(&analyzer.poll(&Cluster::healthy(3, 1))), []);
}

#[test]
fn owner_is_not_gone_when_a_killed_primary_fails_over() {
    let dead = Cluster::healthy(3, 1).kill("m1");
    assert_eq!(uncovered_slots(&analyze(&dead)), []);

    let failed = dead.seen_by_all("m1", FailureFlag::Fail);
    assert_eq!(uncovered_slots(&analyze(&failed)), [("owner_failed", 5461)]);
    assert_eq!(uncovered_slots(&analyze(&failed.promote("r1"))), []);
}

fn with_keys(cluster: Cluster, name: &str, keys: u64) -> Cluster {
    cluster.info(name, "db0", &format!("keys={keys},expires=0,avg_ttl=0"))
}

#[test]
fn replica_with_the_keys_is_to_be_promoted() {
    let cluster = with_keys(with_lost_volume(3, 1).link("r1", Link::Down { seconds: 1 }), "r1", 1008);

    let checked = analyze(&cluster);

    let finding = checked.finding("slots_uncovered");
    let r1 = cluster.address("r1");
    assert!(
        finding.summary().contains(&format!("{r1} still holds 1008 keys: promote it now")),
        "{finding:#?}"
    );

    let commands = scenario::commands(&checked, "slots_uncovered");
    let promote = format!("redis-cluster-exporter repair promote {r1} --replaces {} --yes", cluster.id("m1"));
    assert_eq!(commands, [promote]);
}

#[test]
fn replica_that_copied_the_empty_node_is_not_to_be_promoted() {
    let mut analyzer = Analyzer::new();
    let before = with_keys(with_keys(Cluster::healthy(3, 1), "m1", 1010), "r1", 1008);
    analyzer.poll(&before);

    let checked = analyzer.poll(&with_keys(with_lost_volume(3, 1), "r1", 0).later(Duration::from_secs(5)));

    let finding = checked.finding("slots_uncovered");
    let r1 = before.address("r1");
    let advice = format!(
        "no replica has its keys ({r1} had 1008 until 08:53:25 UTC). Start the primary with its old volume, and promote no replica before that."
    );
    assert!(finding.summary().ends_with(&advice), "{finding:#?}");

    assert_eq!(evidence(finding, "owner_held_keys"), "1010");
    assert_eq!(
        evidence(finding, "replicas"),
        format!("{r1}: 0 keys, copied from the node at the old address, had 1008 until 0 ms ago")
    );
    assert_eq!(evidence(finding, "old_address"), before.address("m1").to_string());

    assert!(scenario::commands(&checked, "slots_uncovered").iter().all(|line| !line.contains("FAILOVER")));
}

#[test]
fn old_volume_is_recommended_when_there_is_no_replica() {
    let checked = analyze(&with_lost_volume(3, 0));
    let finding = checked.finding("slots_uncovered");
    assert!(finding.summary().contains("only its old volume or a backup has its keys"), "{finding:#?}");
}

#[test]
fn quorum_is_lost_when_two_of_three_primaries_lost_their_volume() {
    let both = with_lost_volume(3, 1).replace("m2", "other").noaddr("m2");

    let checked = analyze(&both);

    assert!(checked.firing().contains(&"quorum_lost"));
}

#[test]
fn files_of_a_silent_replica_are_copied_if_the_new_server_cannot_get_a_hold() {
    let healthy =
        on_all(Cluster::healthy(3, 1), |it, name| with_keys(it, name, 1000).info(name, "aof_enabled", "1"));
    let replaced = failed(healthy.clone(), "r1").hang("r1").replace("m1", "new").noaddr("m1").hang("new");

    let mut timeline = Timeline::new();
    timeline.poll(&healthy, 2);
    let steps = timeline.poll(&replaced, 3).shown_steps("slots_uncovered");

    assert!(steps[0].starts_with("Copy the data directory"), "{steps:#?}");
    assert!(steps[1].starts_with("Bring back"), "{steps:#?}");
}

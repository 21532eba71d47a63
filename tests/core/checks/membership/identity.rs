//! Which nodes belong to the cluster. Node ids and seeds decide this, never an address.

mod announced_addresses;
mod replaced_nodes;

use std::time::Duration;

use common::scenario::{Analyzer, CheckedPoll, analyze_second, commands, evidence};
use common::simulated_cluster::Cluster;
use rce_cluster::commands::Replies;
use rce_cluster::model::address::Target;
use rce_cluster::model::cluster_view::{Member, SeedAddress};
use rce_cluster::model::event_log::TopologyChange;

/// The watched cluster, and another with different ids and addresses.
fn two_clusters() -> (Cluster, Cluster) {
    (Cluster::healthy(3, 1), Cluster::healthy(3, 1).renamed(9))
}

pub(super) fn target(cluster: &Cluster, name: &str) -> Target {
    Target::Tcp(cluster.address(name))
}

pub(super) fn seed(target: Target, was_member: bool) -> SeedAddress {
    SeedAddress { target, was_member }
}

/// The replies of some nodes of a cluster.
fn replies_of(cluster: &Cluster, names: &[&str]) -> Vec<Replies> {
    let targets: Vec<Target> = names.iter().map(|name| target(cluster, name)).collect();
    cluster.replies().into_iter().filter(|replies| targets.contains(&replies.target)).collect()
}

/// A scenario with these seeds in which the cluster has been polled once.
pub(super) fn watch(cluster: &Cluster, seeds: Vec<SeedAddress>) -> Analyzer {
    let mut analyzer = Analyzer::new();
    analyzer.seeds = Some(seeds);
    assert_eq!(analyzer.poll(cluster).firing(), Vec::<&str>::new());
    analyzer
}

fn member_count(checked: &CheckedPoll) -> usize {
    checked.0.view.members.len()
}

pub(super) fn later(cluster: &Cluster, seconds: u64) -> Cluster {
    cluster.clone().later(Duration::from_secs(seconds))
}

#[test]
fn foreign_node_at_the_address_of_a_dead_replica_is_not_a_member() {
    let (ours, theirs) = two_clusters();
    let mut analyzer = watch(&ours, vec![seed(target(&ours, "m1"), true)]);

    let ours = later(&ours, 5).noaddr("r3");
    let theirs = later(&theirs, 5).at("m1", &ours.address("r3"));
    let mut replies = replies_of(&ours, &["m1", "m2", "m3", "r1", "r2"]);
    replies.extend(replies_of(&theirs, &["m1"]));

    let checked = analyzer.replies(&replies);

    assert_eq!(member_count(&checked), 6);
    assert_eq!(
        checked.firing_of(&["split_brain", "clusters_merged", "slot_maps_disagree", "seeds_disagree"]),
        [""; 0]
    );
    assert_eq!(checked.0.view.coverage.count_uncovered(), 0);
}

#[test]
fn seed_of_another_cluster_is_reported_and_adds_no_members() {
    let (ours, theirs) = two_clusters();
    // The address of the dead replica is one of the seeds, or the only one.
    for others in [vec![], vec![seed(target(&ours, "m1"), true)]] {
        let stolen = seed(target(&ours, "r3"), true);
        let mut analyzer = watch(&ours, [vec![stolen.clone()], others].concat());

        let ours = later(&ours, 5).noaddr("r3");
        let theirs = later(&theirs, 5).at("m1", &ours.address("r3"));
        let mut replies = replies_of(&ours, &["m1", "m2", "m3", "r1", "r2"]);
        replies.extend(replies_of(&theirs, &["m1"]));

        let checked = analyzer.replies(&replies);

        assert_eq!(member_count(&checked), 6);
        let finding = checked.finding("seeds_disagree");
        assert!(evidence(finding, "seeds").starts_with(&stolen.target.to_string()), "{finding:?}");
        assert!(checked.findings("split_brain").is_empty());
    }
}

#[test]
fn first_poll_selects_the_cluster_with_most_seeds() {
    let (ours, theirs) = two_clusters();
    let mut analyzer = Analyzer::new();
    analyzer.seeds = Some(vec![
        seed(target(&theirs, "m1"), false),
        seed(target(&ours, "m1"), false),
        seed(target(&ours, "m2"), false),
    ]);
    let mut replies = replies_of(&ours, &["m1", "m2"]);
    replies.extend(replies_of(&theirs, &["m1"]));

    let checked = analyzer.replies(&replies);

    assert_eq!(member_count(&checked), 6);
    assert!(checked.0.view.member(ours.id("r3")).is_some());
    assert!(!checked.findings("seeds_disagree").is_empty());
}

#[test]
fn new_cluster_behind_the_seed_name_is_watched_with_one_event_and_no_finding() {
    let (old, new) = two_clusters();
    let mut analyzer = watch(&old, vec![seed(target(&old, "m1"), true)]);

    analyzer.seeds = Some(vec![seed(target(&new, "m1"), false)]);
    // The old cluster still runs, and its nodes are still queried.
    let both = |seconds| [later(&old, seconds).replies(), later(&new, seconds).replies()].concat();
    let checked = analyzer.replies(&both(5));

    assert_eq!(checked.firing(), Vec::<&str>::new());
    assert_eq!(member_count(&checked), 6);
    assert!(checked.0.view.member(new.id("m1")).is_some());
    assert!(checked.0.view.member(old.id("m1")).is_none());
    let events = &checked.0.history.topology.changes;
    assert!(
        matches!(&events[..], [event] if matches!(event.change, TopologyChange::ClusterReplaced { .. })),
        "{events:?}"
    );

    let checked = analyzer.replies(&later(&new, 10).replies());
    assert!(checked.0.history.topology.changes.is_empty());
    assert_eq!(checked.firing(), Vec::<&str>::new());
}

#[test]
fn old_cluster_is_kept_while_seeds_point_to_two_clusters() {
    let (old, new) = two_clusters();
    let mut analyzer = watch(&old, vec![seed(target(&old, "m1"), true)]);
    analyzer.seeds = Some(vec![seed(target(&old, "m1"), true), seed(target(&new, "m1"), false)]);
    let replies = [later(&old, 5).replies(), replies_of(&later(&new, 5), &["m1"])].concat();

    let checked = analyzer.replies(&replies);

    assert!(checked.0.view.member(old.id("m1")).is_some());
    assert!(checked.0.view.member(new.id("m1")).is_none());
    assert_eq!(checked.firing(), ["seeds_disagree"]);
}

#[test]
fn rebuilt_cluster_at_the_same_addresses_is_watched() {
    let old = Cluster::healthy(3, 1);
    let mut analyzer = watch(&old, vec![seed(target(&old, "m1"), true)]);
    let mut new = later(&Cluster::healthy(3, 1).renamed(9), 60);
    for name in old.names() {
        new = new.at(&name, &old.address(&name));
    }

    let checked = analyzer.poll(&new);

    assert!(checked.0.view.member(new.id("m1")).is_some());
    assert_eq!(checked.firing(), Vec::<&str>::new());
}

#[test]
fn foreign_node_at_a_seed_address_is_not_watched_during_an_outage() {
    let (ours, theirs) = two_clusters();
    let mut analyzer = watch(&ours, vec![seed(target(&ours, "m1"), true)]);
    let theirs = later(&theirs, 5).at("m2", &ours.address("m1"));

    let checked = analyzer.replies(&replies_of(&theirs, &["m2"]));

    assert!(checked.0.view.member(ours.id("m1")).is_some());
    assert_eq!(member_count(&checked), 6);
    assert_eq!(
        checked.firing_of(&["cluster_unreachable", "seeds_disagree"]),
        ["cluster_unreachable", "seeds_disagree"]
    );
}

#[test]
fn cluster_is_kept_when_a_seed_node_moves_to_another_cluster() {
    let (ours, theirs) = two_clusters();
    let mut analyzer = watch(&ours, vec![seed(target(&ours, "r3"), true)]);

    // A soft reset keeps the node id. This cluster has forgotten the node, the other one knows it.
    let mut ours = later(&ours, 5);
    for name in ["m1", "m2", "m3", "r1", "r2"] {
        ours = ours.forget(name, "r3");
    }
    let moved = later(&theirs, 5).at("r3", &ours.address("r3")).with_id("r3", ours.id("r3"));
    let mut replies = replies_of(&ours, &["m1", "m2", "m3", "r1", "r2"]);
    replies.extend(replies_of(&moved, &["r3"]));

    let checked = analyzer.replies(&replies);

    assert_eq!(member_count(&checked), 5);
    assert!(checked.0.view.member(theirs.id("m1")).is_none());
    assert!(!checked.findings("seeds_disagree").is_empty());
}

#[test]
fn replaced_node_is_a_member_with_its_new_id() {
    let ours = Cluster::healthy(3, 1);
    let mut analyzer = watch(&ours, vec![seed(target(&ours, "m1"), true)]);
    let address = ours.address("r3");
    let joined = later(&ours, 5).noaddr("r3").join_replica("new", "m3").at("new", &address);

    let checked = analyzer.poll(&joined);

    assert!(checked.0.view.member(joined.id("new")).is_some_and(Member::is_up));
    assert_eq!(member_count(&checked), 7, "the old id remains until CLUSTER FORGET");
    assert_eq!(checked.firing_of(&["split_brain", "seeds_disagree", "slots_uncovered"]), [""; 0]);
}

#[test]
fn merged_clusters_are_reported() {
    let (ours, theirs) = two_clusters();
    let mut analyzer = watch(&ours, vec![seed(target(&ours, "m1"), true)]);
    let ids = theirs.names().iter().map(|name| theirs.id(name)).collect();
    analyzer.others = vec![("other".into(), std::sync::Arc::new(ids))];

    // After one CLUSTER MEET our node tables contain a node of the other cluster.
    let met = later(&ours, 5).join("x1").with_id("x1", theirs.id("m1")).at("x1", &theirs.address("m1"));
    let checked = analyzer.replies(&replies_of(&met, &["m1", "m2", "m3", "r1", "r2", "r3"]));

    assert!(!checked.findings("clusters_merged").is_empty());
}

#[test]
fn both_sides_of_a_partition_stay_members_whichever_seed_replies() {
    let ours = Cluster::healthy(3, 1);
    for name in ["m1", "r2"] {
        let mut analyzer = watch(&ours, vec![seed(target(&ours, name), true)]);
        let split = later(&ours, 5).split(&["m1"]).claims("r1", 0..=5460);

        analyzer.poll(&split);
        let checked = analyzer.poll(&later(&split, 5));

        assert_eq!(member_count(&checked), 6, "{name}");
        assert!(!checked.findings("split_brain").is_empty(), "{name}");
    }
}

#[test]
fn nodes_without_a_cluster_are_reported_as_not_formed() {
    let fresh = Cluster::healthy(3, 0).unassign(0..=16383).strangers(&["m1"]).strangers(&["m2"]);
    let mut analyzer = Analyzer::new();
    analyzer.seeds = Some(["m1", "m2", "m3"].map(|name| seed(target(&fresh, name), false)).to_vec());

    let checked = analyzer.poll(&fresh);

    assert_eq!(checked.firing(), ["cluster_not_formed"]);
    assert!(checked.finding("cluster_not_formed").summary().starts_with("3 nodes reply"));
    let create = commands(&checked, "cluster_not_formed").pop().unwrap();
    let expected = "create 10.0.0.1:6379 10.0.0.2:6379 10.0.0.3:6379 --cluster-replicas 0";
    assert!(create.ends_with(expected), "{create}");

    // Once the cluster is created, no finding remains.
    let checked = analyzer.poll(&later(&Cluster::healthy(3, 0), 5));
    assert_eq!(checked.firing(), Vec::<&str>::new());
}

#[test]
fn slots_are_uncovered_when_all_nodes_come_back_without_their_node_tables() {
    let before = Cluster::healthy(3, 0);
    let mut analyzer = Analyzer::new();
    analyzer.seeds = Some(["m1", "m2"].map(|name| seed(target(&before, name), true)).to_vec());
    analyzer.poll(&before);

    let mut empty = before.renamed(1).unassign(0..=16383).strangers(&["m1"]).strangers(&["m2"]);
    for name in ["m1", "m2", "m3"] {
        empty = empty.at(name, &Cluster::healthy(3, 0).address(name));
    }

    for seconds in [5, 10, 600] {
        let checked = analyzer.poll(&later(&empty, seconds));
        assert_eq!(checked.firing(), ["slots_uncovered"]);
        let finding = checked.finding("slots_uncovered");
        assert_eq!(evidence(finding, "reason"), "cluster_dissolved");
        assert!(finding.summary().contains("They have lost their nodes.conf"), "{}", finding.summary());
    }

    // The old volumes are back.
    assert_eq!(analyzer.poll(&later(&Cluster::healthy(3, 0), 900)).firing(), [""; 0]);
}

#[test]
fn nodes_that_have_never_had_slots_are_a_new_cluster() {
    let healthy = Cluster::healthy(3, 0);
    let without_slots = healthy.clone().unassign(0..=16383);
    let mut new = without_slots.clone();
    for name in ["m1", "m2", "m3"] {
        new = new.info(name, "db0", "keys=0,expires=0,avg_ttl=0");
    }

    let checked = analyze_second(&new, &later(&new, 5));
    assert!(checked.finding("cluster_not_formed").summary().starts_with("3 nodes know each other"));
    assert!(checked.unknown("slots_uncovered").contains("cluster_not_formed"));
    let last = |checked| commands(&checked, "cluster_not_formed").pop().unwrap();
    assert!(last(checked).contains("repair assign 10922-16383 --to 10.0.0.3:6379"));

    // Nodes with keys, and nodes that had slots before, have lost their slots.
    let lost = analyze_second(&without_slots, &later(&without_slots, 5));
    assert!(lost.is_clear("cluster_not_formed"));
    assert!(!lost.findings("slots_uncovered").is_empty());

    let mut analyzer = Analyzer::new();
    for seconds in [0, 5, 10] {
        analyzer.poll(&later(&healthy, seconds));
    }
    analyzer.poll(&later(&new, 15));
    assert!(!analyzer.poll(&later(&new, 20)).findings("slots_uncovered").is_empty());
}

#[test]
fn reset_node_does_not_replace_the_cluster_while_others_are_down() {
    let ours = Cluster::healthy(3, 0);
    let mut analyzer = watch(&ours, vec![seed(target(&ours, "m1"), true)]);
    let reset = later(&ours, 5).unassign(0..=16383).strangers(&["m1"]).kill("m2").kill("m3");

    let checked = analyzer.poll(&reset);

    assert_eq!(member_count(&checked), 3);
    assert!(!checked.findings("cluster_unreachable").is_empty());
}

#[test]
fn separated_clusters_keep_their_own_nodes_after_a_merge() {
    let (ours, theirs) = two_clusters();
    let mut analyzer = watch(&ours, vec![seed(target(&ours, "m1"), true)]);

    // Merged: every node table contains the nodes of both.
    let names = theirs.names();
    let mut both = later(&ours, 5);
    for name in &names {
        let foreign = format!("x{name}");
        both = both.join(&foreign).with_id(&foreign, theirs.id(name)).at(&foreign, &theirs.address(name));
    }
    assert_eq!(member_count(&analyzer.poll(&both)), 12);

    // Separated: our nodes were reset, the others are a configured cluster again.
    let their_ids = names.iter().map(|name| theirs.id(name)).collect();
    analyzer.others = vec![("other".into(), std::sync::Arc::new(their_ids))];
    let mut reset = later(&ours, 10).unassign(0..=16383);
    for name in ours.names() {
        reset = reset.strangers(&[&name]);
    }

    let checked = analyzer.replies(&[reset.replies(), later(&theirs, 10).replies()].concat());
    assert_eq!(checked.firing(), ["slots_uncovered"]);
}

#[test]
fn node_is_queried_while_one_node_table_has_its_address() {
    let ours = Cluster::healthy(3, 0);
    let mut analyzer = watch(&ours, vec![seed(target(&ours, "m1"), true)]);
    // Only m3 still has the address of m2.
    let lost = later(&ours, 5).hide("m2").told("m1", "m2", |row| row.address = None);

    let checked = analyzer.poll(&lost);

    let member = checked.0.view.member(ours.id("m2")).unwrap();
    assert_eq!(member.target, Some(target(&ours, "m2")));
}

//! Which nodes belong to the cluster. Node ids and seeds decide this, never an address.

use std::collections::BTreeSet;
use std::time::Duration;

use crate::common::scenario::{Analyzer, CheckedPoll, analyze_second, commands, evidence};
use crate::common::simulated_cluster::{Cluster, Link};
use redis_cluster_exporter::commands::Replies;
use redis_cluster_exporter::model::address::{Address, Target};
use redis_cluster_exporter::model::cluster_nodes::{FailureFlag, NodeId};
use redis_cluster_exporter::model::cluster_view::{Member, SeedAddress};
use redis_cluster_exporter::model::errors::QueryError;
use redis_cluster_exporter::model::event_log::TopologyChange;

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
    assert!(checked.0.view.member(new.id("m1")).is_some() && checked.0.view.member(old.id("m1")).is_none());
    let events = &checked.0.history.changes;
    assert!(
        matches!(&events[..], [event] if matches!(event.change, TopologyChange::ClusterReplaced { .. })),
        "{events:?}"
    );
    let checked = analyzer.replies(&later(&new, 10).replies());
    assert!(checked.0.history.changes.is_empty());
    assert_eq!(checked.firing(), Vec::<&str>::new());
}

#[test]
fn old_cluster_is_kept_while_seeds_point_to_two_clusters() {
    let (old, new) = two_clusters();
    let mut analyzer = watch(&old, vec![seed(target(&old, "m1"), true)]);
    analyzer.seeds = Some(vec![seed(target(&old, "m1"), true), seed(target(&new, "m1"), false)]);
    let replies = [later(&old, 5).replies(), replies_of(&later(&new, 5), &["m1"])].concat();
    let checked = analyzer.replies(&replies);
    assert!(checked.0.view.member(old.id("m1")).is_some() && checked.0.view.member(new.id("m1")).is_none());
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
    let ours =
        ours.names().iter().filter(|n| **n != "r3").fold(later(&ours, 5), |c, name| c.forget(name, "r3"));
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
    assert!(checked.finding("cluster_not_formed").summary.starts_with("3 nodes reply"));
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
    let empty = before.renamed(1).unassign(0..=16383).strangers(&["m1"]).strangers(&["m2"]);
    let empty = ["m1", "m2", "m3"].iter().fold(empty, |cluster, name| {
        let address = Cluster::healthy(3, 0).address(name);
        cluster.at(name, &address)
    });
    for seconds in [5, 10, 600] {
        let checked = analyzer.poll(&later(&empty, seconds));
        assert_eq!(checked.firing(), ["slots_uncovered"]);
        let finding = checked.finding("slots_uncovered");
        assert_eq!(evidence(finding, "reason"), "cluster_dissolved");
        assert!(finding.summary.contains("They have lost their nodes.conf"), "{}", finding.summary);
    }
    // The old volumes are back.
    assert_eq!(analyzer.poll(&later(&Cluster::healthy(3, 0), 900)).firing(), [""; 0]);
}

#[test]
fn nodes_that_have_never_had_slots_are_a_new_cluster() {
    let healthy = Cluster::healthy(3, 0);
    let without_slots = healthy.clone().unassign(0..=16383);
    let new = ["m1", "m2", "m3"]
        .iter()
        .fold(without_slots.clone(), |cluster, name| cluster.info(name, "db0", "keys=0,expires=0,avg_ttl=0"));
    let checked = analyze_second(&new, &later(&new, 5));
    assert!(checked.finding("cluster_not_formed").summary.starts_with("3 nodes know each other"));
    assert!(checked.unknown("slots_uncovered").contains("cluster_not_formed"));
    let last = |checked| commands(&checked, "cluster_not_formed").pop().unwrap();
    assert!(last(checked).contains("repair assign 10922-16383 --to 10.0.0.3:6379"));
    // Nodes with keys, and nodes that had slots before, have lost them.
    let lost = analyze_second(&without_slots, &later(&without_slots, 5));
    assert!(lost.is_clear("cluster_not_formed") && !lost.findings("slots_uncovered").is_empty());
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
fn live_primary_without_an_address_in_the_tables_of_peers_is_reported() {
    let ours = Cluster::healthy(3, 1);
    let lost =
        later(&ours, 5).told("m1", "m2", |row| row.address = None).told("m2", "m1", |row| row.address = None);
    let mut analyzer = watch(&ours, vec![seed(target(&ours, "m1"), true)]);
    let checked = analyzer.poll(&lost);
    assert_eq!(checked.findings("address_lost").len(), 2);
    assert_eq!(checked.firing(), ["address_lost"]);
    assert!(lost.seen("m1", "m2").health == FailureFlag::NotFlagged);
}

#[test]
fn primary_that_announces_a_loopback_address_is_shown_where_it_was_reached() {
    let ours = Cluster::healthy(3, 1);
    let loopback = Address::new("127.0.0.1", 6379);
    // Every peer connects to itself, and drops the address.
    let peers = ours.names().into_iter().filter(|name| name != "m1");
    let lost = peers.fold(later(&ours, 5), |c, peer| c.told(&peer, "m1", |row| row.address = None));
    let lost = lost.told("m1", "m1", |row| row.address = Some(loopback));
    let mut analyzer = watch(&ours, vec![seed(target(&ours, "m1"), true)]);
    let checked = analyzer.poll(&lost);
    assert_eq!(checked.firing(), ["address_lost"]);
    let finding = checked.finding("address_lost");
    assert_eq!(*finding.subject.nodes[0], *ours.address("m1").to_string());
    assert_eq!(evidence(finding, "announces"), "127.0.0.1:6379");
    let meets = commands(&checked, "address_lost");
    assert_eq!(meets.len(), 5);
    assert_eq!(meets[0], "redis-cluster-exporter repair meet 10.0.0.2:6379 10.0.0.1:6379 --yes");
    // If a setting is the cause, the node would announce the address again.
    let set = lost.setting("m1", "cluster-announce-ip", "127.0.0.1");
    let checked = watch(&ours, vec![seed(target(&ours, "m1"), true)]).poll(&set);
    let command = &commands(&checked, "address_lost")[0];
    assert_eq!(command, "redis-cli -h 10.0.0.1 -p 6379 CONFIG SET cluster-announce-ip 10.0.0.1");
}

/// A cluster whose first primary announces a port where connections are refused. Returns it, and its replies.
fn with_wrong_port(cluster: &Cluster) -> (Cluster, Vec<Replies>) {
    let wrong = Address::new(&cluster.address("m1").host, 32777);
    let wrong = cluster.clone().everywhere("m1", |row| row.address = Some(wrong.clone()));
    let mut replies = wrong.replies();
    let refused = QueryError::Connect("Connection refused (os error 111)".to_owned());
    let target = Target::Tcp(wrong.seen("m2", "m1").address.clone().unwrap());
    replies.push(Replies::from_error(target, replies[0].queried_at, Duration::ZERO, refused));
    (wrong, replies)
}

#[test]
fn primary_that_announces_a_closed_port_is_reported_with_the_right_one() {
    let ours = later(&Cluster::healthy(3, 1), 5);
    let (wrong, replies) = with_wrong_port(&ours.clone().link("r1", Link::Down { seconds: 20 }));
    let checked = Analyzer::new().replies(&replies);
    assert!(checked.firing().contains(&"address_lost"));
    let command = &commands(&checked, "address_lost")[0];
    assert_eq!(command, "redis-cli -h 10.0.0.1 -p 6379 CONFIG SET cluster-announce-port 6379");
    // The exporter does not know the right port: the server runs, and its replica does not reach it either.
    let elsewhere = target(&ours, "m1");
    let others: Vec<Replies> = replies.into_iter().filter(|replies| replies.target != elsewhere).collect();
    let checked = Analyzer::new().replies(&others);
    // Nothing shows that this primary has the keys of its replica, which is saved first.
    let command = "redis-cli -h 10.0.0.1 -p NEW_PORT CONFIG SET cluster-announce-port NEW_PORT";
    assert!(commands(&checked, "address_lost").contains(&command.to_owned()));
    // A killed server has no links to its peers.
    let killed = wrong.everywhere("m1", |row| row.link_up = false).hide("m1");
    assert!(Analyzer::new().poll(&killed).is_clear("address_lost"));
    // The replica is connected: only the exporter is cut off, by a firewall or NAT.
    let (_, replies) = with_wrong_port(&ours);
    assert!(Analyzer::new().replies(&replies).is_clear("address_lost"));
}

#[test]
fn primary_that_stops_or_starts_during_a_poll_has_no_wrong_address() {
    for replicas in [0, 1] {
        let ours = Cluster::healthy(3, replicas);
        let refusing = |seconds| match replicas {
            0 => later(&ours, seconds).hide("m1"),
            _ => later(&ours, seconds).hide("m1").link("r1", Link::Down { seconds: 1 }),
        };
        let mut analyzer = Analyzer::new();
        analyzer.poll(&ours);
        // The peers reply before they notice the end of the process.
        assert!(!analyzer.poll(&refusing(5)).firing().contains(&"address_lost"));
        analyzer.poll(&later(&ours, 10).kill("m1"));
        // It runs again, but the exporter pauses between its attempts to connect.
        assert!(!analyzer.poll(&refusing(15)).firing().contains(&"address_lost"));
        let is_reported = analyzer.poll(&refusing(20)).firing().contains(&"address_lost");
        // Without a replica, nothing shows that others cannot connect.
        assert_eq!(is_reported, replicas == 1);
    }
}

#[test]
fn separated_clusters_keep_their_own_nodes_after_a_merge() {
    let (ours, theirs) = two_clusters();
    let mut analyzer = watch(&ours, vec![seed(target(&ours, "m1"), true)]);
    // Merged: every node table contains the nodes of both.
    let names = theirs.names();
    let both = names.iter().fold(later(&ours, 5), |both, name| {
        let foreign = format!("x{name}");
        both.join(&foreign).with_id(&foreign, theirs.id(name)).at(&foreign, &theirs.address(name))
    });
    assert_eq!(member_count(&analyzer.poll(&both)), 12);
    // Separated: our nodes were reset, the others are a configured cluster again.
    analyzer.others =
        vec![("other".into(), std::sync::Arc::new(names.iter().map(|name| theirs.id(name)).collect()))];
    let reset =
        ours.names().iter().fold(later(&ours, 10).unassign(0..=16383), |c, name| c.strangers(&[name]));
    let checked = analyzer.replies(&[reset.replies(), later(&theirs, 10).replies()].concat());
    assert_eq!(checked.firing(), ["slots_uncovered"]);
}

#[test]
fn node_is_queried_while_one_node_table_has_its_address() {
    let ours = Cluster::healthy(3, 0);
    let mut analyzer = watch(&ours, vec![seed(target(&ours, "m1"), true)]);
    let lost = ["m1", "m3"].iter().fold(later(&ours, 5).hide("m2"), |c, viewer| {
        let has_it = *viewer == "m3";
        c.told(viewer, "m2", |row| row.address = row.address.take().filter(|_| has_it))
    });
    let checked = analyzer.poll(&lost);
    let member = checked.0.view.member(ours.id("m2")).unwrap();
    assert_eq!(member.target, Some(target(&ours, "m2")));
}

/// The cluster after a restart of all its pods with new addresses.
fn at_new_addresses(cluster: &Cluster) -> Cluster {
    cluster.names().iter().fold(later(cluster, 60), |moved, name| {
        let old = cluster.address(name);
        moved.at(name, &Address::new(&old.host.replace("10.0", "10.77"), old.port))
    })
}

#[test]
fn nodes_that_all_restart_with_new_addresses_are_found_by_host_name() {
    let before = Cluster::healthy(3, 1);
    let mut analyzer = watch(&before, vec![seed(target(&before, "m1"), true)]);
    let moved = at_new_addresses(&before);
    analyzer.seeds = Some(moved.names().iter().map(|name| seed(target(&moved, name), false)).collect());
    // At first each node table has the old addresses of all other nodes.
    let names = moved.names();
    let pairs = names.iter().flat_map(|viewer| names.iter().map(move |name| (viewer, name)));
    let lost =
        pairs.filter(|(viewer, name)| viewer != name).fold(moved.clone(), |cluster, (viewer, name)| {
            let old = before.address(name);
            cluster.told(viewer, name, |row| row.address = Some(old))
        });
    let checked = analyzer.poll(&lost);
    assert_eq!((member_count(&checked), checked.0.view.count_reachable()), (6, 6));
    assert!(!checked.0.view.is_other_cluster);
    let checked = analyzer.poll(&later(&moved, 5));
    assert_eq!((member_count(&checked), checked.firing()), (6, vec![]));
}

/// The cluster after a pause of the exporter in which all nodes except one were replaced. The new nodes have other ids, and
/// other addresses unless `reuses_addresses`.
fn replace_all_except(before: &Cluster, kept: &str, reuses_addresses: bool) -> Cluster {
    let new = Cluster::healthy(3, 1).renamed(7);
    let replaced = before.names().into_iter().filter(|name| name != kept);
    replaced.fold(later(before, 60), |cluster, name| {
        let cluster = cluster.with_id(&name, new.id(&name));
        if reuses_addresses { cluster } else { cluster.at(&name, &new.address(&name)) }
    })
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
    let theirs = foreign.iter().fold(later(&theirs, 60), |c, name| c.at(name, &ours.address(name)));
    let mut analyzer = watch(&ours, vec![seed(target(&ours, "m2"), true)]);
    let checked = analyzer.replies(&[replies_of(&after, &["m1"]), replies_of(&theirs, &foreign)].concat());
    assert!(checked.0.view.member(after.id("r3")).is_some());
    assert!(checked.0.view.member(theirs.id("m2")).is_none());
}

#[test]
fn node_of_a_small_cluster_that_moved_to_another_one_takes_nobody_along() {
    let (ours, theirs) = (Cluster::healthy(1, 1), Cluster::healthy(3, 1).renamed(9));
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

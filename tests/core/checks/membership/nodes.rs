//! Merged clusters, unexpected nodes and ghost nodes.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use rce_cluster::model::cluster_nodes::FailureFlag;

use crate::checks::check_groups::{assert_fires_only, assert_firing};
use crate::checks::polls::{healthy, label};
use common::scenario::{Analyzer, analyze, commands, evidence};
use common::simulated_cluster::{Cluster, START};

#[test]
fn clusters_merged() {
    let cluster = healthy();
    let mut analyzer = Analyzer::new();
    let other = Cluster::healthy(3, 1).renamed(9);
    let foreign: BTreeSet<_> = other.names().iter().map(|name| other.id(name)).collect();
    analyzer.others = vec![(Arc::from("other"), foreign.clone().into())];
    assert_firing(&analyzer.poll(&cluster), &[]);

    let with_one: BTreeSet<_> = foreign.into_iter().chain([cluster.id("m2")]).collect();
    analyzer.others = vec![(Arc::from("other"), with_one.into())];
    let checked = analyzer.poll(&cluster);
    assert_firing(&checked, &["clusters_merged"]);

    let finding = checked.finding("clusters_merged");
    assert_eq!(evidence(finding, "in_both"), label(&cluster, "m2"));
    assert_eq!(
        finding.summary(),
        "Clusters merged: 1 of 6 nodes is also in cluster other, which has 7 nodes."
    );
    assert_eq!(evidence(finding, "only_there").split(", ").count(), 6);
    assert_eq!(finding.situation, "listed_by_the_other_cluster");

    // Configured twice: the exporter has never seen the two apart.
    let mut analyzer = Analyzer::new();
    let ids: BTreeSet<_> = cluster.names().iter().map(|name| cluster.id(name)).collect();
    analyzer.others = vec![(Arc::from("other"), ids.into())];
    let checked = analyzer.poll(&cluster);
    assert_eq!(checked.finding("clusters_merged").situation, "same_nodes_since_the_start");

    // The two clusters may have been merged before the exporter started.
    let first = &checked.shown_steps("clusters_merged")[0];
    assert!(first.starts_with("Copy the data directory"), "{first}");
    assert!(first.contains("may have merged"), "{first}");
}

#[test]
fn merged_clusters_are_separated_by_the_steps() {
    let foreign = Cluster::healthy(3, 0).renamed(9);
    let mut analyzer = Analyzer::new();
    let ids: BTreeSet<_> = foreign.names().iter().map(|name| foreign.id(name)).collect();
    analyzer.others = vec![(Arc::from("other"), ids.clone().into())];
    analyzer.poll(&healthy());

    // One foreign primary has taken the slots of the first shard, whose nodes replicate it now.
    let mut joined = healthy();
    for (name, foreign_name) in ["x1", "x2", "x3"].into_iter().zip(foreign.names()) {
        joined = joined.join(name).with_id(name, foreign.id(&foreign_name));
        joined = joined.at(name, &foreign.address(&foreign_name));
    }
    let merged = joined.assign("x1", 0..=5460).everywhere("m1", |row| row.primary = Some("x1".to_owned()));
    let checked = analyzer.poll(&merged.everywhere("r1", |row| row.primary = Some("x1".to_owned())));

    let commands = commands(&checked, "clusters_merged");
    let count = |words: &str| commands.iter().filter(|command| command.contains(words)).count();
    assert_eq!(count("CLUSTER RESET"), 2);
    assert_eq!(count("repair forget"), 1);
    assert_eq!(count("repair meet"), 1);
    assert_eq!(count("repair assign 0-5460 --to 10.0.0.1:6379"), 1, "{commands:#?}");

    let forget = commands.iter().find(|command| command.contains("repair forget")).unwrap();
    assert_eq!(forget.matches(" --on ").count(), 4, "{forget}");
    assert!(ids.iter().all(|id| forget.contains(&id.to_string())), "{forget}");
}

#[test]
fn nodes_unexpected() {
    let mut analyzer = Analyzer::new();
    analyzer.setup.expect.nodes = Some(6);
    analyzer.setup.expect.primaries = Some(3);
    assert_firing(&analyzer.poll(&healthy()), &[]);

    let checked = analyzer.poll(&healthy().join("x1"));
    assert_firing(&checked, &["nodes_unexpected"]);
    let finding = checked.finding("nodes_unexpected");
    assert_eq!(finding.summary(), "7 live nodes, expected 6.");
    assert_eq!(evidence(finding, "expected"), "6");
    assert_eq!(evidence(finding, "seen"), "7");

    let dead = healthy().kill("r1").seen_by_all("r1", FailureFlag::Fail);
    assert_eq!(analyzer.poll(&dead).finding("nodes_unexpected").summary(), "5 live nodes, expected 6.");

    // Without `expect` any number of nodes is fine, but all nodes must have the same number of assigned slots.
    assert_fires_only(&healthy().join("x1"), &[]);

    let odd = healthy().told("m1", "m1", |row| row.slots = [(0, 5459)].into_iter().collect());
    let checked = assert_fires_only(&odd, &["slots_uncovered", "nodes_unexpected", "slot_maps_disagree"]);
    let finding = checked.finding("nodes_unexpected");
    assert_eq!(
        finding.summary(),
        format!(
            "Assigned slots differ between nodes, on {}. The number of assigned slots is 16383 on 1 node, 16384 on 5 nodes.",
            finding.subject
        )
    );
}

#[test]
fn membership_disagrees() {
    let cluster = healthy().forget("m1", "r3").forget("r1", "r3");
    let checked = assert_fires_only(&cluster, &["membership_disagrees"]);
    let finding = checked.finding("membership_disagrees");
    assert_eq!(evidence(finding, "missing_here"), label(&cluster, "r3"));
    assert_eq!(evidence(finding, "known"), "5");
    assert_eq!(evidence(finding, "known_by_most"), "6");

    // Gossip does not spread ghost nodes: nodes that joined later do not know them.
    assert!(analyze(&healthy().noaddr("r3").forget("m1", "r3")).findings("membership_disagrees").is_empty());

    // Two groups of nodes that have forgotten each other.
    let apart = healthy().strangers(&["m1", "r1"]);
    let checked = analyze(&apart);
    assert_eq!(evidence(checked.finding("membership_disagrees"), "disjoint"), "yes");
    assert!(checked.findings("partitioned").is_empty());

    // A replica that is in no node table, but still connected to its primary.
    let fed = "ip=10.9.9.9,port=6379,state=online,offset=1000000,lag=0";
    let checked = analyze(&healthy().info("m1", "slave1", fed).info("m1", "connected_slaves", "2"));
    assert_firing(&checked, &["membership_disagrees"]);
    assert_eq!(
        evidence(checked.finding("membership_disagrees"), "unknown_replicas"),
        "10.9.9.9:6379: online"
    );

    // The connection to a dead host outlives its entry in the node tables.
    let dead =
        healthy().info("m1", "slave1", &fed.replace("lag=0", "lag=9")).info("m1", "connected_slaves", "2");
    assert_firing(&analyze(&dead), &[]);

    let ahead = healthy().offset("m1", 161_000_000).offset("r1", 161_000_000);
    let checked = analyze(&ahead.info("m1", "slave1", fed).info("m1", "connected_slaves", "2"));
    let summary = &checked.finding("membership_disagrees").summary();
    assert!(summary.starts_with("10.9.9.9:6379 reads the replication stream of 10.0.0.1:6379 too slowly"));
    assert!(!commands(&checked, "membership_disagrees").concat().contains("MEET"));

    // Behind a NAT the primary sees another address than the announced one.
    let seen = "ip=10.9.9.9,port=40000,state=online,offset=1000000,lag=0";
    assert_fires_only(&healthy().info("m1", "slave0", seen), &[]);

    // A node in a handshake is not a member yet.
    assert_fires_only(
        &healthy().join("x1").hide("x1").everywhere("x1", |row| row.handshake = true),
        &["ghost_nodes"],
    );
}

#[test]
fn ghost_nodes() {
    let cluster = with_last_reply(healthy().noaddr("r3"), "r3", HOUR);
    let checked = analyze(&cluster);

    assert_firing(&checked, &["ghost_nodes"]);
    let finding = checked.finding("ghost_nodes");
    assert_eq!(evidence(finding, "why"), "no address (noaddr)");
    let commands = commands(&checked, "ghost_nodes");
    let forget =
        format!("redis-cluster-exporter repair forget {} --seed 10.0.0.1:6379 --yes", cluster.id("r3"));
    assert_eq!(commands, [forget]);

    // The old primary after a failover.
    let taken = healthy().kill("m1").promote("r1");
    let checked = assert_fires_only(&taken, &["node_failed", "ghost_nodes"]);
    assert_eq!(evidence(checked.finding("ghost_nodes"), "why"), "failed and without slots");

    // A failed replica may return.
    assert_fires_only(&healthy().kill("r1").seen_by_all("r1", FailureFlag::Fail), &["node_failed"]);
}

const HOUR: Duration = Duration::from_secs(3600);

/// Sets the time since the last pong of a node.
fn with_last_reply(cluster: Cluster, name: &str, time: Duration) -> Cluster {
    cluster.everywhere(name, |row| row.last_pong_ago = time)
}

/// The reason why a ghost node must not be forgotten; empty if there is none. Also checks that only then the commands
/// forget it.
fn reason_to_keep(cluster: &Cluster) -> String {
    let checked = analyze(cluster);
    let finding = checked.finding("ghost_nodes");
    let forgets = commands(&checked, "ghost_nodes").iter().any(|command| command.contains("repair forget"));
    let kept = evidence(finding, "keep_it");

    assert_eq!(forgets, kept.is_empty(), "{finding:#?}");
    kept
}

#[test]
fn ghost_node_that_owns_slots_must_not_be_forgotten() {
    let lost = with_last_reply(Cluster::healthy(3, 0).replace("m1", "new").noaddr("m1"), "m1", HOUR);
    assert_eq!(reason_to_keep(&lost), "its 5461 slots would have no owner (see slots_uncovered)");

    // The node is also kept if only one node table assigns slots to it.
    let taken = with_last_reply(Cluster::healthy(3, 0).noaddr("m1").assign("m2", 0..=10921), "m1", HOUR);
    assert_eq!(reason_to_keep(&taken), "");
    let stale = taken.told("m3", "m1", |row| row.slots.insert_range(0, 99));
    assert_eq!(reason_to_keep(&stale), "some nodes still assign 100 slots to it (see slot_maps_disagree)");
}

#[test]
fn ghost_node_with_a_replica_must_not_be_forgotten() {
    let taken = healthy().noaddr("m1").assign("m2", 0..=10921);
    let r1 = label(&taken, "r1");
    assert_eq!(
        reason_to_keep(&with_last_reply(taken, "m1", HOUR)),
        format!("{r1} follows it. First let it follow another primary")
    );
}

#[test]
fn ghost_node_that_may_return_must_not_be_forgotten() {
    let taken = |time| with_last_reply(healthy().kill("m1").promote("r1"), "m1", time);
    let minutes = Duration::from_secs(600);
    let enough = Duration::from_secs(901);

    assert_eq!(
        reason_to_keep(&taken(minutes)),
        "it last replied at 08:43:20 UTC and may come back. Wait for 15 min"
    );
    assert_eq!(reason_to_keep(&taken(enough)), "");

    // The last pong of the ghost node has the time 0.
    let reason = reason_to_keep(&taken(Duration::from_micros(START.0)));
    assert!(reason.starts_with("no node knows when it last replied"), "{reason}");

    // The exporter itself has seen a later reply.
    let mut analyzer = Analyzer::new();
    analyzer.poll(&healthy());
    let checked = analyzer.poll(&taken(enough).later(minutes));
    assert!(!commands(&checked, "ghost_nodes").concat().contains("repair forget"));
}

#[test]
fn primary_without_slots_is_not_misplaced_while_slots_are_uncovered() {
    let with_spare = healthy().join("x1");

    let covered = analyze(&with_spare);
    let uncovered = analyze(&with_spare.unassign(0..=99));

    assert_eq!(covered.findings("nodes_misplaced").len(), 1);
    assert_eq!(uncovered.unknown("nodes_misplaced"), "slots are uncovered");
}

//! Checks of slots, quorum, failover, membership and node tables. For each there is a simulated cluster in which it
//! fires, a similar one in which it must not, and one in which its result is unknown.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use crate::common::captures;
use crate::common::scenario::{Analyzer, CheckedPoll, analyze, analyze_second, commands, evidence};
use crate::common::simulated_cluster::{Cluster, Link, START};
use redis_cluster_exporter::commands::CommandId;
use redis_cluster_exporter::model::cluster_nodes::FailureFlag;
use redis_cluster_exporter::model::errors::QueryError;

/// The checks tested in this file.
const CODES: [&str; 21] = [
    "slots_uncovered",
    "split_brain",
    "quorum_lost",
    "failover_stalled",
    "cluster_unreachable",
    "clusters_merged",
    "replication_lag",
    "replica_orphaned",
    "failover_not_ready",
    "nodes_unexpected",
    "node_failed",
    "node_unreachable",
    "node_suspected",
    "partitioned",
    "slot_maps_disagree",
    "membership_disagrees",
    "epoch_collision",
    "view_incomplete",
    "too_few_primaries",
    "ghost_nodes",
    "failover_happened",
];

fn healthy() -> Cluster {
    Cluster::healthy(3, 1)
}

fn label(cluster: &Cluster, name: &str) -> String {
    cluster.address(name).to_string()
}

fn assert_firing(checked: &CheckedPoll, codes: &[&str]) {
    assert_eq!(checked.firing_of(&CODES), codes);
}

/// Fails unless exactly these checks fire.
fn assert_fires_only(cluster: &Cluster, codes: &[&str]) -> CheckedPoll {
    let checked = analyze(cluster);
    assert_firing(&checked, codes);
    checked
}

fn later(cluster: &Cluster, seconds: u64) -> Cluster {
    cluster.clone().later(Duration::from_secs(seconds))
}

#[test]
fn healthy_cluster_has_no_finding_and_no_unknown_check() {
    for (primaries, replicas) in [(3, 0), (3, 1), (3, 2), (7, 1)] {
        let cluster = Cluster::healthy(primaries, replicas);
        let checked = analyze_second(&cluster, &later(&cluster, 5));
        assert_firing(&checked, &[]);
        for code in CODES {
            assert_eq!(checked.unknown(code), "", "{code}");
        }
    }
}

#[test]
fn no_check_is_clear_when_no_node_replies() {
    let dark = healthy().names().iter().fold(healthy(), |cluster, name| cluster.hide(name));
    let checked = analyze_second(&healthy(), &dark);
    assert_firing(&checked, &["cluster_unreachable", "view_incomplete"]);
    let finding = checked.finding("cluster_unreachable");
    assert_eq!(finding.summary, "Cluster unreachable: none of 6 known nodes replies.");
    let pings = commands(&checked, "cluster_unreachable");
    assert_eq!(pings.iter().filter(|command| command.ends_with("PING")).count(), 3, "some nodes are enough");
    // Without another configured cluster, `clusters_merged` is clear.
    let known = ["cluster_unreachable", "view_incomplete", "clusters_merged"];
    for code in CODES.iter().filter(|code| !known.contains(code)) {
        assert_ne!(checked.unknown(code), "", "{code}");
    }
}

#[test]
fn checks_are_unknown_when_a_minority_replies() {
    let cluster = healthy().hide("m1").hide("m2");
    let checked = assert_fires_only(&cluster, &["node_unreachable", "view_incomplete"]);
    for code in ["slots_uncovered", "quorum_lost", "failover_stalled", "partitioned", "epoch_collision"] {
        assert_eq!(checked.unknown(code), "only 1 of 3 voting primaries replied", "{code}");
    }
    let finding = &checked.findings("view_incomplete")[0];
    let silent = evidence(finding, "silent_voters");
    assert!(silent.contains(&label(&cluster, "m1")) && silent.contains("Connection refused"), "{silent}");
}

#[test]
fn nodes_that_deny_a_command_are_not_unreachable() {
    let denied = "NOPERM User monitor has no permissions to run the 'cluster|nodes' command";
    let names = healthy().names();
    let mute = names.iter().fold(healthy(), |c, name| c.refuse(name, CommandId::ClusterNodes, denied));
    // Whether the nodes were known before or not.
    assert_firing(&analyze_second(&healthy(), &mute), &["view_incomplete"]);
    assert_firing(&analyze(&mute), &["view_incomplete"]);
}

#[test]
fn slots_uncovered() {
    let cluster = healthy().unassign(100..=199);
    let checked = assert_fires_only(&cluster, &["slots_uncovered"]);
    let finding = checked.finding("slots_uncovered");
    assert_eq!(evidence(finding, "slots"), "100-199");
    assert_eq!(evidence(finding, "reason"), "unassigned");
    assert_eq!(
        finding.summary,
        "100 slots uncovered (0.6 %), 100-199: assigned to no node. 100 % of commands fail because of \
         cluster-require-full-coverage."
    );
    // A slot that moves while the nodes are queried may be claimed by no node for one poll.
    let moving = |slot: u16| healthy().unassign(slot..=slot);
    assert!(analyze_second(&moving(100), &moving(101)).is_clear("slots_uncovered"));
    assert!(!analyze_second(&moving(100), &moving(100)).is_clear("slots_uncovered"));
    // Without any slots there are no voting primaries, which must not make the result unknown.
    let checked = analyze(&healthy().unassign(0..=16383));
    assert_eq!(evidence(checked.finding("slots_uncovered"), "count"), "16384");
    // Killed just now: no peer has flagged the node yet.
    assert_fires_only(&healthy().kill("m1"), &["node_unreachable"]);
    // Flagged FAIL by the majority: the finding names the failover candidate.
    let dead = healthy().kill("m1").seen_by_all("m1", FailureFlag::Fail);
    let checked = analyze(&dead);
    let finding = checked.finding("slots_uncovered");
    assert_eq!(evidence(finding, "reason"), "owner_failed");
    assert_eq!(evidence(finding, "replicas_that_could_take_over"), label(&dead, "r1"));
}

#[test]
fn split_brain() {
    let before = healthy().split(&["m1"]);
    let promoted = before.clone().claims("r1", 0..=5460);
    // `check` on the command line has only one poll.
    assert_eq!(evidence(analyze(&promoted).finding("split_brain"), "seen_in_polls_at_least"), "1");
    // A claim must be in two polls: a restarted old primary claims its slots for a moment.
    assert!(analyze_second(&before, &promoted).findings("split_brain").is_empty());
    let checked = analyze_second(&promoted, &later(&promoted, 5));
    let finding = checked.finding("split_brain");
    assert_eq!(evidence(finding, "winner"), label(&promoted, "r1"));
    assert_eq!(evidence(finding, "loser"), label(&promoted, "m1"));
    assert_eq!(evidence(finding, "slots"), "0-5460");
    assert!(commands(&checked, "split_brain").iter().any(|line| line.contains("BGSAVE")));
    let claimants = evidence(finding, "claimants");
    assert!(claimants.contains("on_quorum_side: no"), "{claimants}");
    // Without keys on the losing side no BGSAVE is recommended: it would overwrite a dump that may still have them.
    let empty = promoted.info("m1", "db0", "keys=0,expires=0,avg_ttl=0");
    let checked = analyze(&empty);
    assert!(commands(&checked, "split_brain").iter().all(|line| !line.contains("BGSAVE")));
}

#[test]
fn split_brain_fires_after_the_configured_number_of_polls() {
    let split = healthy().split(&["m1"]).claims("r1", 0..=5460);
    let whole = healthy().split(&["m1"]);
    let mut analyzer = Analyzer::new();
    analyzer.setup.limits.split_brain_polls = 3;
    analyzer.poll(&whole);
    let firing: Vec<bool> = [&split, &split, &split, &whole, &split, &split]
        .map(|cluster| !analyzer.poll(cluster).findings("split_brain").is_empty())
        .to_vec();
    assert_eq!(firing, [false, false, true, false, false, false]);
}

#[test]
fn quorum_lost() {
    let dead = |cluster: Cluster, name: &str| cluster.kill(name).seen_by_all(name, FailureFlag::Pfail);
    let cluster = dead(dead(healthy(), "m1"), "m2");
    let checked = assert_fires_only(&cluster, &["quorum_lost", "node_unreachable", "view_incomplete"]);
    let finding = checked.finding("quorum_lost");
    assert_eq!(evidence(finding, "present"), label(&cluster, "m3"));
    assert_eq!(evidence(finding, "quorum"), "2");
    let missing = evidence(finding, "missing");
    assert!(
        missing.contains(&label(&cluster, "m1")) && missing.contains(&label(&cluster, "m2")),
        "{missing}"
    );
    // One of three is dead: two votes remain.
    assert_eq!(analyze(&dead(healthy(), "m1")).firing_of(&["quorum_lost"]), [""; 0]);
    // One primary is dead, another does not reply to the exporter, but the third does not flag it.
    let cluster = dead(healthy(), "m1").hide("m2");
    let checked = analyze(&cluster);
    assert_eq!(checked.unknown("quorum_lost"), "only 1 of 3 voting primaries replied");
    // All nodes reply to the exporter, but no two primaries see each other as alive.
    let apart = healthy().split(&["m1", "r1"]).split(&["m2", "r2"]).split(&["m3", "r3"]);
    let checked = analyze(&apart);
    assert_eq!(checked.firing_of(&["quorum_lost", "partitioned"]), ["quorum_lost", "partitioned"]);
}

#[test]
fn failover_stalled() {
    let dead =
        healthy().kill("m1").seen_by_all("m1", FailureFlag::Fail).link("r1", Link::Down { seconds: 20 });
    let codes = ["slots_uncovered", "replica_orphaned", "node_failed"];
    assert_fires_only(&dead, &codes);
    // Still no failover after two node timeouts and five seconds.
    let mut analyzer = Analyzer::new();
    analyzer.poll(&dead);
    let checked = analyzer.poll(&later(&dead, 30));
    assert_firing(&checked, &codes);
    let checked = analyzer.poll(&later(&dead, 40));
    let finding = checked.finding("failover_stalled");
    assert_eq!(evidence(finding, "waited"), "40 s");
    assert_eq!(evidence(finding, "patience"), "35 s");
    assert!(finding.summary.contains(&label(&dead, "r1")), "{}", finding.summary);
    // If the cause is visible, the finding appears at once.
    let barred = dead.clone().everywhere("r1", |row| row.nofailover = true);
    let checked = analyze(&barred);
    let finding = checked.finding("failover_stalled");
    assert!(finding.summary.ends_with("cluster-replica-no-failover is set."), "{}", finding.summary);
    let old = healthy().kill("m1").seen_by_all("m1", FailureFlag::Fail);
    let checked = analyze(&old.link("r1", Link::Down { seconds: 400 }));
    let replicas = evidence(checked.finding("failover_stalled"), "replicas");
    assert!(replicas.contains("its data is 7 min old"), "{replicas}");
    // The replica runs, but gets no votes.
    let cut_off = dead.clone().link("r1", Link::Down { seconds: 20 }).split(&["r1"]);
    let checked = analyze(&cut_off);
    for code in ["failover_stalled", "slots_uncovered"] {
        let finding = checked.finding(code);
        assert_eq!(evidence(finding, "replicas_with_keys"), "", "{code}");
        assert_eq!(evidence(finding, "replicas_cut_off"), label(&dead, "r1"), "{code}");
    }
    // There was a failover, or there is no candidate.
    assert!(analyze(&healthy().kill("m1").promote("r1")).findings("failover_stalled").is_empty());
    let both = later(&dead.clone().kill("r1").seen_by_all("r1", FailureFlag::Fail), 0);
    assert!(analyze_second(&both, &later(&both, 100)).findings("failover_stalled").is_empty());
}

#[test]
fn node_that_is_cut_off_says_nothing_about_the_others() {
    let cluster = healthy().split(&["r1"]);
    let checked = analyze(&cluster);
    assert_eq!(*checked.finding("node_suspected").subject.nodes[0], *label(&cluster, "r1"));
}

#[test]
fn clusters_merged() {
    let cluster = healthy();
    let mut analyzer = Analyzer::new();
    let foreign: BTreeSet<_> = Cluster::healthy(3, 1)
        .renamed(9)
        .names()
        .iter()
        .map(|n| Cluster::healthy(3, 1).renamed(9).id(n))
        .collect();
    analyzer.others = vec![(Arc::from("other"), foreign.clone().into())];
    assert_firing(&analyzer.poll(&cluster), &[]);
    let with_one: BTreeSet<_> = foreign.into_iter().chain([cluster.id("m2")]).collect();
    analyzer.others = vec![(Arc::from("other"), with_one.into())];
    let checked = analyzer.poll(&cluster);
    assert_firing(&checked, &["clusters_merged"]);
    let finding = checked.finding("clusters_merged");
    assert_eq!(evidence(finding, "in_both"), label(&cluster, "m2"));
    assert_eq!(finding.summary, "Clusters merged: 1 of 6 nodes is also in cluster other, which has 7 nodes.");
    assert_eq!(evidence(finding, "only_there").split(", ").count(), 6);
    assert_eq!(finding.situation, "listed_by_the_other_cluster");
    // Configured twice: the exporter has never seen the two apart.
    let mut analyzer = Analyzer::new();
    let ids: BTreeSet<_> = cluster.names().iter().map(|name| cluster.id(name)).collect();
    analyzer.others = vec![(Arc::from("other"), ids.into())];
    let checked = analyzer.poll(&cluster);
    assert_eq!(checked.finding("clusters_merged").situation, "same_nodes_since_the_start");
    // They may have been merged before it started.
    let first = &checked.shown_steps("clusters_merged")[0];
    assert!(
        first.starts_with("Copy the data directory") && first.contains("may have been merged"),
        "{first}"
    );
}

#[test]
fn merged_clusters_are_separated_by_the_steps() {
    let foreign = Cluster::healthy(3, 0).renamed(9);
    let mut analyzer = Analyzer::new();
    let ids: BTreeSet<_> = foreign.names().iter().map(|name| foreign.id(name)).collect();
    analyzer.others = vec![(Arc::from("other"), ids.clone().into())];
    analyzer.poll(&healthy());
    // One foreign primary has taken the slots of the first shard, whose nodes replicate it now.
    let joined =
        ["x1", "x2", "x3"].iter().zip(foreign.names()).fold(healthy(), |cluster, (name, foreign_name)| {
            let joined = cluster.join(name).with_id(name, foreign.id(&foreign_name));
            joined.at(name, &foreign.address(&foreign_name))
        });
    let merged = joined.assign("x1", 0..=5460).everywhere("m1", |row| row.primary = Some("x1".to_owned()));
    let checked = analyzer.poll(&merged.everywhere("r1", |row| row.primary = Some("x1".to_owned())));
    let commands = commands(&checked, "clusters_merged");
    let count = |words: &str| commands.iter().filter(|command| command.contains(words)).count();
    assert_eq!((count("CLUSTER RESET"), count("CLUSTER FORGET"), count("CLUSTER MEET")), (2, 4, 2));
    assert!(
        commands
            .contains(&"timeout 10 redis-cli -h 10.0.0.1 -p 6379 CLUSTER ADDSLOTSRANGE 0 5460".to_owned())
    );
    let forget = commands.iter().find(|command| command.contains("CLUSTER FORGET")).unwrap();
    assert!(ids.iter().all(|id| forget.contains(&id.to_string())), "{forget}");
}

#[test]
fn replica_orphaned() {
    let gone = healthy().join("x1").told("r1", "r1", |row| row.primary = Some("x1".to_owned()));
    let gone = gone
        .names()
        .into_iter()
        .filter(|name| name != "x1")
        .fold(gone, |c, name| c.forget(&name, "x1"))
        .hide("x1");
    let checked = analyze(&gone);
    let finding = checked.finding("replica_orphaned");
    assert_eq!(evidence(finding, "fate"), "the cluster does not know any more");
    // Only the others flag its primary: both are on the same side of a partition.
    let apart = healthy().split(&["m1", "r1"]);
    assert!(analyze(&apart).findings("replica_orphaned").is_empty());
    let dead =
        healthy().kill("m1").seen_by_all("m1", FailureFlag::Fail).link("r1", Link::Down { seconds: 20 });
    assert_eq!(evidence(analyze(&dead).finding("replica_orphaned"), "fate"), "is failed by quorum");
    // The primary belongs to another cluster.
    let mut analyzer = Analyzer::new();
    analyzer.others = vec![(Arc::from("other"), Arc::new([gone.id("x1")].into()))];
    let checked = analyzer.poll(&gone);
    assert_eq!(evidence(checked.finding("replica_orphaned"), "fate"), "is a node of cluster other");
}

#[test]
fn failover_not_ready() {
    let down = healthy().link("r1", Link::Down { seconds: 30 });
    let checked = assert_fires_only(&down, &["failover_not_ready"]);
    let finding = checked.finding("failover_not_ready");
    assert_eq!(
        finding.summary,
        format!(
            "No failover candidate for {}: {}: its link is down for 30 s.",
            label(&down, "m1"),
            label(&down, "r1")
        )
    );
    let barred = healthy().everywhere("r1", |row| row.nofailover = true);
    assert_fires_only(&barred, &["failover_not_ready"]);
    assert_fires_only(&healthy().loading("r1"), &["failover_not_ready"]);
    // Not if the link is down because the primary is dead, nor if one of two replicas is ready.
    assert_fires_only(&down.clone().kill("m1"), &["node_unreachable"]);
    assert_fires_only(&Cluster::healthy(3, 2).link("r1_1", Link::Down { seconds: 30 }), &[]);
    // Without replicas, or with dead ones, other checks fire.
    assert_fires_only(&Cluster::healthy(3, 0), &[]);
    assert_fires_only(&healthy().kill("r1").seen_by_all("r1", FailureFlag::Fail), &["node_failed"]);
    // Unknown if all replicas are unreachable.
    let blind = healthy().hide("r1").hide("r2").hide("r3");
    let checked = assert_fires_only(&blind, &["node_unreachable"]);
    assert!(checked.unknown("failover_not_ready").ends_with("does not reply"));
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
    assert_eq!(finding.summary, "7 live nodes, expected 6.");
    assert_eq!((evidence(finding, "expected"), evidence(finding, "seen")), ("6".into(), "7".into()));
    let dead = healthy().kill("r1").seen_by_all("r1", FailureFlag::Fail);
    assert_eq!(analyzer.poll(&dead).finding("nodes_unexpected").summary, "5 live nodes, expected 6.");
    // Without `expect` any number of nodes is fine, but all nodes must have the same number of assigned slots.
    assert_fires_only(&healthy().join("x1"), &[]);
    let odd = healthy().told("m1", "m1", |row| row.slots = [(0, 5459)].into_iter().collect());
    let checked = assert_fires_only(&odd, &["slots_uncovered", "nodes_unexpected", "slot_maps_disagree"]);
    let finding = checked.finding("nodes_unexpected");
    assert_eq!(finding.summary, "Assigned slots differ between nodes: 16383 on 1 node, 16384 on 5 nodes.");
}

#[test]
fn node_unreachable() {
    let cluster = healthy().hide("m2");
    let checked = assert_fires_only(&cluster, &["node_unreachable"]);
    let finding = checked.finding("node_unreachable");
    assert_eq!(evidence(finding, "error_kind"), "connect");
    assert_eq!(evidence(finding, "held_alive_by"), "5");
    assert_fires_only(&healthy().hang("r2"), &["node_unreachable"]);
    assert_fires_only(
        &healthy().silent("r2", QueryError::Auth("WRONGPASS".to_owned())),
        &["node_unreachable"],
    );
    assert_fires_only(&healthy().busy("r2"), &["node_unreachable"]);
    // Not if the node is flagged FAIL or is loading its dataset.
    assert_fires_only(&healthy().kill("r1").seen_by_all("r1", FailureFlag::Fail), &["node_failed"]);
    assert!(analyze(&healthy().loading("r1")).findings("node_unreachable").is_empty());
}

#[test]
fn node_suspected() {
    let cluster =
        healthy().seen_from("m1", "m3", FailureFlag::Pfail).seen_from("m3", "m1", FailureFlag::Pfail);
    let checked = assert_fires_only(&cluster, &["node_suspected"]);
    let findings = checked.findings("node_suspected");
    assert_eq!(findings.len(), 2);
    assert_eq!(evidence(&findings[0], "suspected_by"), format!("{}: fail?", label(&cluster, "m3")));
    assert_eq!(evidence(&findings[0], "bus_port"), "16379");
    // With many peers the finding names some and counts all.
    let large = Cluster::healthy(20, 1).seen_by_all("m1", FailureFlag::Pfail);
    let checked = analyze(&large);
    let finding = &checked.findings("node_suspected")[0];
    let begins = format!(
        "39 of 39 peers flag {} as PFAIL or FAIL, but it replies to this exporter: ",
        label(&large, "m1")
    );
    assert!(finding.summary.starts_with(&begins), "{}", finding.summary);
    assert!(finding.summary.contains(", and 19 more. "), "{}", finding.summary);
    assert_eq!(evidence(finding, "suspected_by").split(", ").count(), 20);
    assert_eq!(evidence(finding, "and_more"), "19");
    // Not if the node does not reply to the exporter either.
    assert!(
        analyze(&healthy().kill("m1").seen_by_all("m1", FailureFlag::Pfail))
            .findings("node_suspected")
            .is_empty()
    );
}

#[test]
fn peers_without_a_link_are_reported_although_they_flag_nobody() {
    // The node still connects to them.
    let lost = healthy().told("m1", "m3", |row| row.link_up = false);
    assert!(analyze_second(&healthy(), &lost).is_clear("node_suspected"), "links may break for a moment");
    let checked = analyze_second(&lost, &later(&lost, 5));
    assert_firing(&checked, &["node_suspected"]);
    let finding = checked.finding("node_suspected");
    assert_eq!(evidence(finding, "without_link"), label(&lost, "m1"));
    assert_eq!(finding.situation, "blocked_bus_port");
    // The server listens on another port than it announces.
    let wrong = lost.everywhere("m3", |row| row.link_up = false).setting("m3", "cluster-port", "17000");
    let checked = analyze(&wrong);
    let command = &commands(&checked, "node_suspected")[0];
    assert_eq!(command, "redis-cli -h 10.0.0.3 -p 6379 CONFIG SET cluster-announce-bus-port 17000");
}

#[test]
fn partitioned() {
    let cluster = healthy().split(&["m1", "r1"]);
    let checked = analyze(&cluster);
    assert_firing(
        &checked,
        &["slots_uncovered", "failover_stalled", "node_failed", "node_suspected", "partitioned"],
    );
    let finding = checked.finding("partitioned");
    let side = |names: &[&str]| names.iter().map(|n| label(&cluster, n)).collect::<Vec<_>>().join(", ");
    assert_eq!(
        finding.summary,
        format!(
            "Network partition: 2 groups of nodes flag each other as PFAIL or FAIL: {{{}}} with quorum | {{{}}}.",
            side(&["m2", "m3", "r2", "r3"]),
            side(&["m1", "r1"])
        )
    );
    let wrong = analyze(&healthy().split(&["m1"]).setting("m1", "cluster-port", "17000"));
    assert!(wrong.findings("node_suspected").iter().any(|finding| finding.situation == "wrong_bus_port"));
    // Flagged by one side only: the node has just returned.
    let back = healthy().seen_by_all("r1", FailureFlag::Fail);
    assert!(analyze(&back).findings("partitioned").is_empty());
    // Only two nodes cannot reach each other.
    let pair = healthy().seen_from("m1", "m3", FailureFlag::Pfail).seen_from("m3", "m1", FailureFlag::Pfail);
    assert!(analyze(&pair).findings("partitioned").is_empty());
}

#[test]
fn slot_maps_disagree() {
    let cluster = healthy().told("r3", "m1", |row| row.slots = [(0, 99)].into_iter().collect()).told(
        "r3",
        "m2",
        |row| {
            row.slots = [(100, 10921)].into_iter().collect();
        },
    );
    let checked = assert_fires_only(&cluster, &["slot_maps_disagree"]);
    let finding = checked.finding("slot_maps_disagree");
    assert_eq!(evidence(finding, "slots"), "100-5460");
    assert!(evidence(finding, "owners_by_most").starts_with(&label(&cluster, "m1")));
    assert!(evidence(finding, "owners_by_these").starts_with(&label(&cluster, "m2")));
    assert_eq!(evidence(finding, "agreeing_nodes"), "5");
    // Other differences between node tables do not matter.
    let other = healthy().seen_from("r3", "m1", FailureFlag::Pfail);
    assert!(analyze(&other).findings("slot_maps_disagree").is_empty());
}

#[test]
fn slot_maps_may_differ_for_a_moment_during_a_reshard() {
    // A replica learns of each new owner after the other nodes, so that its table lacks another slot in each poll.
    let moving = |moved: u16| {
        let cluster =
            healthy().everywhere("m1", move |row| row.slots = [(moved, 5460)].into_iter().collect());
        let cluster = cluster
            .everywhere("m2", move |row| row.slots = [(0, moved - 1), (5461, 10921)].into_iter().collect());
        cluster.told("r3", "m1", |row| row.slots = [(moved - 1, 5460)].into_iter().collect()).told(
            "r3",
            "m2",
            |row| row.slots = [(0, moved - 2), (5461, 10921)].into_iter().collect(),
        )
    };
    let mut analyzer = Analyzer::new();
    analyzer.poll(&healthy());
    for moved in 2..20 {
        assert!(analyzer.poll(&moving(moved)).is_clear("slot_maps_disagree"), "{moved} slots moved");
    }
    // The reshard has ended, and the replica still redirects clients to the previous owner.
    let checked = analyzer.poll(&moving(19));
    assert_eq!(evidence(checked.finding("slot_maps_disagree"), "slots"), "18");
    assert!(analyzer.poll(&healthy()).is_clear("slot_maps_disagree"));
}

#[test]
fn each_shard_with_uncovered_slots_has_a_finding() {
    let failed = |cluster: Cluster, name: &str| cluster.kill(name).seen_by_all(name, FailureFlag::Fail);
    let cluster = failed(failed(Cluster::healthy(5, 1), "m1"), "m2").unassign(16383..=16383);
    let checked = analyze(&cluster);
    let nodes: Vec<_> =
        checked.findings("slots_uncovered").iter().map(|finding| finding.subject.nodes.clone()).collect();
    let label = |name: &str| vec![Arc::from(label(&cluster, name))];
    assert_eq!(nodes, [vec![], label("m1"), label("m2")]);
}

#[test]
fn membership_disagrees() {
    let cluster = healthy().forget("m1", "r3").forget("r1", "r3");
    let checked = assert_fires_only(&cluster, &["membership_disagrees"]);
    let finding = checked.finding("membership_disagrees");
    assert_eq!(evidence(finding, "missing_here"), label(&cluster, "r3"));
    assert_eq!((evidence(finding, "known"), evidence(finding, "known_by_most")), ("5".into(), "6".into()));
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
fn epoch_collision() {
    let cluster = healthy().epoch("m1", 3);
    let checked = assert_fires_only(&cluster, &["epoch_collision"]);
    let finding = checked.finding("epoch_collision");
    assert_eq!(
        finding.summary,
        format!(
            "2 primaries share configuration epoch 3: {}, {}.",
            label(&cluster, "m1"),
            label(&cluster, "m3")
        )
    );
    let looks = commands(&checked, "epoch_collision");
    assert_eq!(looks.iter().filter(|command| command.ends_with("CLUSTER INFO")).count(), 2);
    // New primaries without slots have epoch 0, and replicas have the epoch of their primary.
    assert_fires_only(&healthy().join("x1").join("x2"), &[]);
    let apart = healthy().strangers(&["m1", "r1"]).epoch("m1", 3);
    assert!(analyze(&apart).findings("epoch_collision").is_empty());
}

#[test]
fn view_incomplete() {
    let noperm = "NOPERM User mon has no permissions to run the 'cluster|info' command";
    let cluster =
        healthy().refuse("r1", CommandId::ClusterInfo, noperm).refuse("r2", CommandId::ClusterInfo, noperm);
    let checked = assert_fires_only(&cluster, &["view_incomplete"]);
    let finding = checked.finding("view_incomplete");
    assert_eq!(evidence(finding, "acl"), "ACL SETUSER mon +cluster|info");
    assert_eq!(finding.subject.nodes.len(), 2);
    let command = &commands(&checked, "view_incomplete")[0];
    assert_eq!(command, "redis-cli -h 10.0.0.4 -p 6379 ACL SETUSER mon '+cluster|info'");
    let noperm = "NOPERM this user has no permissions to run the 'cluster|nodes' command";
    let checked =
        assert_fires_only(&healthy().refuse("r1", CommandId::ClusterNodes, noperm), &["view_incomplete"]);
    assert_eq!(evidence(checked.finding("view_incomplete"), "acl"), "ACL SETUSER USER +cluster|nodes");
    // A missing or denied optional command is a note, not a finding.
    assert_fires_only(
        &healthy().refuse("m1", CommandId::ClusterLinks, "ERR unknown subcommand 'LINKS'. Try CLUSTER HELP."),
        &[],
    );
    let noperm = "NOPERM User mon has no permissions to run the 'config|get' command";
    assert_fires_only(&healthy().refuse("m1", CommandId::ConfigGet, noperm), &[]);
    let checked = analyze(&healthy().refuse("m1", CommandId::ClusterInfo, "ERR unknown command 'CLUSTER'"));
    assert!(checked.finding("view_incomplete").summary.contains("renamed"));
}

#[test]
fn ghost_nodes() {
    let cluster = with_last_reply(healthy().noaddr("r3"), "r3", HOUR);
    let checked = analyze(&cluster);
    assert_firing(&checked, &["ghost_nodes"]);
    let finding = checked.finding("ghost_nodes");
    assert_eq!(evidence(finding, "why"), "no address (noaddr)");
    let commands = commands(&checked, "ghost_nodes");
    // The command checks first whether the node has returned or owns slots in the meantime.
    let id = cluster.id("r3");
    let guard = format!(
        "CLUSTER NODES | grep -qE '^{id} .*(fail[?]?|noaddr)[, ].*connected$' && for node in 10.0.0.1:6379 "
    );
    assert!(commands[0].contains(&guard) && commands[0].ends_with(&format!("CLUSTER FORGET {id}; done")));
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
/// contain FORGET.
fn reason_to_keep(cluster: &Cluster) -> String {
    let checked = analyze(cluster);
    let finding = checked.finding("ghost_nodes");
    let forgets = commands(&checked, "ghost_nodes").iter().any(|command| command.contains("FORGET"));
    let kept = evidence(finding, "keep_it");
    assert_ne!(forgets, !kept.is_empty(), "{finding:#?}");
    kept
}

#[test]
fn ghost_node_that_owns_slots_must_not_be_forgotten() {
    let lost = with_last_reply(Cluster::healthy(3, 0).replace("m1", "new").noaddr("m1"), "m1", HOUR);
    assert_eq!(reason_to_keep(&lost), "it owns 5461 slots, which nobody would own then: see slots_uncovered");
    // Also if only one node table shows slots.
    let taken = with_last_reply(Cluster::healthy(3, 0).noaddr("m1").assign("m2", 0..=10921), "m1", HOUR);
    assert_eq!(reason_to_keep(&taken), "");
    let stale = taken.told("m3", "m1", |row| row.slots.insert_range(0, 99));
    assert_eq!(reason_to_keep(&stale), "some nodes still assign 100 slots to it: see slot_maps_disagree");
}

#[test]
fn ghost_node_with_a_replica_must_not_be_forgotten() {
    let taken = healthy().noaddr("m1").assign("m2", 0..=10921);
    let r1 = label(&taken, "r1");
    assert_eq!(
        reason_to_keep(&with_last_reply(taken, "m1", HOUR)),
        format!("{r1} follows it: first let it follow another primary")
    );
}

#[test]
fn ghost_node_that_may_return_must_not_be_forgotten() {
    let taken = |time| with_last_reply(healthy().kill("m1").promote("r1"), "m1", time);
    let (minutes, enough) = (Duration::from_secs(600), Duration::from_secs(901));
    assert_eq!(reason_to_keep(&taken(minutes)), "it replied 10 min ago and may come back: wait for 15 min");
    assert_eq!(reason_to_keep(&taken(enough)), "");
    // No node knows when it last replied.
    let never = taken(Duration::from_micros(START.0));
    assert!(
        reason_to_keep(&never).starts_with("no node knows when it last replied"),
        "{}",
        reason_to_keep(&never)
    );
    // The exporter itself has seen a later reply.
    let mut analyzer = Analyzer::new();
    analyzer.poll(&healthy());
    let checked = analyzer.poll(&taken(enough).later(minutes));
    assert!(!commands(&checked, "ghost_nodes").concat().contains("FORGET"));
}

#[test]
fn too_few_primaries() {
    let checked = assert_fires_only(&Cluster::healthy(2, 1), &["too_few_primaries"]);
    let finding = checked.finding("too_few_primaries");
    assert_eq!(
        finding.summary,
        "2 voting primaries, fewer than 3: a failover takes a majority of 2, so none may be lost."
    );
    let plan = "redis-cluster-exporter plan rebalance 10.0.0.1:6379";
    let add = "timeout 300 redis-cli --cluster add-node NEW_HOST:NEW_PORT 10.0.0.1:6379";
    assert_eq!(commands(&checked, "too_few_primaries"), [add, plan]);
    let spare = analyze(&Cluster::healthy(2, 1).join("m3"));
    assert_eq!(commands(&spare, "too_few_primaries"), [plan], "a primary has no slots yet");
    let mut analyzer = Analyzer::new();
    analyzer.setup.limits.voting_primaries = 2;
    assert_firing(&analyzer.poll(&Cluster::healthy(2, 1)), &[]);
}

#[test]
fn failover_happened() {
    let before = healthy();
    assert_eq!(analyze(&before).unknown("failover_happened"), "the first poll shows no change");
    let after = healthy().promote("r1").later(Duration::from_secs(5));
    let mut analyzer = Analyzer::new();
    analyzer.poll(&before);
    let checked = analyzer.poll(&after);
    assert_firing(&checked, &["failover_happened"]);
    let finding = checked.finding("failover_happened");
    assert_eq!(evidence(finding, "before"), label(&before, "m1"));
    assert_eq!(evidence(finding, "after"), label(&before, "r1"));
    assert!(commands(&checked, "failover_happened")[0].ends_with("-h 10.0.0.1 -p 6379 SLOWLOG GET 10"));
    assert_firing(&analyzer.poll(&later(&after, 899)), &["failover_happened"]);
    assert_firing(&analyzer.poll(&later(&after, 901)), &[]);
}

#[test]
fn node_failed() {
    let cluster = healthy().kill("r2").seen_by_all("r2", FailureFlag::Fail);
    let checked = assert_fires_only(&cluster, &["node_failed"]);
    let finding = checked.finding("node_failed");
    assert_eq!(evidence(finding, "role"), "replica");
    assert_eq!(evidence(finding, "answers"), "no");
    // Flagged by a minority of the voting primaries.
    let one = healthy().kill("r2").seen_from("m1", "r2", FailureFlag::Fail);
    assert!(analyze(&one).findings("node_failed").is_empty());
}

#[test]
fn replication_lag() {
    let cluster = healthy().offset("m1", 13_000_000).offset("r1", 1_000_000);
    let checked = assert_fires_only(&cluster, &["replication_lag"]);
    let finding = checked.finding("replication_lag");
    assert_eq!(evidence(finding, "lag"), "12.0 MB");
    assert_eq!(evidence(finding, "basis"), "its own offset");
    assert_fires_only(&healthy().offset("m1", 10_900_000).offset("r1", 1_000_000), &[]);
    // With the link down another check fires.
    let down = cluster.clone().link("r1", Link::Down { seconds: 3 });
    assert!(analyze(&down).findings("replication_lag").is_empty());
    // The replica is queried one second after its primary, which receives many writes.
    let quick = |at: u64| {
        let cluster = healthy().offset("m1", at * 20_000_000).offset("r1", at * 20_000_000 + 20_000_000);
        cluster.asked_late("r1", Duration::from_secs(1)).later(Duration::from_secs(at))
    };
    let mut analyzer = Analyzer::new();
    (1..4).for_each(|at| drop(analyzer.poll(&quick(at))));
    assert_firing(&analyzer.poll(&quick(4)), &[]);
}

#[test]
fn order_of_replies_does_not_matter() {
    for state in captures::states() {
        let mut replies: Vec<_> = state.nodes().into_iter().map(|(_, replies)| replies).collect();
        let one = Analyzer::new().replies(&replies);
        replies.reverse();
        let other = Analyzer::new().replies(&replies);
        for code in CODES {
            assert_eq!(one.check_state(code), other.check_state(code), "{state} {code}");
        }
    }
}

#[test]
fn other_ids_and_addresses_change_only_the_names_in_findings() {
    let dead = healthy().kill("m1").seen_by_all("m1", FailureFlag::Fail);
    let broken = [
        dead.clone(),
        dead.kill("m2").seen_by_all("m2", FailureFlag::Pfail),
        healthy().split(&["m1", "r1"]),
        healthy().split(&["m1"]).claims("r1", 0..=5460),
        healthy().strangers(&["m1", "r1"]),
        healthy().forget("m1", "r3").forget("r1", "r2").epoch("m1", 3),
        healthy()
            .told("r3", "m1", |row| row.slots = [(0, 99)].into_iter().collect())
            .kill("m1")
            .promote("r1"),
    ];
    for cluster in broken {
        let texts = |cluster: &Cluster| {
            let checked = analyze(cluster);
            let findings = CODES.iter().flat_map(|code| checked.findings(code).to_vec());
            findings.map(|finding| finding.summary.replace("10.8.", "10.0.")).collect::<Vec<_>>()
        };
        let (plain, renamed) = (texts(&cluster), texts(&cluster.clone().renamed(7)));
        assert!(!plain.is_empty());
        assert_eq!(plain, renamed);
    }
}

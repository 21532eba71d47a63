//! Slots without an owner or with two, and node tables that disagree about them.

use std::sync::Arc;

use rce_cluster::model::cluster_nodes::FailureFlag;

use crate::checks::check_groups::assert_fires_only;
use crate::checks::polls::{healthy, label, later};
use crate::checks::timeline::Timeline;
use common::scenario::{Analyzer, analyze, analyze_second, commands, evidence};
use common::simulated_cluster::Cluster;

#[test]
fn slots_uncovered() {
    let cluster = healthy().unassign(100..=199);
    let checked = assert_fires_only(&cluster, &["slots_uncovered"]);
    let finding = checked.finding("slots_uncovered");
    assert_eq!(evidence(finding, "slots"), "100-199");
    assert_eq!(evidence(finding, "reason"), "unassigned");
    assert_eq!(
        finding.summary(),
        "100 slots uncovered (0.6 %). Slots 100-199: assigned to no node. 100 % of commands fail because of \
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
    assert!(commands(&checked, "split_brain").iter().any(|line| line.contains("repair save")));
    let claimants = evidence(finding, "claimants");
    assert!(claimants.contains("on_quorum_side: no"), "{claimants}");

    // Without keys on the losing side there is nothing to save; its files may still have them.
    let empty = promoted.info("m1", "db0", "keys=0,expires=0,avg_ttl=0");
    let checked = analyze(&empty);
    assert!(commands(&checked, "split_brain").iter().all(|line| !line.contains("repair save")));
}

#[test]
fn split_brain_fires_after_the_configured_number_of_polls() {
    let split = healthy().split(&["m1"]).claims("r1", 0..=5460);
    let whole = healthy().split(&["m1"]);
    let mut analyzer = Analyzer::new();
    analyzer.setup.limits.split_brain_polls = 3;
    analyzer.poll(&whole);

    let mut firing = Vec::new();
    for cluster in [&split, &split, &split, &whole, &split, &split] {
        let checked = analyzer.poll(cluster);
        firing.push(!checked.findings("split_brain").is_empty());
    }

    assert_eq!(firing, [false, false, true, false, false, false]);
}

#[test]
fn slot_maps_disagree() {
    let cluster = healthy().told("r3", "m1", |row| row.slots = [(0, 99)].into_iter().collect());
    let cluster = cluster.told("r3", "m2", |row| row.slots = [(100, 10921)].into_iter().collect());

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
        let cluster = cluster.told("r3", "m1", |row| row.slots = [(moved - 1, 5460)].into_iter().collect());
        cluster.told("r3", "m2", |row| row.slots = [(0, moved - 2), (5461, 10921)].into_iter().collect())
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
    assert_eq!(nodes, [label("m1"), label("m2"), vec![]]);
}

#[test]
fn epoch_collision() {
    let cluster = healthy().epoch("m1", 3);
    let checked = assert_fires_only(&cluster, &["epoch_collision"]);
    let finding = checked.finding("epoch_collision");
    assert_eq!(
        finding.summary(),
        format!(
            "2 primaries share configuration epoch 3. They are {}, {}.",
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
fn table_from_before_a_migration_confirms_no_split_brain() {
    let cluster = Cluster::healthy(3, 1);
    let mut timeline = Timeline::new();
    let before = timeline.poll(&cluster, 2);
    let old = before.0.view.member(cluster.id("m1")).unwrap().cluster_nodes().unwrap().clone();
    timeline.analyzer.add_to_snapshot = Some(Box::new(move |node| {
        if node.id() == Some(old.myself) {
            node.cluster_nodes = Ok(old.clone());
            node.is_table_outdated = true;
        }
    }));

    let checked = timeline.poll(&cluster.assign("m2", 0..=9), 4);

    assert_eq!(checked.0.view.coverage.conflicting.len(), 10);
    assert_eq!(checked.firing(), [""; 0]);
}

//! Every shard survives the next failure.

use proptest::prelude::*;
use rce_cluster::model::cluster_nodes::FailureFlag;
use rce_diagnosis::checks::Redundancy;

use super::Timeline;
use common::scenario::{analyze, commands};
use common::simulated_cluster::{Cluster, Link};

/// What keeps a replica of the first shard from taking over.
const FAULTS: [fn(Cluster, &str) -> Cluster; 5] = [
    Cluster::loading,
    |cluster, name| cluster.kill(name).seen_by_all(name, FailureFlag::Fail),
    |cluster, name| cluster.link(name, Link::NeverUp),
    |cluster, name| cluster.everywhere(name, |row| row.nofailover = true),
    |cluster, name| cluster.told(name, "m2", |row| row.link_up = false),
];

fn first_shard(cluster: &Cluster) -> Option<Redundancy> {
    let result = analyze(cluster).0;
    let shard = &result.view.member(cluster.id("m1"))?.shard;
    result.redundancy.iter().find(|redundancy| redundancy.shard == *shard).cloned()
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(32))]

    #[test]
    fn shard_survives_one_failure_for_each_sound_replica(
        faults in prop::array::uniform2(prop::option::of(0..FAULTS.len())),
    ) {
        let mut cluster = Cluster::healthy(3, 2);
        for (name, fault) in ["r1_1", "r1_2"].into_iter().zip(faults) {
            if let Some(fault) = fault {
                cluster = FAULTS[fault](cluster, name);
            }
        }

        let sound = faults.iter().filter(|fault| fault.is_none()).count();
        prop_assert_eq!(first_shard(&cluster).unwrap().nodes, sound);
        let firing = analyze(&cluster).firing_of(&["replicas_missing", "failover_not_ready"]);
        prop_assert_eq!(firing.is_empty(), sound > 0);
    }
}

#[test]
fn no_failure_is_survived_that_takes_the_quorum_or_stops_writes() {
    assert_eq!(first_shard(&Cluster::healthy(2, 1)).unwrap().nodes, 0);
    let needs_replica = Cluster::healthy(3, 1).setting("m1", "min-replicas-to-write", "1");
    assert_eq!(first_shard(&needs_replica).unwrap().nodes, 0);
    assert!(first_shard(&Cluster::healthy(3, 1).claims("m2", 0..=0)).is_none());
}

#[test]
fn zones_count_if_a_replica_and_the_quorum_are_elsewhere() {
    for (zones, survived) in [("abcbca", 1), ("abcaca", 0), ("aacbca", 0)] {
        let mut cluster = Cluster::healthy(3, 1);
        for (name, zone) in cluster.names().iter().zip(zones.chars()) {
            cluster = cluster.info(name, "availability_zone", &zone.to_string());
        }

        assert_eq!(first_shard(&cluster).unwrap().domains, [Some(1), Some(survived)], "{zones}");
    }
}

#[test]
fn only_an_empty_primary_is_made_a_replica() {
    for (keys, is_offered) in [(0, true), (5, false)] {
        let keyspace = format!("keys={keys},expires=0,avg_ttl=0");
        let checked = analyze(&Cluster::healthy(3, 1).join("m4").info("m4", "db0", &keyspace));

        assert_eq!(commands(&checked, "nodes_misplaced").concat().contains("REPLICATE"), is_offered);
    }
}

#[test]
fn replicas_may_differ_by_one() {
    let one_more = Cluster::healthy(3, 1).join_replica("a", "m1");
    assert!(analyze(&one_more).is_clear("nodes_misplaced"));
    let two_more = one_more.join_replica("b", "m1");
    assert_eq!(analyze(&two_more).finding("nodes_misplaced").situation, "uneven_replicas");
}

#[test]
fn forgotten_node_that_returns_is_reported() {
    let healthy = Cluster::healthy(3, 1);
    let mut timeline = Timeline::new();
    timeline.poll(&healthy, 1);
    timeline.poll(&healthy.clone().strangers(&["r1"]), 12);

    assert_eq!(timeline.poll(&healthy, 1).finding("nodes_misplaced").situation, "forgotten_node_is_back");
}

#[test]
fn forgotten_node_that_comes_and_goes_is_back() {
    let healthy = Cluster::healthy(3, 1);
    let mut timeline = Timeline::new();
    for _ in 0..6 {
        timeline.poll(&healthy, 1);
        timeline.poll(&healthy.clone().strangers(&["r1"]), 1);
    }

    assert_eq!(timeline.poll(&healthy, 1).finding("nodes_misplaced").situation, "forgotten_node_is_back");
}

#[test]
fn different_tls_on_the_bus_is_named() {
    let mut cluster = Cluster::healthy(3, 1).split(&["r1"]);
    for name in cluster.names() {
        cluster = cluster.setting(&name, "tls-cluster", if name == "r1" { "no" } else { "yes" });
    }

    assert!(analyze(&cluster).finding("node_failed").summary().contains("tls-cluster no, unlike 5 peers"));
}

//! Gaps in service add up.

use proptest::prelude::*;
use rce_cluster::commands::CommandId;
use rce_cluster::model::cluster_nodes::FailureFlag;

use super::Timeline;
use common::scenario::evidence;
use common::simulated_cluster::{Cluster, Link};

const FAULTS: [fn(Cluster, &str) -> Cluster; 6] = [
    Cluster::kill,
    |cluster, name| cluster.hang(name).seen_from("r1", name, FailureFlag::Pfail),
    Cluster::loading,
    pause,
    |cluster, name| cluster.cluster_info(name, "cluster_state", "fail"),
    // The other primaries report `fail`, too.
    |cluster, name| cluster.kill(name).seen_by_all(name, FailureFlag::Fail),
];

fn pause(cluster: Cluster, name: &str) -> Cluster {
    let cluster = cluster.info(name, "paused_actions", "write").info(name, "paused_reason", "client_pause");
    cluster.info(name, "paused_timeout_milliseconds", "600000")
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(24))]

    #[test]
    fn shard_is_reported_from_its_third_and_fifth_gap(
        faults in prop::collection::vec((0..3_usize, 0..FAULTS.len(), 1..3_usize), 1..12),
    ) {
        let healthy = Cluster::healthy(3, 1);
        let mut timeline = Timeline::new();
        let mut gaps = [0; 3];
        timeline.poll(&healthy, 1);

        for (shard, fault, polls) in faults {
            timeline.poll(&FAULTS[fault](healthy.clone(), &format!("m{}", shard + 1)), polls);
            gaps[shard] += 1;
            let checked = timeline.poll(&healthy, 1);

            for (code, limit) in [("slots_flapping", 3), ("slots_interrupted", 5)] {
                let shards = gaps.iter().filter(|gaps| **gaps >= limit).count();
                prop_assert_eq!(checked.findings(code).len(), shards);
                prop_assert_eq!(checked.firing().contains(&code), shards > 0);
            }
        }

        timeline.seconds += 600;
        prop_assert!(timeline.poll(&healthy, 1).is_clear("slots_flapping"));
    }

    #[test]
    fn shard_keeps_its_name_through_failures(seed in 0..1000_u64, has_shard_ids: bool) {
        let mut healthy = Cluster::healthy(3, 1).renamed(seed);
        let mut timeline = Timeline::new();
        if !has_shard_ids {
            for name in healthy.names() {
                healthy = healthy.refuse(&name, CommandId::ShardId, "ERR unknown subcommand 'MYSHARDID'");
            }
        }

        let name = timeline.poll(&healthy, 1).0.view.member(healthy.id("m1")).unwrap().shard.clone();
        prop_assert!(has_shard_ids || *name == healthy.id("m1").min(healthy.id("r1")).to_string());

        let dead = healthy.clone().kill("m1");
        let back = healthy.clone().promote("r1");
        for state in [dead.clone(), dead.promote("r1"), back.clone(), back.kill("m1").kill("r1")] {
            let view = timeline.poll(&state, 2).0.view;
            for node in ["m1", "r1"] {
                prop_assert_eq!(&view.member(healthy.id(node)).unwrap().shard, &name);
            }
        }
    }
}

#[test]
fn only_observed_time_counts() {
    let healthy = Cluster::healthy(4, 0);
    let mut timeline = Timeline::new();
    timeline.poll(&healthy, 1);

    timeline.poll(&healthy.clone().kill("m1"), 2);
    timeline.poll(&healthy.clone().hide("m1"), 1);
    timeline.poll(&healthy.clone().hang("m1").hang("m2").hang("m3"), 3);
    timeline.seconds += 3600;
    let record = timeline.poll(&healthy.kill("m1"), 1).0.history.service;

    let observed = 10.0 * 16384.0 + 5.0 * 12288.0 + 15.0 * 4096.0;
    assert_eq!(record.observed, observed);
    assert_eq!(record.unserved, [10.0 * 4096.0, 0.0, 0.0, 0.0]);
}

#[test]
fn pause_of_the_exporter_does_not_lengthen_a_gap() {
    let healthy = Cluster::healthy(4, 0);
    let mut timeline = Timeline::new();
    timeline.poll(&healthy, 1);
    timeline.poll(&healthy.clone().kill("m1"), 1);
    timeline.seconds += 300;

    assert_eq!(timeline.poll(&healthy, 2).0.history.service.gaps[0].seconds, 5.0);
}

#[test]
fn paused_writes_are_refused_commands() {
    let checked = Timeline::new().poll(&pause(Cluster::healthy(3, 1), "m1"), 2);
    assert_eq!(checked.firing(), ["commands_refused"]);
    assert_eq!(checked.finding("commands_refused").situation, "writes_are_paused");
}

#[test]
fn finding_stays_open_while_its_node_is_silent_until_it_has_failed() {
    let broken = Cluster::healthy(3, 1).link("r1", Link::Down { seconds: 9 });
    let mut timeline = Timeline::new();
    timeline.poll(&broken, 2).finding("replica_link_down");

    let silent = broken.hang("r1");
    let checked = timeline.poll(&silent, 3);
    assert!(checked.finding("replica_link_down").summary().ends_with(":6379. It has not replied since."));

    assert!(timeline.poll(&silent.seen_by_all("r1", FailureFlag::Fail), 1).is_clear("replica_link_down"));
}

#[test]
fn primary_that_returns_and_takes_its_slots_back_is_a_second_failover() {
    let healthy = Cluster::healthy(3, 1);
    let mut timeline = Timeline::new();
    timeline.poll(&healthy, 1);

    timeline.poll(&healthy.clone().kill("m1").promote("r1"), 1);
    let checked = timeline.poll(&healthy.promote("r1").promote("m1"), 1);

    assert_eq!(evidence(checked.finding("failover_happened"), "failovers"), "2");
}

#[test]
fn old_primary_that_replies_as_a_replica_does_not_serve() {
    let healthy = Cluster::healthy(3, 1);
    let mut timeline = Timeline::new();
    timeline.poll(&healthy, 1);
    let demoted = healthy.clone().unassign(0..=5460).everywhere("m1", |row| row.primary = Some("r1".into()));
    timeline.poll(&demoted, 2);

    let checked = timeline.poll(&healthy.promote("r1"), 1);

    assert_eq!(evidence(checked.finding("failover_happened"), "uncovered"), "15 s");
}

#[test]
fn nodes_that_do_not_know_each_other_yet_are_not_forgotten() {
    let mut empty = Cluster::healthy(3, 0);
    let mut timeline = Timeline::new();
    for name in empty.names() {
        empty = empty.info(&name, "db0", "keys=0,expires=0,avg_ttl=0");
    }

    timeline.poll(&empty.clone().unassign(0..=16383), 1);
    let meeting = empty.forget("m2", "m1").forget("m3", "m1");

    assert_eq!(timeline.poll(&meeting, 2).unknown("slots_uncovered"), "the cluster is being created");
    assert_eq!(timeline.poll(&meeting, 6).finding("slots_uncovered").situation, "owner_was_forgotten");
}

#[test]
fn wait_after_a_lost_majority_is_not_blamed_on_the_clock() {
    let healthy = Cluster::healthy(3, 1);
    let mut timeline = Timeline::new();
    timeline.poll(&healthy.clone().split(&["m1"]), 4);

    let waiting = healthy.cluster_info("m1", "cluster_state", "fail");
    assert_eq!(timeline.poll(&waiting, 1).finding("commands_refused").situation, "primaries_are_cut_off");
    assert_eq!(timeline.poll(&waiting, 1).finding("commands_refused").situation, "primaries_wait");
}

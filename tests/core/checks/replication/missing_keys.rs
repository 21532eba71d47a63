//! Replicas that follow their primary, and lack most of its keys.

use rce_analysis::maintenance::ok_to_stop::{Answer, StopSimulation};
use rce_analysis::maintenance::restart_plan::plan_restart;
use rce_operations::topology::promote::{self, Request};
use rce_operations::topology::resync;

use super::stream::LAG;
use crate::checks::polls::healthy;
use crate::checks::timeline::{Timeline, failed, with_keys};
use common::scenario::{analyze, evidence};
use common::simulated_cluster::{Cluster, Link};

const OFFSET: u64 = 5_000_000;

/// The replica has 359 of 30,721 keys, at the offset of its primary.
fn with_emptied(cluster: Cluster, replica: &str) -> Cluster {
    let cluster = with_keys(cluster, &["m1"], 30_721).offset("m1", OFFSET);
    with_keys(cluster, &[replica], 359).offset(replica, OFFSET)
}

fn with_one_of_two_emptied() -> Cluster {
    let cluster = with_keys(Cluster::healthy(3, 2), &["r1_2"], 30_721).offset("r1_2", OFFSET);
    with_emptied(cluster, "r1_1")
}

#[test]
fn replica_with_far_fewer_keys_has_one_alert_and_is_no_candidate() {
    let checked = Timeline::new().poll(&with_emptied(healthy(), "r1"), 64);

    let summary = &checked.finding(LAG).summary();
    assert!(summary.starts_with("Replica 10.0.0.4:6379 has only 359 of "), "{summary}");
    assert_eq!(checked.finding("failover_not_ready").situation, "replica_lacks_keys");
    assert_eq!(checked.is_due(LAG), Some(true));
    assert_ne!(checked.is_due("failover_not_ready"), Some(true));
}

#[test]
fn replica_with_far_fewer_keys_gets_a_resync_and_no_handover() {
    let cluster = with_emptied(healthy(), "r1");
    let checked = analyze(&cluster);
    let view = &checked.0.view;
    let shard = ["m1", "r1"].map(|name| view.index_of(cluster.id(name)).unwrap());

    assert_eq!(StopSimulation::new(&checked.0).stop(&shard[..1]).handovers, []);
    assert_eq!(plan_restart(&checked.0, &shard).verdict(), Answer::No);
    assert!(promote::decide(view, cluster.id("r1"), &Request::PLAIN).is_ok_and(|it| it.risks.len() == 1));
    assert!(resync::decide(view, cluster.id("r1")).is_ok_and(|plan| plan.risks.is_empty()));
}

#[test]
fn replica_with_far_fewer_keys_is_reported_next_to_a_complete_one() {
    let cluster = with_one_of_two_emptied();
    let checked = analyze(&cluster);
    assert_eq!(checked.finding(LAG).situation, "replica_lacks_keys");
    assert!(checked.is_clear("failover_not_ready"));

    let primary = checked.0.view.index_of(cluster.id("m1")).unwrap();
    let answer = StopSimulation::new(&checked.0).stop(&[primary]);
    assert_eq!(*answer.handovers[0].to, *cluster.address("r1_2").to_string());
}

#[test]
fn complete_replica_replaces_a_failed_primary() {
    let cluster = with_one_of_two_emptied();
    let down = failed(cluster.clone(), "m1");
    let down = down.link("r1_1", Link::Down { seconds: 3 }).link("r1_2", Link::Down { seconds: 4 });

    let mut timeline = Timeline::new();
    timeline.poll(&cluster, 2);

    let checked = timeline.poll(&down.clone().offset("r1_1", OFFSET + 14), 2);

    let offered = evidence(checked.finding("slots_uncovered"), "replicas_with_keys");
    assert_eq!(offered, cluster.address("r1_2").to_string());

    let without_history = analyze(&down);
    for (name, risks) in [("r1_1", 1), ("r1_2", 0)] {
        let decision = promote::decide(&without_history.0.view, cluster.id(name), &Request::PLAIN);
        assert!(decision.is_ok_and(|plan| plan.risks.len() == risks), "{name}");
    }
}

#[test]
fn expiry_eviction_and_syncs_are_no_missing_keys() {
    let fewer = with_emptied(healthy(), "r1");
    let evicting = fewer.clone().info("m1", "maxmemory", "0").info("r1", "maxmemory", "900000000");

    for (what, cluster) in [
        ("a bulk load is on its way", fewer.clone().offset("m1", OFFSET + 400_000)),
        ("keys have expired between the two replies", fewer.clone().offset("r1", OFFSET + 700_000)),
        ("the replica evicts by itself", evicting.info("r1", "evicted_keys", "30000")),
        ("a full sync", fewer.clone().link("r1", Link::Syncing)),
        ("few keys", with_keys(with_keys(fewer.clone(), &["m1"], 90), &["r1"], 2)),
    ] {
        let checked = analyze(&cluster);
        assert!(checked.findings(LAG).is_empty(), "{what}");
        let blocked = checked.findings("failover_not_ready");
        assert!(blocked.iter().all(|finding| finding.situation == "link_is_down"), "{what}");
    }
}

#[test]
fn flush_between_the_replies_of_one_poll_is_no_finding() {
    let mut timeline = Timeline::new();
    timeline.poll(&healthy(), 4);

    let checked = timeline.poll(&with_emptied(healthy(), "r1").offset("r1", OFFSET + 18), 1);
    assert!(checked.findings(LAG).is_empty());
    assert!(checked.findings("failover_not_ready").is_empty());
}

#[test]
fn resync_waits_while_the_primary_cannot_give_a_full_sync() {
    let emptied = with_emptied(healthy(), "r1");
    let held = emptied.clone().setting("m1", "repl-diskless-sync-delay", "861000005");
    let down = emptied.cluster_info("m1", "cluster_state", "fail");

    for cluster in [held, down] {
        analyze(&cluster).assert_steps(LAG, &["Read the alerts again"]);
    }
}

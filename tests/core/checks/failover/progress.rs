//! Failovers that have happened, are stalled or cannot begin.

use std::time::Duration;

use rce_cluster::model::cluster_nodes::FailureFlag;

use crate::checks::check_groups::{assert_fires_only, assert_firing};
use crate::checks::polls::{healthy, label, later};
use common::scenario::{Analyzer, analyze, analyze_second, commands, evidence};
use common::simulated_cluster::{Cluster, Link};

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
    assert!(finding.summary().contains(&label(&dead, "r1")), "{}", finding.summary());

    // If the cause is visible, the finding appears at once.
    let barred = dead.clone().everywhere("r1", |row| row.nofailover = true);
    let checked = analyze(&barred);
    let finding = checked.finding("failover_stalled");
    assert!(finding.summary().ends_with("cluster-replica-no-failover is set."), "{}", finding.summary());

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
fn failover_not_ready() {
    let down = healthy().link("r1", Link::Down { seconds: 30 });
    let checked = assert_fires_only(&down, &["failover_not_ready"]);

    let finding = checked.finding("failover_not_ready");
    assert_eq!(
        finding.summary(),
        format!(
            "No failover candidate for {}, the primary of 5461 slots. {} cannot take over: its link is down for 30 s.",
            label(&down, "m1"),
            label(&down, "r1")
        )
    );

    let barred = healthy().everywhere("r1", |row| row.nofailover = true);
    assert_fires_only(&barred, &["failover_not_ready"]);
    assert_fires_only(&healthy().loading("r1"), &["failover_not_ready"]);

    // The check does not fire if the link is down because the primary is dead, or if one of two replicas is ready.
    assert_fires_only(&down.clone().kill("m1"), &["slots_uncovered", "node_unreachable"]);
    assert_fires_only(&Cluster::healthy(3, 2).link("r1_1", Link::Down { seconds: 30 }), &[]);

    // Without replicas, or with dead ones, other checks fire.
    assert_fires_only(&Cluster::healthy(3, 0), &[]);
    assert_fires_only(&healthy().kill("r1").seen_by_all("r1", FailureFlag::Fail), &["node_failed"]);

    // The result is unknown if all replicas are unreachable.
    let blind = healthy().hide("r1").hide("r2").hide("r3");
    let checked = assert_fires_only(&blind, &["node_unreachable"]);
    assert!(checked.unknown("failover_not_ready").ends_with("does not reply"));
}

#[test]
fn too_few_primaries() {
    let checked = assert_fires_only(&Cluster::healthy(2, 1), &["too_few_primaries"]);
    let finding = checked.finding("too_few_primaries");
    assert_eq!(
        finding.summary(),
        "The cluster has 2 voting primaries, fewer than 3. A failover needs 2 votes, so no primary may fail."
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

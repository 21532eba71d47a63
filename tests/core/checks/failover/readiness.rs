//! Shards that lack replicas.

use rce_analysis::poll_result::AnalysisSettings;
use rce_cluster::model::check_limits::Expect;
use rce_cluster::model::cluster_nodes::FailureFlag;
use rce_cluster::model::finding::EvidenceValue;
use rce_operations::topology::set;

use crate::checks::check_groups::NODE_CHECKS;
use crate::checks::polls::{find_evidence, healthy, map, poll_all_with, poll_once, setup};
use common::scenario::{Analyzer, analyze};
use common::simulated_cluster::Cluster;

#[test]
fn missing_replicas_are_reported() {
    let killed = healthy().kill("r1").seen_by_all("r1", FailureFlag::Fail);

    let checked = poll_once(&killed);

    assert_eq!(checked.firing_of(&NODE_CHECKS), ["replicas_missing"]);
    let finding = checked.finding("replicas_missing");
    assert_eq!(
        finding.summary(),
        "0 replicas connected to primary 10.0.0.1:6379, expected at least 1. 10.0.0.4:6379 is failed."
    );
    assert_eq!(*find_evidence(finding, "connected"), EvidenceValue::Count(0));
    assert_eq!(
        *find_evidence(finding, "missing"),
        map([("10.0.0.4:6379", EvidenceValue::from("is failed"))])
    );

    let more =
        AnalysisSettings { expect: Expect { replicas_per_primary: Some(2), ..Expect::default() }, ..setup() };
    let findings = poll_all_with(&more, &[healthy()], &|_, _| ());
    assert_eq!(findings.check_state("replicas_missing").findings().len(), 3);

    let none =
        AnalysisSettings { expect: Expect { replicas_per_primary: Some(1), ..Expect::default() }, ..setup() };
    let findings = poll_all_with(&none, &[Cluster::healthy(3, 0)], &|_, _| ());
    assert_eq!(findings.check_state("replicas_missing").findings().len(), 3, "expected, but there are none");

    assert!(poll_once(&Cluster::healthy(3, 0)).is_clear("replicas_missing"), "no replicas by design");
    assert!(poll_once(&healthy().hide("r1")).is_clear("replicas_missing"), "its peers still see it");
    assert!(poll_once(&healthy().join("m4")).is_clear("replicas_missing"), "it has no slots yet");

    let two = Cluster::healthy(3, 2).kill("r1_1").seen_by_all("r1_1", FailureFlag::Fail);
    assert!(poll_once(&two).is_clear("replicas_missing"), "the other replica is connected");

    assert!(poll_once(&healthy().kill("m1").kill("m2")).unknown("replicas_missing").contains("only 1 of 3"));
}

#[test]
fn old_entry_of_a_replica_does_not_mean_that_replicas_are_wanted() {
    let without = Cluster::healthy(3, 0).join_replica("old", "m1").noaddr("old");
    let without = without.everywhere("old", |row| row.health = FailureFlag::Fail);
    assert!(analyze(&without).is_clear("replicas_missing"));

    let all_lost = healthy().noaddr("r1").noaddr("r2").noaddr("r3");
    assert_eq!(analyze(&all_lost).findings("replicas_missing").len(), 3, "every primary had a replica");

    let one_lost = healthy().noaddr("r1");
    assert_eq!(analyze(&one_lost).findings("replicas_missing").len(), 1, "the others have one");
}

#[test]
fn replica_that_does_not_reply_is_not_blamed_on_a_firewall() {
    let suspected = healthy().hang("r1").seen_from("m2", "r1", FailureFlag::Pfail);
    assert_eq!(poll_once(&suspected).finding("failover_not_ready").situation, "replica_does_not_reply");
}

#[test]
fn configured_ratio_decides_whether_a_full_node_evicts_enough() {
    let fields = [
        ("used_memory", "100000000"),
        ("maxmemory", "100000000"),
        ("maxmemory_policy", "allkeys-lru"),
        ("db0", "keys=1000,expires=100,avg_ttl=9000"),
    ];
    let mut full = healthy();
    for (field, value) in fields {
        full = full.info("m1", field, value);
    }

    for (ratio, is_risky) in [(0.8, true), (0.95, false)] {
        let mut analyzer = Analyzer::new();
        analyzer.setup.limits.memory_used_ratio = ratio;

        let decision =
            set::decide(&analyzer.poll(&full).0.view, "maxmemory-policy", "volatile-lru", &[full.id("m1")]);

        assert_eq!(format!("{decision:?}").contains("refuse writes"), is_risky, "{decision:?}");
    }
}

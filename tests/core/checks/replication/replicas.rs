//! Replicas that follow no owner of slots, or that lag.

use std::sync::Arc;
use std::time::Duration;

use rce_cluster::model::cluster_nodes::FailureFlag;

use crate::checks::check_groups::{assert_fires_only, assert_firing};
use crate::checks::polls::healthy;
use common::scenario::{Analyzer, analyze, evidence};
use common::simulated_cluster::Link;

#[test]
fn replica_orphaned() {
    let mut gone = healthy().join("x1").told("r1", "r1", |row| row.primary = Some("x1".to_owned()));
    for name in gone.names() {
        if name != "x1" {
            gone = gone.forget(&name, "x1");
        }
    }
    let gone = gone.hide("x1");

    let checked = analyze(&gone);

    let finding = checked.finding("replica_orphaned");
    assert_eq!(evidence(finding, "fate"), "the cluster does not know any more");

    // Only the other nodes flag the primary: it is on the same side of a partition as its replica.
    let apart = healthy().split(&["m1", "r1"]);
    assert!(analyze(&apart).findings("replica_orphaned").is_empty());

    let dead =
        healthy().kill("m1").seen_by_all("m1", FailureFlag::Fail).link("r1", Link::Down { seconds: 20 });
    assert_eq!(evidence(analyze(&dead).finding("replica_orphaned"), "fate"), "is flagged as FAIL");

    // The primary belongs to another cluster.
    let mut analyzer = Analyzer::new();
    analyzer.others = vec![(Arc::from("other"), Arc::new([gone.id("x1")].into()))];
    let checked = analyzer.poll(&gone);
    assert_eq!(evidence(checked.finding("replica_orphaned"), "fate"), "is a node of cluster other");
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
    for at in 1..4 {
        analyzer.poll(&quick(at));
    }

    assert_firing(&analyzer.poll(&quick(4)), &[]);
}

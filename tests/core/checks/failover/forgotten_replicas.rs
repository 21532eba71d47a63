//! Clusters whose last replicas have left.

use crate::checks::polls::healthy;
use crate::checks::timeline::{Timeline, failed};
use common::simulated_cluster::Cluster;

const CODE: &str = "replicas_missing";
const REPLICAS: [&str; 3] = ["r1", "r2", "r3"];

fn fail_all(mut cluster: Cluster, names: &[&str]) -> Cluster {
    for name in names {
        cluster = failed(cluster, name);
    }
    cluster
}

/// Removes nodes from all node tables, and stops them.
fn remove(cluster: Cluster, names: &[&str]) -> Cluster {
    let mut cluster = cluster.strangers(names);
    for name in names {
        cluster = cluster.kill(name);
    }
    cluster
}

/// Polls a healthy cluster, and then one in which all replicas have failed.
fn watch_failure() -> (Timeline, Cluster) {
    let down = fail_all(healthy(), &REPLICAS);
    let mut timeline = Timeline::new();
    timeline.poll(&healthy(), 2);
    timeline.poll(&down, 2);
    (timeline, down)
}

#[test]
fn replicas_that_failed_are_missing_after_they_were_forgotten() {
    let (mut timeline, down) = watch_failure();
    let forgotten = remove(down, &REPLICAS);

    timeline.poll(&forgotten, 2);
    timeline.restart(30);
    let checked = timeline.poll(&forgotten, 2);

    let findings = checked.findings(CODE);
    assert_eq!(findings.len(), 3);
    assert_eq!(
        findings[0].summary(),
        "0 replicas connected to primary 10.0.0.1:6379, expected at least 1. The other nodes of its shard have failed, and \
         were removed from the cluster."
    );
    assert_eq!(findings[0].situation, "replicas_were_forgotten");
}

#[test]
fn forgotten_replicas_are_not_missing_once_none_are_expected() {
    let (mut timeline, down) = watch_failure();

    timeline.analyzer.setup.expect.replicas_per_primary = Some(0);

    assert!(timeline.poll(&remove(down, &REPLICAS), 2).is_clear(CODE));
}

#[test]
fn new_replicas_take_the_place_of_forgotten_ones_and_may_be_removed() {
    let (mut timeline, down) = watch_failure();
    let forgotten = remove(down, &REPLICAS);
    timeline.poll(&forgotten, 2);

    let joined = forgotten.join_replica("n1", "m1").join_replica("n2", "m2").join_replica("n3", "m3");

    assert!(timeline.poll(&joined, 2).is_clear(CODE));
    assert!(timeline.poll(&remove(joined, &["n1", "n2", "n3"]), 2).is_clear(CODE));
}

#[test]
fn only_shards_whose_replica_had_failed_miss_it() {
    for down in [&[][..], &["r2"]] {
        let before = fail_all(healthy(), down);
        let mut timeline = Timeline::new();
        timeline.poll(&before, 2);

        let checked = timeline.poll(&remove(before, &REPLICAS), 2);

        assert_eq!(checked.findings(CODE).len(), down.len());
    }
}

#[test]
fn promoted_replica_misses_a_replica_after_its_failed_primary_was_forgotten() {
    let before = Cluster::healthy(3, 0).join_replica("r1", "m1");
    let down = failed(before.clone(), "m1");
    let promoted = down.clone().promote("r1");
    let mut timeline = Timeline::new();
    for cluster in [&before, &down, &promoted] {
        timeline.poll(cluster, 2);
    }

    let checked = timeline.poll(&remove(promoted, &["m1"]), 2);

    assert_eq!(*checked.finding(CODE).subject.nodes[0], *before.address("r1").to_string());
}

#[test]
fn removal_of_an_old_entry_without_an_address_leaves_no_replica_missing() {
    let with_entry = failed(Cluster::healthy(3, 0).join_replica("old", "m1").noaddr("old"), "old");
    let mut timeline = Timeline::new();
    timeline.poll(&with_entry, 2);

    assert!(timeline.poll(&remove(with_entry, &["old"]), 2).is_clear(CODE));
}

//! Replicas that keep the keys of slots which their primary has lost, as they do before Redis 7.2.

use rce_cluster::model::node_snapshot::{KeyCount, NodeSnapshot};
use rce_cluster::model::slots::SlotSet;

use crate::checks::polls::{PollSequence, healthy};
use crate::checks::timeline::with_keys;
use common::scenario::{CheckedPoll, evidence};
use common::simulated_cluster::Cluster;

const CODE: &str = "orphaned_keys";

/// The slot 6000 belongs to `m2`, which has restored `keys` keys with `RESTORE`. `r1` has 1000 keys more than its primary.
fn restored(keys: u64) -> Cluster {
    let calls = format!("calls={keys},usec=9,rejected_calls=0,failed_calls=0");
    let cluster = healthy().info("m1", "redis_version", "7.0.15").info("m2", "cmdstat_restore", &calls);
    with_keys(with_keys(cluster, &["m1"], 200), &["r1"], 1200)
}

/// Polls with counts of the keys that the replica and the owner have in the slot.
fn count(polls: &mut PollSequence, cluster: &Cluster, kept: u64, served: u64) -> CheckedPoll {
    polls.poll_with(cluster, move |name: &str, snapshot: &mut NodeSnapshot| {
        let keys_by_slot = match name {
            "r1" => vec![(0, 200), (6000, kept)],
            "m2" => vec![(6000, served)],
            _ => return,
        };

        let total_keys = keys_by_slot.iter().map(|(_, keys)| keys).sum();
        snapshot.full_key_count = Ok(KeyCount { total_keys, slots: SlotSet::all(), keys_by_slot });
    })
}

#[test]
fn lost_keys_on_a_replica_are_reported_until_it_no_longer_has_them() {
    let mut polls = PollSequence::default();
    let cluster = restored(800);
    assert!(polls.poll(&cluster).0.history.nodes_to_count.contains(&cluster.id("r1")));

    count(&mut polls, &cluster, 1000, 800);
    let checked = count(&mut polls, &cluster, 1000, 800);

    let finding = checked.finding(CODE);
    assert_eq!(finding.situation, "replica_keeps_lost_keys");
    assert_eq!(evidence(finding, "keys"), "1000");
    assert_eq!(evidence(finding, "found_in"), "6000");
    let move_orphans = "redis-cluster-exporter repair move-orphans 10.0.0.4:6379";
    assert_eq!(
        checked.shown_commands(CODE),
        [
            "redis-cluster-exporter repair save 10.0.0.4:6379",
            "redis-cluster-exporter repair promote 10.0.0.4:6379",
            move_orphans
        ]
    );

    let promoted = cluster.promote("r1");
    assert_eq!(polls.poll(&promoted).shown_commands(CODE)[1..], [move_orphans]);
    assert!(count(&mut polls, &with_keys(promoted, &["r1"], 200), 0, 1000).is_clear(CODE));
}

#[test]
fn lost_keys_on_a_replica_are_reported_until_they_are_served() {
    let mut polls = PollSequence::default();
    count(&mut polls, &restored(800), 1000, 800).finding(CODE);

    // Clients have created other keys in the slot.
    count(&mut polls, &restored(800), 1000, 1050).finding(CODE);

    // They have also written some of the lost keys again, which a restore leaves out.
    assert!(count(&mut polls, &restored(990), 1000, 1240).is_clear(CODE));
    assert!(count(&mut polls, &restored(990), 1000, 300).is_clear(CODE), "clients delete keys");

    assert!(count(&mut PollSequence::default(), &restored(1000), 1000, 1000).is_clear(CODE));
}

#[test]
fn replica_that_lags_behind_deletions_is_not_counted() {
    let cluster = restored(0).offset("m1", 1_030_000);

    let checked = PollSequence::default().poll(&cluster);

    assert!(!checked.0.history.nodes_to_count.contains(&cluster.id("r1")));
}

#[test]
fn surplus_keys_of_a_replica_are_no_lost_keys_if_its_primary_replicates_their_deletion() {
    for (field, version) in [("redis_version", "7.2.6"), ("valkey_version", "9.1.2")] {
        let mut polls = PollSequence::default();
        let cluster = restored(0).info("m1", field, version);

        let checked = polls.poll(&cluster);

        assert!(!checked.0.history.nodes_to_count.contains(&cluster.id("r1")), "{version}");
    }
}

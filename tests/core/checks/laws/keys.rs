//! Keys are reported as lost exactly if they do not survive a restart, a failover or a slot migration.

use std::collections::BTreeSet;

use proptest::prelude::*;
use rce_cluster::commands::CommandId;
use rce_cluster::model::cluster_nodes::{FailureFlag, NodeId};
use rce_cluster::model::node_snapshot::KeyCount;

use super::Timeline;
use common::scenario::{CheckedPoll, evidence};
use common::simulated_cluster::{Cluster, Server};

/// The only slots with keys: two of each shard at the start.
const SLOTS: [u16; 6] = [0, 1, 6000, 6001, 12000, 12001];

/// A cluster with keys, whose nodes are counted when the history asks for it.
struct Dataset {
    timeline: Timeline,
    cluster: Cluster,
    keys: [u64; 6],
    to_count: BTreeSet<NodeId>,
}

/// Changes to the slot with an index in [`SLOTS`], or to its owner.
#[derive(Clone, Copy, Debug)]
enum Change {
    Restart,
    Failover,
    Move,
    Delete,
    Write,
    FlushAll,
}

impl Dataset {
    fn new(keys: [u64; 6]) -> Self {
        let mut this = Self {
            timeline: Timeline::new(),
            cluster: Cluster::healthy(3, 1),
            keys,
            to_count: BTreeSet::new(),
        };
        this.count_all();
        this
    }

    fn count_all(&mut self) {
        self.to_count = self.cluster.names().iter().map(|name| self.cluster.id(name)).collect();
        self.poll();
    }

    fn owner(&self, slot: u16) -> String {
        self.cluster
            .names()
            .into_iter()
            .find(|name| self.cluster.seen(name, name).slots.contains(slot))
            .unwrap()
    }

    fn count(&self, name: &str) -> KeyCount {
        let row = self.cluster.seen(name, name);
        let slots = self.cluster.seen(name, row.primary.as_deref().unwrap_or(name)).slots.clone();
        let keys_by_slot: Vec<_> =
            SLOTS.into_iter().zip(self.keys).filter(|(slot, _)| slots.contains(*slot)).collect();
        KeyCount { total_keys: keys_by_slot.iter().map(|(_, keys)| keys).sum(), slots, keys_by_slot }
    }

    fn poll(&mut self) -> CheckedPoll {
        let mut cluster = self.timeline.advance(&self.cluster);
        for name in cluster.names() {
            let keyspace = format!("keys={},expires=0,avg_ttl=0", self.count(&name).total_keys);
            cluster = cluster.info(&name, "db0", &keyspace);
        }

        let mut replies = cluster.replies();
        for (name, replies) in cluster.names().iter().zip(&mut replies) {
            if self.to_count.contains(&cluster.id(name)) {
                replies.full_key_count = Ok(self.count(name));
            }
        }

        let checked = self.timeline.analyzer.replies(&replies);
        self.to_count.clone_from(&checked.0.history.nodes_to_count);
        checked
    }

    fn settle(&mut self) -> CheckedPoll {
        self.poll();
        self.poll();
        self.poll()
    }

    fn apply(&mut self, change: Change, index: usize) {
        let slot = SLOTS[index];
        let cluster = self.cluster.clone();
        let owner = self.owner(slot);
        match change {
            Change::Restart => {
                self.cluster = cluster.info(&owner, "run_id", &self.timeline.seconds.to_string());
            }
            Change::Failover => {
                let other_role = if owner.starts_with('m') { 'r' } else { 'm' };
                let replica = format!("{other_role}{}", &owner[1..]);
                self.cluster = cluster.promote(&replica);
            }
            Change::Move => {
                let other =
                    [100, 7000].map(|slot| self.owner(slot)).into_iter().find(|name| *name != owner).unwrap();
                self.cluster = cluster.assign(&other, slot..=slot);
            }
            Change::Delete => self.keys[index] = 0,
            Change::Write => self.keys[index] += 3000,
            Change::FlushAll => self.keys = [0; 6],
        }
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(32))]

    #[test]
    fn nothing_is_lost_while_keys_follow_their_slots(
        keys in prop::array::uniform6(0..5000_u64),
        changes in prop::collection::vec((prop::sample::select(CHANGES), 0..6_usize), 1..12),
    ) {
        let mut dataset = Dataset::new(keys);
        for (change, index) in changes {
            dataset.apply(change, index);
            prop_assert_eq!(dataset.poll().findings("data_lost").to_vec(), []);
        }

        prop_assert!(dataset.settle().is_clear("data_lost"));
    }

    #[test]
    fn slot_that_moves_without_its_keys_is_a_loss_until_they_are_back(
        keys in prop::array::uniform6(100..5000_u64),
        earlier in prop::sample::select(&CHANGES[..3]),
        index in 0..6_usize,
    ) {
        let mut dataset = Dataset::new(keys);
        dataset.apply(earlier, index);
        dataset.settle();

        dataset.apply(Change::Move, index);
        dataset.apply(Change::Delete, index);
        let checked = dataset.settle();

        prop_assert!(checked.firing().contains(&"data_lost"));
        prop_assert_eq!(evidence(checked.finding("data_lost"), "keys_before"), keys[index].to_string());
        prop_assert_eq!(evidence(checked.finding("data_lost"), "slots"), SLOTS[index].to_string());

        // Neither the keys of other slots nor the next owner of the empty slot end the loss.
        dataset.apply(Change::Write, index ^ 1);
        dataset.apply(Change::Write, (index + 2) % 6);
        dataset.apply(Change::Write, (index + 4) % 6);
        prop_assert!(!dataset.settle().is_clear("data_lost"));

        dataset.apply(Change::Move, index);
        prop_assert!(!dataset.settle().is_clear("data_lost"));

        dataset.keys[index] = keys[index];
        prop_assert!(dataset.settle().is_clear("data_lost"));
    }

    #[test]
    fn restart_is_a_loss_with_fewer_than_half_and_a_hundred_fewer(before in 0..600_u64, after in 0..300_u64) {
        let mut dataset = Dataset::new([before, 0, 0, 0, 0, 0]);
        dataset.apply(Change::Restart, 0);
        dataset.keys[0] = after;

        let is_harmless = after * 2 >= before || before < after + 100;
        prop_assert_eq!(dataset.poll().is_clear("data_lost"), is_harmless);
    }
}

const CHANGES: &[Change] =
    &[Change::Restart, Change::Failover, Change::Move, Change::Delete, Change::Write, Change::FlushAll];

#[test]
fn flush_in_the_same_poll_as_a_handover_or_a_move_is_no_loss() {
    for change in [Change::Failover, Change::Move] {
        let mut dataset = Dataset::new([1000; 6]);
        dataset.apply(change, 0);
        dataset.apply(Change::FlushAll, 0);

        assert!(dataset.settle().is_clear("data_lost"), "{change:?}");
    }
}

#[test]
fn keys_that_arrived_and_were_deleted_are_no_loss_whatever_follows() {
    let next = [(Change::Write, 0), (Change::Failover, 5), (Change::Move, 5)];
    for (removal, next) in itertools::iproduct!([Change::FlushAll, Change::Delete], next) {
        let mut dataset = Dataset::new([0, 0, 0, 0, 0, 1000]);
        for (change, index) in [(Change::Move, 5), (removal, 5), next] {
            dataset.apply(change, index);
            dataset.poll();
        }

        assert!(dataset.settle().is_clear("data_lost"), "{removal:?}, {next:?}");
    }
}

#[test]
fn slot_that_was_emptied_before_its_move_is_no_loss_while_its_old_owner_restarts() {
    let mut dataset = Dataset::new([0, 0, 0, 0, 2840, 160]);
    for (change, index) in [(Change::Write, 5), (Change::Delete, 4), (Change::Move, 4), (Change::Restart, 5)]
    {
        dataset.apply(change, index);
        dataset.poll();
    }

    assert!(dataset.settle().is_clear("data_lost"));
}

fn fail_first_primary(cluster: Cluster) -> Cluster {
    cluster.hang("m1").seen_by_all("m1", FailureFlag::Fail)
}

/// The first primary fails in the state `before`, and stays down until so many minutes have passed.
/// Then its slot 0 goes to the second, and it has `keys` keys there.
fn move_after_failure(before: Cluster, down_minutes: u64, is_back: bool, keys: u64) -> CheckedPoll {
    let mut dataset = Dataset::new([1000; 6]);
    let moved = dataset.cluster.clone().assign("m2", 0..=0);
    dataset.cluster = fail_first_primary(before);
    dataset.settle();

    while dataset.timeline.seconds < down_minutes * 60 {
        dataset.poll();
    }

    dataset.cluster = if is_back { moved } else { fail_first_primary(moved) };
    dataset.keys[0] = keys;
    dataset.settle()
}

#[test]
fn keys_that_a_migration_took_from_a_failed_owner_are_lost_only_if_they_did_not_arrive() {
    let healthy = || Cluster::healthy(3, 1);
    let without_log = healthy()
        .server(Server::Redis84)
        .refuse("m2", CommandId::MigrationStatus, "NOPERM User mon has no permissions")
        .cluster_info("m2", "cluster_slot_migration_active_tasks", "1");
    let migrations = [
        ("SETSLOT", healthy().open_slot(0, "m1", "m2")),
        ("atomic", healthy().server(Server::Valkey9).atomic("m1", "m2", 0..=0, "replicating")),
        ("atomic without its log", without_log),
    ];

    for ((name, before), is_back, keys) in itertools::iproduct!(migrations, [true, false], [1000, 0]) {
        let is_lost = move_after_failure(before, 0, is_back, keys).firing().contains(&"data_lost");
        assert_eq!(is_lost, keys == 0, "{name}, old owner is back: {is_back}, {keys} keys");
    }
}

#[test]
fn failed_owner_that_is_back_may_have_handed_over_its_keys() {
    assert!(move_after_failure(Cluster::healthy(3, 1), 0, true, 1000).is_clear("data_lost"));
    assert!(move_after_failure(Cluster::healthy(3, 1), 0, true, 0).firing().contains(&"data_lost"));
}

#[test]
fn owner_that_only_the_exporter_still_misses_may_have_handed_over_its_keys() {
    for keys in [1000, 0] {
        let mut dataset = Dataset::new([1000; 6]);
        let unreachable = dataset.cluster.clone().hang("m1");
        for cluster in [fail_first_primary(unreachable.clone()), unreachable] {
            dataset.cluster = cluster;
            dataset.settle();
        }

        dataset.apply(Change::Move, 0);
        dataset.keys[0] = keys;

        assert_eq!(dataset.settle().firing().contains(&"data_lost"), keys == 0, "{keys} keys");
    }
}

#[test]
fn keys_of_an_owner_that_was_down_for_long_are_still_counted_after_a_migration() {
    for keys in [1000, 0] {
        let checked = move_after_failure(Cluster::healthy(3, 1).open_slot(0, "m1", "m2"), 20, false, keys);
        assert_eq!(checked.firing().contains(&"data_lost"), keys == 0, "{keys} keys");
    }
}

#[test]
fn slot_that_returns_without_its_keys_names_no_other_owner() {
    let mut dataset = Dataset::new([1000; 6]);
    dataset.apply(Change::Move, 0);
    dataset.apply(Change::Delete, 0);

    let old = dataset.cluster.address("m1");
    let new = dataset.cluster.address("m2");
    let summary = dataset.settle().finding("data_lost").summary();
    assert!(summary.contains(&format!("left {old} without their keys. They went to {new}.")), "{summary}");

    dataset.apply(Change::Move, 0);
    let summary = dataset.settle().finding("data_lost").summary();
    assert!(summary.contains(&format!("left {old} without their keys. There were")), "{summary}");
}

#[test]
fn keys_that_were_written_after_the_first_count_are_missed_too() {
    let mut dataset = Dataset::new([0; 6]);
    dataset.apply(Change::Write, 0);
    dataset.settle();

    dataset.apply(Change::Move, 0);
    dataset.apply(Change::Delete, 0);

    assert_eq!(evidence(dataset.settle().finding("data_lost"), "keys_before"), "3000");
}

#[test]
fn node_that_was_filled_during_a_count_is_counted_again() {
    let mut dataset = Dataset::new([10; 6]);
    let cluster =
        dataset.timeline.advance(&dataset.cluster).info("m1", "db0", "keys=500,expires=0,avg_ttl=0");
    let mut replies = cluster.replies();
    replies[0].full_key_count = Ok(dataset.count("m1"));

    let checked = dataset.timeline.analyzer.replies(&replies);

    assert!(checked.0.history.nodes_to_count.contains(&cluster.id("m1")));
}

#[test]
fn slot_that_arrives_with_its_keys_does_not_restore_those_of_a_restart() {
    let mut dataset = Dataset::new([1000, 0, 5000, 0, 0, 0]);
    dataset.apply(Change::Restart, 0);
    dataset.keys[0] = 0;
    assert!(!dataset.settle().is_clear("data_lost"));

    dataset.apply(Change::Move, 2);
    assert_eq!(dataset.owner(SLOTS[2]), "m1");
    assert!(!dataset.settle().is_clear("data_lost"));

    dataset.keys[0] = 1000;
    assert!(dataset.settle().is_clear("data_lost"));
}

#[test]
fn owner_that_returns_with_a_new_id_and_gets_its_empty_slots_later_has_lost_nothing() {
    let mut dataset = Dataset::new([1000; 6]);
    dataset.cluster = fail_first_primary(dataset.cluster.clone());
    dataset.settle();

    let newcomer = dataset.cluster.clone().join("new");
    for slots in [0..=1, 0..=5460] {
        dataset.cluster = newcomer.clone().assign("new", slots);
        assert!(!dataset.settle().firing().contains(&"data_lost"));
    }
}

//! Carries out random plans on a model of the cluster: they must reach what they promise and obey the memory rule.

use std::sync::Arc;

use proptest::prelude::*;
use proptest::test_runner::FileFailurePersistence;

use super::choose::plan_batches;
use super::*;
use rce_cluster::model::check_limits::Limits;

/// Number of slots of the model; few, so that a test is short.
const SLOTS: u16 = 300;

fn node(number: usize, slots: BTreeMap<u16, Load>, memory: FreeMemory) -> NodeLoad {
    let id = NodeId::parse(format!("{number:040x}").as_bytes()).unwrap();
    NodeLoad { id, label: Arc::from(format!("node{number}")), slots, memory }
}

fn load(keys: f64, bytes: f64) -> Load {
    Load { slots: 1.0, bytes, keys, commands_per_second: keys / 2.0 }
}

/// Clusters of 2 to 8 primaries, of which the last may be empty. A few slots are much heavier than the others.
fn cluster() -> impl Strategy<Value = Vec<NodeLoad>> {
    let keys = prop_oneof![20 => 1.0..100.0, 1 => 500.0..5000.0];
    let key_size = 10.0..1000.0;
    let slot = (any::<prop::sample::Index>(), keys, key_size);
    let slots = prop::collection::vec(slot, usize::from(SLOTS));

    let memory = prop_oneof![
        4 => (1e4..1e8, 0.0..1.0).prop_map(|(free, below)| FreeMemory::Bytes { free, below_limit: free * below }),
        1 => Just(FreeMemory::Evicts),
    ];
    let shape = (slots, prop::collection::vec(memory, 2..9), any::<bool>());

    shape.prop_map(|(slots, memory, has_new_node)| {
        let owners = memory.len() - usize::from(has_new_node);
        let mut owned = vec![BTreeMap::new(); memory.len()];
        for (slot, (owner, keys, size)) in (0..).zip(slots) {
            owned[owner.index(owners)].insert(slot, load(keys, keys * size));
        }

        let nodes = owned.into_iter().zip(memory).enumerate();
        nodes.map(|(number, (slots, memory))| node(number, slots, memory)).collect()
    })
}

fn goal() -> impl Strategy<Value = Option<Measure>> {
    prop::option::weighted(0.7, prop::sample::select(&Measure::ALL[..]))
}

/// Carries out the moves, and checks each against the state of the cluster at that time.
fn carry_out(plan: &MovePlan, any_slots: bool, limits: &Limits) -> Vec<NodeLoad> {
    let mut nodes = plan.before.clone();

    for batch in &plan.batches {
        let before = nodes.clone();
        let mut received = vec![0.0; nodes.len()];
        for slot_move in batch {
            let source = &mut nodes[slot_move.source].slots;
            if !any_slots {
                let first = source.keys().take(slot_move.slots.len() as usize).copied();
                assert!(first.eq(slot_move.slots.iter()), "redis-cli would move other slots");
            }

            for slot in slot_move.slots.iter() {
                let load = nodes[slot_move.source].slots.remove(&slot).expect("the source owns the slot");
                received[slot_move.target] += load.bytes;
                nodes[slot_move.target].slots.insert(slot, load);
            }
        }

        for (index, received) in received.into_iter().enumerate() {
            if let FreeMemory::Bytes { free, below_limit } = before[index].memory {
                assert!(received <= free * limits.migration_incoming_ratio + 1e-3, "{received} of {free}");
                assert!(received <= below_limit + 1e-3, "above the limit");
                nodes[index].memory =
                    FreeMemory::Bytes { free: free - received, below_limit: below_limit - received };
            }
        }
    }

    nodes
}

fn slots_of(nodes: &[NodeLoad]) -> Vec<Vec<u16>> {
    nodes.iter().map(|node| node.slots.keys().copied().collect()).collect()
}

/// The seeds of cases that have failed once.
const REGRESSIONS: FileFailurePersistence =
    FileFailurePersistence::Direct("maintenance/slot_moves/regressions.txt");

proptest! {
    #![proptest_config(ProptestConfig::with_failure_persistence(REGRESSIONS))]

    #[test]
    fn moves_reach_the_promised_state_and_obey_the_memory_rule(
        nodes in cluster(), measure in goal(), any_slots in any::<bool>()
    ) {
        let limits = Limits::default();
        let goal = measure.map_or(Goal::Drain(nodes[0].id), Goal::Even);

        // Every such cluster has load and at least two primaries, so there is always a plan.
        let plan = plan_batches(nodes, goal, any_slots, &limits).unwrap();

        let reached = carry_out(&plan, any_slots, &limits);
        prop_assert_eq!(slots_of(&reached), slots_of(&plan.after));
        if let (Goal::Drain(_), None) = (goal, &plan.obstacle) {
            prop_assert!(reached[0].slots.is_empty());
        }

        // No slot moves twice.
        let mut moved = 0;
        let mut all = SlotSet::new();
        for slot_move in plan.batches.iter().flatten() {
            moved += slot_move.slots.len();
            all = all.union(&slot_move.slots);
        }
        prop_assert_eq!(moved, all.len());
    }

    #[test]
    fn evens_out_slots_with_the_fewest_moves(sizes in prop::collection::vec(0u16..100, 2..40), any_slots in any::<bool>()) {
        let mut nodes = Vec::new();
        let mut next = 0;
        for (number, size) in sizes.iter().copied().enumerate() {
            let slots = (next..next + size).map(|slot| (slot, load(1.0, 1.0))).collect();
            nodes.push(node(number, slots, FreeMemory::Evicts));
            next += size;
        }

        let planned = plan_batches(nodes, Goal::Even(Measure::Slots), any_slots, &Limits::default());

        let has_slots = sizes.iter().any(|size| *size > 0);
        prop_assert_eq!(planned.is_ok(), has_slots, "only a cluster without slots has no plan");
        let Ok(plan) = planned else { return Ok(()) };

        prop_assert_eq!(&plan.obstacle, &None);
        let mean = sizes.iter().map(|size| f64::from(*size)).sum::<f64>() / sizes.len() as f64;
        let surplus: f64 = sizes.iter().map(|size| (f64::from(*size) - mean).max(0.0)).sum();
        prop_assert!(plan.moved().slots <= surplus + 1.0, "{} slots for {surplus}", plan.moved().slots);
        prop_assert_eq!(plan.after.len(), sizes.len());
        prop_assert!(plan.after.iter().all(|node| (node.total().slots - mean).abs() <= 2.0));
    }
}

#[test]
fn slot_with_more_than_an_even_share_is_named_as_the_obstacle() {
    let mut slots: BTreeMap<u16, Load> = (0..100).map(|slot| (slot, load(1.0, 1.0))).collect();
    slots.insert(50, load(300.0, 1.0));
    let other = (100..200).map(|slot| (slot, load(1.0, 1.0))).collect();
    let nodes = vec![node(0, slots, FreeMemory::Evicts), node(1, other, FreeMemory::Evicts)];

    let plan = plan_batches(nodes, Goal::Even(Measure::Commands), true, &Limits::default()).unwrap();

    let obstacle = plan.obstacle.as_deref().unwrap_or_default();
    assert!(obstacle.contains("slot 50 of node0"), "{obstacle}: moving it would only move the problem");
    assert!(!plan.batches.iter().flatten().any(|slot_move| slot_move.slots.contains(50)));
}

#[test]
fn hot_slot_does_not_move_to_overload_another_node() {
    let mut slots: BTreeMap<u16, Load> = (0..100).map(|slot| (slot, load(1.0, 1.0))).collect();
    slots.insert(0, load(500.0, 1.0));
    let nodes = vec![node(0, slots, FreeMemory::Evicts), node(1, BTreeMap::new(), FreeMemory::Evicts)];

    let plan = plan_batches(nodes, Goal::Even(Measure::Commands), true, &Limits::default()).unwrap();

    assert!(plan.obstacle.is_some());
    assert!(plan.after[0].slots.contains_key(&0));
}

#[test]
fn one_of_two_hot_slots_moves() {
    let slots = (0..100).map(|slot| (slot, load(if slot < 2 { 5000.0 } else { 1.0 }, 1.0))).collect();
    let mut nodes = vec![node(0, slots, FreeMemory::Evicts)];
    nodes.extend([1, 2].map(|number| node(number, BTreeMap::new(), FreeMemory::Evicts)));

    let plan = plan_batches(nodes, Goal::Even(Measure::Keys), true, &Limits::default()).unwrap();

    assert!(plan.obstacle.is_some());
    assert!(plan.after.iter().all(|node| node.total().keys < 5100.0));
}

#[test]
fn slot_that_fills_its_node_is_the_obstacle_and_not_the_full_node() {
    let slots = (0..100).map(|slot| (slot, load(1.0, if slot == 50 { 1e6 } else { 1.0 }))).collect();
    let full = FreeMemory::Bytes { free: 1000.0, below_limit: 0.0 };
    let nodes = vec![node(0, slots, full), node(1, BTreeMap::new(), FreeMemory::Evicts)];

    let plan = plan_batches(nodes, Goal::Even(Measure::Memory), true, &Limits::default()).unwrap();

    assert!(plan.batches.is_empty());
    assert!(plan.obstacle.unwrap().contains("slot 50 of node0"));
}

#[test]
fn slots_without_load_move_only_if_they_are_in_the_way() {
    let slots = (0..100).map(|slot| (slot, load(if slot % 10 == 9 { 10.0 } else { 0.0 }, 0.0)));
    let nodes =
        vec![node(0, slots.collect(), FreeMemory::Evicts), node(1, BTreeMap::new(), FreeMemory::Evicts)];

    for (any_slots, moved) in [(true, 5.0), (false, 50.0)] {
        let plan =
            plan_batches(nodes.clone(), Goal::Even(Measure::Keys), any_slots, &Limits::default()).unwrap();

        assert_eq!(plan.moved().slots, moved);
        assert_eq!(plan.obstacle, None);
    }
}

#[test]
fn new_node_of_a_large_cluster_gets_its_share() {
    let mut nodes = Vec::new();
    for number in 0u16..500 {
        let slots = (number * 32..number * 32 + 32).map(|slot| (slot, load(10.0, 1.0))).collect();
        nodes.push(node(number.into(), slots, FreeMemory::Evicts));
    }
    nodes.push(node(500, BTreeMap::new(), FreeMemory::Evicts));

    let plan = plan_batches(nodes, Goal::Even(Measure::Slots), true, &Limits::default()).unwrap();

    assert_eq!(plan.obstacle, None);
    assert_eq!(plan.after[500].slots.len(), 32);
}

#[test]
fn full_target_is_an_obstacle_and_its_share_goes_to_others_in_a_drain() {
    let slots: BTreeMap<u16, Load> = (0..100).map(|slot| (slot, load(10.0, 1000.0))).collect();
    let full = FreeMemory::Bytes { free: 1000.0, below_limit: 0.0 };
    let nodes = |last| {
        vec![node(0, slots.clone(), full), node(1, BTreeMap::new(), full), node(2, BTreeMap::new(), last)]
    };
    let drain = Goal::Drain(node(0, BTreeMap::new(), full).id);

    let plan = plan_batches(nodes(full), drain, true, &Limits::default()).unwrap();

    assert!(plan.obstacle.unwrap().contains("too little memory on node1, node2"));
    assert!(plan.batches.is_empty());

    let space = FreeMemory::Bytes { free: 1e6, below_limit: 8e5 };

    let plan = plan_batches(nodes(space), drain, true, &Limits::default()).unwrap();

    assert_eq!(plan.obstacle, None);
    assert_eq!(plan.after[2].slots.len(), 100);
    assert_eq!(plan.batches.len(), 1);
}

//! Chooses the slots that move, and their targets.
//!
//! Before each batch it is computed how much each primary is above or below its share. Primaries above it give slots to
//! primaries below it, the largest differences first, so that there are fewer moves than nodes. Heavy slots move first,
//! because one of them replaces many, and light ones last; the others move in the order of their numbers, so that the slot
//! map keeps its long ranges.
//!
//! Servers without atomic migration move the slots with the lowest numbers of each primary. If one slot that cannot move causes
//! at least 90 % of the load of its primary, the other slots of this primary stay, too.

use itertools::Itertools;

use super::{Goal, Load, Measure, Move, MovePlan, NodeLoad};
use rce_cluster::model::check_limits::Limits;
use rce_cluster::model::formats::format_bytes;
use rce_cluster::model::slots::SlotSet;
use rce_cluster::model::sorting::Order;

/// Differences from the mean that are not worth a move, as a share of the mean. This is the threshold of `redis-cli --cluster rebalance`.
const TOLERANCE: f64 = 0.02;

/// Differences from the mean that are not worth a move, in slots of average load. It matters in large clusters, where a node has few
/// slots.
const TOLERANCE_IN_SLOTS: f64 = 2.0;

/// Multiple of the mean load of its node's slots that a slot needs to be heavy. It also needs [`HEAVY_RATIO`].
const HEAVY_FACTOR: f64 = 8.0;

/// Share of the load of its node that a slot needs to be heavy. It also needs [`HEAVY_FACTOR`].
const HEAVY_RATIO: f64 = 0.01;

/// If one slot has this share of the load of its node, no other slot of the node is worth a move.
const DOMINANT_RATIO: f64 = 0.9;

struct Transfer {
    source: usize,
    target: usize,
    amount: f64,
    /// The slot of the source that must not move.
    staying: Option<u16>,
}

/// Plans batches until the goal is reached or nothing more can move. `any_slots`: the server can move any slot; otherwise
/// only the first ones of a node.
pub(super) fn plan_batches(
    before: Vec<NodeLoad>,
    goal: Goal,
    any_slots: bool,
    limits: &Limits,
) -> Result<MovePlan, String> {
    let measure = goal.measure();
    let drained = match goal {
        Goal::Drain(id) => {
            Some(before.iter().position(|node| node.id == id).ok_or("no primary has this id")?)
        }
        Goal::Even(_) => None,
    };

    let mean = before.iter().map(|node| node.total().get(measure)).sum::<f64>() / before.len().max(1) as f64;
    if mean <= 0.0 {
        return Err(format!("no primary has any {}, so there is nothing to even out", measure.as_str()));
    }
    if drained.is_some() && before.len() < 2 {
        return Err("there is no other primary that could take the slots".to_owned());
    }

    let is_source: Vec<bool> = before
        .iter()
        .enumerate()
        .map(|(index, node)| drained.map_or(node.total().get(measure) > mean, |drained| drained == index))
        .collect();
    let is_full = before.iter().map(|node| node.memory.batch_limit(limits) <= 0.0).collect();
    let mut planner = Planner {
        nodes: before.clone(),
        is_source,
        is_full,
        measure,
        drained,
        any_slots,
        limits,
        refused: None,
        is_limited: false,
    };

    let mut batches = Vec::new();
    if drained.is_some() || planner.is_uneven(mean) {
        while let Some(batch) = planner.next_batch(mean) {
            batches.push(batch);
            if !planner.is_limited {
                break;
            }
        }
    }

    let obstacle = planner.describe_obstacle(mean);
    let after = planner.nodes;
    Ok(MovePlan {
        goal,
        before,
        after,
        batches,
        obstacle,
        past_speed: None,
        commands: Vec::new(),
        unmeasured: Vec::new(),
    })
}

struct Planner<'a> {
    nodes: Vec<NodeLoad>,
    /// Whether each node gives slots away; the others receive them. A node never does both.
    is_source: Vec<bool>,
    measure: Measure,
    drained: Option<usize>,
    any_slots: bool,
    limits: &'a Limits,
    /// Whether each node has too little memory for the next slot, even if nothing else moves.
    is_full: Vec<bool>,
    /// The last slot that did not fit into the memory of its target, with its size in bytes. The plan's obstacle names it as an example.
    refused: Option<(u16, f64)>,
    /// Whether memory limited the last batch, so that another one is needed.
    is_limited: bool,
}

struct Choice {
    slots: SlotSet,
    /// The load that remains to be moved after these slots; negative if they have more load than was wanted.
    left: f64,
    /// The first slot that did not fit into the memory, with its size.
    refused: Option<(u16, f64)>,
}

impl Planner<'_> {
    fn load(&self, index: usize) -> f64 {
        self.nodes[index].total().get(self.measure)
    }

    fn is_uneven(&self, mean: f64) -> bool {
        let tolerance = (mean * TOLERANCE).max(self.mean_of_slots() * TOLERANCE_IN_SLOTS);
        (0..self.nodes.len()).any(|index| (self.load(index) - mean).abs() > tolerance)
    }

    /// Moves the slots of the next batch. `None` if there is nothing to move or nothing can move.
    fn next_batch(&mut self, mean: f64) -> Option<Vec<Move>> {
        loop {
            let full_before = self.is_full.clone();
            let batch = self.try_batch(mean);
            if !batch.is_empty() {
                return Some(batch);
            }
            // If a further node has turned out to be full, the next round offers its slots to the other nodes.
            if self.is_full == full_before {
                return None;
            }
        }
    }

    fn try_batch(&mut self, mean: f64) -> Vec<Move> {
        let mut limits: Vec<f64> =
            self.nodes.iter().map(|node| node.memory.batch_limit(self.limits)).collect();
        let mut batch: Vec<Move> = Vec::new();
        self.is_limited = false;

        // Slots cannot be divided, so a transfer moves a little more or less than planned. The next transfer, which has the same source or
        // the same target, makes up for the difference.
        let mut carried = 0.0;
        for mut transfer in self.find_transfers(mean) {
            transfer.amount += carried;
            let choice = self.choose_slots(&transfer, limits[transfer.target]);
            self.refused = choice.refused.or(self.refused);
            self.is_limited |= choice.refused.is_some();
            let is_rounding = choice.refused.is_none() && choice.left.abs() <= self.mean_of_slots();
            carried = if is_rounding { choice.left } else { 0.0 };

            if !choice.slots.is_empty() {
                let slot_move = self.move_slots(&transfer, choice.slots);
                limits[transfer.target] -= slot_move.load.bytes;
                batch.push(slot_move);
            } else if choice.refused.is_some() && batch.iter().all(|other| other.target != transfer.target) {
                self.is_full[transfer.target] = true;
            }
        }
        batch
    }

    /// Returns the heaviest slot of a node with its load, if that slot alone exceeds a node's even share. Such a slot stays, because moving
    /// it would only overload another node.
    fn find_oversized_slot(&self, index: usize, mean: f64) -> Option<(u16, f64)> {
        let loads = self.nodes[index].slots.iter().map(|(slot, load)| (*slot, load.get(self.measure)));
        let heaviest = loads.max_by(|one, other| one.1.total_cmp(&other.1))?;
        (self.drained.is_none() && heaviest.1 > mean * (1.0 + TOLERANCE)).then_some(heaviest)
    }

    /// Whether a slot that exceeds an even share has nearly all the load of its node.
    fn is_dominated(&self, index: usize, mean: f64) -> bool {
        self.find_oversized_slot(index, mean)
            .is_some_and(|(_, load)| load >= self.load(index) * DOMINANT_RATIO)
    }

    fn mean_of_slots(&self) -> f64 {
        let slots: usize = self.nodes.iter().map(|node| node.slots.len()).sum();
        (0..self.nodes.len()).map(|index| self.load(index)).sum::<f64>() / slots.max(1) as f64
    }

    /// How much must move between which nodes.
    fn find_transfers(&self, mean: f64) -> Vec<Transfer> {
        let mut sources = self.find_amounts(true, mean);
        let mut targets = self.find_amounts(false, mean);

        let mut transfers = Vec::new();
        while let Some((source, surplus)) = sources.last_mut()
            && let Some((target, shortfall)) = targets.last_mut()
        {
            let amount = surplus.min(*shortfall);
            let staying = self.find_oversized_slot(*source, mean).map(|(slot, _)| slot);
            transfers.push(Transfer { source: *source, target: *target, amount, staying });

            // The node with the larger difference is also part of the next transfer.
            if *surplus > *shortfall {
                *surplus -= amount;
                targets.pop();
            } else {
                *shortfall -= amount;
                sources.pop();
            }
        }
        transfers
    }

    /// How much each source must give away, or each target must receive. The largest amount is last.
    fn find_amounts(&self, of_sources: bool, mean: f64) -> Vec<(usize, f64)> {
        let level = if self.drained.is_some() { self.level_after_drain() } else { mean };
        let mut amounts = Vec::new();
        for index in self.is_source.iter().positions(|is_source| *is_source == of_sources) {
            if of_sources {
                if self.drained == Some(index) {
                    amounts.push((index, self.load(index)));
                } else if !self.is_dominated(index, mean) {
                    amounts.push((index, self.load(index) - level));
                }
            } else if !self.is_full[index] {
                amounts.push((index, level - self.load(index)));
            }
        }

        amounts.retain(|(_, amount)| *amount > 0.0);
        amounts.order_by(|one, other| one.1.total_cmp(&other.1));
        merge_small_amounts(amounts, self.mean_of_slots().max(mean * TOLERANCE / 2.0))
    }

    /// Computes the load up to which the other nodes are filled when they take the slots of the drained node, the emptiest first. For
    /// example, if nodes with loads of 10, 20 and 60 take a load of 30, the first two end at 30, and the third gets nothing.
    fn level_after_drain(&self) -> f64 {
        let targets = (0..self.nodes.len()).filter(|index| !self.is_source[*index] && !self.is_full[*index]);
        let mut loads: Vec<f64> = targets.map(|index| self.load(index)).collect();
        loads.order_by(f64::total_cmp);

        let mut sum = self.drained.map_or(0.0, |drained| self.load(drained));
        let mut level = 0.0;
        for (count, load) in (1..).zip(&loads) {
            if count > 1 && level <= *load {
                break;
            }
            sum += load;
            level = sum / f64::from(count);
        }
        level
    }

    /// Chooses slots of the source whose loads add up to about the amount of the transfer, and whose size is at most `max_bytes`.
    fn choose_slots(&self, transfer: &Transfer, max_bytes: f64) -> Choice {
        let source = &self.nodes[transfer.source];
        let mut candidates: Vec<(&u16, &Load)> = source.slots.iter().collect();
        if self.any_slots {
            let total = self.load(transfer.source);
            let mean = total / source.slots.len().max(1) as f64;
            let heavy = (HEAVY_FACTOR * mean).max(HEAVY_RATIO * total);
            // Heavy slots by load, then those of average load, then light ones, both in the order of their numbers.
            candidates.order_by(|(_, one), (_, other)| {
                let one = one.get(self.measure);
                let other = other.get(self.measure);
                if one > heavy || other > heavy {
                    other.total_cmp(&one)
                } else {
                    (other >= mean / 2.0).cmp(&(one >= mean / 2.0))
                }
            });
        }

        let mut left = transfer.amount;
        let mut bytes = 0.0;
        let mut slots = SlotSet::new();
        let mut refused = None;
        // A slot without load moves only if the server moves slots in order, and a later slot with load has to move.
        let mut without_load = Vec::new();
        for (slot, load) in candidates {
            let amount = load.get(self.measure);
            if amount <= 0.0 {
                if !self.any_slots {
                    without_load.push(*slot);
                    bytes += load.bytes;
                }
                continue;
            }

            let fits = bytes + load.bytes <= max_bytes;
            // Moving the slot must bring both nodes closer to their share.
            let is_useful = left >= amount / 2.0 && left > 0.0 && transfer.staying != Some(*slot);
            if is_useful && fits {
                for slot in without_load.drain(..).chain([*slot]) {
                    slots.insert(slot);
                }
                left -= amount;
                bytes += load.bytes;
                continue;
            }

            if is_useful {
                refused = refused.or(Some((*slot, load.bytes)));
            }
            if !self.any_slots || left <= 0.0 {
                break;
            }
        }

        Choice { slots, left, refused }
    }

    fn move_slots(&mut self, transfer: &Transfer, slots: SlotSet) -> Move {
        let mut load = Load::default();
        for slot in slots.iter() {
            if let Some(of_slot) = self.nodes[transfer.source].slots.remove(&slot) {
                load = load + of_slot;
                self.nodes[transfer.target].slots.insert(slot, of_slot);
            }
        }
        let memory = &mut self.nodes[transfer.target].memory;
        *memory = memory.after_receiving(load.bytes);
        Move { source: transfer.source, target: transfer.target, slots, load }
    }

    fn describe_obstacle(&self, mean: f64) -> Option<String> {
        let is_reached = match self.drained {
            Some(drained) => self.nodes[drained].slots.is_empty(),
            None => !self.is_uneven(mean),
        };
        if is_reached {
            return None;
        }

        let full = (0..self.nodes.len()).filter(|index| self.is_full[*index] && !self.is_source[*index]);
        let full = full.map(|index| &*self.nodes[index].label).collect_vec();
        if !full.is_empty() {
            let slot = self.refused.map(|(slot, bytes)| {
                format!(" for another slot, such as slot {slot} with {}", format_bytes(bytes as u64))
            });
            return Some(format!(
                "too little memory on {}{}: a batch may take {:.0} % of what is free, up to {:.0} % of all memory",
                full.join(", "),
                slot.unwrap_or_default(),
                self.limits.migration_incoming_ratio * 100.0,
                self.limits.migration_target_memory_ratio * 100.0
            ));
        }

        let slots = self
            .nodes
            .iter()
            .flat_map(|node| node.slots.iter().map(move |(slot, load)| (node, slot, load.get(self.measure))));
        let (node, slot, highest_load) = slots.max_by(|(.., one), (.., other)| one.total_cmp(other))?;
        let share = highest_load / mean * 100.0;
        Some(format!(
            "slots cannot be divided: slot {slot} of {} alone has {share:.0} % of a node's even share",
            node.label
        ))
    }
}

/// Divides the amounts below half a unit among as few nodes as possible. For example, with a unit of 1, five amounts of 0.4 become two
/// amounts of 1. `nodes` are sorted by amount, the largest last, and stay so.
fn merge_small_amounts(mut nodes: Vec<(usize, f64)>, unit: f64) -> Vec<(usize, f64)> {
    let mut small: Vec<_> = nodes.extract_if(.., |(_, amount)| *amount < unit / 2.0).collect();
    let mut rest: f64 = small.iter().map(|(_, amount)| amount).sum();
    while rest >= unit / 2.0 {
        let Some((node, _)) = small.pop() else { break };
        nodes.insert(0, (node, unit.min(rest)));
        rest -= unit.min(rest);
    }

    if let Some((_, largest)) = nodes.last_mut() {
        *largest += rest;
    }
    nodes
}

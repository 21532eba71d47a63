//! Finds the prefix that has grown most on a shard, or else the one that takes much of its memory.

use super::labels::Labels;
use super::{PrefixUsage, is_label};
use crate::earlier_states::{EarlierState, EarlierStates, PartGrowth};
use rce_cluster::model::key_sample::{KeySample, KeysByPrefix};
use rce_cluster::model::slots::SlotSet;

/// An earlier state keeps this many prefixes.
const KEPT_PREFIXES: usize = 24;

/// The prefix that explains the memory of a shard.
#[derive(Clone, Debug)]
pub struct LeadingPrefix {
    /// The keys on this shard only.
    pub usage: PrefixUsage,
    /// In bytes; `None` if nothing has grown, and the prefix is only the largest.
    pub growth: Option<PartGrowth>,
}

/// Earlier states of a shard, since its slots last changed. Keys that arrive with their slots are no growth of a prefix.
#[derive(Clone, Debug, Default)]
pub(super) struct PrefixHistory {
    slots: SlotSet,
    states: EarlierStates<KeysByPrefix>,
}

impl PrefixHistory {
    pub(super) fn add(&mut self, sample: &KeySample) {
        if self.slots != sample.slots {
            *self = Self { slots: sample.slots.clone(), states: EarlierStates::default() };
        }

        let largest = sample.by_prefix.list_largest(KEPT_PREFIXES, |it| it.bytes);
        let parts = sample.by_prefix.fold(|prefix| largest.contains(prefix));
        self.states.add(EarlierState { at: sample.taken_at, total: sample.memory as f64, parts });
    }

    /// Returns `None` if no prefix stands out, for example because rare big keys have filled the shard.
    pub(super) fn find_leading(&self, sample: &KeySample, labels: &Labels) -> Option<LeadingPrefix> {
        let memory = sample.memory as f64;
        let start = self.states.find_start(memory)?;
        let now = sample.by_prefix.fold(|prefix| labels.contains(prefix));
        let before = start.parts.fold(|prefix| labels.contains(prefix));
        let to_usage = |prefix: &str| PrefixUsage::new(prefix, now.get(prefix), sample.knows_ttls);

        let least_bytes = start.find_notable_amount(memory);
        let measure_growth = |prefix: &str| now.get(prefix).bytes - before.get(prefix).bytes;
        let unexplained_growth = (memory - start.total) - (now.sum().bytes - before.sum().bytes);
        if let Some(prefix) = find_largest(&now, measure_growth, least_bytes.max(unexplained_growth)) {
            let growth = PartGrowth { amount: measure_growth(prefix), since: start.at };
            return Some(LeadingPrefix { usage: to_usage(prefix), growth: Some(growth) });
        }
        if start.has_grown_to(memory) {
            return None;
        }

        let prefix = find_largest(&now, |prefix| now.get(prefix).bytes, least_bytes)?;
        Some(LeadingPrefix { usage: to_usage(prefix), growth: None })
    }
}

/// Finds the largest prefix; `None` if it is smaller than `least`, or if the keys without a label are larger.
fn find_largest(by_prefix: &KeysByPrefix, measure: impl Fn(&str) -> f64, least: f64) -> Option<&str> {
    let largest = by_prefix.0.keys().max_by(|one, other| measure(one).total_cmp(&measure(other)))?;
    (is_label(largest) && measure(largest) > least).then_some(largest)
}

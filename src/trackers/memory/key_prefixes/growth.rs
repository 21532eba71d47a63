//! Finds the prefix that has grown most on a shard, or else the one that takes much of its memory.

use super::labels::Labels;
use super::{PrefixUsage, is_label};
use rce_cluster::model::key_sample::{KeySample, KeysByPrefix};
use rce_cluster::model::slots::SlotSet;
use rce_cluster::model::time::MonotonicTime;

/// The earlier states go back this many seconds at most.
const MAX_AGE: f64 = 2.0 * 86_400.0;

/// An earlier state keeps this many prefixes.
const KEPT_PREFIXES: usize = 24;

/// The memory of a shard has grown if it has risen by this share. A smaller rise would not stand out from the errors of two samples.
const MIN_GROWTH: f64 = 0.05;

/// A prefix is named only if it has this share of the shard's growth. If the shard has not grown, it needs this share of the memory.
const MIN_SHARE: f64 = 0.25;

/// The prefix that explains the memory of a shard.
#[derive(Clone, Debug)]
pub struct LeadingPrefix {
    /// The keys on this shard only.
    pub usage: PrefixUsage,
    /// `None` if nothing has grown, and the prefix is only the largest.
    pub growth: Option<PrefixGrowth>,
}

#[derive(Clone, Copy, Debug)]
pub struct PrefixGrowth {
    pub bytes: f64,
    pub since: MonotonicTime,
}

/// Earlier states of a shard, since its slots last changed. Keys that arrive with their slots are no growth of a prefix.
#[derive(Clone, Debug, Default)]
pub(super) struct PrefixHistory {
    slots: SlotSet,
    /// The oldest first. The gaps between them grow with their age, so two days take about 20 states.
    states: Vec<ShardState>,
}

#[derive(Clone, Debug)]
struct ShardState {
    at: MonotonicTime,
    memory: f64,
    by_prefix: KeysByPrefix,
}

impl PrefixHistory {
    pub(super) fn add(&mut self, sample: &KeySample) {
        let now = sample.taken_at;
        if self.slots != sample.slots {
            *self = Self { slots: sample.slots.clone(), states: Vec::new() };
        }
        self.states.retain(|state| state.at < now && now.seconds_since(state.at) <= MAX_AGE);

        let is_dense =
            |three: &[ShardState]| three[2].at.seconds_since(three[0].at) < now.seconds_since(three[2].at);
        if let Some(first) = self.states.windows(3).position(is_dense) {
            self.states.remove(first + 1);
        }

        let largest = sample.by_prefix.list_largest(KEPT_PREFIXES, |it| it.bytes);
        let by_prefix = sample.by_prefix.fold(|prefix| largest.contains(prefix));
        self.states.push(ShardState { at: now, memory: sample.memory as f64, by_prefix });
    }

    /// Returns `None` if no prefix stands out, for example because rare big keys have filled the shard.
    pub(super) fn find_leading(&self, sample: &KeySample, labels: &Labels) -> Option<LeadingPrefix> {
        let memory = sample.memory as f64;
        let start = self.find_start(memory)?;
        let now = sample.by_prefix.fold(|prefix| labels.contains(prefix));
        let before = start.by_prefix.fold(|prefix| labels.contains(prefix));
        let to_usage = |prefix: &str| PrefixUsage::new(prefix, now.get(prefix), sample.knows_ttls);

        let has_grown = has_grown(start.memory, memory);
        let least_bytes = MIN_SHARE * if has_grown { memory - start.memory } else { memory };
        let measure_growth = |prefix: &str| now.get(prefix).bytes - before.get(prefix).bytes;
        let unexplained_growth = (memory - start.memory) - (now.sum().bytes - before.sum().bytes);
        if let Some(prefix) = find_largest(&now, measure_growth, least_bytes.max(unexplained_growth)) {
            let growth = PrefixGrowth { bytes: measure_growth(prefix), since: start.at };
            return Some(LeadingPrefix { usage: to_usage(prefix), growth: Some(growth) });
        }
        if has_grown {
            return None;
        }

        let prefix = find_largest(&now, |prefix| now.get(prefix).bytes, least_bytes)?;
        Some(LeadingPrefix { usage: to_usage(prefix), growth: None })
    }

    /// Finds the last state before the memory grew. If it has not grown, as in a full cache, that is the oldest state.
    fn find_start(&self, memory: f64) -> Option<&ShardState> {
        let lowest = self.states.iter().map(|state| state.memory).reduce(f64::min)?;
        if !has_grown(lowest, memory) {
            return self.states.first();
        }

        let almost_lowest = lowest + MIN_GROWTH * (memory - lowest);
        self.states.iter().rfind(|state| state.memory <= almost_lowest && has_grown(state.memory, memory))
    }
}

fn has_grown(before: f64, now: f64) -> bool {
    now - before > MIN_GROWTH * now
}

/// Finds the largest prefix; `None` if it is smaller than `least`, or if the keys without a label are larger.
fn find_largest(by_prefix: &KeysByPrefix, measure: impl Fn(&str) -> f64, least: f64) -> Option<&str> {
    let largest = by_prefix.0.keys().max_by(|one, other| measure(one).total_cmp(&measure(other)))?;
    (is_label(largest) && measure(largest) > least).then_some(largest)
}

//! Detects a mass eviction: a shard loses a large share of its keys to eviction within a short time. A cache in a steady state evicts too,
//! but its number of keys stays the same. After a mass eviction, a few seconds of reads show whether the keys were needed.

use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::eviction_cause::{Memory, find_cause};
use rce_cluster::model::event_log::mass_eviction::{EvictionCause, MassEviction};
use rce_cluster::model::replying_node::Node;
use rce_cluster::model::time::MonotonicTime;

/// The fewest keys that a shard must have had for a loss to count as a mass eviction.
const MIN_KEYS: f32 = 100.0;
/// Share of the keys that a mass eviction removes at least.
const MIN_SHARE: f32 = 0.25;
/// Seconds within which `MIN_SHARE` of the keys must be lost.
const SECONDS: f64 = 120.0;
/// A mass eviction counts as continuing each time it has removed this further share of the keys.
const MIN_FURTHER_SHARE: f32 = 0.01;
/// The eviction is over when it has not taken [`MIN_FURTHER_SHARE`] of the keys for this many seconds.
const END_SECONDS: f64 = 9.7;
/// Seconds for which a mass eviction can explain a new decrease of the hit rate.
const RECENT_SECONDS: f64 = 600.0;
/// Share of the earlier keys at which the shard counts as refilled. The mass eviction then stops being recent before `RECENT_SECONDS` have
/// passed.
const REFILLED: f32 = 0.9;

#[derive(Clone, Copy, Debug)]
struct EvictionSample {
    at: MonotonicTime,
    keys: f32,
    /// By how much evictions have lowered the number of keys since the previous sample.
    evicted: f32,
    memory: Memory,
}

/// Detects mass evictions in one shard from its falling number of keys, and remembers the most recent one.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct EvictionWatch {
    /// The polls since the one with most keys, oldest first.
    #[serde(skip)]
    samples: Vec<EvictionSample>,
    /// Whether the keys of `recent` are still being evicted.
    #[serde(skip)]
    is_ongoing: bool,
    /// The recent mass eviction, with the last poll in which it took many keys.
    recent: Option<(MassEviction, MonotonicTime)>,
}

impl EvictionWatch {
    /// Adds the reply of the primary, and the evictions since its previous reply. Returns a mass eviction once, when it is over.
    pub(super) fn add_poll(
        &mut self,
        primary: Node<'_>,
        evicted: f32,
        now: MonotonicTime,
    ) -> Option<MassEviction> {
        let keys = primary.member.keys().unwrap_or(0) as f32;
        // Only as much of the fall in keys counts as was evicted, because keys also leave through a flush or a resharding.
        let evicted = self.samples.last().map_or(0.0, |last| (last.keys - keys).clamp(0.0, evicted));
        self.samples.push(EvictionSample { at: now, keys, evicted, memory: Memory::from_node(primary) });

        if !self.is_ongoing {
            self.drop_samples_before_fall(now);
            self.recent.take_if(|(loss, at)| {
                now.seconds_since(*at) > RECENT_SECONDS || keys >= loss.keys as f32 * REFILLED
            });
        }

        self.measure_loss(primary, now);
        if !self.is_ongoing {
            return None;
        }
        let (loss, at) = self.recent.as_ref()?;
        if now.seconds_since(*at) < END_SECONDS {
            return None;
        }

        self.is_ongoing = false;
        self.samples.drain(..self.samples.len() - 1);
        Some(loss.clone())
    }

    /// Whether a mass eviction goes on, or has ended only seconds ago.
    pub(super) fn is_ongoing(&self) -> bool {
        self.is_ongoing
    }

    /// The mass eviction that goes on, or that has ended some minutes ago.
    pub(super) fn recent(&self) -> Option<&MassEviction> {
        self.recent.as_ref().map(|(loss, _)| loss)
    }

    fn drop_samples_before_fall(&mut self, now: MonotonicTime) {
        while let [first, second, later @ ..] = &self.samples[..] {
            let is_old = !later.is_empty() && now.seconds_since(first.at) > SECONDS;
            if !is_old && second.evicted > 0.0 && later.iter().all(|sample| sample.keys < first.keys) {
                return;
            }
            self.samples.remove(0);
        }
    }

    fn measure_loss(&mut self, primary: Node<'_>, now: MonotonicTime) {
        let [before, during @ ..] = &self.samples[..] else { return };
        let Some(last) = during.last() else { return };
        if before.keys < MIN_KEYS {
            return;
        }

        let evicted: f32 = during.iter().map(|sample| sample.evicted).sum();
        let share = evicted.min(before.keys - last.keys) / before.keys;
        if share < MIN_SHARE {
            return;
        }

        if !self.is_ongoing {
            self.is_ongoing = true;
            let node = primary.member.id;
            let label = Arc::clone(&primary.member.label);
            let cause = EvictionCause::Unknown;
            self.recent = Some((MassEviction { node, label, keys: before.keys as u64, share, cause }, now));
        }

        let Some((loss, at)) = &mut self.recent else { return };
        if share >= loss.share + MIN_FURTHER_SHARE {
            loss.share = share;
            *at = now;
        }
        let memories = Vec::from_iter(during.iter().map(|sample| sample.memory));
        loss.cause = find_cause(&before.memory, &memories, loss.cause);
    }
}

//! Takes a random sample of the keys of one primary. It chooses the calls and reads their replies, and its caller sends them.
//!
//! Names are cheap, because one call lists many. So a sample lists thousands of names to count the keys of each prefix. It then measures a
//! few hundred of these keys, and reads the TTLs of a quarter of those.

mod calls;
mod names;
mod sizes;
mod slots;
mod spread;

use std::sync::Arc;

use calls::{Caller, count_keys};
use rce_cluster::model::key_sample::KeySample;
use rce_cluster::model::read_failure::ReadFailure;
use rce_cluster::model::replying_node::Node;
use rce_cluster::model::server_version::Feature;
use rce_cluster::model::slots::SlotSet;
use rce_cluster::model::time::MonotonicTime;

pub use calls::{Arguments, KeyLookups, SampledNode};

/// In a cluster with more primaries, the samples shrink, so that all of them together cost the same.
const FULL_SAMPLES: f64 = 10.0;
/// The smallest sample, as a share of a full one.
const MIN_SCALE: f64 = 0.125;

/// The most prefixes that a full sample keeps.
const MAX_PREFIXES: usize = 400;

/// A sample is dropped if long names leave room for fewer keys than this, unless these are an eighth of all keys. It would be a guess.
const MIN_LONG_NAMES: u64 = 25;

/// A sample is dropped if the number of keys has changed by more than this share, and by more than [`MAX_CHANGED_KEYS`], since the poll. Its
/// names would not belong to the memory that the poll has seen.
const MAX_CHANGE: f64 = 0.05;
const MAX_CHANGED_KEYS: f64 = 100.0;

/// What one sample of a node leaves for the next.
#[derive(Clone, Debug, Default)]
pub struct SamplePosition {
    /// Where `SCAN` continues.
    cursor: u64,
    /// The part of the slots that is counted next.
    turn: u16,
    /// The slots that are counted each time; `None` if all slots are counted next.
    large_slots: Option<SlotSet>,
    /// The mean bytes of a key when all slots were last due.
    key_size: f64,
}

/// One sample that is to be taken.
#[derive(Clone, Debug)]
pub struct KeySampler {
    sample: KeySample,
    /// The keys of the first database that have a TTL.
    expiring_keys: u64,
    has_slot_tables: bool,
    /// Whether the server has `PEXPIRETIME`.
    has_expiry_times: bool,
    /// The size of the sample, as a share of a full one.
    scale: f64,
    settings: SampleSettings,
}

#[derive(Clone, Debug)]
pub struct SampleSettings {
    /// The value of `key_prefix_separator`.
    pub separator: Arc<str>,
    /// The number of primaries with slots.
    pub primaries: usize,
    /// A random number from 0 to below 1.
    pub random: f64,
}

#[derive(Debug)]
pub struct SampleResult {
    pub sample: Result<KeySample, ReadFailure>,
    /// Why the TTLs could not be read. The sample is then complete but for them.
    pub ttl_failure: Option<ReadFailure>,
    /// What the sample has added to the hits and misses of the node.
    pub lookups: KeyLookups,
}

impl KeySampler {
    pub fn new(node: Node<'_>, polled_at: MonotonicTime, settings: SampleSettings) -> Self {
        let has_feature = |feature| node.member.has_feature(feature) == Some(true);
        let first_database = node.snapshot.databases.iter().find(|database| database.number == 0);
        Self {
            sample: KeySample::from_node(node, polled_at),
            expiring_keys: first_database.map_or(0, |database| database.expiring_keys),
            has_slot_tables: has_feature(Feature::HashTableForEachSlot),
            has_expiry_times: has_feature(Feature::ExpiryTimes),
            scale: (FULL_SAMPLES / settings.primaries as f64).clamp(MIN_SCALE, 1.0),
            settings,
        }
    }

    pub async fn run(self, node: &mut impl SampledNode, position: &mut SamplePosition) -> SampleResult {
        let mut caller = Caller::new(node);
        let sample = self.take_sample(&mut caller, position).await;
        SampleResult { sample, ttl_failure: caller.ttl_failure, lookups: caller.lookups }
    }

    async fn take_sample(
        &self,
        caller: &mut Caller<'_, impl SampledNode>,
        position: &mut SamplePosition,
    ) -> Result<KeySample, ReadFailure> {
        let mut sample = self.sample.clone();
        if sample.population == 0 {
            return Ok(sample);
        }

        let listed = if self.has_slot_tables {
            let slots = slots::choose_slots(self, caller, position).await?;
            names::list_keys_of_slots(self, caller, &slots).await?
        } else {
            names::scan_keys(self, caller, &mut position.cursor).await?
        };

        let has_long_names = listed.iter().any(|key| key.name.len() as f64 > sizes::LONG_NAME);
        if has_long_names && (listed.len() as u64) < MIN_LONG_NAMES.min(sample.population / 8) {
            return Err(ReadFailure::NoRoom);
        }

        let population = sample.population as f64;
        let change = (count_keys(caller).await? - population).abs();
        if change > MAX_CHANGED_KEYS.max(population * MAX_CHANGE) {
            return Err(ReadFailure::Failed);
        }

        let (by_prefix, knows_ttls) = sizes::measure_keys(self, caller, &listed).await?;
        let all = by_prefix.sum();
        let largest = by_prefix.list_largest(self.scale_count(MAX_PREFIXES), |it| {
            it.draws / all.draws.max(1.0) + it.bytes / all.bytes.max(1.0)
        });
        sample.by_prefix = by_prefix.fold(|prefix| largest.contains(prefix));
        sample.knows_ttls = knows_ttls;
        Ok(sample)
    }

    /// Scales a number that holds for a full sample to the size of this one.
    fn scale_count(&self, count: usize) -> usize {
        (count as f64 * self.scale).ceil() as usize
    }
}

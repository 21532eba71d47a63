//! Estimates the keys and the memory of each prefix in the whole cluster, from the last samples of each shard.
//!
//! Each sample is a complete estimate. Earlier samples only make the newest one more exact, and only while they match it. The figures
//! of the cluster exist only while the samples cover all slots, because a sum without one shard would be false.

mod growth;
mod labels;
mod shard_samples;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use super::key_sampler::SampleResult;
use crate::usage_age::choose_max_age;
use growth::PrefixHistory;
use labels::Labels;
use rce_cluster::model::cluster_view::ClusterView;
use rce_cluster::model::key_sample::{KeyEstimate, KeySample, KeysByPrefix};
use rce_cluster::model::read_failure::ReadFailure;
use rce_cluster::model::slots::SlotSet;
use shard_samples::combine_samples;

pub use growth::LeadingPrefix;

/// The estimates use the samples of at most this many rounds.
const ROUNDS: usize = 4;

/// The name for the keys of which no prefix has a label.
const OTHER: &str = "other";

/// The result of sampling all primaries once.
#[derive(Clone, Debug, Default)]
pub struct SampleRound {
    /// The sample of each shard whose primary has replied.
    pub samples: BTreeMap<Arc<str>, KeySample>,
    /// The time until the next round.
    pub interval: Duration,
    pub denial: Option<SampleDenial>,
}

impl SampleRound {
    pub fn add_result(&mut self, shard: Arc<str>, result: SampleResult) {
        if result.ttl_failure == Some(ReadFailure::Denied) {
            self.denial.get_or_insert(SampleDenial::Ttls);
        }

        match result.sample {
            Ok(sample) => {
                self.samples.insert(shard, sample);
            }
            Err(ReadFailure::Denied) => self.denial = Some(SampleDenial::Samples),
            Err(_) => {}
        }
    }
}

/// What a primary has refused for a missing permission.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SampleDenial {
    Ttls,
    Samples,
}

#[derive(Clone, Debug, Default)]
pub struct KeyPrefixes {
    /// The prefixes with the most memory first, and then `other`. Empty unless all shards have a sample.
    pub prefixes: Vec<PrefixUsage>,
    /// The memory of each shard's keys that is in no prefix. Empty unless all shards have a sample.
    pub unexplained_bytes: BTreeMap<Arc<str>, f64>,
    /// The shards without a recent sample. Empty before the first round.
    pub unsampled_shards: Vec<Arc<str>>,
    /// The prefix that explains the memory of each shard, from a recent sample of that shard.
    pub leading: BTreeMap<Arc<str>, LeadingPrefix>,
    /// The permission that the last round has lacked.
    pub denial: Option<SampleDenial>,
}

impl KeyPrefixes {
    /// The unexplained memory of all shards; `None` unless all shards have a sample.
    pub fn sum_unexplained_bytes(&self) -> Option<f64> {
        self.unexplained_bytes.values().copied().reduce(|sum, bytes| sum + bytes)
    }
}

#[derive(Clone, Debug, Default)]
pub struct PrefixUsage {
    pub prefix: String,
    pub keys: f64,
    pub bytes: f64,
    /// `None` if the TTLs could not be read.
    pub bytes_without_ttl: Option<f64>,
}

#[derive(Clone, Debug, Default)]
struct SampledShard {
    /// The oldest first.
    samples: Vec<KeySample>,
    history: PrefixHistory,
}

#[derive(Clone, Debug, Default)]
pub struct KeyPrefixTracker {
    shards: BTreeMap<Arc<str>, SampledShard>,
    labels: Labels,
    max_age: Duration,
    denial: Option<SampleDenial>,
    has_new_round: bool,
    estimates: Arc<KeyPrefixes>,
}

impl KeyPrefixTracker {
    pub fn add_round(&mut self, round: SampleRound) {
        for (shard, sample) in round.samples {
            let samples = &mut self.shards.entry(shard).or_default().samples;
            if samples.len() == ROUNDS {
                samples.remove(0);
            }
            samples.push(sample);
        }

        self.max_age = choose_max_age(round.interval);
        self.denial = round.denial;
        self.has_new_round = true;
    }

    pub(crate) fn update(&mut self, view: &ClusterView) -> Arc<KeyPrefixes> {
        let mut has_changed = std::mem::take(&mut self.has_new_round);
        for shard in self.shards.values_mut() {
            let count = shard.samples.len();
            shard.samples.retain(|sample| view.polled_at.duration_since(sample.taken_at) < self.max_age);
            has_changed |= shard.samples.len() < count;
        }

        if has_changed {
            self.estimates = Arc::new(self.estimate(view));
        }
        Arc::clone(&self.estimates)
    }

    fn estimate(&mut self, view: &ClusterView) -> KeyPrefixes {
        let mut estimates = KeyPrefixes { denial: self.denial, ..KeyPrefixes::default() };
        let mut earlier = std::mem::take(&mut self.shards);
        let mut samples = BTreeMap::new();
        for owner in view.owners() {
            if self.shards.contains_key(&owner.shard) {
                continue;
            }

            let shard = earlier.remove(&owner.shard).unwrap_or_default();
            match combine_samples(&shard.samples) {
                Some(sample) => {
                    samples.insert(Arc::clone(&owner.shard), sample);
                }
                None => estimates.unsampled_shards.push(Arc::clone(&owner.shard)),
            }
            self.shards.insert(Arc::clone(&owner.shard), shard);
        }

        let all = self.labels.update(&Vec::from_iter(samples.values()), view.polled_at);
        for (name, shard) in &mut self.shards {
            let Some(sample) = samples.get(name) else { continue };
            shard.history.add(sample);
            if let Some(leading) = shard.history.find_leading(sample, &self.labels) {
                estimates.leading.insert(Arc::clone(name), leading);
            }
        }

        if cover_all_slots(&samples, view) {
            estimates.prefixes = list_usage(&all, samples.values().all(|sample| sample.knows_ttls));
            for (shard, sample) in samples {
                let unexplained = sample.memory as f64 - sample.by_prefix.sum().bytes;
                estimates.unexplained_bytes.insert(shard, unexplained.max(0.0).round());
            }
        }
        estimates
    }
}

/// Whether each slot that has an owner is in exactly one sample. If slots have moved since an older sample, their keys would be
/// missing, or count twice.
fn cover_all_slots(samples: &BTreeMap<Arc<str>, KeySample>, view: &ClusterView) -> bool {
    let sampled = SlotSet::union_of(samples.values().map(|sample| &sample.slots));
    let count: u32 = samples.values().map(|sample| sample.slots.len()).sum();
    !samples.is_empty() && count == sampled.len() && view.owners().all(|it| it.slots.is_subset(&sampled))
}

/// Lists the prefixes that have a label, followed by the sum of all others.
fn list_usage(labelled: &KeysByPrefix, knows_ttls: bool) -> Vec<PrefixUsage> {
    let mut prefixes = Vec::new();
    let mut rest = KeyEstimate::default();
    for (prefix, estimate) in &labelled.0 {
        if is_label(prefix) {
            prefixes.push(PrefixUsage::new(prefix, *estimate, knows_ttls));
        } else {
            rest += *estimate;
        }
    }

    prefixes.sort_by(|one, other| other.bytes.total_cmp(&one.bytes));
    prefixes.push(PrefixUsage::new(OTHER, rest, knows_ttls));
    prefixes
}

fn is_label(prefix: &str) -> bool {
    !prefix.is_empty() && prefix != OTHER
}

impl PrefixUsage {
    fn new(prefix: &str, estimate: KeyEstimate, knows_ttls: bool) -> Self {
        Self {
            prefix: prefix.to_owned(),
            keys: estimate.keys.round(),
            bytes: estimate.bytes.round(),
            bytes_without_ttl: knows_ttls.then(|| estimate.bytes_without_ttl.round()),
        }
    }
}

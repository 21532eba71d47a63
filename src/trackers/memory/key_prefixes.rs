//! Estimates the keys and the memory of each prefix in the whole cluster, from the last samples of each shard.

use std::collections::BTreeMap;
use std::sync::Arc;

use crate::recent::Recent;
use rce_cluster::model::cluster_view::ClusterView;
use rce_cluster::model::key_sample::KeySample;

/// The estimates use the samples of this many rounds.
const ROUNDS: usize = 4;

/// A prefix gets a label only if about this many keys have it. So the id of a single person gets none.
const MIN_KEYS: f64 = 100.0;

/// A prefix gets a label only if this many different keys with it were seen. In a large cluster, a single sampled key stands for thousands.
const MIN_SEEN_KEYS: u64 = 10;

/// The most prefixes with a label.
const MAX_PREFIXES: usize = 50;

/// The name for the keys whose prefix has no label.
const OTHER: &str = "other";

/// The result of sampling all primaries once.
#[derive(Clone, Debug, Default)]
pub struct SampleRound {
    /// The sample of each shard whose primary has replied.
    pub samples: BTreeMap<Arc<str>, KeySample>,
    /// Whether a primary has refused a command for a missing permission.
    pub is_denied: bool,
}

#[derive(Clone, Debug, Default)]
pub struct KeyPrefixes {
    /// The prefixes with the most memory first, and then `other`. Empty without samples.
    pub prefixes: Vec<PrefixUsage>,
    /// The memory of the keys that is in no prefix; `None` without samples.
    pub unexplained_bytes: Option<f64>,
    /// Whether the last round has lacked a permission.
    pub is_denied: bool,
}

#[derive(Clone, Debug, Default)]
pub struct PrefixUsage {
    pub prefix: String,
    pub keys: f64,
    pub bytes: f64,
}

/// What the samples show about one prefix.
#[derive(Clone, Copy, Default)]
struct Estimate {
    keys: f64,
    bytes: f64,
    /// A lower limit of the different keys that were seen. Two samples of one shard can have the same keys.
    seen_keys: u64,
}

#[derive(Clone, Debug, Default)]
pub struct KeyPrefixTracker {
    rounds: Recent<SampleRound>,
    has_new_round: bool,
    estimates: Arc<KeyPrefixes>,
}

impl KeyPrefixTracker {
    pub fn add_round(&mut self, round: SampleRound) {
        self.rounds.push_limited(round, ROUNDS);
        self.has_new_round = true;
    }

    pub(crate) fn update(&mut self, view: &ClusterView) -> Arc<KeyPrefixes> {
        let has_new_round = std::mem::take(&mut self.has_new_round);
        if has_new_round {
            self.estimates = Arc::new(self.estimate(view));
        }
        Arc::clone(&self.estimates)
    }

    fn estimate(&self, view: &ClusterView) -> KeyPrefixes {
        let is_denied = self.rounds.back().is_some_and(|round| round.is_denied);

        let mut by_shard = BTreeMap::<&str, Vec<&KeySample>>::new();
        for owner in view.owners() {
            let samples =
                Vec::from_iter(self.rounds.iter().filter_map(|round| round.samples.get(&owner.shard)));
            // Without this shard, every total would be too small.
            if samples.is_empty() && owner.keys() != Some(0) {
                return KeyPrefixes { is_denied, ..KeyPrefixes::default() };
            }
            by_shard.insert(&owner.shard, samples);
        }

        let mut estimates = BTreeMap::new();
        let mut memory = None;
        for samples in by_shard.values() {
            let Some(newest) = samples.last() else { continue };
            *memory.get_or_insert(0.0) += newest.memory as f64;
            add_shard(&mut estimates, samples, newest.population);
        }

        let explained: f64 = estimates.values().map(|estimate| estimate.bytes).sum();
        KeyPrefixes {
            prefixes: if memory.is_some() { choose_labels(estimates) } else { Vec::new() },
            unexplained_bytes: memory.map(|memory: f64| (memory - explained).max(0.0).round()),
            is_denied,
        }
    }
}

/// Adds the samples of a shard that now has this `population` of keys.
fn add_shard<'a>(
    estimates: &mut BTreeMap<Option<&'a str>, Estimate>,
    samples: &[&'a KeySample],
    population: u64,
) {
    let sampled: u64 = samples.iter().map(|sample| sample.count_keys()).sum();
    let weight = population as f64 / sampled as f64;

    let mut most_seen = BTreeMap::<_, u64>::new();
    for (prefix, keys) in samples.iter().flat_map(|sample| &sample.by_prefix) {
        let estimate = estimates.entry(prefix.as_deref()).or_default();
        estimate.keys += keys.count as f64 * weight;
        estimate.bytes += keys.bytes as f64 * weight;

        let seen = most_seen.entry(prefix.as_deref()).or_default();
        *seen = keys.count.max(*seen);
    }

    for (prefix, seen) in most_seen {
        estimates.entry(prefix).or_default().seen_keys += seen;
    }
}

/// Lists the prefixes that get a label, followed by the sum of all others.
fn choose_labels(estimates: BTreeMap<Option<&str>, Estimate>) -> Vec<PrefixUsage> {
    let mut estimates = Vec::from_iter(estimates);
    estimates.sort_by(|(_, one), (_, other)| other.bytes.total_cmp(&one.bytes));

    let mut prefixes = Vec::new();
    let mut rest = Estimate::default();
    for (prefix, estimate) in estimates {
        let is_common = estimate.keys.round() >= MIN_KEYS && estimate.seen_keys >= MIN_SEEN_KEYS;
        match prefix {
            Some(prefix) if is_common && prefix != OTHER && prefixes.len() < MAX_PREFIXES => {
                prefixes.push(estimate.to_usage(prefix));
            }
            _ => {
                rest.keys += estimate.keys;
                rest.bytes += estimate.bytes;
            }
        }
    }

    prefixes.push(rest.to_usage(OTHER));
    prefixes
}

impl Estimate {
    fn to_usage(self, prefix: &str) -> PrefixUsage {
        PrefixUsage { prefix: prefix.to_owned(), keys: self.keys.round(), bytes: self.bytes.round() }
    }
}

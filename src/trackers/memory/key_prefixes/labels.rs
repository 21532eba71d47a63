//! Decides which prefixes have a label. The keys of any other prefix count for its nearest ancestor that has one.
//!
//! It is much harder to get a label than to keep it, so that the chance of a sample changes no labels.

use std::collections::{BTreeMap, BTreeSet};

use rce_cluster::model::key_prefix::find_parent;
use rce_cluster::model::key_sample::{KeyEstimate, KeySample, KeysByPrefix};
use rce_cluster::model::time::MonotonicTime;

/// The most prefixes with a label.
const MAX_LABELS: usize = 50;

/// A prefix gets a label only if about this many keys have it. So the name of a single person gets none.
const MIN_KEYS: f64 = 100.0;

/// A prefix gets a label if the samples have met it this often. In a large cluster, a single sampled key stands for thousands.
const MIN_DRAWS: f64 = 30.0;

/// A prefix with this share of a shard's memory gets a label after [`MIN_HEAVY_DRAWS`], however many siblings it has.
const HEAVY_SHARE: f64 = 0.1;
const MIN_HEAVY_DRAWS: f64 = 5.0;

/// Of more siblings than there are labels, a prefix must have this many times the draws of the last one that would get a label.
const STANDING_OUT: f64 = 4.0;
/// Below another prefix, so many siblings are probably names, as in `user:alice`. One of them then also needs this share of its parent.
const SHARE_AMONG_NAMES: f64 = 0.05;

/// At the limit, a new prefix takes the place of one that has this many times less memory.
const ADVANTAGE: f64 = 3.0;

/// A prefix loses its label after this many seconds with less than half of [`MIN_KEYS`].
const SECONDS_UNTIL_END: f64 = 900.0;

#[derive(Clone, Debug, Default)]
pub(super) struct Labels {
    /// The prefixes for which keys count. It has the ancestors of each entry, except for the empty prefix.
    chosen: BTreeMap<Box<str>, ChosenPrefix>,
}

#[derive(Clone, Copy, Debug)]
struct ChosenPrefix {
    last_common_at: MonotonicTime,
    /// Whether keys have counted for the prefix itself. `celery-task` has no series while all its keys count for `celery-task-meta`.
    has_series: bool,
}

impl Labels {
    pub(super) fn contains(&self, prefix: &str) -> bool {
        self.chosen.contains_key(prefix)
    }

    /// Updates the labels from one sample of each shard. Returns the sums of all shards by label, and the rest under the empty prefix.
    pub(super) fn update(&mut self, samples: &[&KeySample], now: MonotonicTime) -> KeysByPrefix {
        let mut all = KeysByPrefix::default();
        for (prefix, estimate) in samples.iter().flat_map(|sample| &sample.by_prefix.0) {
            all.add(prefix, *estimate);
        }
        let sums = all.sum_with_descendants();

        for (prefix, chosen) in &mut self.chosen {
            if sums.get(&**prefix).is_some_and(|sum| sum.keys >= MIN_KEYS / 2.0) {
                chosen.last_common_at = now;
            }
        }
        self.chosen.retain(|_, chosen| now.seconds_since(chosen.last_common_at) < SECONDS_UNTIL_END);

        let earlier = BTreeSet::from_iter(self.chosen.keys().cloned());
        self.add_common_prefixes(&sums, &list_heavy_prefixes(samples), now);

        let mut labelled = all.fold(|prefix| self.contains(prefix));
        for (prefix, _) in self.chosen.iter().filter(|(_, chosen)| chosen.has_series) {
            labelled.add(prefix, KeyEstimate::default());
        }
        self.keep_limit(&mut labelled, &earlier);

        for (prefix, chosen) in &mut self.chosen {
            chosen.has_series = labelled.0.contains_key(prefix);
        }
        labelled
    }

    fn add_common_prefixes(
        &mut self,
        sums: &BTreeMap<&str, KeyEstimate>,
        heavy: &BTreeSet<&str>,
        now: MonotonicTime,
    ) {
        let least_draws = find_least_draws_in_crowds(sums);

        // A parent sorts before its children.
        for (prefix, sum) in sums.iter().filter(|(prefix, _)| !prefix.is_empty()) {
            let parent = find_parent(prefix);
            let needed = if heavy.contains(prefix) {
                MIN_HEAVY_DRAWS
            } else {
                least_draws.get(parent).map_or(MIN_DRAWS, |draws| draws.max(MIN_DRAWS))
            };

            let is_common = sum.keys.round() >= MIN_KEYS && sum.draws >= needed;
            if is_common && (parent.is_empty() || self.contains(parent)) {
                let new = ChosenPrefix { last_common_at: now, has_series: false };
                self.chosen.entry((*prefix).into()).or_insert(new);
            }
        }
    }

    /// Lets the prefixes with the least memory count for their parents, until the labels are few enough.
    fn keep_limit(&mut self, labelled: &mut KeysByPrefix, earlier: &BTreeSet<Box<str>>) {
        while labelled.0.keys().filter(|prefix| !prefix.is_empty()).count() > MAX_LABELS {
            let parents = BTreeSet::from_iter(self.chosen.keys().map(|prefix| find_parent(prefix)));
            let rank = |prefix: &str| {
                labelled.get(prefix).bytes * if earlier.contains(prefix) { ADVANTAGE } else { 1.0 }
            };
            let leaves = self.chosen.keys().filter(|prefix| !parents.contains(&***prefix));
            let Some(least) = leaves.min_by(|one, other| rank(one).total_cmp(&rank(other))).cloned() else {
                return;
            };

            self.chosen.remove(&least);
            if let Some(estimate) = labelled.0.remove(&least) {
                labelled.add(find_parent(&least), estimate);
            }
        }
    }
}

fn list_heavy_prefixes<'a>(samples: &[&'a KeySample]) -> BTreeSet<&'a str> {
    let mut heavy = BTreeSet::new();
    for sample in samples {
        let sums = sample.by_prefix.sum_with_descendants().into_iter();
        let least_bytes = HEAVY_SHARE * sample.memory as f64;
        heavy.extend(sums.filter(|(_, sum)| sum.bytes > least_bytes).map(|(prefix, _)| prefix));
    }
    heavy
}

/// Finds the parents with more children than there are labels, and the draws that such a child needs. Of 600 equal tenants, the labels would
/// otherwise go to those that a sample has met most often.
fn find_least_draws_in_crowds<'a>(sums: &BTreeMap<&'a str, KeyEstimate>) -> BTreeMap<&'a str, f64> {
    let mut children = BTreeMap::<_, Vec<f64>>::new();
    for (prefix, sum) in sums.iter().filter(|(prefix, _)| !prefix.is_empty()) {
        children.entry(find_parent(prefix)).or_default().push(sum.draws);
    }

    let mut least_draws = BTreeMap::new();
    for (parent, mut draws) in children {
        draws.sort_by(|one, other| other.total_cmp(one));
        let Some(beyond_limit) = draws.get(MAX_LABELS) else { continue };

        let share = if parent.is_empty() { 0.0 } else { SHARE_AMONG_NAMES };
        let of_parent = sums.get(parent).map_or(0.0, |sum| sum.draws * share);
        least_draws.insert(parent, of_parent.max(STANDING_OUT * beyond_limit));
    }
    least_draws
}

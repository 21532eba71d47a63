//! What a random sample shows about the keys of one primary, by their prefixes. It keeps no whole name of a key.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::AddAssign;

use super::key_prefix::{find_parent, list_with_ancestors};
use super::replying_node::Node;
use super::replying_node::buffer_kinds::BufferKind;
use super::server_version::Feature;
use super::slots::SlotSet;
use super::time::MonotonicTime;
use crate::model::sorting::Order;

/// The most calls of `SCAN` in a sample. With the calls of `MEMORY USAGE`, it shows how many calls of `SCAN` came from exporters.
pub const MAX_SCANS: usize = 15;

/// The bytes of each key that `MEMORY USAGE` counts, and `used_memory_dataset` does not: at least the header of its value. Servers with one
/// hash table for all slots also count its entry in that table.
const HEADER_BYTES: u64 = 16;
const HEADER_AND_ENTRY_BYTES: u64 = 40;

/// By how much that difference can be larger, depending on the server and on the TTL of the key.
const UNCERTAIN_BYTES: u64 = 24;

/// The estimates for some keys.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct KeyEstimate {
    pub keys: f64,
    pub bytes: f64,
    pub bytes_without_ttl: f64,
    /// How often a sample has met these keys, which decides how exact the estimates are. Keys that came together, because they share a slot,
    /// count once.
    pub draws: f64,
}

impl AddAssign for KeyEstimate {
    fn add_assign(&mut self, other: Self) {
        self.keys += other.keys;
        self.bytes += other.bytes;
        self.bytes_without_ttl += other.bytes_without_ttl;
        self.draws += other.draws;
    }
}

/// Estimates by prefix. Each key counts in one entry only.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct KeysByPrefix(pub BTreeMap<Box<str>, KeyEstimate>);

impl KeysByPrefix {
    pub fn add(&mut self, prefix: &str, estimate: KeyEstimate) {
        match self.0.get_mut(prefix) {
            Some(sum) => *sum += estimate,
            None => {
                self.0.insert(prefix.into(), estimate);
            }
        }
    }

    pub fn get(&self, prefix: &str) -> KeyEstimate {
        self.0.get(prefix).copied().unwrap_or_default()
    }

    pub fn sum(&self) -> KeyEstimate {
        let mut sum = KeyEstimate::default();
        for estimate in self.0.values() {
            sum += *estimate;
        }
        sum
    }

    /// Adds up all keys that begin with each prefix. So a key counts for its own prefix and for all ancestors.
    pub fn sum_with_descendants(&self) -> BTreeMap<&str, KeyEstimate> {
        let mut sums = BTreeMap::<_, KeyEstimate>::new();
        for (prefix, estimate) in &self.0 {
            for ancestor in list_with_ancestors(prefix) {
                *sums.entry(ancestor).or_default() += *estimate;
            }
        }
        sums
    }

    /// Lets the keys of each prefix that is not kept count for its nearest ancestor that is.
    #[must_use]
    pub fn fold(&self, is_kept: impl Fn(&str) -> bool) -> Self {
        let mut folded = Self::default();
        for (prefix, estimate) in &self.0 {
            folded.add(list_with_ancestors(prefix).find(|it| is_kept(it)).unwrap_or_default(), *estimate);
        }
        folded
    }

    /// Lists about `count` prefixes that are largest with their descendants. A prefix that has all keys of its parent does not count, so
    /// `celery-task-meta` with its two ancestors takes one place.
    pub fn list_largest(&self, count: usize, measure: impl Fn(&KeyEstimate) -> f64) -> BTreeSet<&str> {
        let sums = self.sum_with_descendants();
        let mut ranked = Vec::from_iter(&sums);
        ranked.order_by(|(_, one), (_, other)| measure(other).total_cmp(&measure(one)));

        let mut largest = BTreeSet::new();
        let mut places = count;
        for (prefix, sum) in ranked {
            if sums.get(find_parent(prefix)) != Some(sum) {
                let Some(left) = places.checked_sub(1) else { break };
                places = left;
            }
            largest.insert(*prefix);
        }
        largest
    }
}

#[derive(Clone, Debug, Default, PartialEq)]
pub struct KeySample {
    /// The time of the poll that the sample follows.
    pub taken_at: MonotonicTime,
    /// The slots that the node owns.
    pub slots: SlotSet,
    /// The number of keys from which the sample is taken: those of the first database.
    pub population: u64,
    /// The bytes that the node uses for all its keys, without their hash tables.
    pub memory: u64,
    /// The most that `MEMORY USAGE` of all keys can add up to.
    pub max_memory: u64,
    /// Whether [`KeyEstimate::bytes_without_ttl`] is known.
    pub knows_ttls: bool,
    pub by_prefix: KeysByPrefix,
}

impl KeySample {
    /// Begins an empty sample of a node.
    pub fn from_node(node: Node<'_>, taken_at: MonotonicTime) -> Self {
        let first_database = node.snapshot.databases.iter().find(|database| database.number == 0);
        let population = first_database.map_or(0, |database| database.keys);

        let without_keys =
            node.amount("used_memory_startup").saturating_add(node.sum_buffers(&BufferKind::ALL));
        let with_tables = node.amount("used_memory").saturating_sub(without_keys);
        let has_slot_tables = node.member.has_feature(Feature::HashTableForEachSlot) == Some(true);
        let header = if has_slot_tables { HEADER_BYTES } else { HEADER_AND_ENTRY_BYTES };
        let dataset = node.snapshot.dataset_memory().unwrap_or(with_tables);
        let measure =
            |per_key: u64| dataset.saturating_add(population.saturating_mul(per_key)).min(with_tables);

        Self {
            taken_at,
            slots: node.member.slots.clone(),
            population,
            memory: measure(header),
            max_memory: measure(header + UNCERTAIN_BYTES),
            knows_ttls: true,
            by_prefix: KeysByPrefix::default(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn with_keys(keys: &[(&str, f64)]) -> KeysByPrefix {
        let mut by_prefix = KeysByPrefix::default();
        for (prefix, keys) in keys {
            by_prefix.add(prefix, KeyEstimate { keys: *keys, ..KeyEstimate::default() });
        }
        by_prefix
    }

    #[test]
    fn prefixes_beyond_the_largest_count_for_their_parents() {
        let all = with_keys(&[("a-b-c", 50.0), ("d:e", 30.0), ("d:f", 2.0), ("g", 1.0)]);

        let largest = all.list_largest(3, |it| it.keys);

        let expected = with_keys(&[("a-b-c", 50.0), ("d:e", 30.0), ("d", 2.0), ("", 1.0)]);
        assert_eq!(all.fold(|prefix| largest.contains(prefix)), expected);
    }
}

//! A random sample of the keys of one primary, by their prefixes. It keeps no whole name of a key.

use std::collections::BTreeMap;

use super::control_characters::is_misleading;
use super::replying_node::Node;
use super::replying_node::buffer_kinds::BufferKind;

/// A sample ends with the first `SCAN` that returns fewer keys than this. So the calls of `MEMORY USAGE` show how many calls of `SCAN` came
/// from exporters.
pub const MIN_KEYS_PER_SCAN: usize = 50;

/// The longest prefix in bytes.
const LONGEST_PREFIX: usize = 64;

/// Some keys of a sample.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct SampledKeys {
    pub count: u64,
    pub bytes: u64,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct KeySample {
    /// The number of keys from which the sample was taken: those of the first database.
    pub population: u64,
    /// The bytes that the node uses for all its keys and their tables.
    pub memory: u64,
    /// The sampled keys by their prefix; `None` for those without a usable one.
    pub by_prefix: BTreeMap<Option<Box<str>>, SampledKeys>,
}

impl KeySample {
    /// Begins an empty sample of a node.
    pub fn from_node(node: Node<'_>) -> Self {
        let first_database = node.snapshot.databases.iter().find(|database| database.number == 0);
        let without_keys =
            node.amount("used_memory_startup").saturating_add(node.sum_buffers(&BufferKind::ALL));
        Self {
            population: first_database.map_or(0, |database| database.keys),
            memory: node.amount("used_memory").saturating_sub(without_keys),
            by_prefix: BTreeMap::new(),
        }
    }

    /// Adds a key with its bytes to a sample that will have about `size` keys.
    ///
    /// A rare big key counts without its bytes. For example, one key of 4 MB in a sample of 1 % would stand for 400 MB. That cannot be true on
    /// a node with 100 MB.
    pub fn add_key(&mut self, name: &[u8], bytes: u64, separator: &str, size: u64) {
        let other_keys = (self.population / size.max(1)).saturating_sub(1);
        let is_plausible = bytes.saturating_mul(other_keys) <= self.memory;

        let keys = self.by_prefix.entry(find_prefix(name, separator).map(Box::from)).or_default();
        keys.count += 1;
        if is_plausible {
            keys.bytes = keys.bytes.saturating_add(bytes);
        }
    }

    pub fn count_keys(&self) -> u64 {
        self.by_prefix.values().map(|keys| keys.count).sum()
    }
}

/// The text before the first separator, or before the second if the name begins with one. `None` if there is none, or if it must not
/// become a label: it is long, has invisible characters, or may be a mail address.
fn find_prefix<'a>(name: &'a [u8], separator: &str) -> Option<&'a str> {
    let mut ends = memchr::memmem::find_iter(name, separator.as_bytes());
    let end = ends.find(|end| *end > 0)?;
    let prefix = std::str::from_utf8(&name[..end]).ok()?;

    let is_usable = prefix.len() <= LONGEST_PREFIX && !prefix.contains(|c| c == '@' || is_misleading(c));
    is_usable.then_some(prefix)
}

/// Chooses how many keys to take from each slot, so that each key has the same chance. `keys_by_slot` has the number of keys in the slots, and
/// `random` is between 0 and 1. The sample has `size` keys, or all if there are fewer.
pub fn spread_over_slots(keys_by_slot: &[(u16, u64)], size: u64, random: f64) -> Vec<(u16, u64)> {
    let population: f64 = keys_by_slot.iter().map(|(_, keys)| *keys as f64).sum();
    let chance = (size as f64 / population).min(1.0);

    let mut chosen = Vec::new();
    let mut expected = random;
    for (slot, keys) in keys_by_slot {
        expected += *keys as f64 * chance;
        if expected >= 1.0 {
            chosen.push((*slot, expected as u64));
            expected = expected.fract();
        }
    }
    chosen
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn prefix_is_the_first_part_of_a_name_unless_that_is_private_or_no_text() {
        for (name, prefix) in [
            (&b"session:7:cart"[..], Some("session")),
            (b":1:views", Some(":1")),
            (b"counter", None),
            (b"ann@example.com:cart", None),
            (b"\xff:1", None),
            (b"a\nb:1", None),
        ] {
            assert_eq!(find_prefix(name, ":"), prefix);
        }

        assert_eq!(find_prefix(b"a:b::c", "::"), Some("a:b"));
    }

    #[test]
    fn slot_gets_a_part_of_the_sample_that_matches_its_keys() {
        let mut keys_by_slot = Vec::from_iter((0..1000).map(|slot| (slot, 10)));
        keys_by_slot.push((1000, 30_000));

        let chosen = spread_over_slots(&keys_by_slot, 100, 0.3);

        assert_eq!(chosen.len(), 26);
        assert_eq!(chosen.last(), Some(&(1000, 75)));
    }

    #[test]
    fn sample_of_a_small_node_has_all_keys() {
        assert_eq!(spread_over_slots(&[(1, 2), (2, 0), (3, 1)], 100, 0.99), [(1, 2), (3, 1)]);
        assert_eq!(spread_over_slots(&[(1, 0)], 100, 0.99), []);
    }

    #[test]
    fn rare_big_key_counts_without_its_bytes() {
        let mut sample = KeySample { population: 100_000, memory: 100_000_000, ..KeySample::default() };

        sample.add_key(b"a:1", 4_000_000, ":", 1000);
        sample.add_key(b"a:2", 8000, ":", 1000);

        assert_eq!(sample.by_prefix[&Some("a".into())], SampledKeys { count: 2, bytes: 8000 });
    }
}

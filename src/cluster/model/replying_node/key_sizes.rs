//! What INFO shows about the sizes of the keys of a node.

use super::Node;

/// Mean size in bytes from which keys count as big.
const BIG_MEAN: u64 = 100_000;

/// Size in bytes from which the keys of one range of INFO keysizes count as big.
const BIG_RANGE: u64 = 1 << 20;

/// Bytes that a string needs besides its value, at most: its name, its TTL and its entries in tables.
const STRING_OVERHEAD: u64 = 256;

/// The keys of one type and database in one range of INFO keysizes: their size is at least `from` bytes, and less than twice that.
pub struct SizeRange<'a> {
    pub database: &'a str,
    /// The type as INFO names it: `strings`, `hashes`.
    pub kind: &'a str,
    /// The lower end, in bytes.
    pub from: u64,
    pub keys: u64,
}

/// Big keys that are a large part of the data of a node.
#[derive(Clone, Copy)]
pub struct BigKeys {
    pub keys: u64,
    /// The size of all these keys together.
    pub bytes: u64,
    /// Whether the big keys are all keys of the node. Otherwise `bytes` is a lower bound.
    pub are_all: bool,
}

impl<'a> Node<'a> {
    /// The ranges of INFO keysizes (Redis 8 and later) that have keys. Those that count elements instead of bytes are left out.
    pub fn size_ranges(&self) -> Vec<SizeRange<'a>> {
        let mut ranges = Vec::new();
        for (name, counts) in self.snapshot.info.iter().flat_map(|info| info.with_prefix("db")) {
            let Some((database, kind)) = name.split_once("_distrib_") else { continue };
            let Some(kind) = kind.strip_suffix("_sizes") else { continue };
            let counts = counts.split(',').filter_map(parse_size_count).filter(|(_, keys)| *keys > 0);
            ranges.extend(counts.map(|(from, keys)| SizeRange { database, kind, from, keys }));
        }
        ranges
    }

    /// Finds big keys that are a large part of the data. `None` does not rule them out: without INFO keysizes, many small keys
    /// hide a few big ones.
    pub fn find_big_keys(&self) -> Option<BigKeys> {
        let data = self.snapshot.dataset_memory()?;
        let (keys, _) = self.snapshot.count_keys()?;

        let ranges = self.size_ranges();
        let mut in_big_ranges = BigKeys { keys: 0, bytes: 0, are_all: false };
        // Servers rarely record the sizes of keys that are not strings. So these are estimated: all data, minus the most that the
        // strings can take.
        let mut no_strings = BigKeys { keys, bytes: data, are_all: true };
        for range in &ranges {
            if range.from >= BIG_RANGE {
                in_big_ranges.keys = in_big_ranges.keys.saturating_add(range.keys);
                in_big_ranges.bytes =
                    in_big_ranges.bytes.saturating_add(range.from.saturating_mul(range.keys));
            }
            if range.kind == "strings" {
                let largest = range.from.saturating_mul(2).saturating_add(STRING_OVERHEAD);
                no_strings.keys = no_strings.keys.saturating_sub(range.keys);
                no_strings.bytes = no_strings.bytes.saturating_sub(largest.saturating_mul(range.keys));
                no_strings.are_all = false;
            }
        }

        // Each candidate must be at least `1 / divisor` of the data. A quarter is enough for the big ranges, because they are counted
        // at their lower ends, and the real sizes can be twice that.
        let candidates =
            [(in_big_ranges, 4), (no_strings, 2), (BigKeys { keys, bytes: data, are_all: true }, 1)];
        for (big, divisor) in candidates {
            let is_large_part = big.bytes >= data / divisor;
            if is_large_part && big.bytes.checked_div(big.keys).is_some_and(|mean| mean >= BIG_MEAN) {
                return Some(big);
            }
        }
        None
    }
}

/// Parses `512=3` or `8M=1` into a size in bytes and the number of keys that have at least that size and less than twice.
fn parse_size_count(text: &str) -> Option<(u64, u64)> {
    let (from, count) = text.split_once('=')?;
    let digits = from.trim_end_matches(|c: char| c.is_ascii_alphabetic());
    let unit = from.strip_prefix(digits)?;
    let shift = match unit {
        "" => 0,
        "K" => 10,
        "M" => 20,
        "G" => 30,
        "T" => 40,
        _ => return None,
    };
    Some((digits.parse::<u64>().ok()?.checked_mul(1 << shift)?, count.trim().parse().ok()?))
}

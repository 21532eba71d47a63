//! A set of hash slots.

use std::borrow::Borrow;
use std::fmt;
use std::sync::{Arc, LazyLock};

use itertools::Itertools;

/// Number of hash slots of every cluster.
pub const SLOT_COUNT: u16 = 16384;

/// The slot of a key: CRC16 (XMODEM) of its hash tag, or of the whole key if it has none.
pub fn compute_slot(key: &[u8]) -> u16 {
    let after_brace = memchr::memchr(b'{', key).map(|start| &key[start + 1..]);
    let tag = after_brace.and_then(|rest| Some(&rest[..memchr::memchr(b'}', rest)?]));
    let mut crc = 0_u16;
    for byte in tag.filter(|tag| !tag.is_empty()).unwrap_or(key) {
        let mut high = (crc >> 8) ^ u16::from(*byte);
        high ^= high >> 4;
        crc = (crc << 8) ^ (high << 12) ^ (high << 5) ^ high;
    }
    crc % SLOT_COUNT
}

/// The most ranges that a sentence lists. Of a set with more, it lists only the first `SAMPLE_RANGES`.
const MAX_LISTED_RANGES: usize = 20;
const SAMPLE_RANGES: usize = 5;

const WORDS: usize = SLOT_COUNT as usize / 64;

/// A set of hash slots, stored as bits. Clones share the bits until one of them changes: node tables, views and history
/// hold the same slots in every poll.
#[derive(Clone, PartialEq, Eq, Hash)]
pub struct SlotSet(Arc<Bits>);

// `repr(C)` keeps the order of the fields, so that `count` and `used` are in one cache line.
#[derive(Clone, PartialEq, Eq, Hash)]
#[repr(C)]
struct Bits {
    /// Number of slots in the set. Stored, because it is read far more often than it changes.
    count: u32,
    /// One bit for each entry of `words` that is not 0, so that set operations can skip the empty entries. In a large cluster, the
    /// slots of a node are in one or two entries.
    used: WordMask,
    words: [u64; WORDS],
}

type WordMask = [u64; WORDS / 64];

impl Bits {
    const NONE: Self = Self { count: 0, used: [0; WORDS / 64], words: [0; WORDS] };

    fn set_word(&mut self, index: usize, word: u64) {
        self.count = self.count - self.words[index].count_ones() + word.count_ones();
        self.words[index] = word;
        let mask = &mut self.used[index / 64];
        *mask = *mask & !(1 << (index % 64)) | u64::from(word != 0) << (index % 64);
    }
}

/// The positions of the bits that are set, ascending.
fn list_bits<const N: usize>(mut words: [u64; N]) -> impl Iterator<Item = usize> {
    std::iter::from_fn(move || {
        let index = words.iter().position(|word| *word != 0)?;
        let bit = words[index].trailing_zeros() as usize;
        words[index] &= words[index] - 1;
        Some(index * 64 + bit)
    })
}

/// The bits of the empty set. All replicas share them, and replicas are at least half of all nodes.
static EMPTY: LazyLock<Arc<Bits>> = LazyLock::new(|| Arc::new(Bits::NONE));
static ALL: LazyLock<Arc<Bits>> = LazyLock::new(|| SlotSet::from_iter([(0, SLOT_COUNT - 1)]).0);

impl Default for SlotSet {
    fn default() -> Self {
        Self(Arc::clone(&EMPTY))
    }
}

impl SlotSet {
    /// The empty set.
    pub fn new() -> Self {
        Self::default()
    }

    /// All 16384 slots.
    pub fn all() -> Self {
        Self(Arc::clone(&ALL))
    }

    /// The set of these slots.
    pub fn from_slots(slots: impl IntoIterator<Item = u16>) -> Self {
        slots.into_iter().map(|slot| (slot, slot)).collect()
    }

    /// Creates the set of the slots that have keys, from pairs of a slot and its number of keys.
    pub fn with_keys(counts: &[(u16, u64)]) -> Self {
        Self::from_slots(counts.iter().filter(|(_, keys)| *keys > 0).map(|(slot, _)| *slot))
    }

    /// The slots that are in at least one of these sets.
    pub fn union_of(sets: impl IntoIterator<Item: Borrow<Self>>) -> Self {
        let mut all = Self::new();
        for set in sets {
            all.insert_all(set.borrow());
        }
        all
    }

    /// Returns a clone of the set; `None` if the set is empty.
    pub fn non_empty(&self) -> Option<Self> {
        (!self.is_empty()).then(|| self.clone())
    }

    /// Adds a slot. Numbers from 16384 on are ignored.
    pub fn insert(&mut self, slot: u16) {
        self.insert_range(slot, slot);
    }

    /// Adds the slots from `first` to `last`, both included.
    pub fn insert_range(&mut self, first: u16, last: u16) {
        let last = last.min(SLOT_COUNT - 1);
        if first > last {
            return;
        }
        let low = first as usize / 64;
        let high = last as usize / 64;
        let bits = Arc::make_mut(&mut self.0);
        for index in low..=high {
            let from = if index == low { first % 64 } else { 0 };
            let to = if index == high { last % 64 } else { 63 };
            bits.set_word(index, bits.words[index] | (u64::MAX << from) & (u64::MAX >> (63 - to)));
        }
    }

    /// Whether the slot is in the set.
    pub fn contains(&self, slot: u16) -> bool {
        slot < SLOT_COUNT && self.0.words[slot as usize / 64] >> (slot % 64) & 1 == 1
    }

    /// Whether both sets share their memory.
    #[cfg(test)]
    pub(crate) fn is_shared_with(&self, other: &Self) -> bool {
        Arc::ptr_eq(&self.0, &other.0)
    }

    /// How many slots are in the set.
    pub fn len(&self) -> u32 {
        self.0.count
    }

    /// The share of all slots that are in the set.
    pub fn share(&self) -> f64 {
        f64::from(self.len()) / f64::from(SLOT_COUNT)
    }

    /// Whether no slot is in the set.
    pub fn is_empty(&self) -> bool {
        self.0.count == 0
    }

    /// Whether the sets have no slot in common.
    pub fn is_disjoint(&self, other: &Self) -> bool {
        self.list_common_words(other).all(|index| self.0.words[index] & other.0.words[index] == 0)
    }

    pub fn is_subset(&self, other: &Self) -> bool {
        self.len() <= other.len()
            && list_bits(self.0.used).all(|index| self.0.words[index] & !other.0.words[index] == 0)
    }

    /// The indices of the words that both sets use.
    fn list_common_words(&self, other: &Self) -> impl Iterator<Item = usize> + use<> {
        let common: WordMask = std::array::from_fn(|index| self.0.used[index] & other.0.used[index]);
        list_bits(common)
    }

    /// The words that are not 0, each with its first slot.
    pub(crate) fn list_words(&self) -> impl Iterator<Item = (u64, u16)> {
        list_bits(self.0.used).map(|index| (self.0.words[index], index as u16 * 64))
    }

    pub fn insert_all(&mut self, other: &Self) {
        if self.is_empty() {
            self.clone_from(other);
        } else if !other.is_subset(self) {
            let bits = Arc::make_mut(&mut self.0);
            for index in list_bits(other.0.used) {
                bits.set_word(index, bits.words[index] | other.0.words[index]);
            }
        }
    }

    /// The slots that are in at least one of the sets.
    #[must_use]
    pub fn union(&self, other: &Self) -> Self {
        Self::union_of(if self.len() < other.len() { [other, self] } else { [self, other] })
    }

    /// The slots that are in both sets.
    #[must_use]
    pub fn intersection(&self, other: &Self) -> Self {
        if self.is_disjoint(other) {
            return Self::new();
        }
        if self.is_subset(other) {
            return self.clone();
        }

        let mut bits = Bits::NONE;
        for index in self.list_common_words(other) {
            bits.set_word(index, self.0.words[index] & other.0.words[index]);
        }
        Self(Arc::new(bits))
    }

    /// The slots that are in `self` and not in `other`. If no slot is removed, the result shares the memory of `self`.
    #[must_use]
    pub fn difference(&self, other: &Self) -> Self {
        if self.is_subset(other) {
            return Self::new();
        }

        let mut rest = self.clone();
        if !self.is_disjoint(other) {
            let bits = Arc::make_mut(&mut rest.0);
            for index in self.list_common_words(other) {
                bits.set_word(index, bits.words[index] & !other.0.words[index]);
            }
        }
        rest
    }

    /// The slots in ascending order.
    pub fn iter(&self) -> impl Iterator<Item = u16> {
        self.list_words().flat_map(|(word, base)| list_bits([word]).map(move |bit| base + bit as u16))
    }

    /// The slots for a sentence. A set with many ranges is cut off and counted: `0 3 6 9 12 … (5462 in all)`.
    pub fn abbreviate(&self) -> String {
        let ranges = self.ranges();
        if ranges.len() <= MAX_LISTED_RANGES {
            return self.to_string();
        }

        let sample = Self::from_iter(ranges.into_iter().take(SAMPLE_RANGES));
        format!("{sample} … ({} in all)", self.len())
    }

    /// The slots as one argument of `repair`: `0-5460,7000`.
    pub fn to_argument(&self) -> String {
        self.to_string().replace(' ', ",")
    }

    /// The slots as arguments of a command that takes ranges: `0 5460 7000 7000`.
    pub fn to_range_arguments(&self) -> String {
        self.ranges().iter().map(|(first, last)| format!("{first} {last}")).join(" ")
    }

    /// Joins the ranges with spaces. A single slot is written as its number.
    pub(crate) fn join_ranges(&self, format: fn(u16, u16) -> String) -> String {
        let ranges = self.ranges().into_iter();
        ranges
            .map(|(first, last)| if first == last { first.to_string() } else { format(first, last) })
            .join(" ")
    }

    /// The set as inclusive ranges, ascending.
    pub fn ranges(&self) -> Vec<(u16, u16)> {
        let mut ranges: Vec<(u16, u16)> = Vec::new();
        for (word, base) in self.list_words() {
            let mut bit = word.trailing_zeros();
            while bit < 64 {
                let end = bit + (word >> bit).trailing_ones();
                let first = base + bit as u16;
                let last = base + end as u16 - 1;
                match ranges.last_mut() {
                    Some((_, before)) if *before + 1 == first => *before = last,
                    _ => ranges.push((first, last)),
                }
                bit = end + word.checked_shr(end).unwrap_or(0).trailing_zeros();
            }
        }
        ranges
    }

    /// The bits as 64-bit words, for hashing.
    pub fn words(&self) -> &[u64] {
        &self.0.words
    }
}

impl FromIterator<(u16, u16)> for SlotSet {
    fn from_iter<I: IntoIterator<Item = (u16, u16)>>(ranges: I) -> Self {
        let mut set = Self::new();
        for (first, last) in ranges {
            set.insert_range(first, last);
        }
        set
    }
}

/// Writes slots as `CLUSTER NODES` does: `0-5460 5462 7000-7001`. That can take 44,000 characters, so sentences use
/// [`SlotSet::abbreviate`].
impl fmt::Display for SlotSet {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.join_ranges(|first, last| format!("{first}-{last}")))
    }
}

impl fmt::Debug for SlotSet {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{{{self}}}")
    }
}

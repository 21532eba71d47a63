//! Lists the names of a sample.
//!
//! `RANDOMKEY` is never sent. It deletes expired keys until it finds another one, and older servers loop in it for ever while writes are
//! paused. The names come from a command that lists keys in the order of their hashes, and whose work is limited:
//!
//! - If all keys are in one hash table, that is `SCAN`.
//! - If each slot has a hash table, `SCAN` would stay in a few slots, whose keys can share a hash tag and a prefix. So
//!   `CLUSTER GETKEYSINSLOT` lists keys of many slots.

use std::collections::BTreeSet;

use super::calls::{Arguments, Caller, FRAME_BYTES, USUAL_BYTES, format_number};
use super::slots::{ChosenSlot, LISTED_SLOTS};
use super::{KeySampler, SampledNode};
use rce_cluster::commands::CommandId;
use rce_cluster::model::key_prefix::find_prefix;
use rce_cluster::model::key_sample::MAX_SCANS;
use rce_cluster::model::read_failure::ReadFailure;
use rce_cluster::model::reply::Reply;

/// The names that a full sample takes from `SCAN`.
const SCANNED_NAMES: usize = 2000;
/// The most names of one `SCAN`.
const NAMES_PER_SCAN: usize = 200;

/// The names that are listed of an ordinary slot. Fewer would not be random, because the keys in one bucket of a hash table are in the
/// order of their age. Long names are limited by [`BYTES_PER_SLOT`].
const NAMES_PER_SLOT: usize = 32;
const BYTES_PER_SLOT: usize = 8 << 10;
/// The further names that a large slot gets for each ordinary slot that it replaces.
const NAMES_PER_REPLACED_SLOT: f64 = 3.0;
/// The most names in one request, unless they are of a single slot.
const NAMES_PER_REQUEST: usize = 640;
const SLOTS_PER_REQUEST: usize = 40;

/// The names that are listed while nothing is known about their length. The number then rises in steps, because the first names may have
/// been short by chance.
const FIRST_NAMES: usize = 2;
const STEP_FACTOR: usize = 6;

/// The names in a large slot share a hash tag, so their length cannot be estimated from other names. A slot is listed in steps of its own if
/// more names than this are wanted of it, or if these would not fit at [`HUGE_NAME`] bytes each.
const MAX_UNTRIED_NAMES: usize = 64;
const HUGE_NAME: usize = 32 << 10;

pub(super) struct ListedKey {
    pub(super) name: Vec<u8>,
    pub(super) prefix: String,
    /// The keys of the node that this key stands for.
    pub(super) weight: f64,
    /// False if the key has only come along with another one of its prefix and slot.
    pub(super) is_draw: bool,
}

/// The names that were seen so far. No command limits the bytes of its reply, so the next one is chosen by their length.
#[derive(Clone, Copy, Default)]
struct NameLengths {
    names: usize,
    bytes: usize,
    longest: usize,
}

impl NameLengths {
    fn add(&mut self, names: &[Vec<u8>]) {
        for name in names {
            self.names += 1;
            self.bytes += name.len() + FRAME_BYTES;
            self.longest = self.longest.max(name.len() + FRAME_BYTES);
        }
    }

    /// How many names take `usual_bytes`, and stay within `limit` even if each is as long as the longest; at least one.
    fn count_fitting(self, usual_bytes: usize, limit: usize) -> usize {
        if self.names == 0 {
            return FIRST_NAMES;
        }
        (usual_bytes / (self.bytes / self.names)).min(limit / self.longest).max(1)
    }

    /// How many names the next request may list.
    fn choose_count(self, limit: usize) -> usize {
        self.count_fitting(USUAL_BYTES, limit).min(FIRST_NAMES.max(STEP_FACTOR * self.names))
    }
}

/// Lists keys from a cursor on, and advances the cursor. No key is listed twice.
pub(super) async fn scan_keys(
    sampler: &KeySampler,
    caller: &mut Caller<'_, impl SampledNode>,
    cursor: &mut u64,
) -> Result<Vec<ListedKey>, ReadFailure> {
    let wanted = sampler.scale_count(SCANNED_NAMES);
    let population = sampler.sample.population;
    let takes_all = population <= wanted as u64;
    if takes_all {
        *cursor = 0;
    }

    let mut names = BTreeSet::new();
    let mut lengths = NameLengths::default();
    for _ in 0..MAX_SCANS {
        let count = lengths.choose_count(caller.limit).min(NAMES_PER_SCAN);
        let call = vec![format_number(*cursor), b"COUNT".to_vec(), format_number(count)];
        let replies = caller.list(CommandId::Scan, &[call], count * lengths.longest).await?;
        let Some([next, keys]) = replies.first().and_then(|reply| reply.array()) else {
            return Err(ReadFailure::Failed);
        };

        let found = read_names(keys);
        lengths.add(&found);
        names.extend(found);
        *cursor = next.text().and_then(|text| text.parse().ok()).ok_or(ReadFailure::Failed)?;
        let is_complete = if takes_all { *cursor == 0 } else { names.len() >= wanted };
        if is_complete {
            break;
        }
    }

    let is_census = takes_all && *cursor == 0;
    let weight = if is_census { 1.0 } else { population as f64 / names.len().max(1) as f64 };
    Ok(names.into_iter().map(|name| ListedKey::new(sampler, name, weight)).collect())
}

pub(super) async fn list_keys_of_slots(
    sampler: &KeySampler,
    caller: &mut Caller<'_, impl SampledNode>,
    slots: &[ChosenSlot],
) -> Result<Vec<ListedKey>, ReadFailure> {
    let ordinary_weight = sampler.sample.population as f64 / sampler.scale_count(LISTED_SLOTS) as f64;
    let count_wanted = |slot: &ChosenSlot| {
        let further = (slot.weight / ordinary_weight * NAMES_PER_REPLACED_SLOT) as usize;
        (slot.keys as usize)
            .min(NAMES_PER_SLOT + further.min(LISTED_SLOTS * NAMES_PER_REPLACED_SLOT as usize))
    };
    let limit = caller.limit;
    let needs_steps = |slot: &ChosenSlot| {
        slot.is_certain && count_wanted(slot) > (limit / HUGE_NAME).clamp(FIRST_NAMES, MAX_UNTRIED_NAMES)
    };
    let (large, ordinary): (Vec<_>, Vec<_>) = slots.iter().partition(|slot| needs_steps(slot));

    let mut listed = Vec::new();
    for slot in large {
        let names = list_in_steps(caller, slot, count_wanted(slot)).await?;
        add_keys(&mut listed, sampler, slot, names);
    }

    let Some((first, mut rest)) = ordinary.split_first() else { return Ok(listed) };
    let names = list_in_steps(caller, first, count_wanted(first)).await?;
    let mut lengths = NameLengths::default();
    lengths.add(&names);
    add_keys(&mut listed, sampler, first, names);

    while !rest.is_empty() {
        let places = lengths.choose_count(limit).min(NAMES_PER_REQUEST);
        let mut calls = Vec::new();
        let mut taken = 0;
        for slot in rest.iter().take(SLOTS_PER_REQUEST) {
            let count = count_wanted(slot).min(lengths.count_fitting(BYTES_PER_SLOT, limit));
            if taken + count > places && !calls.is_empty() {
                break;
            }
            taken += count;
            calls.push(format_call(slot, count));
        }

        let (sent, later) = rest.split_at(calls.len());
        rest = later;
        let replies = caller.list(CommandId::KeysInSlot, &calls, taken * lengths.longest).await?;
        for (slot, reply) in sent.iter().zip(replies) {
            let names = read_names(&reply);
            lengths.add(&names);
            add_keys(&mut listed, sampler, slot, names);
        }
    }
    Ok(listed)
}

/// Lists ever more names of one slot, until they are as many as `wanted`, or as fit into a reply.
async fn list_in_steps(
    caller: &mut Caller<'_, impl SampledNode>,
    slot: &ChosenSlot,
    wanted: usize,
) -> Result<Vec<Vec<u8>>, ReadFailure> {
    let mut lengths = NameLengths::default();
    let mut count = FIRST_NAMES.min(wanted);
    loop {
        let calls = [format_call(slot, count)];
        let replies = caller.list(CommandId::KeysInSlot, &calls, count * lengths.longest).await?;
        let names = replies.first().map(|reply| read_names(reply)).unwrap_or_default();
        lengths.add(&names);

        let next = lengths.choose_count(caller.limit).min(wanted);
        if next <= count || names.len() < count {
            return Ok(names);
        }
        count = next;
    }
}

fn format_call(slot: &ChosenSlot, count: usize) -> Arguments {
    vec![format_number(slot.slot), format_number(count)]
}

fn read_names(reply: &Reply) -> Vec<Vec<u8>> {
    reply.array().unwrap_or_default().iter().filter_map(Reply::bytes).map(<[u8]>::to_vec).collect()
}

fn add_keys(listed: &mut Vec<ListedKey>, sampler: &KeySampler, slot: &ChosenSlot, names: Vec<Vec<u8>>) {
    let weight = slot.weight / names.len().max(1) as f64;
    let mut prefixes = BTreeSet::new();
    for name in names {
        let mut key = ListedKey::new(sampler, name, weight);
        if !slot.is_certain {
            key.is_draw = prefixes.insert(key.prefix.clone());
        }
        listed.push(key);
    }
}

impl ListedKey {
    fn new(sampler: &KeySampler, name: Vec<u8>, weight: f64) -> Self {
        Self { prefix: find_prefix(&name, &sampler.settings.separator), name, weight, is_draw: true }
    }
}

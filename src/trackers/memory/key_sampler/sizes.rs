//! Estimates the memory of each prefix, from the sizes and the TTLs of some of the listed keys.
//!
//! The keys of one prefix tend to be alike. So the listed keys are grouped by prefix, and a rare prefix gets more than its share of the
//! measurements: it may be the one with the large values.

use std::collections::BTreeMap;

use super::calls::{Arguments, Caller};
use super::names::ListedKey;
use super::spread::draw_by_weight;
use super::{KeySampler, SampledNode};
use rce_cluster::commands::CommandId;
use rce_cluster::model::key_prefix::list_with_ancestors;
use rce_cluster::model::key_sample::{KeyEstimate, KeysByPrefix};
use rce_cluster::model::read_failure::ReadFailure;
use rce_cluster::model::reply::Reply;

/// The keys that a full sample measures.
const MEASURED_KEYS: usize = 380;
/// One of this many measured keys has its TTL read.
const KEYS_PER_TTL: usize = 4;
/// The most groups of a sample.
const MAX_GROUPS: usize = 64;

/// The most keys in one request.
const KEYS_PER_REQUEST: usize = 50;
/// A group gets fewer measurements if its names have more bytes than this on average.
pub(super) const LONG_NAME: f64 = 1024.0;

/// A key is a rare big one if it is this many times larger than all other measured keys of its group, and if the keys that it stands for
/// would take more than [`BIG_SHARE`] of the node's memory.
const BIG_FACTOR: f64 = 4.0;
const BIG_SHARE: f64 = 0.05;

/// The replies to `PEXPIRETIME` for a key without a TTL, and for a missing key.
const NO_TTL: i64 = -1;
const NO_KEY: i64 = -2;

struct MeasuredKey<'a> {
    key: &'a ListedKey,
    size: f64,
    /// The keys of the node that this key stands for.
    weight: f64,
    /// The memory of these keys.
    bytes: f64,
}

/// Returns the estimates, and whether they know the memory without a TTL.
pub(super) async fn measure_keys(
    sampler: &KeySampler,
    caller: &mut Caller<'_, impl SampledNode>,
    listed: &[ListedKey],
) -> Result<(KeysByPrefix, bool), ReadFailure> {
    let mut by_prefix = KeysByPrefix::default();
    for key in listed {
        let draws = f64::from(u8::from(key.is_draw));
        by_prefix.add(&key.prefix, KeyEstimate { keys: key.weight, draws, ..KeyEstimate::default() });
    }

    let mut groups = measure_groups(sampler, caller, &group_keys(listed, &by_prefix)).await?;
    for group in &mut groups {
        discount_rare_big_key(group, sampler.sample.memory as f64);
    }
    fit_into_memory(&mut groups, sampler.sample.max_memory as f64);

    let shares = find_shares_without_ttl(sampler, caller, &groups).await;
    for (index, group) in groups.iter().enumerate() {
        let share = shares.as_ref().map_or(0.0, |shares| shares[index]);
        for MeasuredKey { key, bytes, .. } in group {
            let memory =
                KeyEstimate { bytes: *bytes, bytes_without_ttl: bytes * share, ..Default::default() };
            by_prefix.add(&key.prefix, memory);
        }
    }
    Ok((by_prefix, shares.is_some()))
}

fn group_keys<'a>(listed: &'a [ListedKey], by_prefix: &KeysByPrefix) -> Vec<Vec<&'a ListedKey>> {
    let largest = by_prefix.list_largest(MAX_GROUPS, |it| it.draws);
    let mut groups = BTreeMap::<_, Vec<_>>::new();
    for key in listed {
        let prefix = list_with_ancestors(&key.prefix).find(|prefix| largest.contains(prefix));
        groups.entry(prefix).or_default().push(key);
    }
    groups.into_values().collect()
}

async fn measure_groups<'a>(
    sampler: &KeySampler,
    caller: &mut Caller<'_, impl SampledNode>,
    groups: &[Vec<&'a ListedKey>],
) -> Result<Vec<Vec<MeasuredKey<'a>>>, ReadFailure> {
    let roots: f64 = groups.iter().map(|group| (group.len() as f64).sqrt()).sum();
    let mut measured = Vec::new();
    for group in groups {
        let name_bytes = group.iter().map(|key| key.name.len() as f64).sum::<f64>() / group.len() as f64;
        let share = (group.len() as f64).sqrt() / roots * (LONG_NAME / name_bytes).min(1.0);
        let count = ((sampler.scale_count(MEASURED_KEYS) as f64 * share) as usize).max(1);

        let weights = Vec::from_iter(group.iter().map(|key| key.weight));
        let drawn = draw_by_weight(&weights, count, sampler.settings.random).into_iter().map(|drawn| {
            let key = group[drawn.index];
            MeasuredKey { key, size: key.name.len() as f64, weight: drawn.weight, bytes: 0.0 }
        });
        measured.push(Vec::from_iter(drawn));
    }

    // A name for which the node has no room is not sent, and its key counts with the length of the name.
    let sent = Vec::from_iter(measured.iter_mut().flatten().filter(|it| caller.can_send(&it.key.name)));
    let calls = Vec::from_iter(sent.iter().map(|it| format_call(it)));
    let replies = caller.read_numbers(CommandId::MemoryUsage, &calls, KEYS_PER_REQUEST).await?;
    for (key, reply) in sent.into_iter().zip(replies) {
        match reply.unsigned() {
            Some(size) => key.size = size as f64,
            // The key is gone by now, so the others of its group stand for it.
            None => key.weight = 0.0,
        }
    }

    for (measured, group) in measured.iter_mut().zip(groups) {
        measured.retain(|it| it.weight > 0.0);
        let keys: f64 = group.iter().map(|key| key.weight).sum();
        let factor = keys / measured.iter().map(|it| it.weight).sum::<f64>();
        for key in measured {
            key.weight *= factor;
            key.bytes = key.weight * key.size;
        }
    }
    Ok(measured)
}

fn format_call(measured: &MeasuredKey<'_>) -> Arguments {
    vec![measured.key.name.clone()]
}

/// Lets a rare big key count only once. For example, a list of 4 MB that stands for 100 keys would add 400 MB to its prefix.
fn discount_rare_big_key(group: &mut [MeasuredKey<'_>], memory: f64) {
    group.sort_by(|one, other| other.size.total_cmp(&one.size));
    let next_size = group.get(1).map_or(0.0, |next| next.size);
    let Some(largest) = group.first_mut() else { return };

    let discounted = largest.size + (largest.weight - 1.0).max(0.0) * next_size;
    if largest.size > BIG_FACTOR * next_size && largest.bytes - discounted > BIG_SHARE * memory {
        largest.bytes = discounted;
    }
}

/// Lowers the estimates if they exceed the memory of the node. It cuts off the keys that stand for the most memory, because they are the
/// least certain. For example, 80, 30 and 10 MB become 40, 30 and 10 MB on a node with 80 MB.
fn fit_into_memory(groups: &mut [Vec<MeasuredKey<'_>>], memory: f64) {
    let mut keys = Vec::from_iter(groups.iter_mut().flatten());
    keys.sort_by(|one, other| one.bytes.total_cmp(&other.bytes));

    let count = keys.len();
    let mut left = memory;
    for (index, key) in keys.into_iter().enumerate() {
        key.bytes = key.bytes.min(left / (count - index) as f64);
        left -= key.bytes;
    }
}

/// Estimates which share of each group's memory has no TTL; `None` if the TTLs cannot be read.
async fn find_shares_without_ttl(
    sampler: &KeySampler,
    caller: &mut Caller<'_, impl SampledNode>,
    groups: &[Vec<MeasuredKey<'_>>],
) -> Option<Vec<f64>> {
    if sampler.expiring_keys == 0 {
        return Some(vec![1.0; groups.len()]);
    }
    if sampler.expiring_keys >= sampler.sample.population {
        return Some(vec![0.0; groups.len()]);
    }
    if !sampler.has_expiry_times {
        return None;
    }

    let mut asked = Vec::new();
    let mut calls = Vec::new();
    for (index, group) in groups.iter().enumerate() {
        let weights = Vec::from_iter(group.iter().map(|it| it.bytes));
        for drawn in draw_by_weight(&weights, (group.len() / KEYS_PER_TTL).max(1), sampler.settings.random) {
            let key = &group[drawn.index];
            if caller.can_send(&key.key.name) {
                asked.push((index, drawn.weight));
                calls.push(format_call(key));
            }
        }
    }

    let result = caller.read_numbers(CommandId::ExpiryTime, &calls, KEYS_PER_REQUEST).await;
    caller.ttl_failure = result.as_ref().err().copied();

    let mut read = vec![KeyEstimate::default(); groups.len()];
    for ((index, bytes), reply) in asked.into_iter().zip(result.ok()?) {
        let Reply::Int(time) = *reply else { continue };
        if time == NO_KEY {
            caller.lookups.misses += 1;
            continue;
        }

        caller.lookups.hits += 1;
        read[index].bytes += bytes;
        if time == NO_TTL {
            read[index].bytes_without_ttl += bytes;
        }
    }
    Some(read.iter().map(|it| it.bytes_without_ttl / it.bytes.max(1.0)).collect())
}

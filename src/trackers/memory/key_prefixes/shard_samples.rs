//! Combines the last samples of a shard into one.

use rce_cluster::model::key_sample::{KeyEstimate, KeySample, KeysByPrefix};

/// Two samples agree only if the keys and the memory of the shard differ by at most this share.
const MAX_CHANGE: f64 = 0.03;

/// They also agree only if the keys of no prefix differ by more than this many standard deviations. So a new prefix shows at once in a full
/// cache, whose totals never change.
const MAX_DEVIATIONS: f64 = 4.0;

/// Returns the mean of the newest sample and those before it that agree with it; `None` without samples. `samples` has the oldest first.
pub(super) fn combine_samples(samples: &[KeySample]) -> Option<KeySample> {
    let (newest, earlier) = samples.split_last()?;
    let mut agreeing = vec![newest];
    agreeing.extend(earlier.iter().rev().take_while(|sample| do_agree(sample, newest)));

    let count = agreeing.len() as f64;
    let mut by_prefix = KeysByPrefix::default();
    for (prefix, estimate) in agreeing.iter().flat_map(|sample| &sample.by_prefix.0) {
        let part = KeyEstimate {
            keys: estimate.keys / count,
            bytes: estimate.bytes / count,
            bytes_without_ttl: estimate.bytes_without_ttl / count,
            draws: estimate.draws,
        };
        by_prefix.add(prefix, part);
    }

    let memory = agreeing.iter().map(|sample| sample.memory as f64 / count).sum::<f64>() as u64;
    Some(KeySample { by_prefix, memory, slots: newest.slots.clone(), ..*newest })
}

fn do_agree(one: &KeySample, other: &KeySample) -> bool {
    let is_near = |one: u64, other: u64| one.abs_diff(other) as f64 <= MAX_CHANGE * other as f64;
    if one.slots != other.slots || one.knows_ttls != other.knows_ttls {
        return false;
    }
    if !is_near(one.population, other.population) || !is_near(one.memory, other.memory) {
        return false;
    }

    let ones = one.by_prefix.sum_with_descendants();
    let others = other.by_prefix.sum_with_descendants();
    ones.keys().chain(others.keys()).all(|prefix| {
        let [one, other] = [&ones, &others].map(|sums| sums.get(prefix).copied().unwrap_or_default());
        let deviation = (one.keys + other.keys) / (one.draws + other.draws).max(1.0).sqrt();
        (one.keys - other.keys).abs() <= MAX_DEVIATIONS * deviation
    })
}

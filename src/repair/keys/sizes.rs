//! Measures the memory of keys, before they are read or moved.

use itertools::Itertools;

use super::reads::{KEY, KeyCommands, call_for_keys};
use crate::connection::Connection;
use crate::error::Result;
use rce_cluster::model::reply::Reply;
use rce_cluster::model::slots::SlotSet;
use rce_diagnosis::operations::huge_keys::{HUGE_BYTES, KeySize};

/// The first measurement looks at a limited number of elements of each key, so that a pipeline of large keys does not block the server.
pub(super) const ESTIMATE: KeyCommands = &[&["MEMORY", "USAGE", KEY, "SAMPLES", "1024"]];
const MEASURE: KeyCommands = &[&["MEMORY", "USAGE", KEY, "SAMPLES", "0"]];

/// A key with more elements than that has at least this many bytes. Such a key is measured again, with all its elements.
const SAMPLED_BYTES: u64 = 8 << 10;

/// A key of this size keeps its estimate, because looking at all its elements would block the server.
const UNMEASURABLE_BYTES: u64 = 256 << 20;

/// Returns the bytes of memory of each key, or 0 if it is gone. `importing` are the slots that need `ASKING`.
pub(crate) async fn measure_keys(
    server: &mut Connection,
    names: &[&[u8]],
    importing: &SlotSet,
) -> Result<Vec<u64>> {
    let estimates = call_for_keys(server, ESTIMATE, names, importing).await?;
    correct_estimates(server, names, &estimates, importing).await
}

/// Returns the bytes of memory of each key, from the replies to [`ESTIMATE`].
pub(super) async fn correct_estimates(
    server: &mut Connection,
    names: &[&[u8]],
    estimates: &[Reply],
    importing: &SlotSet,
) -> Result<Vec<u64>> {
    let mut sizes = estimates.iter().map(to_bytes).collect_vec();
    let sampled = estimates.iter().positions(needs_correction).collect_vec();

    let mut rest = &sampled[..];
    while !rest.is_empty() {
        let (group, later) = rest.split_at(count_within(rest.iter().map(|index| sizes[*index]), HUGE_BYTES));
        let group_names = group.iter().map(|index| names[*index]).collect_vec();
        for (index, size) in group.iter().zip(call_for_keys(server, MEASURE, &group_names, importing).await?)
        {
            sizes[*index] = to_bytes(&size);
        }
        rest = later;
    }
    Ok(sizes)
}

/// Whether [`correct_estimates`] measures a key again, by its reply to [`ESTIMATE`].
pub(super) fn needs_correction(estimate: &Reply) -> bool {
    (SAMPLED_BYTES..UNMEASURABLE_BYTES).contains(&to_bytes(estimate))
}

/// Counts the leading sizes whose sum stays within `limit`. The first one always counts.
pub(crate) fn count_within(sizes: impl Iterator<Item = u64>, limit: u64) -> usize {
    let mut sum = 0;
    let mut count = 0;
    for size in sizes {
        sum += size;
        if sum > limit && count > 0 {
            break;
        }
        count += 1;
    }
    count
}

/// Adds the type to the `bytes` of a key, if the key is huge.
pub(crate) async fn classify_key(
    server: &mut Connection,
    name: &[u8],
    bytes: u64,
    importing: &SlotSet,
) -> Result<KeySize> {
    if bytes < HUGE_BYTES {
        return Ok(KeySize::InMemory(bytes));
    }

    match call_for_keys(server, &[&["TYPE", KEY]], &[name], importing).await {
        Ok(replies) if replies.iter().all(|reply| reply.text() == Some("string")) => {
            Ok(KeySize::String(bytes))
        }
        Err(error) if !error.is_unavailable() => Err(error),
        _ => Ok(KeySize::InMemory(bytes)),
    }
}

fn to_bytes(usage: &Reply) -> u64 {
    usage.unsigned().unwrap_or(0)
}

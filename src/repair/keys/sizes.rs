//! Measures the memory of keys, before they are read or moved.

use itertools::Itertools;

use super::reads::{KEY, KeyCommands, call_for_keys};
use crate::connection::Connection;
use crate::error::Result;
use rce_cluster::model::reply::Reply;
use rce_cluster::model::slots::SlotSet;
use rce_operations::huge_keys::{HUGE_BYTES, KeySize};
use rce_operations::room::count_within;

/// The first measurement looks at few elements of each key, because a server runs hundreds of these commands without a pause.
pub(super) const ESTIMATE: KeyCommands = &[&["MEMORY", "USAGE", KEY, "SAMPLES", "128"]];

/// The second measurement is exact for most keys. Looking at all of four million elements would block a server for a second.
const MEASURE: KeyCommands = &[&["MEMORY", "USAGE", KEY, "SAMPLES", "50000"]];

/// A key with more elements than [`ESTIMATE`] looks at has at least this many bytes. Such a key is measured again.
const SAMPLED_BYTES: u64 = 4 << 10;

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
    let large = estimates.iter().positions(needs_correction).collect_vec();
    let large_names = large.iter().map(|index| names[*index]).collect_vec();
    let are_strings = find_strings(server, &large_names, importing).await?;
    let collections = large.into_iter().zip(are_strings).filter(|(_, is_string)| !is_string);
    let sampled = collections.map(|(index, _)| index).collect_vec();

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

/// Whether [`correct_estimates`] may measure a key again, by its reply to [`ESTIMATE`].
pub(super) fn needs_correction(estimate: &Reply) -> bool {
    to_bytes(estimate) >= SAMPLED_BYTES
}

/// Returns for each key whether it is known to be a string.
async fn find_strings(server: &mut Connection, names: &[&[u8]], importing: &SlotSet) -> Result<Vec<bool>> {
    match call_for_keys(server, &[&["TYPE", KEY]], names, importing).await {
        Ok(replies) => Ok(replies.iter().map(|reply| reply.text() == Some("string")).collect()),
        Err(error) if error.is_unavailable() => Ok(vec![false; names.len()]),
        Err(error) => Err(error),
    }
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

    let is_string = find_strings(server, &[name], importing).await? == [true];
    Ok(if is_string { KeySize::String(bytes) } else { KeySize::InMemory(bytes) })
}

fn to_bytes(usage: &Reply) -> u64 {
    usage.unsigned().unwrap_or(0)
}

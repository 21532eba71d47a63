//! Reads and writes the complete key count of a node in a capture. The file has DBSIZE in its first line, then
//! `slot:keys` for every slot with keys.

use std::fmt::Write;
use std::fs;
use std::path::Path;

use super::{CaptureError, io_error, read_file};
use rce_cluster::model::errors::{CommandError, CommandResult};
use rce_cluster::model::node_snapshot::KeyCount;
use rce_cluster::model::slots::SlotSet;

const FILE: &str = "CLUSTER_COUNTKEYSINSLOT_all_nonzero.txt";

/// Reads the key count in a node's folder, if there is one. A file without DBSIZE is ignored.
pub(super) fn read(dir: &Path) -> Result<CommandResult<KeyCount>, CaptureError> {
    let text = read_file(&dir.join(FILE))?.unwrap_or_default();
    Ok(parse(&String::from_utf8_lossy(&text)).ok_or(CommandError::NotQueried))
}

fn parse(text: &str) -> Option<KeyCount> {
    let (heading, counts) = text.split_once(['\r', '\n'])?;
    let keys = heading.strip_prefix("# DBSIZE ")?.split(';').next()?.trim().parse().ok()?;
    let pairs = counts.split_ascii_whitespace().filter_map(|pair| pair.split_once(':'));
    let counts = pairs.filter_map(|(slot, keys)| Some((slot.parse().ok()?, keys.parse().ok()?))).collect();
    Some(KeyCount { total_keys: keys, slots: SlotSet::all(), keys_by_slot: counts })
}

pub(super) fn write(dir: &Path, count: &KeyCount) -> Result<(), CaptureError> {
    let mut text =
        format!("# DBSIZE {}; then slot:count for each slot with a count != 0\n", count.total_keys);
    for (slot, keys) in count.keys_by_slot.iter().filter(|(_, keys)| *keys > 0) {
        // Writing to a string does not fail.
        write!(text, "{slot}:{keys} ").unwrap_or_default();
    }
    let path = dir.join(FILE);
    fs::write(&path, text.trim_end()).map_err(io_error(&path))
}

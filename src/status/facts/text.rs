//! Plain text that reports and pages have in common.

use std::fmt::Result;

use crate::model::cluster_view::ClusterView;
use crate::model::slots::SLOT_COUNT;

/// Returns what `write` writes.
pub(in crate::status) fn write_to_string(write: impl FnOnce(&mut String) -> Result) -> String {
    let mut text = String::new();
    // Writing to a string does not fail.
    write(&mut text).unwrap_or_default();
    text
}

/// How many slots are covered, as in `10923 of 16384`; `None` if no node replies: the slots may then be served or not.
pub(in crate::status) fn format_covered_slots(view: &ClusterView) -> Option<String> {
    (view.count_reachable() > 0).then(|| format!("{} of {SLOT_COUNT}", view.coverage.covered.len()))
}

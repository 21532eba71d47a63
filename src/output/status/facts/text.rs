//! Plain text that reports and pages have in common.

use std::fmt::Result;

use rce_analysis::poll_result::PollResult;
use rce_cluster::model::slots::SLOT_COUNT;

pub(in crate::status) fn write_to_string(write: impl FnOnce(&mut String) -> Result) -> String {
    let mut text = String::new();
    // Writing to a string does not fail.
    write(&mut text).unwrap_or_default();
    text
}

/// How many slots are covered, as in `10923 of 16384`; `None` if too few nodes reply: the slots may then be served or not.
pub(in crate::status) fn format_covered_slots(result: &PollResult) -> Option<String> {
    result.count_covered_slots().map(|covered| format!("{covered} of {SLOT_COUNT}"))
}

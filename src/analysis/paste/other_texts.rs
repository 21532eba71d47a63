//! Recognises texts that people often paste and that cannot be judged, to say what to paste instead.

use itertools::Itertools;

use super::PasteError;
use rce_cluster::model::cluster_nodes::NodeId;

/// The error for a text without replies, if it is of a known kind.
pub(super) fn explain(text: &str) -> Option<PasteError> {
    if text.lines().any(is_line_of_log) {
        return Some(PasteError::ServerLog);
    }
    is_slot_map(text).then_some(PasteError::SlotMap)
}

/// A line of a log has process, role, day and month, as in `1234:M 05 Jan`. Valkey can also write the time as in ISO 8601, or as a field.
fn is_line_of_log(line: &str) -> bool {
    let has_prefix = line.split_whitespace().tuple_windows().any(|(process, time)| {
        let number = process.strip_suffix(['M', 'S', 'C', 'X']).and_then(|rest| rest.strip_suffix(':'));
        number.is_some_and(|number| number.ends_with(|c: char| c.is_ascii_digit()))
            && time.starts_with(|c: char| c.is_ascii_digit())
    });
    let has_fields = |separator: &str| {
        ["pid", "role", "level"].iter().all(|key| line.contains(&format!("{key}{separator}")))
    };
    has_prefix || (line.contains("message") && (has_fields("=") || has_fields("\":")))
}

/// CLUSTER SLOTS and CLUSTER SHARDS have ids in nested lists. redis-cli numbers their elements, or prints each in a line of its own.
fn is_slot_map(text: &str) -> bool {
    let is_id = |word: &str| NodeId::parse(word.as_bytes()).is_some();
    let words = text.split(|c: char| !c.is_ascii_alphanumeric()).filter(|word| !word.is_empty());
    let has_command = words.clone().tuple_windows().any(|(first, second)| {
        first.eq_ignore_ascii_case("cluster")
            && ["slots", "shards"].iter().any(|it| second.eq_ignore_ascii_case(it))
    });
    let has_lists = ["(integer)", "[[", "endpoint"].iter().any(|sign| text.contains(sign));
    let mut lines = text.lines().map(|line| line.trim_start_matches(['>', ' ']).trim_end()).tuple_windows();
    has_command
        || (has_lists && words.clone().any(is_id))
        || lines.any(|(port, id)| port.parse::<u16>().is_ok() && is_id(id))
}

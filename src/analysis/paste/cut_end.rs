//! Decides whether a text ends within a number. Chats and tickets cut long texts, and half a number looks like a small one.

use super::words::clean_line;
use rce_cluster::model::slots::SLOT_COUNT;

/// Endings of the keys whose value is 0 or 1.
const FLAG_ENDINGS: [&str; 3] = ["_enabled", "_in_progress", "loading"];

/// Servers print ratios with this many decimals.
const RATIO_DECIMALS: usize = 2;

/// The last line of a text that may be cut off: its last word is followed by no line end, or by an ellipsis.
pub(super) struct CutEnd {
    pub(super) line_number: usize,
    line: String,
}

impl CutEnd {
    pub(super) fn find(content: &str) -> Option<Self> {
        let trimmed = content.trim_end();
        let before_dots = trimmed.strip_suffix('…').or_else(|| trimmed.strip_suffix("..."));
        let text = before_dots.unwrap_or(content).trim_end_matches('.');
        if !text.ends_with(|c: char| c.is_ascii_alphanumeric() || c == ':') {
            return None;
        }

        Some(Self { line_number: text.lines().count(), line: clean_line(text.lines().next_back()?) })
    }

    /// Returns the part of a field's value that is certainly not cut off. If the text ends in the value, that is `keys=5` of
    /// `keys=5,expires=1`, and `None` for a single number.
    pub(super) fn keep_whole_part<'a>(&self, key: &str, value: &'a str) -> Option<&'a str> {
        let before_value = self.line.strip_suffix(value.trim_end_matches('.'));
        let is_last =
            before_value.is_some_and(|it| it.trim_end_matches([' ', ':', '"', '\'']).ends_with(key));
        if !is_last || is_whole(key, value) {
            return Some(value);
        }

        value.rsplit_once(',').map(|(whole, _)| whole)
    }

    /// Whether the text ends in slots of this row that may have had more digits. For example, `0-546` may be cut off, and `0-5460`
    /// cannot be.
    pub(super) fn may_shorten_slots(&self, row: &str) -> bool {
        let slots = row.rsplit(' ').next().unwrap_or_default();
        if !self.line.ends_with(slots) {
            return false;
        }

        // A single slot may be the start of a range.
        let Some((_, last)) = slots.split_once('-') else { return slots.parse::<u16>().is_ok() };
        last.parse::<u16>().is_ok_and(|last| last.saturating_mul(10) < SLOT_COUNT)
    }
}

/// Whether the form of a value shows that nothing of importance can have followed.
fn is_whole(key: &str, value: &str) -> bool {
    // A word that is cut off matches nothing that the checks look for, so it is harmless. The exception is `maxmemory_policy`, because an
    // unknown policy counts as one that evicts no keys.
    if key == "maxmemory_policy" {
        return value == "noeviction" || value.contains('-');
    }
    if !value.ends_with(|c: char| c.is_ascii_digit() || c == '.') {
        return true;
    }
    if key.ends_with("_ratio") {
        return value.split_once('.').is_some_and(|(_, decimals)| decimals.len() == RATIO_DECIMALS);
    }

    let last_number = value.rsplit('=').next();
    last_number == Some("0") || FLAG_ENDINGS.iter().any(|ending| key.ends_with(ending))
}

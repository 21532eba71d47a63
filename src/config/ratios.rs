//! Normalises the values of keys that end in `_ratio`, which people write as `0.8`, `80%` or `80`.

use config::{Value, ValueKind};

use super::errors::Report;
use rce_cluster::model::text_encoding::trim_pasted;
use rce_cluster::model::units::parse_number;

/// The limits that are factors, and not shares of a whole. For these, a value such as 2 is not converted to 2 %.
const FACTORS: [&str; 5] = [
    "fragmentation_ratio",
    "fragmentation_elevated_ratio",
    "swapping_ratio",
    "slots_imbalance_ratio",
    "load_imbalance_ratio",
];

/// From this value on, a ratio in `FACTORS` is probably meant as a percentage.
const UNLIKELY_FACTOR: f64 = 10.0;

/// A limit that is usually a share of the replication backlog, but can exceed 1: a replica may be allowed to lag by several backlogs.
const BACKLOG_RATIO: &str = "replication_lag_backlog_ratio";

/// Converts a percentage to a ratio: `80%` becomes 0.8. For a limit that is a share of a whole, a plain number from 2 to 100
/// counts as a percentage, too, because such a limit would never be reached. So `80` becomes 0.8, with a warning.
pub(super) fn normalize_ratio(path: &str, key: &str, value: &mut Value, report: &mut Report) {
    let text = value.to_string();
    let text = trim_pasted(&text);
    let digits = text.strip_suffix('%').unwrap_or(text).trim_end();
    let Some(number) = parse_number(digits) else {
        if parse_number(&digits.replace(',', ".")).is_some() {
            report.unreadable(path.to_owned(), "found a decimal comma, wanted a point, as in 0.8");
            value.kind = ValueKind::Nil;
        }
        return;
    };

    let is_share = path.contains(".limits.") && !FACTORS.contains(&key);
    if text.ends_with('%') {
        value.kind = ValueKind::Float(number / 100.0);
    } else if key == BACKLOG_RATIO && (2.0..UNLIKELY_FACTOR).contains(&number) {
        let percent = (number * 100.0).round();
        let message =
            format!("{number} is read as a factor of {number}: write {percent}%, or {number}% for percent");
        report.warn(path.to_owned(), message);
    } else if is_share && (2.0..=100.0).contains(&number) {
        value.kind = ValueKind::Float(number / 100.0);
        report.warn(path.to_owned(), format!("{number} is read as {number} percent: write {number}%"));
    } else if number >= UNLIKELY_FACTOR {
        report.warn(
            path.to_owned(),
            format!("{number} is read as a factor of {number}: for percent write {number}%"),
        );
    }
}

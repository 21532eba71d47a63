//! Parses replies with a single value.

use std::sync::Arc;

use crate::model::clock_offset::ClockReading;
use crate::model::errors::ParseError;
use crate::model::reply::Reply;
use crate::model::slots::SLOT_COUNT;
use crate::model::time::{MonotonicTime, WallTime};

pub(super) fn parse_text(reply: &Reply) -> Result<Arc<str>, ParseError> {
    reply.text().map(Arc::from).ok_or_else(|| ParseError::new("text", format!("{reply:?}")))
}

/// Parses an integer of zero or more: SLOWLOG LEN, COUNTKEYSINSLOT.
pub(super) fn parse_count(reply: &Reply) -> Result<u64, ParseError> {
    reply.unsigned().ok_or_else(|| ParseError::new("an integer of zero or more", format!("{reply:?}")))
}

/// Parses `5` or `5-9` into the first and the last slot.
pub fn parse_slot_range(text: &str) -> Option<(u16, u16)> {
    let (first, last) = text.split_once('-').unwrap_or((text, text));
    Some((first.parse().ok()?, last.parse().ok()?))
}

/// Whether a text is a slot, or a range of slots in ascending order.
pub fn is_slot_range(text: &str) -> bool {
    parse_slot_range(text).is_some_and(|(first, last)| first <= last && last < SLOT_COUNT)
}

/// Parses whole seconds since the Unix epoch: LASTSAVE.
pub(super) fn parse_unix_seconds(reply: &Reply) -> Result<WallTime, ParseError> {
    parse_count(reply).map(|seconds| WallTime(seconds.saturating_mul(1_000_000)))
}

/// Parses TIME: seconds and microseconds. `sent` and `received` are the exporter's times of the exchange.
pub(super) fn parse_time(
    reply: &Reply,
    (sent, received): (MonotonicTime, MonotonicTime),
) -> Result<ClockReading, ParseError> {
    let parts = reply.array().unwrap_or_default();
    let [seconds, micros] = parts else {
        return Err(ParseError::new("[seconds, microseconds]", format!("{reply:?}")));
    };
    let server =
        WallTime(parse_count(seconds)?.saturating_mul(1_000_000).saturating_add(parse_count(micros)?));
    Ok(ClockReading { server, sent, received })
}

//! Parses LATENCY LATEST: an array of `[event, unix seconds, latest ms, max ms]`. Newer versions have more columns.

use crate::model::errors::ParseError;
use crate::model::node_snapshot::LatencyEvent;
use crate::model::reply::Reply;
use crate::model::sorting::Order;
use crate::model::time::WallTime;

/// Parses the events, ascending by name.
pub(super) fn parse_latency_events(reply: &Reply) -> Result<Vec<LatencyEvent>, ParseError> {
    let events = reply.array().ok_or_else(|| ParseError::new("an array", "LATENCY LATEST"))?;
    let events: Option<Vec<_>> = events.iter().map(parse_event).collect();
    let mut events = events.ok_or_else(|| ParseError::new("[event, time, latest, max]", "LATENCY LATEST"))?;
    events.order_by(|a, b| a.event.cmp(&b.event));
    Ok(events)
}

fn parse_event(event: &Reply) -> Option<LatencyEvent> {
    let [name, seconds, latest, max, ..] = event.array()? else { return None };
    Some(LatencyEvent {
        event: name.text()?.to_owned(),
        happened_at: WallTime(seconds.unsigned()?.saturating_mul(1_000_000)),
        latest_ms: latest.unsigned()?,
        max_ms: max.unsigned()?,
    })
}

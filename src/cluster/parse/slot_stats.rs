//! Parses CLUSTER SLOT-STATS: an array of `[slot, flat map]`.

use crate::model::errors::ParseError;
use crate::model::node_snapshot::SlotStat;
use crate::model::reply::Reply;

/// Parses the slots, in the server's order.
pub fn parse_slot_stats(reply: &Reply) -> Result<Vec<SlotStat>, ParseError> {
    let slots = reply.array().ok_or_else(|| ParseError::new("an array", "CLUSTER SLOT-STATS"))?;
    let slots: Option<_> = slots.iter().map(parse_slot_stat).collect();
    slots.ok_or_else(|| ParseError::new("[slot, statistics]", "CLUSTER SLOT-STATS"))
}

fn parse_slot_stat(entry: &Reply) -> Option<SlotStat> {
    let [slot, statistics] = entry.array()? else { return None };
    let number = |name| statistics.get(name)?.unsigned();
    let network = number("network-bytes-in").zip(number("network-bytes-out"));
    Some(SlotStat {
        slot: u16::try_from(slot.int()?).ok()?,
        keys: number("key-count").unwrap_or(0),
        cpu_micros: number("cpu-usec"),
        network_bytes: network.map(|(received, sent)| received.saturating_add(sent)),
        memory_bytes: number("memory-bytes"),
    })
}

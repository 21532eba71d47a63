//! Parses CLUSTER LINKS: an array of flat maps, two per peer.

use crate::model::cluster_nodes::NodeId;
use crate::model::errors::ParseError;
use crate::model::node_snapshot::BusLinks;
use crate::model::reply::Reply;

/// Adds up the links and their send buffers. It relies on the key `node` coming before `send-buffer-used`. Keys that a version does not
/// have count as zero.
pub(super) fn parse_bus_links(reply: &Reply) -> Result<BusLinks, ParseError> {
    let links = reply.array().ok_or_else(|| ParseError::new("an array", "CLUSTER LINKS"))?;
    let mut sums = BusLinks::default();
    for link in links {
        let mut peer = None;
        for [key, value] in link.array().unwrap_or_default().as_chunks().0 {
            // The keys are compared as bytes, because validating thousands of them as UTF-8 would take most of the time.
            match key.bytes().unwrap_or_default() {
                b"node" => peer = value.bytes(),
                b"direction" if value.bytes() == Some(b"to") => sums.outbound += 1,
                b"direction" if value.bytes() == Some(b"from") => sums.inbound += 1,
                b"send-buffer-allocated" => {
                    sums.buffer_allocated =
                        sums.buffer_allocated.saturating_add(value.unsigned().unwrap_or(0));
                }
                b"send-buffer-used" => {
                    let used = value.unsigned().unwrap_or(0);
                    sums.buffer_used = sums.buffer_used.saturating_add(used);
                    if used > sums.buffer_used_max {
                        sums.buffer_used_max = used;
                        sums.slowest_peer = peer.and_then(NodeId::parse);
                    }
                }
                _ => {}
            }
        }
    }
    Ok(sums)
}

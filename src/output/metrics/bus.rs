//! Metrics of the cluster bus: messages by type, links, send buffers.

use super::SampleSource::{Node, NodeBy};
use super::{EmitSample, Metric, SampleValue, from_cluster_info};
use rce_cluster::model::node_snapshot::{BusDirection, BusLinks, NodeSnapshot};

pub(super) static METRICS: &[Metric] = &[
    Metric::counter(
        "node_bus_messages_sent_total",
        "Bus messages that the node sent, by type; gossip is the sum of all types except publish and \
         publishshard (CLUSTER INFO cluster_stats_messages_*_sent)",
        NodeBy(&["type"], |snapshot, emit| emit_messages(snapshot, BusDirection::Sent, emit)),
    ),
    Metric::counter(
        "node_bus_messages_received_total",
        "Bus messages that the node received, by type (CLUSTER INFO cluster_stats_messages_*_received)",
        NodeBy(&["type"], |snapshot, emit| emit_messages(snapshot, BusDirection::Received, emit)),
    ),
    Metric::counter(
        "node_bus_sent_bytes_total",
        "Bytes sent over the bus, Valkey 9.1 and later",
        from_cluster_info("cluster_stats_bytes_sent"),
    ),
    Metric::counter(
        "node_bus_received_bytes_total",
        "Bytes received over the bus, Valkey 9.1 and later",
        from_cluster_info("cluster_stats_bytes_received"),
    ),
    Metric::counter(
        "node_bus_links_closed_total",
        "Bus links closed because their send buffer exceeded cluster-link-sendbuf-limit",
        from_cluster_info("total_cluster_links_buffer_limit_exceeded"),
    ),
    Metric::counter(
        "node_bus_links_established_total",
        "Bus links that were established, by direction; grows while links are lost and restored, Valkey 9.2 and later \
         (CLUSTER INFO total_cluster_links_established_*)",
        NodeBy(&["direction"], |snapshot, emit| {
            let Ok(cluster) = &snapshot.cluster_info else { return };
            for (direction, field) in [
                ("inbound", "total_cluster_links_established_inbound"),
                ("outbound", "total_cluster_links_established_outbound"),
            ] {
                if let Some(count) = cluster.lines.unsigned(field) {
                    emit(&[("direction", direction)], count.into());
                }
            }
        }),
    ),
    Metric::gauge(
        "node_bus_links",
        "Bus links of the node, by direction (CLUSTER LINKS)",
        NodeBy(&["direction"], |snapshot, emit| {
            if let Ok(links) = &snapshot.bus_links {
                emit(&[("direction", "inbound")], links.inbound.into());
                emit(&[("direction", "outbound")], links.outbound.into());
            }
        }),
    ),
    Metric::gauge(
        "node_bus_send_buffer_allocated_bytes",
        "Memory allocated for the send buffers of all bus links (CLUSTER LINKS send-buffer-allocated)",
        Node(|snapshot| link_value(snapshot, |links| links.buffer_allocated)),
    ),
    Metric::gauge(
        "node_bus_send_buffer_used_bytes",
        "Used part of the send buffers of all bus links (CLUSTER LINKS send-buffer-used)",
        Node(|snapshot| link_value(snapshot, |links| links.buffer_used)),
    ),
    Metric::gauge(
        "node_bus_send_buffer_used_max_bytes",
        "Used part of the fullest send buffer of a bus link (CLUSTER LINKS send-buffer-used)",
        Node(|snapshot| link_value(snapshot, |links| links.buffer_used_max)),
    ),
    Metric::gauge(
        "node_bus_links_down",
        "Peers to which the bus link is disconnected (CLUSTER NODES link-state)",
        Node(|snapshot| Some(snapshot.cluster_nodes.as_ref().ok()?.disconnected_peers.len().into())),
    ),
    Metric::gauge(
        "node_migrations_active",
        "Atomic slot migrations running on the node, Redis 8.4 and later",
        from_cluster_info("cluster_slot_migration_active_tasks"),
    ),
];

fn link_value(snapshot: &NodeSnapshot, value: fn(&BusLinks) -> u64) -> Option<SampleValue> {
    snapshot.bus_links.as_ref().ok().map(|links| value(links).into())
}

/// Emits the number of messages by type. Fields without a type are totals, and are left out because sums would count them
/// twice.
fn emit_messages(snapshot: &NodeSnapshot, direction: BusDirection, emit: &mut EmitSample<'_>) {
    let Ok(cluster) = &snapshot.cluster_info else { return };
    for (kind, _, count) in
        cluster.bus_messages().filter(|(_, sent_or_received, _)| *sent_or_received == direction)
    {
        emit(&[("type", kind)], count.into());
    }
}

//! Metrics of replication: offsets, lag, connections to the primary, backlog, full and partial syncs.

use super::SampleSource::{KnownNode, Node, NodeBy};
use super::{Metric, SampleValue, from_info, from_info_equals, from_info_milli};
use rce_analysis::poll_result::PollResult;
use rce_trackers::replication::{LagSource, ReplicationLag};

pub(super) static METRICS: &[Metric] = &[
    Metric::gauge(
        "node_replication_offset_bytes",
        "Replication offset of the node (INFO master_repl_offset of a primary, slave_repl_offset of a \
         replica)",
        Node(|snapshot| snapshot.replication.as_ref().ok()?.offset.map(SampleValue::Uint)),
    ),
    Metric::gauge(
        "node_replication_lag_bytes",
        "Replication lag: offset of the primary minus offset of the replica, both converted to the same \
         point in time; an upper bound based on the last known offset if the replica does not reply. Absent \
         during a full sync and if the replication IDs differ",
        KnownNode(|result, index| Some(lag(result, index)?.bytes.into())),
    ),
    Metric::gauge(
        "node_replication_lag_unreceived_bytes",
        "Part of the replication lag that the replica has not received: offset of the primary minus INFO \
         slave_read_repl_offset. The link is slow, or the replica is too busy to read",
        KnownNode(|result, index| Some(lag(result, index)?.details?.unreceived?.into())),
    ),
    Metric::gauge(
        "node_replication_lag_unapplied_bytes",
        "Part of the replication lag that the replica has received and not applied: INFO slave_read_repl_offset \
         minus slave_repl_offset. The replica is paused, or a large write is still arriving",
        KnownNode(|result, index| Some(lag(result, index)?.details?.unapplied?.into())),
    ),
    Metric::gauge(
        "node_replication_lag_seconds",
        "Age of the replica's data: the time since the primary was at the offset that the replica has now. \
         Absent if the data is older than the polls show, as after a start of the exporter",
        KnownNode(|result, index| Some(lag(result, index)?.known_seconds()?.into())),
    ),
    Metric::gauge(
        "node_replication_lag_estimated",
        "1 if the lag is based on the last known offset because the replica does not reply",
        KnownNode(|result, index| Some((lag(result, index)?.source == LagSource::LastKnownOffset).into())),
    ),
    Metric::gauge(
        "node_replication_link_up",
        "1 if the replica is connected to its primary",
        from_info_equals("master_link_status", "up"),
    ),
    Metric::gauge(
        "node_replication_sync_in_progress",
        "1 during a full sync; switches between 0 and 1 while the replica fails to log in to its primary",
        from_info_equals("master_sync_in_progress", "1"),
    ),
    Metric::gauge(
        "node_replication_link_down_seconds",
        "Time since the replica lost the connection to its primary",
        from_info("master_link_down_since_seconds"),
    ),
    Metric::gauge(
        "node_replication_last_io_seconds",
        "Time since the replica last received data from its primary; grows if the connection is lost \
         without being closed",
        from_info("master_last_io_seconds_ago"),
    ),
    Metric::gauge(
        "node_replication_sync_read_bytes",
        "Bytes that the replica has read of the current full sync",
        from_info("master_sync_read_bytes"),
    ),
    Metric::gauge(
        "node_replication_last_full_sync_duration_seconds",
        "Duration of the replica's last successful full sync, Valkey 9.2 and later",
        from_info_milli("last_successful_sync_duration_ms"),
    ),
    Metric::gauge(
        "node_replication_backlog_bytes",
        "Configured size of the replication backlog; its memory usage is \
         rediscluster_node_memory_replication_backlog_bytes",
        from_info("repl_backlog_size"),
    ),
    Metric::gauge(
        "node_replication_backlog_history_bytes",
        "Bytes in the replication backlog; a replica that is further behind needs a full sync",
        from_info("repl_backlog_histlen"),
    ),
    Metric::gauge(
        "node_replication_backlog_active",
        "1 if the node has a replication backlog",
        from_info_equals("repl_backlog_active", "1"),
    ),
    Metric::gauge(
        "node_connected_replicas",
        "Connected replicas as counted by the node; a replica counts twice during a dual-channel full sync",
        from_info("connected_slaves"),
    ),
    Metric::gauge(
        "node_good_replicas",
        "Connected replicas whose last reply is not older than min-replicas-max-lag; absent unless \
         min-replicas-to-write is set. The node refuses writes if the value is below that setting",
        from_info("min_slaves_good_slaves"),
    ),
    Metric::gauge(
        "node_replica_priority",
        "replica-priority of the node, which only Sentinel uses: in a cluster the replica with the most recent \
         data is promoted first",
        from_info("slave_priority"),
    ),
    Metric::gauge(
        "node_cluster_replica_priority",
        "cluster-replica-priority of the node, which ranks the replicas of a shard for an automatic failover, Valkey 9.2 \
         and later (CONFIG GET)",
        Node(|snapshot| snapshot.unsigned_setting("cluster-replica-priority").map(SampleValue::Uint)),
    ),
    Metric::gauge(
        "node_replicas_waiting_psync",
        "Replicas that wait for the end of a dual-channel full sync, Valkey 8.0 and later",
        from_info("replicas_waiting_psync"),
    ),
    Metric::counter(
        "node_resyncs_full_total",
        "Full syncs that replicas requested from the node",
        from_info("sync_full"),
    ),
    Metric::counter(
        "node_resyncs_partial_total",
        "Partial syncs that replicas requested from the node, by result (INFO sync_partial_ok, \
         sync_partial_err)",
        NodeBy(&["result"], |snapshot, emit| {
            let Ok(info) = &snapshot.info else { return };
            for (result, field) in [("ok", "sync_partial_ok"), ("err", "sync_partial_err")] {
                if let Some(count) = info.unsigned(field) {
                    emit(&[("result", result)], count.into());
                }
            }
        }),
    ),
    Metric::counter(
        "node_replication_received_bytes_total",
        "Bytes received over replication links",
        from_info("total_net_repl_input_bytes"),
    ),
    Metric::counter(
        "node_replication_sent_bytes_total",
        "Bytes sent over replication links",
        from_info("total_net_repl_output_bytes"),
    ),
];

fn lag(result: &PollResult, index: usize) -> Option<ReplicationLag> {
    *result.history.replication.lags.get(index)?
}

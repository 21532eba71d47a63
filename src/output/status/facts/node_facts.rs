//! Facts about one node, collected from its replies, the cluster view and earlier polls for the status page, the API and `check`.

use rce_analysis::poll_result::PollResult;
use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::cluster_view::{ClusterView, Member};
use rce_cluster::model::errors::QueryError;
use rce_cluster::model::node_snapshot::{NodeSnapshot, Replication};
use rce_diagnosis::checks::compute_fragmentation_limit;
use rce_trackers::counter_rates::Counter;
use rce_trackers::replication::ReplicationLag;

/// Why a known node was not queried in a poll.
pub(in crate::status) const NOT_QUERIED: &str = "address unknown, or discovered only in this poll";

/// The label of a node, or its id if it is not known.
pub(in crate::status) fn node_label(view: &ClusterView, id: NodeId) -> String {
    view.member(id).map_or_else(|| id.to_string(), |member| member.label.to_string())
}

pub(in crate::status) fn format_bus_rate(per_second: f64) -> String {
    format!("{per_second:.1}/s")
}

/// The memory fragmentation of a node, as far as its ratio means something.
#[derive(Clone, Copy)]
pub(in crate::status) enum Fragmentation {
    /// The node uses and wastes little memory. Its ratio is left out, because an empty healthy node has one of 3 to 5.
    Low,
    /// `mem_fragmentation_ratio`.
    Ratio(f64),
}

/// Facts about one node; `None` where the node did not report them.
#[derive(Clone, Copy)]
pub(in crate::status) struct NodeFacts<'a> {
    pub(in crate::status) member: &'a Member,
    /// The name of the node's pod or host.
    pub(in crate::status) host_name: Option<&'a str>,
    /// The primary that the node replicates.
    pub(in crate::status) primary: Option<&'a Member>,
    pub(in crate::status) error: Option<&'a QueryError>,
    /// `valkey_version`, else `redis_version`.
    pub(in crate::status) version: Option<&'a str>,
    /// Response time of the first reply, seconds.
    pub(in crate::status) response_seconds: Option<f64>,
    /// Whether the node itself reports `cluster_state:ok`.
    pub(in crate::status) cluster_state_ok: Option<bool>,
    /// `used_memory`, bytes.
    pub(in crate::status) memory_used: Option<u64>,
    /// `maxmemory`, else the memory of the host, bytes.
    pub(in crate::status) memory_limit: Option<u64>,
    pub(in crate::status) fragmentation: Option<Fragmentation>,
    /// INFO replication.
    pub(in crate::status) replication: Option<&'a Replication>,
    pub(in crate::status) lag: Option<ReplicationLag>,
    /// Cluster bus messages sent per second over the last minute, without PUBLISH; `None` in the first seconds.
    pub(in crate::status) bus_messages_per_second: Option<f64>,
}

impl<'a> NodeFacts<'a> {
    pub(in crate::status) fn new(result: &'a PollResult, index: usize) -> Self {
        let member = &result.view.members[index];
        let snapshot = member.snapshot.as_deref();
        let info = snapshot.and_then(|snapshot| snapshot.info.as_ref().ok());
        let rates = result.history.counter_rates.get(index);

        Self {
            member,
            host_name: result.view.host_name(member),
            primary: member.primary.and_then(|id| result.view.member(id)),
            error: member.query_error(),
            version: snapshot.and_then(NodeSnapshot::server_version),
            response_seconds: snapshot.and_then(|snapshot| Some(snapshot.response_time?.as_secs_f64())),
            cluster_state_ok: snapshot
                .and_then(|snapshot| Some(snapshot.cluster_info.as_ref().ok()?.state_ok)),
            memory_used: info.and_then(|info| info.unsigned("used_memory")),
            memory_limit: snapshot.and_then(NodeSnapshot::memory_limit),
            fragmentation: find_fragmentation(result, member),
            replication: snapshot.and_then(|snapshot| snapshot.replication.as_ref().ok()),
            lag: result.history.replication.lags.get(index).copied().flatten(),
            bus_messages_per_second: rates.and_then(|rates| rates.get(Counter::GossipMessages)),
        }
    }
}

fn find_fragmentation(result: &PollResult, member: &Member) -> Option<Fragmentation> {
    let info = member.info()?;
    let ratio = info.number("mem_fragmentation_ratio")?.as_f64();
    let wasted = info.number("mem_fragmentation_bytes")?.as_f64();
    let used = info.unsigned("used_memory")?;

    let is_almost_empty = used < result.limits.fragmentation_bytes;
    if is_almost_empty && wasted <= compute_fragmentation_limit(&result.limits, used as f64) {
        return Some(Fragmentation::Low);
    }
    Some(Fragmentation::Ratio(ratio))
}

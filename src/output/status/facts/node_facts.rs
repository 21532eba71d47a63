//! Facts about one node, collected from its replies, the cluster view and earlier polls for the status page, the API and `check`.

use rce_analysis::poll_result::PollResult;
use rce_analysis::signals::Signals;
use rce_cluster::model::cluster_nodes::{FailureFlag, NodeId, Role};
use rce_cluster::model::cluster_view::{ClusterView, Member};
use rce_cluster::model::errors::{ErrorCause, QueryError};
use rce_cluster::model::node_snapshot::{NodeSnapshot, Replication};
use rce_trackers::histogram::Quantile;

/// Why a known node was not queried in a poll.
pub(in crate::status) const NOT_QUERIED: &str = "address unknown, or discovered only in this poll";

/// The label of a node, or its id if it is not known.
pub(in crate::status) fn node_label(view: &ClusterView, id: NodeId) -> String {
    view.member(id).map_or_else(|| id.to_string(), |member| member.label.to_string())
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
    /// How long a client waits; `None` if the node does not reply, or gets no PINGs.
    pub(in crate::status) wait: Option<ClientWait>,
    /// Whether the node itself reports `cluster_state:ok`.
    pub(in crate::status) cluster_state_ok: Option<bool>,
    /// INFO replication.
    pub(in crate::status) replication: Option<&'a Replication>,
    /// What is wrong with the node, in one or two words.
    pub(in crate::status) fault: Option<&'static str>,
    pub(in crate::status) signals: Signals,
}

/// The quantiles of the recent PINGs to a node.
#[derive(Clone, Copy)]
pub(in crate::status) struct ClientWait {
    pub(in crate::status) p50: Quantile,
    pub(in crate::status) p99: Quantile,
}

/// Formats a quantile with `format_time`, and marks one that is only a lower limit: `over 5 s`.
pub(in crate::status) fn format_quantile(quantile: Quantile, format_time: fn(f64) -> String) -> String {
    let time = format_time(quantile.seconds);
    if quantile.is_lower_limit { format!("over {time}") } else { time }
}

impl ClientWait {
    fn measure(result: &PollResult, member: &Member) -> Option<Self> {
        if !member.is_up() {
            return None;
        }

        let pings = result.history.ping_times.get(&member.id)?.sum_recent();
        Some(Self { p50: pings.estimate_quantile(0.5)?, p99: pings.estimate_quantile(0.99)? })
    }
}

impl<'a> NodeFacts<'a> {
    pub(in crate::status) fn new(result: &'a PollResult, index: usize, signals: Signals) -> Self {
        let view = &*result.view;
        let member = &view.members[index];
        let snapshot = member.snapshot.as_deref();

        Self {
            member,
            host_name: view.host_name(member),
            primary: member.primary.and_then(|id| view.member(id)),
            error: member.query_error(),
            version: snapshot.and_then(NodeSnapshot::server_version),
            response_seconds: snapshot.and_then(|snapshot| Some(snapshot.response_time?.as_secs_f64())),
            wait: ClientWait::measure(result, member),
            cluster_state_ok: snapshot
                .and_then(|snapshot| Some(snapshot.cluster_info.as_ref().ok()?.state_ok)),
            replication: snapshot.and_then(|snapshot| snapshot.replication.as_ref().ok()),
            fault: describe_fault(view, member),
            signals,
        }
    }
}

/// Returns what is wrong with a node, in one or two words; `None` if nothing is.
fn describe_fault(view: &ClusterView, member: &Member) -> Option<&'static str> {
    if member.is_loading() {
        return Some("loading");
    }
    if !view.is_pasted && !member.is_up() {
        return Some(describe_missing_reply(view, member));
    }

    if member.is_failed {
        return Some("FAIL");
    }
    // The nodes of a cut-off minority flag all others, so only the table of the majority counts.
    if view.reference_row(member.id).is_some_and(|row| row.failure_flag != FailureFlag::NotFlagged) {
        return Some("suspected");
    }

    match member.link() {
        Some(link) if link.sync_in_progress => Some("syncing"),
        Some(link) if !link.up && member.role == Some(Role::Replica) => Some("link down"),
        _ => None,
    }
}

fn describe_missing_reply(view: &ClusterView, member: &Member) -> &'static str {
    if member.is_busy() {
        return "busy";
    }
    if member.error_cause().is_some_and(ErrorCause::is_login_failure) {
        return "no login";
    }
    if member.target.is_none() {
        return "no address";
    }
    if member.snapshot.is_none() {
        return "not queried";
    }
    if view.is_stopped(member) {
        return "down";
    }

    if member.is_failed { "FAIL" } else { "no reply" }
}

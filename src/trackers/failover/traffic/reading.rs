//! The counters that show the traffic of a node, and their rates.

use serde::{Deserialize, Serialize};

use crate::counters::{Span, count_growth};
use crate::requests::NodeRequests;
use rce_cluster::model::cluster_view::Member;
use rce_cluster::model::impact::COMMANDS_OF_REPLICA;
use rce_cluster::model::time::MonotonicTime;

#[derive(Clone, Copy, Debug)]
pub(super) struct TrafficReading {
    pub(super) at: MonotonicTime,
    /// Requests of applications that succeeded; `None` on a replica.
    successful: Option<u64>,
    commands: u64,
    exporter_commands: u64,
    replicas: usize,
    /// Keys that were read. On a replica, only these reads show what clients do.
    lookups: u64,
    redirects: Option<u64>,
    /// The number of PUBLISH commands, estimated from the messages on the cluster bus. Any node runs PUBLISH without a redirect.
    published: u64,
    /// Number of slots that the node serves; 0 while its `cluster_state` is `fail`.
    pub(super) slots: u32,
}

#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
pub(super) struct Rates {
    pub(super) commands: f64,
    pub(super) lookups: f64,
    pub(super) redirects: Option<f64>,
    pub(super) published: f64,
}

impl TrafficReading {
    pub(super) fn from_member(member: &Member, requests: &NodeRequests) -> Option<Self> {
        let snapshot = member.snapshot_with_info()?;
        let hits = snapshot.unsigned("keyspace_hits").unwrap_or(0);
        let misses = snapshot.unsigned("keyspace_misses").unwrap_or(0);
        let cluster_info = member.cluster_info()?;
        let peers = cluster_info.known_nodes.saturating_sub(1).max(1);

        Some(Self {
            published: cluster_info.sum_lines(&["cluster_stats_messages_publish_sent"]) / peers,
            at: snapshot.queried_at,
            successful: member.is_primary().then_some(requests.successful_total as u64),
            commands: snapshot.count_commands()?,
            exporter_commands: snapshot.exporter_commands,
            replicas: member.replication()?.replicas.len(),
            lookups: hits.saturating_add(misses),
            redirects: snapshot.error_counts.get("MOVED"),
            slots: if cluster_info.state_ok { member.slots.len() } else { 0 },
        })
    }

    /// Computes the rates since an earlier reading. Returns `None` if the counters were reset, or if the number of slots that the node
    /// serves has changed, as it does in a failover.
    pub(super) fn rates_since(&self, earlier: &Self, span: Span) -> Option<Rates> {
        if self.slots != earlier.slots {
            return None;
        }

        let rate = |now, before| span.rate(now, before);
        let exporter = count_growth(self.exporter_commands, earlier.exporter_commands) as f64 / span.seconds;
        let replicas = self.replicas as f64 * COMMANDS_OF_REPLICA;
        let processed = (rate(self.commands, earlier.commands)? - exporter - replicas).max(0.0);
        let successful = self.successful.zip(earlier.successful).and_then(|(now, before)| rate(now, before));

        Some(Rates {
            commands: successful.unwrap_or(processed),
            lookups: rate(self.lookups, earlier.lookups)?,
            published: rate(self.published, earlier.published).unwrap_or(0.0),
            redirects: self.redirects.zip(earlier.redirects).and_then(|(now, before)| rate(now, before)),
        })
    }
}

//! Reads CLIENT LIST of all nodes for `client_stats`. The reply is no part of a poll, so it reaches no capture.

use std::collections::BTreeMap;
use std::time::Duration;

use super::nodes::Nodes;
use crate::query::ReadKind;
use rce_analysis::history::History;
use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::replying_node::Node;
use rce_cluster::model::time::MonotonicTime;
use rce_cluster::parse::client_names::parse_client_names;
use rce_trackers::connections::ClientLists;

/// The pause between two lists for each connection of a node. CLIENT LIST blocks a node for about 3 µs for each connection, so the lists
/// take 0.02 % of its time.
const PAUSE_PER_CONNECTION: Duration = Duration::from_millis(15);

/// The connections lengthen the pause only up to this time, so that the next list comes before the last one is too old.
const MAX_PAUSE: Duration = Duration::from_secs(90);

/// The most nodes that are queried at the same time, because each reply can have megabytes.
const NODES_AT_ONCE: usize = 4;

pub(super) struct ClientStatsReader {
    interval: Duration,
    /// The shortest pause between two lists of a node.
    min_pause: Duration,
    /// The poll after which each node was last listed.
    listed_at: BTreeMap<NodeId, MonotonicTime>,
}

impl ClientStatsReader {
    /// Creates a reader that lists a node at most once per `interval`. Polls come each `poll_interval`, slightly early or late.
    pub(super) fn new(interval: Duration, poll_interval: Duration) -> Self {
        let min_pause = interval.saturating_sub(poll_interval / 2);
        Self { interval, min_pause, listed_at: BTreeMap::new() }
    }

    /// Lists the clients of the nodes that are due, and returns within the `time_left` until the next poll.
    pub(super) async fn read_due(&mut self, nodes: &Nodes, history: &mut History, time_left: Duration) {
        let Some(view) = history.last_view.clone() else { return };
        self.listed_at.retain(|id, _| view.member(*id).is_some());

        let mut results = Vec::new();
        let mut reads = Vec::new();
        for node in view.replying_nodes().filter(|node| self.is_due(*node, view.polled_at)) {
            let id = node.member.id;
            match nodes.admit(&view, id, ReadKind::AllClients) {
                Ok(mut read) => reads.push(async move { (id, read.list_clients(parse_client_names).await) }),
                Err(failure) => results.push((id, Err(failure))),
            }
        }

        for (id, list) in nodes.finish_reads(reads, NODES_AT_ONCE, time_left).await {
            self.listed_at.insert(id, view.polled_at);
            results.push((id, list));
        }

        // If all nodes refuse the list, the metrics stay absent.
        if results.iter().all(|(_, list)| list.as_ref().is_err_and(|failure| failure.is_refusal())) {
            return;
        }
        let by_node = results.into_iter().filter_map(|(id, list)| Some((id, list.ok()?))).collect();
        history.add_client_lists(ClientLists { by_node, listed_at: view.polled_at, interval: self.interval });
    }

    fn is_due(&self, node: Node<'_>, now: MonotonicTime) -> bool {
        let connections = u32::try_from(node.amount("connected_clients")).unwrap_or(u32::MAX);
        let pause = (PAUSE_PER_CONNECTION * connections).min(MAX_PAUSE).max(self.min_pause);
        self.listed_at.get(&node.member.id).is_none_or(|at| now.duration_since(*at) >= pause)
    }
}

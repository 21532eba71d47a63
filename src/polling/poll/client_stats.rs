//! Reads CLIENT LIST of all nodes for `client_stats`. The reply is no part of a poll, so it reaches no capture.

use std::collections::BTreeMap;
use std::time::Duration;

use super::nodes::Nodes;
use crate::query::ReadKind;
use rce_analysis::history::History;
use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::replying_node::Node;
use rce_cluster::model::time::MonotonicTime;
use rce_cluster::parse::client_names::{
    ClientName, ConnectionsByName, NamedConnections, OTHER, parse_client_names,
};

/// The pause between two lists for each connection of a node. CLIENT LIST blocks a node for about 3 µs for each connection, so the lists
/// take 0.02 % of its time.
const PAUSE_PER_CONNECTION: Duration = Duration::from_millis(15);

/// The most nodes that are queried at the same time, because each reply can have megabytes.
const NODES_AT_ONCE: usize = 4;

pub(super) struct ClientStatsReader {
    /// The shortest pause between two lists of a node.
    min_pause: Duration,
    /// The poll after which each node was last listed.
    listed_at: BTreeMap<NodeId, MonotonicTime>,
    /// Whether the history has the connections of any node. If all nodes refuse the list, the metrics stay absent.
    has_total: bool,
}

impl ClientStatsReader {
    /// Creates a reader that lists a node at most once per `interval`. Polls come each `poll_interval`, slightly early or late.
    pub(super) fn new(interval: Duration, poll_interval: Duration) -> Self {
        let min_pause = interval.saturating_sub(poll_interval / 2);
        Self { min_pause, listed_at: BTreeMap::new(), has_total: false }
    }

    /// Lists the clients of the nodes that are due, and returns within the `time_left` until the next poll.
    pub(super) async fn read_due(&mut self, nodes: &Nodes, history: &mut History, time_left: Duration) {
        let Some(view) = history.last_view.clone() else { return };
        self.listed_at.retain(|id, _| view.member(*id).is_some());

        let mut lists = Vec::new();
        let mut reads = Vec::new();
        for node in view.replying_nodes() {
            match nodes.admit(&view, node.member.id, ReadKind::AllClients) {
                Ok(mut read) if self.is_due(node, view.polled_at) => {
                    reads.push(async move { (node, read.list_clients(parse_client_names).await) });
                }
                Ok(_) => {}
                Err(failure) => lists.push((node, Err(failure))),
            }
        }

        for (node, list) in nodes.finish_reads(reads, NODES_AT_ONCE, time_left).await {
            self.listed_at.insert(node.member.id, view.polled_at);
            lists.push((node, list));
        }

        self.has_total |= lists.iter().any(|(_, list)| !list.as_ref().is_err_and(|it| it.is_refusal()));
        if !self.has_total {
            return;
        }
        for (node, list) in lists {
            history.add_client_list(node.member.id, list.unwrap_or_else(|_| list_without_names(node)));
        }
    }

    fn is_due(&self, node: Node<'_>, now: MonotonicTime) -> bool {
        let connections = u32::try_from(node.amount("connected_clients")).unwrap_or(u32::MAX);
        let pause = self.min_pause.max(PAUSE_PER_CONNECTION * connections);
        self.listed_at.get(&node.member.id).is_none_or(|at| now.duration_since(*at) >= pause)
    }
}

/// Stands in for the list of a node that was not listed, so that the total of the cluster stays right.
fn list_without_names(node: Node<'_>) -> ConnectionsByName {
    let count = node.amount("connected_clients").min(u32::MAX.into());
    let connections = NamedConnections { count, commands: Vec::new() };
    ConnectionsByName::from([(ClientName::new(OTHER, OTHER), connections)])
}

//! Reads CLIENT LIST of all nodes for `client_stats`. It uses the connections of the polls, because the list matters most when a node
//! accepts no further connection. The reply is no part of a poll, so it reaches no capture.

use std::collections::BTreeMap;
use std::time::Duration;

use super::nodes::Nodes;
use crate::query::{NodeClient, call};
use rce_analysis::history::History;
use rce_cluster::commands::CommandId;
use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::replying_node::Node;
use rce_cluster::model::time::MonotonicTime;
use rce_cluster::parse::client_names::{
    ClientName, ConnectionsByName, NamedConnections, OTHER, parse_client_names,
};

/// The pause between two lists for each connection of a node. CLIENT LIST blocks a node for about 3 µs for each connection, so the lists
/// take 0.02 % of its time.
const PAUSE_PER_CONNECTION: Duration = Duration::from_millis(15);

/// A node with more connections is not listed, because that would block it for more than about 60 ms.
const MAX_CONNECTIONS: u32 = 20_000;

/// The bytes of one connection in the reply, with a margin.
const BYTES_PER_CONNECTION: u64 = 500;

/// A reply of up to this many bytes is sent even by a full node, like those of a poll.
const SMALL_REPLY_BYTES: u64 = 64 << 10;

/// The most nodes that are queried at the same time, because each reply can have megabytes.
const NODES_AT_ONCE: usize = 4;

pub(super) struct ClientStatsReader {
    /// The shortest pause between two lists of a node.
    min_pause: Duration,
    /// The poll after which each node was last listed.
    listed_at: BTreeMap<NodeId, MonotonicTime>,
}

impl ClientStatsReader {
    /// Creates a reader that lists a node at most once per `interval`. Polls come each `poll_interval`, slightly early or late.
    pub(super) fn new(interval: Duration, poll_interval: Duration) -> Self {
        Self { min_pause: interval.saturating_sub(poll_interval / 2), listed_at: BTreeMap::new() }
    }

    /// Lists the clients of the nodes that are due, and returns within the `time_left` until the next poll.
    pub(super) async fn read_due(&mut self, nodes: &mut Nodes, history: &mut History, time_left: Duration) {
        let Some(view) = history.last_view.clone() else { return };
        let now = view.polled_at;
        self.listed_at.retain(|id, _| view.member(*id).is_some());

        let mut due = Vec::new();
        for node in view.replying_nodes() {
            let connections = u32::try_from(node.amount("connected_clients")).unwrap_or(u32::MAX);
            if connections > MAX_CONNECTIONS || !has_room_for_list(node, connections) {
                history.add_client_list(node.member.id, list_without_names(connections));
                continue;
            }

            let pause = self.min_pause.max(PAUSE_PER_CONNECTION * connections);
            let is_due =
                self.listed_at.get(&node.member.id).is_none_or(|at| now.duration_since(*at) >= pause);
            if is_due && nodes.can_send(node.member, CommandId::AllClients) {
                due.push((node.member, ()));
            }
        }

        let add = |node, list: Option<ConnectionsByName>| {
            self.listed_at.insert(node, now);
            if let Some(list) = list {
                history.add_client_list(node, list);
            }
        };
        nodes.read_between_polls(due, NODES_AT_ONCE, time_left, |client, ()| read_list(client), add).await;
    }
}

/// Whether the reply fits below `maxmemory`. Otherwise it would make the node evict keys, or refuse writes. A cache that evicts anyway may
/// spend 1 % of its memory on it.
fn has_room_for_list(node: Node<'_>, connections: u32) -> bool {
    let Some(limit) = node.maxmemory() else { return true };
    let free = limit.saturating_sub(node.counted_memory().unwrap_or(limit));
    let of_cache = if node.amount("evicted_keys") > 0 { limit / 100 } else { 0 };
    u64::from(connections) * BYTES_PER_CONNECTION <= free.max(of_cache).max(SMALL_REPLY_BYTES)
}

async fn read_list(client: &mut NodeClient) -> Option<ConnectionsByName> {
    const ID: CommandId = CommandId::AllClients;

    let replies = client.send_calls(ID, &[call(ID, None::<&str>)]).await?;
    Some(parse_client_names(replies.first()?.bytes()?))
}

/// Stands in for the list of a node that cannot be listed without harm, so that the total of the cluster stays right.
fn list_without_names(connections: u32) -> ConnectionsByName {
    let connections = NamedConnections { count: connections.into(), commands: Vec::new() };
    ConnectionsByName::from([(ClientName::new(OTHER, OTHER), connections)])
}

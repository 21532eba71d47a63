//! Follows the messages that wait in the send buffers of the cluster bus. Reported by `bus_links_saturated`.
//!
//! Few nodes are queried for CLUSTER LINKS in a poll, and Redis 6.2 lacks that command. So the three signs come from other replies:
//!
//! | sign | source |
//! |---|---|
//! | The buffers keep growing. | INFO `mem_cluster_links` |
//! | Pings are late, because they wait behind the other messages of their link. | CLUSTER NODES |
//! | Links are closed at `cluster-link-sendbuf-limit`. | CLUSTER INFO |
//!
//! A node also queues messages for a peer that is frozen or cut off. Other checks report that peer, so these messages do not count.

mod absent_peers;
mod closed_links;
mod late_pings;
mod queue_growth;

use std::collections::BTreeMap;

use super::bus_counters::BusCounter;
use super::counter_rates::{Counter, CounterRates};
use super::per_node::PerProcess;
use super::previous_poll::PreviousPoll;
use absent_peers::AbsentPeers;
use closed_links::ClosingSeries;
use late_pings::LatePingSeries;
use queue_growth::QueueGrowth;
use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::cluster_view::ClusterView;
use rce_cluster::model::replying_node::Node;

pub use closed_links::{ClosedLinks, count_closed_links};
pub use late_pings::LatePing;

/// The fewest bytes in send buffers that count as a queue.
const MIN_QUEUE_BYTES: u64 = 1_000_000;

/// The most memory that the two bus links to one peer take while idle, in bytes. Redis 7.0 keeps a buffer for a gossip message in each
/// link.
const IDLE_BYTES_PER_PEER: u64 = 32_000;

/// What the polls show about the send buffers of one node.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct BusQueue {
    /// The memory of all bus links of the node, in bytes; `None` unless that is more than idle links take.
    pub bytes: Option<u64>,
    /// Bytes per second by which the memory of the bus links keeps growing.
    pub growth: Option<f64>,
    /// The latest late ping, if pings have been late for some time.
    pub late_ping: Option<LatePing>,
    /// The links that the node has closed at `cluster-link-sendbuf-limit`; `None` unless it has just closed one or keeps closing them.
    pub closed_links: Option<ClosedLinks>,
    /// Whether the messages may wait for a peer that is frozen or cut off.
    pub is_for_absent_peer: bool,
    /// Whether messages wait, and the node was not observed for long enough to judge whether the queue is a problem.
    pub is_undecided: bool,
}

/// The signs of full send buffers on each node.
#[derive(Clone, Debug, Default)]
pub(super) struct BusQueueTracker(PerProcess<QueueSigns>);

#[derive(Clone, Debug, Default)]
struct QueueSigns {
    growth: Option<QueueGrowth>,
    late_pings: Option<LatePingSeries>,
    closings: ClosingSeries,
}

impl BusQueueTracker {
    /// Adds a view, and returns the queues of the replying nodes that have one. `rates` are by index of the member.
    pub(super) fn update(
        &mut self,
        view: &ClusterView,
        previous: &PreviousPoll,
        rates: &[CounterRates],
    ) -> BTreeMap<NodeId, BusQueue> {
        let absent = AbsentPeers::new(view, previous.view.as_deref());
        self.0.update(view, |signs, node| {
            let queue = signs.update(view, previous, node, &rates[node.index], &absent);
            (queue != BusQueue::default()).then_some(queue)
        })
    }
}

impl QueueSigns {
    fn update(
        &mut self,
        view: &ClusterView,
        previous: &PreviousPoll,
        node: Node<'_>,
        rates: &CounterRates,
        absent: &AbsentPeers<'_>,
    ) -> BusQueue {
        let now = node.snapshot.queried_at;
        let is_first_reply = previous.snapshots.get(node.index).is_none_or(Option::is_none);
        if is_first_reply {
            *self = Self::default();
        }

        let least_bytes = MIN_QUEUE_BYTES + IDLE_BYTES_PER_PEER * view.members.len() as u64;
        let bytes = node.snapshot.bus_links_memory().filter(|bytes| *bytes >= least_bytes);
        let closed =
            previous.growth(node.index, node.snapshot, count_closed_links).map_or(0, |(count, _)| count);
        let has_used_buffer = node.snapshot.bus_links.as_ref().is_ok_and(|links| links.buffer_used_max > 0);
        let has_queue = bytes.is_some() || closed > 0;
        let is_for_absent_peer = (has_queue || has_used_buffer) && absent.may_explain_queue(node);

        self.growth = match bytes {
            Some(bytes) if !is_for_absent_peer => {
                Some(QueueGrowth::follow(self.growth, bytes, now, is_first_reply))
            }
            _ => None,
        };

        self.closings.forget_old(now);
        if closed > 0 && !is_for_absent_peer {
            self.closings.add(closed, now);
        }

        // A late ping counts only if the node has a queue or sends published messages. Otherwise the link is broken, not full.
        let late_ping = LatePing::find(view, node.member);
        let has_messages = has_queue || rates.bus.get(BusCounter::Publishes) > 0.0;
        let counted_ping = if has_messages { late_ping } else { None };
        self.late_pings = LatePingSeries::follow(self.late_pings, counted_ping, view);
        let may_have_messages = late_ping.is_some() && rates.get(Counter::PublishedMessages).is_none();

        BusQueue {
            bytes,
            growth: self.growth.and_then(|growth| growth.measure_rate(now)),
            late_ping: self.late_pings.and_then(LatePingSeries::find_lasting),
            closed_links: self.closings.find_ongoing(now),
            is_for_absent_peer,
            is_undecided: may_have_messages || self.growth.is_some_and(|growth| growth.is_undecided(now)),
        }
    }
}

//! Measures the delay of a bus link by its pings, which wait in the same buffer as all other messages.

use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::cluster_view::{ClusterView, Member};
use rce_cluster::model::time::MonotonicTime;

/// Seconds for which pings must have been late to count. The queue of a short burst of messages drains in less time.
const MIN_SECONDS: f64 = 20.0;

/// A series of late pings ends if no further late ping is seen for half a node timeout plus this many seconds. Half a node timeout can pass
/// before the next ping is sent, and that ping then needs time to become late.
const SECONDS_TO_BE_SEEN: f64 = 20.0;

/// The ping of a node that has waited longest for its pong.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct LatePing {
    pub peer: NodeId,
    pub seconds: f64,
    /// The number of peers whose pongs are late.
    pub late_peers: usize,
    /// When the node table that shows the ping was read.
    seen_at: MonotonicTime,
}

impl LatePing {
    /// Finds the late ping of `node` that has waited longest. Only pings to working peers count, because a frozen peer sends no pong,
    /// however empty its link is.
    pub(super) fn find(view: &ClusterView, node: &Member) -> Option<Self> {
        let pings = Vec::from_iter(view.list_late_pings(node).filter(|(peer, _)| is_working(peer)));
        let (peer, seconds) = *pings.iter().max_by(|(_, one), (_, other)| one.total_cmp(other))?;
        let seen_at = node.cluster_nodes()?.queried_at;
        Some(Self { peer: peer.id, seconds, late_peers: pings.len(), seen_at })
    }
}

fn is_working(peer: &Member) -> bool {
    peer.is_up() && !peer.is_failed
}

/// Consecutive late pings of a node. They are timed together, because with a steady delay of 12 seconds no single ping would wait for
/// [`MIN_SECONDS`].
#[derive(Clone, Copy, Debug)]
pub(super) struct LatePingSeries {
    first: LatePing,
    latest: LatePing,
}

impl LatePingSeries {
    /// Continues, begins or ends a series with the late ping of this poll.
    pub(super) fn follow(series: Option<Self>, ping: Option<LatePing>, view: &ClusterView) -> Option<Self> {
        if let Some(latest) = ping {
            return Some(Self { first: series.map_or(latest, |series| series.first), latest });
        }

        let series = series?;
        let longest_pause = view.node_timeout() / 2.0 + SECONDS_TO_BE_SEEN;
        let is_recent = view.polled_at.seconds_since(series.latest.seen_at) <= longest_pause;
        let has_peer = view.member(series.latest.peer).is_some_and(is_working);
        (is_recent && has_peer).then_some(series)
    }

    /// Returns the latest ping of the series, if pings have been late for at least [`MIN_SECONDS`].
    pub(super) fn find_lasting(self) -> Option<LatePing> {
        let seconds = self.first.seconds + self.latest.seen_at.seconds_since(self.first.seen_at);
        (seconds >= MIN_SECONDS).then_some(self.latest)
    }
}

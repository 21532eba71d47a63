//! What the replies of one node are compared with in a poll: the replies of the other nodes, and the requests of applications.

use std::collections::BTreeMap;

use super::paths::NodePath;
use crate::requests::RequestTracker;
use rce_cluster::model::check_limits::Limits;
use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::cluster_view::ClusterView;

/// What the earlier replies of a node have shown.
#[derive(Clone, Copy, Default)]
pub(super) struct EarlierReplies {
    pub(super) usual_seconds: Option<f64>,
    /// Whether the network has held up one of the last queries.
    pub(super) has_lost_packets: bool,
}

pub(super) struct Surroundings<'a> {
    pub(super) view: &'a ClusterView,
    pub(super) requests: &'a RequestTracker,
    pub(super) limits: &'a Limits,
    /// The longest usual response time of any node, in seconds.
    pub(super) usual_of_peers: Option<f64>,
    /// The shortest response time of any node, in seconds, among both the usual times and those of this poll.
    pub(super) fastest: Option<f64>,
    /// The most seconds by which the usual time of a node exceeds that of the fastest node.
    pub(super) largest_excess: f64,
    pub(super) are_most_late: bool,
    pub(super) do_most_lose_packets: bool,
    /// Whether most nodes get fewer requests than before their replies became late. Nodes that had no requests then do not count.
    pub(super) do_most_lose_requests: bool,
}

impl<'a> Surroundings<'a> {
    /// Collects what each node of a poll is compared with. `replies` has the earlier replies of each member.
    pub(super) fn new(
        view: &'a ClusterView,
        replies: impl Iterator<Item = EarlierReplies>,
        paths: &BTreeMap<NodeId, NodePath>,
        requests: &'a RequestTracker,
        limits: &'a Limits,
    ) -> Self {
        let mut usual_of_peers: Option<f64> = None;
        let mut fastest: Option<f64> = None;
        let mut late = 0;
        let mut losing = 0;
        let mut all = 0;

        for (member, replies) in view.members.iter().zip(replies) {
            if replies.has_lost_packets {
                losing += 1;
            }

            let time = member.snapshot.as_ref().and_then(|it| it.response_time).map(|it| it.as_secs_f64());
            fastest = [fastest, time, replies.usual_seconds].into_iter().flatten().reduce(f64::min);

            let Some(usual) = replies.usual_seconds else { continue };
            usual_of_peers = Some(usual.max(usual_of_peers.unwrap_or(0.0)));
            let Some(time) = time else { continue };
            if is_late(time, usual, limits) {
                late += 1;
            }
            all += 1;
        }

        let with_requests = paths.values().filter(|path| path.late_replies.can_show_fall()).count();
        let with_fall = paths.values().filter(|path| path.late_replies.find_fall().is_some()).count();
        Self {
            view,
            requests,
            limits,
            usual_of_peers,
            fastest,
            largest_excess: paths.values().filter_map(|path| path.excess_seconds).fold(0.0, f64::max),
            are_most_late: late > 1 && 2 * late > all,
            do_most_lose_packets: 2 * losing > all,
            do_most_lose_requests: 2 * with_fall > with_requests,
        }
    }
}

/// Whether a reply has taken much longer than the `usual` seconds.
pub(super) fn is_late(seconds: f64, usual: f64, limits: &Limits) -> bool {
    seconds - usual > usual.max(limits.slow_reply_seconds)
}

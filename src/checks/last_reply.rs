//! Nodes that do not reply: when they last did, and whether they were removed from the cluster.

use crate::checks::prelude::*;

/// Time that a server takes from its start until it has read `nodes.conf`, at most: it counts its uptime in whole seconds.
const START_SECONDS: f64 = 2.0;

/// Time for which a node may have run unobserved before its failure, in seconds, for its last reply to count.
const MAX_UNSEEN_SECONDS: f64 = 60.0;

impl Context<'_> {
    /// Whether a node was removed from the cluster, and only a minority still lists it: CLUSTER FORGET did not reach all
    /// nodes. It does not reply, owns no slots, and everybody who lists it flags it. It never becomes FAIL, because that
    /// takes a majority.
    pub(in crate::checks) fn is_forgotten_by_most(&self, member: &Member) -> bool {
        let is_in_reference =
            self.view.reference_table.as_ref().is_none_or(|table| table.row(member.id).is_some());
        !is_in_reference
            && !member.is_up()
            && member.slots.is_empty()
            && self.view.peer_rows(member.id).all(|(_, row)| row.is_flagged())
    }

    /// Seconds since a peer last received a pong from the node; the smallest value of all peers whose node table row of the
    /// node matches `is_relevant`. Nodes report it for peers that they flag or whose bus link is down, by their own clock.
    /// `None` if no peer reports it.
    pub(in crate::checks) fn seconds_since_last_pong(
        &self,
        id: NodeId,
        is_relevant: impl Fn(&NodeRow) -> bool,
    ) -> Option<f64> {
        // Nothing shows when a pasted table was printed.
        let viewers = self.view.peer_rows(id).filter(|(_, row)| !self.view.is_pasted && is_relevant(row));
        let ages = viewers.filter_map(|(viewer, _)| {
            let (_, pong) = viewer.cluster_nodes()?.last_pongs.iter().find(|(known, _)| *known == id)?;
            let snapshot = viewer.snapshot.as_deref()?;
            let age = snapshot.server_time(self.view.wall_clock).seconds_since(*pong);
            // A peer that was restarted and has received no pong since reports 0, or the time of its start.
            let is_own_start =
                snapshot.uptime_seconds().is_some_and(|uptime| age + START_SECONDS > uptime as f64);
            (pong.0 > 0 && !is_own_start).then_some(age)
        });
        ages.reduce(f64::min)
    }

    /// Whether a fact of this age about a node that is down shows how the node was when it failed. It does not if the node ran
    /// on for long afterwards, or may have, because the exporter was away.
    pub(in crate::checks) fn was_seen_until_failure(&self, member: &Member, age: f64) -> bool {
        let silent = self.seconds_since_last_pong(member.id, |_| true).unwrap_or(self.observed_seconds());
        age - silent <= MAX_UNSEEN_SECONDS + 2.0 * self.interval.as_secs_f64()
    }

    /// Seconds since a node that does not reply now last replied to this exporter or to a peer; `None` if neither is known.
    pub(in crate::checks) fn seconds_since_last_reply(&self, id: NodeId) -> Option<f64> {
        let to_peers = self.seconds_since_last_pong(id, |_| true);
        match self.last_keys(id) {
            Seen { age, .. } => Some(to_peers.map_or(age, |since| since.min(age))),
            NeverSeen => to_peers,
        }
    }
}

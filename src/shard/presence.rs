//! Whether a node can be reached, and by whom. That decides how it is brought back, and which keys it may still have.

use super::votes::Votes;
use crate::model::cluster_view::{ClusterView, Member};

/// How far a node can be reached.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Presence {
    /// It replies, and reaches its peers.
    Connected,
    /// It replies to the exporter, but it does not reach most of its peers.
    CutOff,
    /// It does not reply, and may still run: frozen, blocked, or behind a network that drops packets.
    Silent,
    /// Its host refuses the connection, or another server has its address. Only its files are left.
    Stopped,
}

impl ClusterView {
    /// Finds out how far a node can be reached.
    pub(crate) fn find_presence(&self, member: &Member) -> Presence {
        if self.is_running(member) {
            return if self.is_cut_off(member) { Presence::CutOff } else { Presence::Connected };
        }
        if self.is_stopped(member) { Presence::Stopped } else { Presence::Silent }
    }

    fn is_cut_off(&self, member: &Member) -> bool {
        if self.is_outside(member, self.find_main_group()) {
            return true;
        }
        let has_lost_links = member.cluster_nodes().is_some_and(|reply| !reply.disconnected_peers.is_empty());
        if member.is_primary() || !has_lost_links {
            return false;
        }
        let votes = Votes::from_working(self);
        votes.has_quorum() && !votes.without(|voter| member.is_disconnected_from(voter)).has_quorum()
    }

    /// The side of a partition with most votes, and then with most nodes; `None` without a partition.
    pub(crate) fn find_main_group(&self) -> Option<&[usize]> {
        let groups = self.partitions.iter().filter(|_| self.partitions.len() > 1);
        groups.max_by_key(|group| (self.count_votes(group), group.len())).map(Vec::as_slice)
    }

    pub(super) fn is_outside(&self, member: &Member, group: Option<&[usize]>) -> bool {
        let position = group.zip(self.index_of(member.id)).filter(|_| member.cluster_nodes().is_some());
        member.is_failed || position.is_some_and(|(group, index)| !group.contains(&index))
    }
}

//! Whether a node can be reached, and by whom. That decides how it is brought back, and which keys it may still have.

use itertools::Itertools;

use super::votes::Votes;
use crate::model::cluster_view::{ClusterView, Member};

/// How far a node can be reached.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Presence {
    /// The node replies, and reaches its peers.
    Connected,
    /// The node replies to the exporter, but does not reach most of its peers.
    CutOff,
    /// The node does not reply, and may still run: frozen, blocked, or behind a network that drops packets.
    Silent,
    /// The node's host refuses the connection, or another server has its address. Only the node's files are left.
    Stopped,
}

impl ClusterView {
    pub fn find_presence(&self, member: &Member) -> Presence {
        if self.is_running(member) {
            let cut_off = self
                .cache
                .cut_off
                .get_or_init(|| self.members.iter().map(|it| self.is_cut_off(it)).collect());
            return if self.index_of(member.id).is_some_and(|index| cut_off[index]) {
                Presence::CutOff
            } else {
                Presence::Connected
            };
        }
        if self.is_stopped(member) { Presence::Stopped } else { Presence::Silent }
    }

    fn is_cut_off(&self, member: &Member) -> bool {
        if self.is_outside(member, self.find_main_group()) {
            return true;
        }
        let lost = member.cluster_nodes().map_or(&[][..], |reply| &reply.disconnected_peers);
        if member.is_primary() || lost.is_empty() {
            return false;
        }
        let votes = Votes::from_working(self);
        votes.has_quorum() && votes.count_among(lost) > votes.count_spare()
    }

    /// The indices of the members on the main side of a network partition; `None` without a partition. The main side has the most
    /// voting primaries, and in a tie the most nodes.
    pub fn find_main_group(&self) -> Option<&[usize]> {
        let index = self.cache.main_group.get_or_init(|| {
            if self.partitions.len() < 2 {
                return None;
            }
            self.partitions.iter().position_max_by_key(|group| (self.count_votes(group), group.len()))
        });
        Some(&self.partitions[(*index)?])
    }

    pub(super) fn is_outside(&self, member: &Member, group: Option<&[usize]>) -> bool {
        if member.is_failed {
            return true;
        }
        if member.cluster_nodes().is_none() {
            return false;
        }

        let Some(group) = group else { return false };
        self.index_of(member.id).is_some_and(|index| group.binary_search(&index).is_err())
    }
}

//! Counts the votes of primaries. A failover needs those of a majority of the primaries that own slots.

use itertools::{EitherOrBoth, merge_join_by};

use crate::model::cluster_nodes::NodeId;
use crate::model::cluster_view::{ClusterView, Member};
use crate::model::sorting::Order;

#[derive(Clone, Debug)]
pub struct Votes {
    /// The ids of the voters, ascending.
    voters: Vec<NodeId>,
    needed: usize,
}

impl Votes {
    /// The votes of the voting primaries among these nodes.
    pub fn from_nodes<'a>(view: &ClusterView, nodes: impl IntoIterator<Item = &'a Member>) -> Self {
        let mut this = Self { voters: Vec::new(), needed: view.quorum() };
        this.add(view, nodes.into_iter().map(|node| node.id));
        this
    }

    /// The votes of all voting primaries, whether they work or not.
    pub fn from_all(view: &ClusterView) -> Self {
        let voters = view.cache.voters.get_or_init(|| view.voting_primaries().map(|row| row.id).collect());
        Self { voters: voters.clone(), needed: view.quorum() }
    }

    /// The votes of the primaries that work and reach each other, whether the exporter reaches them or not.
    pub fn from_working(view: &ClusterView) -> Self {
        let voters = view.cache.working_voters.get_or_init(|| {
            let group = view.find_main_group();
            let working =
                view.voting_members().filter(|voter| is_working(voter) && !view.is_outside(voter, group));
            working.map(|voter| voter.id).collect()
        });
        Self { voters: voters.clone(), needed: view.quorum() }
    }

    /// The votes on the side of a network partition that has the most votes. The node tables of each side decide which voting primaries
    /// it reaches.
    pub fn from_best_side(view: &ClusterView) -> Self {
        let sides = view.partitions.iter().map(|group| Self::from_side(view, group));
        sides.max_by_key(Self::count).unwrap_or_else(|| Self::from_nodes(view, []))
    }

    /// The votes on one side of a partition. A voting primary counts if it is in `group`, or if it has reported no node table and the
    /// group reports it as healthy. If the group has voting primaries, only their reports count.
    fn from_side(view: &ClusterView, group: &[usize]) -> Self {
        let mut observers = view.members_at(group);
        if view.count_votes(group) > 0 {
            observers.retain(|member| view.is_voting_primary(member.id));
        }
        Self::from_nodes(view, view.voting_members().filter(|voter| is_reached_by(voter, &observers)))
    }

    /// The votes that a replica can request now. A primary that has just returned votes although it is still flagged. A primary that has
    /// deleted its slots from its own node table does not vote, although its peers still wait for that vote.
    pub fn for_replica(view: &ClusterView, replica: &Member) -> Self {
        let has_returned = |voter: &&Member| {
            voter.row_of(replica.id).is_some_and(|row| !row.is_flagged())
                && replica.cluster_nodes().is_some()
                && !replica.is_disconnected_from(voter.id)
        };

        let mut votes = Self::from_working(view);
        let others = merge_join_by(view.voting_primaries(), &votes.voters, |row, id| row.id.cmp(id))
            .filter_map(EitherOrBoth::just_left);
        let returned = Vec::from_iter(
            others.filter_map(|row| view.member(row.id)).filter(has_returned).map(|voter| voter.id),
        );
        votes.add(view, returned);
        votes.without(|id| view.member(id).is_some_and(|voter| voter.is_up() && !voter.owns_slots()))
    }

    /// Adds the votes of the voting primaries among these nodes.
    pub fn add(&mut self, view: &ClusterView, nodes: impl IntoIterator<Item = NodeId>) {
        self.voters.extend(nodes.into_iter().filter(|id| view.is_voting_primary(*id)));
        self.voters.order();
        self.voters.dedup();
    }

    /// The votes that remain without those of the nodes that `is_lost` selects.
    #[must_use]
    pub fn without(mut self, is_lost: impl Fn(NodeId) -> bool) -> Self {
        self.voters.retain(|id| !is_lost(*id));
        self
    }

    pub fn contains(&self, id: NodeId) -> bool {
        self.voters.binary_search(&id).is_ok()
    }

    /// The number of votes that these nodes have. The ids must be ascending.
    pub(crate) fn count_among(&self, nodes: &[NodeId]) -> usize {
        merge_join_by(&self.voters, nodes, Ord::cmp).filter(EitherOrBoth::is_both).count()
    }

    pub fn count(&self) -> usize {
        self.voters.len()
    }

    pub fn count_needed(&self) -> usize {
        self.needed
    }

    /// The number of votes beyond the quorum, which could be lost without preventing an election.
    pub fn count_spare(&self) -> usize {
        self.count().saturating_sub(self.needed)
    }

    /// How many further votes an election needs.
    pub fn count_missing(&self) -> usize {
        self.needed.saturating_sub(self.count())
    }

    pub fn has_quorum(&self) -> bool {
        self.count_missing() == 0
    }
}

/// Whether a primary serves its slots and can vote, as far as its peers and the exporter see.
pub fn is_working(primary: &Member) -> bool {
    !primary.is_failed
        && (primary.is_up() || (primary.announced_address.is_some() && primary.flagged_by == 0))
}

fn is_reached_by(voter: &Member, observers: &[&Member]) -> bool {
    if voter.cluster_nodes().is_some() {
        return observers.iter().any(|observer| observer.id == voter.id);
    }
    // Redis does not flag a node whose address it has lost, but it cannot request that node's vote either.
    let mut rows = observers.iter().filter_map(|observer| observer.row_of(voter.id));
    rows.any(|row| !row.is_flagged() && row.address.is_some())
}

//! Decides which of the nodes that reply belong to the cluster:
//!
//! - The cluster is where the replying seeds lead: the nodes at their addresses, the nodes in the node tables of these,
//!   the nodes in the tables of those, and so on.
//! - A node is identified by its id, never by its address. A node that replies at the address of a member, with an id
//!   that is in no member's table, is not a member, whatever its own table contains.
//! - If no seed replies, or the seeds lead to different clusters, the previous cluster is kept. It is where most of its
//!   known nodes are that reply, however many others were replaced since the last poll. Addresses count only if none does.
//!
//! A node that is alone in its table and owns no slots (new, or reset) forms no cluster, and leads nowhere.

use std::cell::LazyCell;
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use itertools::Itertools;

use super::{ClusterView, Member};
use crate::model::address::Target;
use crate::model::cluster_nodes::{NodeId, NodeTable};
use crate::model::node_snapshot::NodeSnapshot;
use crate::model::slots::SlotSet;

/// An address of a configured seed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SeedAddress {
    /// Where the exporter connects.
    pub target: Target,
    /// Whether a member of the current cluster has had this address. The address of a stopped node can be given to a
    /// node of another cluster, so such a seed alone does not make the exporter switch to that cluster.
    pub was_member: bool,
}

/// What the configuration provides to identify the cluster: its seeds, and the nodes of the other configured clusters.
#[derive(Clone, Debug, Default)]
pub struct ClusterSeeds {
    /// Addresses of the cluster's seeds.
    pub addresses: Vec<SeedAddress>,
    /// The node ids of each other configured cluster. Two clusters that were merged and separated again still list each other's nodes.
    /// So if the seeds reply and do not list such a node, it does not count as a known member of this cluster.
    pub other_clusters: Vec<Arc<BTreeSet<NodeId>>>,
}

/// A node that replies but does not belong to the cluster.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NonMember {
    /// Where the exporter connected.
    pub target: Target,
    /// Id of the node.
    pub id: NodeId,
    /// Number of nodes in its node table, itself included.
    pub node_count: usize,
    /// Whether the node is alone in its table and owns no slots: it forms no cluster.
    pub is_alone: bool,
    /// Whether the node has the address of a configured seed.
    pub is_seed: bool,
    /// The slots that the node claims.
    pub slots: SlotSet,
    /// The number of `CLUSTERDOWN` errors that the node has returned since its start.
    pub refused_requests: u64,
    /// Whether the node reports that its last RDB save or AOF write has failed.
    pub has_failed_to_save: bool,
}

/// Which nodes belong to the cluster, and whether it is another cluster than before.
#[derive(Clone, Debug, Default)]
pub(super) struct Membership {
    pub(super) ids: BTreeSet<NodeId>,
    pub(super) non_members: Vec<NonMember>,
    /// Whether the seeds lead to another cluster than in the previous poll.
    pub(super) is_other_cluster: bool,
    /// Whether the previous cluster no longer exists: its nodes reply, and each is alone.
    pub(super) is_dissolved: bool,
}

/// A node that replies with its node table.
#[derive(Clone, Copy)]
struct ReplyingNode<'a> {
    target: &'a Target,
    id: NodeId,
    table: &'a NodeTable,
    snapshot: &'a NodeSnapshot,
    /// The configured seed with this address, if any.
    seed: Option<&'a SeedAddress>,
}

impl ReplyingNode<'_> {
    fn is_alone(&self) -> bool {
        let owns_slots = self.table.row(self.id).is_some_and(|row| !row.slots.is_empty());
        !owns_slots && ids_in_table(self.table).all(|id| id == self.id)
    }
}

/// Decides which nodes belong to the cluster in this poll. Without `seeds` (recorded replies) every node that replies
/// counts as a seed. `previous` is the view of the previous poll.
pub(super) fn decide_membership(
    snapshots: &[Arc<NodeSnapshot>],
    seeds: Option<&ClusterSeeds>,
    previous: Option<&ClusterView>,
) -> Membership {
    let addresses = seeds.into_iter().flat_map(|seeds| &seeds.addresses);
    let by_target: BTreeMap<&Target, &SeedAddress> = addresses.map(|seed| (&seed.target, seed)).collect();
    let sources = snapshots.iter().filter_map(|snapshot| {
        let target = &snapshot.target;
        let reply = snapshot.cluster_nodes.as_ref().ok()?;
        Some(ReplyingNode {
            target,
            id: reply.myself,
            table: &reply.table,
            snapshot,
            seed: by_target.get(target).copied(),
        })
    });
    let (alone, sources): (Vec<ReplyingNode<'_>>, Vec<_>) = sources.partition(ReplyingNode::is_alone);

    let has_seed_replied = alone.iter().chain(&sources).any(|source| source.seed.is_some());
    let mut known =
        previous.iter().flat_map(|view| view.ids().filter_map(|id| view.member(id))).collect_vec();
    if has_seed_replied && let Some(seeds) = seeds {
        let is_listed =
            |id| sources.iter().any(|source| source.seed.is_some() && source.table.row(id).is_some());
        known.retain(|member| {
            !seeds.other_clusters.iter().any(|ids| ids.contains(&member.id)) || is_listed(member.id)
        });
    }

    let (start, is_other_cluster) = match seeds {
        None => (sources.clone(), false),
        Some(_) if known.is_empty() => (choose_cluster(group_seeds(&sources)), false),
        Some(_) => keep_or_replace_cluster(&sources, &known),
    };

    let ids = collect_member_ids(&start, &sources);
    let outside = sources.iter().chain(&alone).filter(|source| !ids.contains(&source.id));
    let non_members = outside.map(to_non_member).collect();
    let is_dissolved = ids.is_empty() && (known.is_empty() || reply_at_most_addresses(&alone, &known));
    Membership { ids, non_members, is_other_cluster, is_dissolved }
}

fn to_non_member(source: &ReplyingNode<'_>) -> NonMember {
    NonMember {
        target: source.target.clone(),
        id: source.id,
        node_count: ids_in_table(source.table).count(),
        is_alone: source.is_alone(),
        is_seed: source.seed.is_some(),
        refused_requests: source.snapshot.error_counts.get("CLUSTERDOWN").unwrap_or(0),
        has_failed_to_save: source.snapshot.has_failed_to_save(),
        slots: source.table.row(source.id).map(|row| row.slots.clone()).unwrap_or_default(),
    }
}

/// Groups the replying seeds by the cluster to which they lead.
fn group_seeds<'a>(sources: &[ReplyingNode<'a>]) -> Vec<Vec<ReplyingNode<'a>>> {
    let mut groups: Vec<Vec<ReplyingNode<'_>>> = Vec::new();
    for source in sources.iter().filter(|source| source.seed.is_some()) {
        match groups.iter_mut().find(|group| are_of_same_cluster(source.table, group[0].table)) {
            Some(group) => group.push(*source),
            None => groups.push(vec![*source]),
        }
    }
    groups
}

fn are_of_same_cluster(one: &NodeTable, other: &NodeTable) -> bool {
    one.fingerprint == other.fingerprint || is_same_cluster(ids_in_table(one), ids_in_table(other))
}

/// Chooses a cluster if there is no previous one: the cluster to which most seeds lead. A tie goes to the largest cluster, and then
/// to the one with the lowest address.
fn choose_cluster(groups: Vec<Vec<ReplyingNode<'_>>>) -> Vec<ReplyingNode<'_>> {
    let best = groups.into_iter().max_by_key(|group| {
        let lowest_target = group.iter().map(|source| source.target).min();
        (group.len(), ids_in_table(group[0].table).count(), Reverse(lowest_target))
    });
    best.unwrap_or_default()
}

/// Chooses a cluster if there is a previous one, and returns whether it is another cluster. `known` are the members of the previous
/// cluster, ascending by id.
///
/// The previous cluster is kept if a seed leads to it, or if no seed replies. Otherwise the cluster to which the seeds lead is chosen.
/// But a seed at the address of a former member may lead there only because the address was reused. If all its seeds are like that, a
/// cluster is chosen only if no known node replies, and its nodes have at least half of the known addresses.
fn keep_or_replace_cluster<'a>(
    sources: &[ReplyingNode<'a>],
    known: &[&Member],
) -> (Vec<ReplyingNode<'a>>, bool) {
    let replying = sources.iter().copied().filter(|source| is_known(known, source.id)).collect_vec();
    let seeds = sources.iter().copied().filter(|source| source.seed.is_some()).collect();
    let seeds = keep_previous_cluster(seeds, &replying, known);
    if !seeds.is_empty() {
        return (seeds, false);
    }

    let mut others = Vec::new();
    for group in group_seeds(sources) {
        let has_new_address = group.iter().filter_map(|source| source.seed).any(|seed| !seed.was_member);
        let mut nodes = sources.to_vec();
        nodes.retain(|node| group.iter().any(|source| source.table.row(node.id).is_some()));
        if has_new_address || (replying.is_empty() && reply_at_most_addresses(&nodes, known)) {
            others.push(group);
        }
    }
    if !others.is_empty() {
        return (choose_cluster(others), true);
    }

    // Not every known id counts, because a member that was reset and joined to another cluster may have kept its id.
    (keep_previous_cluster(replying.clone(), &replying, known), false)
}

fn is_known(known: &[&Member], id: NodeId) -> bool {
    known.binary_search_by_key(&id, |member| member.id).is_ok()
}

/// Keeps the nodes whose table is that of the previous cluster. `known` are the members of that cluster, and `replying` are the known
/// members that reply.
fn keep_previous_cluster<'a>(
    mut nodes: Vec<ReplyingNode<'a>>,
    replying: &[ReplyingNode<'a>],
    known: &[&Member],
) -> Vec<ReplyingNode<'a>> {
    let current = LazyCell::new(|| find_current_table(replying, known));
    nodes.retain(|node| {
        is_same_cluster(ids_in_table(node.table), known.iter().map(|member| member.id))
            || match *current {
                Some(current) => are_of_same_cluster(node.table, current),
                // No known node replies. New nodes may be the first to reply, so a table counts if it lists a known node as healthy.
                None => node.table.rows.iter().any(|row| is_known(known, row.id) && !row.is_flagged()),
            }
    });
    nodes
}

/// Finds the current node table of the previous cluster: the table that lists most of the known nodes that are `replying`. A tie goes
/// to a table in which a known node still owns its slots. A node that was reset and joined to another cluster has lost them.
fn find_current_table<'a>(replying: &[ReplyingNode<'a>], known: &[&Member]) -> Option<&'a NodeTable> {
    let tables: BTreeMap<u64, &NodeTable> =
        replying.iter().map(|source| (source.table.fingerprint, source.table)).collect();
    tables.into_values().max_by_key(|table| {
        let listed = replying.iter().filter(|source| table.row(source.id).is_some());
        let mut rows = known.iter().filter_map(|member| Some((member, table.row(member.id)?)));
        (listed.count(), rows.any(|(member, row)| !row.slots.is_disjoint(&member.slots)))
    })
}

/// Whether these nodes reply at the addresses of at least half of the members.
fn reply_at_most_addresses(nodes: &[ReplyingNode<'_>], known: &[&Member]) -> bool {
    let targets = known.iter().filter_map(|member| member.target.as_ref());
    let replying = targets.filter(|target| nodes.iter().any(|node| node.target == *target)).count();
    replying * 2 >= known.len()
}

/// Collects the ids of the `start` nodes, of all nodes in their node tables, of all nodes in the tables of those, and so on.
fn collect_member_ids(start: &[ReplyingNode<'_>], sources: &[ReplyingNode<'_>]) -> BTreeSet<NodeId> {
    let tables: BTreeMap<NodeId, &NodeTable> =
        sources.iter().map(|source| (source.id, source.table)).collect();
    let mut reached: BTreeSet<NodeId> = start.iter().map(|source| source.id).collect();
    let mut next: Vec<NodeId> = reached.iter().copied().collect();
    let mut seen_tables = BTreeSet::new();

    while let Some(id) = next.pop() {
        let Some(table) = tables.get(&id) else { continue };
        let is_new_table = seen_tables.insert(table.fingerprint);
        if !is_new_table {
            continue;
        }

        let new = difference(ids_in_table(table), reached.iter().copied());
        reached.extend(&new);
        next.extend(new);
    }
    reached
}

/// The ids in a node table, ascending. Handshakes are left out: their ids are random and last a second.
fn ids_in_table(table: &NodeTable) -> impl Iterator<Item = NodeId> + Clone {
    table.rows.iter().filter(|row| !row.handshake).map(|row| row.id)
}

/// Whether two ascending lists of node ids describe the same cluster: they must share more than half of the shorter list. So a cluster
/// that grows, shrinks or merges stays the same cluster, while one node that has moved does not make two clusters the same.
pub fn is_same_cluster(
    one: impl Iterator<Item = NodeId> + Clone,
    other: impl Iterator<Item = NodeId> + Clone,
) -> bool {
    let size = one.clone().count();
    let other_size = other.clone().count();
    let shared = size - difference(one, other).len();
    shared * 2 > size.min(other_size)
}

/// The ids in the first list that are missing in the second one; both are ascending.
fn difference(one: impl Iterator<Item = NodeId>, other: impl Iterator<Item = NodeId>) -> Vec<NodeId> {
    let mut other = other.peekable();
    let mut missing = Vec::new();
    for id in one {
        while other.next_if(|known| *known < id).is_some() {}
        if other.peek() != Some(&id) {
            missing.push(id);
        }
    }
    missing
}

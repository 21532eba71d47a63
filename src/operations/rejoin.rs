//! The decisions of `rejoin`: which servers may hold back a sync for a shard, which nodes must be saved, and when it has ended.

pub mod absent;
pub mod links;

use std::collections::BTreeSet;

use super::holds::{find_waiting_replicas, is_linked, may_lose_keys};
use rce_cluster::model::address::Target;
use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::cluster_view::{ClusterView, Member};
use rce_cluster::model::formats::format_bytes;
use rce_cluster::model::sorting::Ordered;
use rce_cluster::shard::{PING_BYTES, is_better_copy, rank_replicas};

/// Lists the servers that may hold back a full sync for `node`: the replying nodes of its shard, and the server that it replicates, which
/// may be in another shard or in no cluster.
pub fn list_possible_holders(view: &ClusterView, node: &Member) -> BTreeSet<Target> {
    let own_primary = node.own_row().and_then(|row| view.member(row.primary?));
    let related = Vec::from_iter([Some(node), view.primary_of(node), own_primary].into_iter().flatten());
    let is_in_shard = |member: &&Member| {
        related.iter().any(|other| other.shard == member.shard || member.primary == Some(other.id))
    };
    let shard = view.members.iter().filter(is_in_shard).filter(|member| member.is_up());
    let mut targets = BTreeSet::from_iter(shard.filter_map(Member::replies_at).cloned());

    targets.extend(
        node.called_address()
            .map(Target::Tcp)
            .filter(|target| view.non_members.iter().any(|server| server.target == *target)),
    );
    let replacing = own_primary.and_then(|primary| primary.target.clone());
    targets.extend(replacing.filter(|target| view.non_members.iter().any(|server| server.target == *target)));
    targets
}

/// Whether a node still claims slots that another primary has. It becomes a replica as soon as it learns of that primary.
pub fn is_outdated_primary(view: &ClusterView, node: &Member) -> bool {
    let Some(claimed) = node.claimed_slots().filter(|slots| !slots.is_empty()) else { return false };
    let has_them = |other: &Member| {
        other.id != node.id && !other.claimed_slots().unwrap_or(&other.slots).is_disjoint(claimed)
    };
    view.members.iter().filter(|other| other.is_up() || other.config_epoch > node.config_epoch).any(has_them)
}

/// The nodes that would delete keys if these servers allowed full syncs.
pub fn list_endangered_nodes<'a>(view: &'a ClusterView, holders: &[Target]) -> Vec<&'a Member> {
    let waiting = BTreeSet::from_iter(
        holders.iter().flat_map(|holder| find_waiting_replicas(view, holder)).map(|node| node.id),
    );
    let members = waiting.into_iter().filter_map(|id| view.member(id));
    members.filter(|node| may_lose_keys(view, node)).collect()
}

/// Lists the nodes that would delete keys if the `holders` allowed full syncs, with the newest copy first. The `named` node comes first,
/// unless the offsets show that another node has a newer copy.
pub fn list_newest_first(view: &ClusterView, holders: &[Target], named: Option<NodeId>) -> Vec<NodeId> {
    let nodes = rank_replicas(view, list_endangered_nodes(view, holders));
    let is_behind = |node| nodes.iter().any(|other| is_better_copy(view, other, node));
    nodes.iter().ordered_by_key(|it| Some(it.id) != named || is_behind(it)).map(|it| it.id).collect()
}

/// Among the nodes that would delete keys if the `holders` allowed full syncs, finds one whose offset shows a newer copy than that of the
/// node `id`.
pub fn find_newer_copy<'a>(view: &'a ClusterView, holders: &[Target], id: NodeId) -> Option<&'a Member> {
    let node = view.member(id)?;
    let others = rank_replicas(view, list_endangered_nodes(view, holders));
    others.into_iter().find(|other| is_better_copy(view, other, node))
}

/// The most pings that a primary sends before it gives up a silent replica, with the default settings.
const MAX_LOST_PINGS: u64 = 7;

/// The least bytes by which a command that creates a key, such as `INCR`, is longer than the name and the `DUMP` of that key.
const COMMAND_BYTES: u64 = 7;

/// A node whose primary has all its writes, as far as the offsets tell.
pub struct OutdatedCopy<'a> {
    pub primary: &'a Member,
    /// The bytes by which the node is ahead, if they have the size of several pings. They could also be a short write.
    pub ping_bytes: Option<u64>,
}

impl<'a> OutdatedCopy<'a> {
    /// Returns `None` if the node is ahead by more than pings, or if its primary shows a loss of keys.
    pub fn find(view: &'a ClusterView, id: NodeId) -> Option<Self> {
        let node = view.member(id)?;
        let primary = view.primary_of(node).filter(|primary| !primary.may_have_lost_keys_of(node))?;
        if primary.has_writes_of(node) {
            return Some(Self { primary, ping_bytes: None });
        }

        let lead = primary.measure_lead_of(node)?;
        let is_pings = lead.is_multiple_of(PING_BYTES) && lead / PING_BYTES <= MAX_LOST_PINGS;
        is_pings.then_some(Self { primary, ping_bytes: Some(lead) })
    }

    /// Whether a write among the pings can have created a key whose name and `DUMP` have this size. A failover takes longer than the time
    /// between two pings, so a lead of three has at least one real ping.
    pub fn may_hide(&self, key_bytes: u64) -> bool {
        let room = self.ping_bytes.map_or(0, |lead| (lead - PING_BYTES).max(2 * PING_BYTES));
        key_bytes + COMMAND_BYTES <= room
    }

    /// Writes the sentences that state why a restore would add nothing. Call it only if the cluster lacks no key that a write may hide.
    pub fn describe(&self) -> String {
        let primary = self.primary;
        match self.ping_bytes {
            None => format!("{primary} has received all writes of that node."),
            Some(lead) => format!(
                "That node is ahead of {primary} by {lead} B, which is the size of {} pings. Each key that the cluster lacks is too large for a write among them.",
                lead / PING_BYTES
            ),
        }
    }
}

/// Writes the sentences that limit the writes which only a waiting node has; `None` unless it is ahead of its primary.
pub fn describe_lead(view: &ClusterView, id: NodeId) -> Option<String> {
    let node = view.member(id)?;
    let primary = view.primary_of(node)?;
    if primary.has_writes_of(node) {
        return None;
    }

    let lead = format_bytes(primary.measure_lead_of(node)?);
    Some(format!(
        "{node} has up to {lead} of writes that {primary} never got. Its pings count, too, with {PING_BYTES} B each."
    ))
}

/// Whether each waiting replica has requested a full sync from its server among `holders`. Until then it may still get a partial sync.
pub fn have_requested_full_syncs(view: &ClusterView, holders: &[Target]) -> bool {
    view.members.iter().all(|member| {
        let Some(holder) = member.replies_at().filter(|target| member.is_up() && holders.contains(target))
        else {
            return true;
        };
        let replicas = member.replication().into_iter().flat_map(|replication| &replication.replicas);
        replicas.filter(|replica| replica.state != "online").count()
            >= find_waiting_replicas(view, holder).len()
    })
}

/// Whether any of `holders` has `min-replicas-to-write`. It refuses writes until its replicas are linked, so its hold must be released
/// before keys can be restored.
pub fn needs_replicas_to_write(view: &ClusterView, holders: &[Target]) -> bool {
    view.snapshots().any(|node| holders.contains(&node.target) && node.required_replicas().is_some())
}

/// Writes a sentence that confirms that a node is a linked replica, or a primary that serves its slots. Returns `None` if it is neither.
pub fn describe_membership(view: &ClusterView, id: NodeId) -> Option<String> {
    let node = view.member(id).filter(|node| node.is_up() && !node.is_loading())?;
    if is_linked(view, node) {
        let primary = view.member(node.own_row()?.primary?)?;
        return Some(format!("{node} is a replica of {primary}, and its link is up."));
    }
    let serves = node.claimed_slots().is_some_and(|slots| !slots.is_empty()) && node.cluster_info()?.state_ok;
    (serves && !is_outdated_primary(view, node))
        .then(|| format!("{node} is a primary, and serves its slots."))
}

//! Chooses the node that is queried for a key.

use rce_cluster::model::cluster_nodes::{NodeId, SlotDirection};
use rce_cluster::model::cluster_view::{ClusterView, Member};
use rce_cluster::model::error_codes::MOVED;
use rce_cluster::model::reply::Reply;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct ReadTarget {
    pub(super) node: NodeId,
    /// Whether the owner has redirected to this node with `ASK`. Only then does each read follow an `ASKING`: a node that imports the
    /// slot would otherwise report a key as missing that has not moved yet.
    pub(super) needs_asking: bool,
}

/// Finds the owner of a slot; `None` if that node serves no keys.
///
/// A slot that changes its owner during a poll may be claimed by no node. Then `last`, the previous owner, is queried, and redirects to the
/// new one.
pub(super) fn find_owner(view: &ClusterView, slot: u16, last: Option<NodeId>) -> Option<ReadTarget> {
    let owner = find_claimant(view, slot).or_else(|| view.member(last?))?;
    serves_keys(owner).then_some(ReadTarget { node: owner.id, needs_asking: false })
}

/// A redirect, such as `ASK 3999 10.0.0.2:6379`.
pub(super) struct Redirect<'a> {
    is_ask: bool,
    host: &'a str,
    port: u16,
}

impl<'a> Redirect<'a> {
    /// Parses a redirect; `None` for any other reply.
    pub(super) fn from_reply(reply: &'a Reply) -> Option<Self> {
        let Reply::Error { code, text } = reply else { return None };
        if code != MOVED && code != "ASK" {
            return None;
        }

        let (_slot, address) = text.split_once(' ')?;
        let (host, port) = address.rsplit_once(':')?;
        Some(Self { is_ask: code != MOVED, host, port: port.parse().ok()? })
    }

    /// The member that the redirect names, or else the target of the migration of the slot; `None` if that node serves no keys.
    /// The exporter never connects to an address that only a redirect names.
    pub(super) fn follow(&self, view: &ClusterView, slot: u16) -> Option<ReadTarget> {
        let mut serving = view.members.iter().filter(|member| serves_keys(member));
        let named = serving.find(|member| self.names(view, member));

        // The fallback is needed because with `cluster-preferred-endpoint-type unknown-endpoint`, a redirect has no host.
        let node = named.or_else(|| find_migration_target(view, slot))?;
        serves_keys(node).then_some(ReadTarget { node: node.id, needs_asking: self.is_ask })
    }

    fn names(&self, view: &ClusterView, member: &Member) -> bool {
        let Some(address) = &member.announced_address else { return false };
        let has_host_name = view.hostname_of(member).is_some_and(|name| **name == *self.host);
        address.port == self.port && (*address.host == *self.host || has_host_name)
    }
}

/// Finds the node to which the owner of a slot migrates it, from the owner's `MIGRATING` mark. An `IMPORTING` mark is not used, because it
/// can be left over from an earlier migration.
fn find_migration_target(view: &ClusterView, slot: u16) -> Option<&Member> {
    let open_slots = &find_claimant(view, slot)?.cluster_nodes()?.open_slots;
    let open =
        open_slots.iter().find(|open| open.slot == slot && open.direction == SlotDirection::Migrating)?;
    view.member(open.peer)
}

/// The owner of a slot. Of two owners, it takes the one that wins the conflict.
fn find_claimant(view: &ClusterView, slot: u16) -> Option<&Member> {
    let claimants = view.owners().filter(|member| member.slots.contains(slot));
    claimants.max_by_key(|member| member.config_epoch)
}

/// Whether a node has replied in this poll, and accepts commands with keys.
fn serves_keys(member: &Member) -> bool {
    member.is_up() && !member.is_loading() && member.cluster_info().is_some_and(|info| info.state_ok)
}

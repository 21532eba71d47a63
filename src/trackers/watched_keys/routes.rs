//! Chooses the node that is queried for a key.

use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::cluster_view::{ClusterView, Member};
use rce_cluster::model::error_codes::MOVED;
use rce_cluster::model::reply::Reply;

/// The node that gets the commands for a key.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Route {
    pub node: NodeId,
    /// Whether the owner has redirected to this node with `ASK`. Only then does each read follow an `ASKING`: a node that imports the
    /// slot would otherwise report a key as missing that has not moved yet.
    pub needs_asking: bool,
}

/// The route to the owner of a slot; `None` if that serves no keys. Of two owners, it takes the one that wins the conflict.
///
/// If a slot changes its owner during a poll, no reply may claim it. The node that had the key `last` then redirects.
pub(super) fn find_owner(view: &ClusterView, slot: u16, last: Option<NodeId>) -> Option<Route> {
    let claimants = view.owners().filter(|member| member.slots.contains(slot));
    let owner = claimants.max_by_key(|member| member.config_epoch).or_else(|| view.member(last?))?;
    serves_keys(owner).then_some(Route { node: owner.id, needs_asking: false })
}

/// A redirect, such as `ASK 3999 10.0.0.2:6379`.
pub(super) struct Redirect<'a> {
    is_ask: bool,
    host: &'a str,
    port: u16,
}

impl<'a> Redirect<'a> {
    /// `None` for any other reply.
    pub(super) fn from_reply(reply: &'a Reply) -> Option<Self> {
        let Reply::Error { code, text } = reply else { return None };
        if code != MOVED && code != "ASK" {
            return None;
        }

        let (_slot, address) = text.split_once(' ')?;
        let (host, port) = address.rsplit_once(':')?;
        Some(Self { is_ask: code != MOVED, host, port: port.parse().ok()? })
    }

    /// The route to the member that it names; `None` if that serves no keys. No other address is ever connected to.
    pub(super) fn follow(&self, view: &ClusterView, slot: u16) -> Option<Route> {
        let mut serving = view.members.iter().filter(|member| serves_keys(member));
        let named = serving.clone().find(|member| self.names(view, member));

        // With `cluster-preferred-endpoint-type unknown-endpoint`, a redirect has no host.
        let node = named.or_else(|| serving.find(|member| self.is_ask && imports(member, slot)))?;
        Some(Route { node: node.id, needs_asking: self.is_ask })
    }

    fn names(&self, view: &ClusterView, member: &Member) -> bool {
        let Some(address) = &member.announced_address else { return false };
        let has_host_name = view.hostname_of(member).is_some_and(|name| **name == *self.host);
        address.port == self.port && (*address.host == *self.host || has_host_name)
    }
}

fn imports(member: &Member, slot: u16) -> bool {
    let Some(table) = member.cluster_nodes() else { return false };
    !member.slots.contains(slot) && table.owned_or_importing_slots().contains(slot)
}

/// Whether it has replied in this poll, and accepts commands with keys.
fn serves_keys(member: &Member) -> bool {
    member.is_up() && !member.is_loading() && member.cluster_info().is_some_and(|info| info.state_ok)
}

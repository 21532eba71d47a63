//! Nodes that have another IP address in their own row than in the node tables of their peers. A client that gets its map of slots
//! from such a primary looks for that primary at the address of its own row.
//!
//! A node with two networks can have two addresses that both work. So the own address is only wrong if it is a loopback address, if
//! it is that of another node, or if the exporter has seen the node leave it in a restart. Any other difference is a note.

use crate::checks::Note;
use crate::checks::framework::remembered::has_old_address;
use crate::checks::prelude::*;
use rce_cluster::model::address::{Address, is_loopback};
use rce_cluster::model::cluster_view::{ENDPOINT_TYPE, has_containers};
use rce_cluster::model::impact::Impact;

/// The code of the note, and of the risk in the answer of `ok-to-stop`.
pub const OWN_ADDRESS_DIFFERS: &str = "own_address_differs";

struct Difference<'a> {
    own: &'a Address,
    /// A peer that is connected to the node. `row` is the node's row in the node table of that peer, and `at_peer` the address in that
    /// row.
    peer: &'a Member,
    row: &'a NodeRow,
    at_peer: &'a Address,
}

/// Finds a connected peer that has another address for the node than the node itself. Returns `None` if any connected peer has the
/// node's own address, or if the node gives clients no IP addresses.
fn find_difference<'a>(view: &'a ClusterView, member: &'a Member) -> Option<Difference<'a>> {
    let own = member.own_row()?.address.as_ref().filter(|own| !own.host.is_empty())?;
    let has_own_host = |row: &NodeRow| row.address.as_ref().is_some_and(|at| at.host == own.host);

    let is_connected =
        |(peer, row): &(&Member, &NodeRow)| !row.is_flagged() && !peer.is_disconnected_from(member.id);
    let (peer, row) = view.matching_peer_rows(member.id, |row| !has_own_host(row)).find(is_connected)?;
    let is_used = member.setting(ENDPOINT_TYPE).is_none_or(|kind| kind == "ip") && !view.facts.is_managed();
    let is_shared = view.matching_peer_rows(member.id, has_own_host).any(|it| is_connected(&it));
    if !is_used || is_shared {
        return None;
    }

    let at_peer = row.address.as_ref()?;
    Some(Difference { own, peer, row, at_peer })
}

/// Decides whether the address in a node's own row is certainly wrong. Returns the reason as a value for the evidence and as a phrase
/// for the summary, or `None` if the address may be that of a second network.
fn judge(
    context: &Context<'_>,
    member: &Member,
    difference: &Difference<'_>,
) -> Option<(&'static str, &'static str)> {
    let Difference { own, at_peer, .. } = *difference;
    let mut others = context.view.members.iter().filter(|other| other.id != member.id && other.is_up());
    if is_loopback(&own.host) && !is_loopback(&at_peer.host) {
        Some(("loopback", "a loopback address"))
    } else if !context.view.is_pasted && others.any(|other| other.announced_address.as_ref() == Some(own)) {
        Some(("other_node", "the address of another node"))
    } else {
        has_old_address(context, member.id).then_some(("before_restart", "its address before its restart"))
    }
}

/// The finding for an owner of slots whose own address is certainly wrong.
pub(super) fn find_wrong_own_address(context: &Context<'_>, owner: &Member) -> Option<Finding> {
    let difference = find_difference(context.view, owner)?;
    let (kind, what) = judge(context, owner, &difference)?;
    let Difference { own, peer, row, at_peer } = difference;

    let headline = format!("Address lost: the primary at {at_peer} calls itself {own}.");
    let details = format!(
        "That is {what}. Clients that get their slot map from this node look for its {} at the wrong address.",
        format_count(owner.slots.len(), "slot")
    );

    let finding = Finding::new(Subject::node(owner), headline)
        .with_details(details)
        .with_magnitude(owner.slots.share())
        .in_situation("own_address_is_wrong")
        .with_impact(Impact::on_new_clients(&owner.slots))
        .with_evidence("id", owner.id.to_string())
        .with_evidence("slots", owner.slots.clone())
        .with_evidence("announces", own.to_string())
        .with_evidence("own_address", kind);
    let meeting = format!("{} {} {}", quote_for_shell(&at_peer.host), at_peer.port, row.bus_port);
    Some(finding.with_nodes(role::NODE, [owner]).with_nodes("PEER", [peer]).with_word("MEETING", meeting))
}

/// Describes a node whose own row has another IP address than its peers list for it. The caller passes a primary, or a node that is
/// about to become one. Returns `None` if the addresses agree, or if a proxy explains the difference.
pub fn describe_own_address(view: &ClusterView, member: &Member) -> Option<Finding> {
    let Difference { own, row, at_peer, .. } = find_difference(view, member)?;
    // If only the peer has a loopback address for the node, a proxy in the pod explains it: all connections come from that proxy.
    if is_loopback(&at_peer.host) && !is_loopback(&own.host) {
        return None;
    }
    let summary = format!(
        "{member} calls itself {own}, and gives clients that address for its slots as a primary. If the node is behind NAT, set its \
         cluster-announce-ip to {host}. If it has left that address instead, send CLUSTER MEET {host} {} {} to another node.",
        at_peer.port,
        row.bus_port,
        host = at_peer.host
    );
    Some(Finding::new(Subject::node(member), summary).with_evidence("announces", own.to_string()))
}

/// Finds the `CLUSTER MEET` that corrects the own address of a node in a container. Returns the peer on which to run it, and the
/// address and the bus port to meet. A node on a host gets none, because its own address may be that of a second network.
pub(crate) fn find_correcting_meeting<'a>(
    view: &'a ClusterView,
    member: &'a Member,
) -> Option<(&'a Member, &'a Address, u16)> {
    if describe_own_address(view, member).is_none() || !has_containers(view) {
        return None;
    }
    find_difference(view, member).map(|it| (it.peer, it.at_peer, it.row.bus_port))
}

/// Returns a note for each primary with slots whose own address differs from the one at its peers, but is not certainly wrong.
pub(in crate::checks) fn note_own_addresses(context: &Context<'_>) -> Vec<Note> {
    let mut notes = Vec::new();
    for owner in context.view.owners() {
        let Some(content) = describe_own_address(context.view, owner) else { continue };
        if find_wrong_own_address(context, owner).is_none() {
            notes.push(Note { code: OWN_ADDRESS_DIFFERS, content, shell_commands: Vec::new() });
        }
    }
    notes
}

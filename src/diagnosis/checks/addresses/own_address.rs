//! Nodes that have another IP address in their own row than in the node tables of their peers. A client that gets its map of slots
//! from such a primary looks for that primary at the address of its own row.
//!
//! A node with two networks can have two addresses that both work. So the own address is only wrong if it is a loopback address, if
//! it is that of another node, or if the exporter has seen the node leave it in a restart. Any other difference is a note.

use crate::checks::Note;
use crate::checks::framework::remembered::has_old_address;
use crate::checks::prelude::*;
use rce_cluster::model::address::is_loopback;
use rce_cluster::model::cluster_view::{AddressDifference, find_address_difference};
use rce_cluster::model::impact::Impact;

/// The code of the note, and of the risk in the answer of `ok-to-stop`.
pub const OWN_ADDRESS_DIFFERS: &str = "own_address_differs";

/// Why the address in a node's own row is certainly wrong.
struct Proof {
    /// The value for the evidence.
    kind: &'static str,
    /// What the address is, as a phrase for the details.
    phrase: &'static str,
}

/// Finds the proof that a node's own address is wrong. Returns `None` if the address may be that of a second network.
fn find_proof(context: &Context<'_>, member: &Member, difference: &AddressDifference<'_>) -> Option<Proof> {
    let AddressDifference { own, at_peer, .. } = *difference;
    let mut others = context.view.members.iter().filter(|other| other.id != member.id && other.is_up());
    if is_loopback(&own.host) && !is_loopback(&at_peer.host) {
        Some(Proof { kind: "loopback", phrase: "a loopback address" })
    } else if !context.view.is_pasted && others.any(|other| other.announced_address.as_ref() == Some(own)) {
        Some(Proof { kind: "other_node", phrase: "the address of another node" })
    } else {
        has_old_address(context, member.id)
            .then_some(Proof { kind: "before_restart", phrase: "its address before its restart" })
    }
}

/// The finding for an owner of slots whose own address is certainly wrong.
pub(super) fn find_wrong_own_address(context: &Context<'_>, owner: &Member) -> Option<Finding> {
    let difference = find_address_difference(context.view, owner)?;
    let Proof { kind, phrase } = find_proof(context, owner, &difference)?;
    let AddressDifference { own, peer, at_peer, bus_port } = difference;

    let headline = format!("Address lost: the primary at {at_peer} calls itself {own}.");
    let details = format!(
        "That is {phrase}. Clients that get their slot map from this node look for its {} at the wrong address.",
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
    let meeting = format!("{} {} {bus_port}", quote_for_shell(&at_peer.host), at_peer.port);
    Some(finding.with_nodes(role::NODE, [owner]).with_nodes("PEER", [peer]).with_word("MEETING", meeting))
}

/// Describes a node whose own row has another IP address than its peers list for it. The caller passes a primary, or a node that is
/// about to become one. Returns `None` if the addresses agree, or if a proxy explains the difference.
pub fn describe_own_address(view: &ClusterView, member: &Member) -> Option<Finding> {
    let difference = find_address_difference(view, member)?;
    if difference.is_caused_by_proxy() {
        return None;
    }

    let AddressDifference { own, at_peer, bus_port, .. } = difference;
    let summary = format!(
        "{member} calls itself {own}, and gives clients that address for its slots as a primary. If the node is behind NAT, set its \
         cluster-announce-ip to {host}. If it has left that address instead, send CLUSTER MEET {host} {} {bus_port} to another node.",
        at_peer.port,
        host = at_peer.host
    );
    Some(Finding::new(Subject::node(member), summary).with_evidence("announces", own.to_string()))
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

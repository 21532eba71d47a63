//! The exporter is outside of the nodes' network, as with ports that Docker publishes: a node replies at another address than it
//! announces, and nothing shows that the announced one is wrong for its peers.

use std::net::IpAddr;

use super::wrong_address::{find_wrong_address, has_wrong_client_address};
use crate::checks::Note;
use crate::checks::prelude::*;
use rce_cluster::model::address::{Address, Target};

/// Announced addresses that the exporter does not reach.
pub(in crate::checks) struct InternalAddresses {
    /// The `address_map` line of the configuration that maps the announced addresses to reachable ones.
    pub(super) address_map: String,
    /// Whether no node replies at the address that it announces.
    pub(in crate::checks) concerns_all: bool,
}

impl InternalAddresses {
    /// Finds the announced addresses that the exporter does not reach. Returns `None` unless the exporter is outside of the nodes'
    /// network.
    pub(in crate::checks) fn find(context: &Context<'_>) -> Option<Self> {
        let members = &context.view.members;
        let mut elsewhere = members.iter().filter(|node| {
            node.announced_address_error.is_some() && !has_wrong_client_address(context, node)
        });
        let reached =
            elsewhere.find(|node| is_replicating(node) || find_wrong_address(context, node).is_none())?;
        let Target::Tcp(outside) = reached.replies_at()? else { return None };

        let mut nodes =
            members.iter().filter_map(|node| Some((node.announced_address.as_ref()?, node))).collect_vec();
        nodes.order_by_key(|(inside, _)| (inside.host.parse::<IpAddr>().ok(), *inside));

        // No reply contains the published ports, so they are guessed. Most often they are the nodes' own ports plus one common
        // offset, or else they are consecutive.
        let mut numbers = nodes.iter().map(|(inside, _)| usize::from(inside.port)).collect_vec();
        if numbers.iter().ordered().dedup().count() < nodes.len() {
            numbers = (0..nodes.len()).collect();
        }
        let own_number = numbers[nodes.iter().position(|(_, node)| node.id == reached.id)?];

        let mut entries = Vec::new();
        let mut comment = "";
        for ((inside, node), number) in nodes.into_iter().zip(numbers) {
            let target = if node.has_connect_failure() {
                comment = "  # ports that are no seeds are guessed: compare with `docker ps`";
                let port = (usize::from(outside.port) + number)
                    .checked_sub(own_number)
                    .and_then(|port| port.try_into().ok());
                Address::new(&outside.host, port.unwrap_or(inside.port)).to_string()
            } else if node.announced_address_error.is_some() {
                node.replies_at()?.to_string()
            } else {
                continue;
            };
            entries.push(format!("{:?}: {target:?}", inside.to_string()));
        }

        Some(Self {
            address_map: format!("address_map: {{{}}}{comment}", entries.join(", ")),
            concerns_all: members.iter().all(|node| !node.is_up() || node.announced_address_error.is_some()),
        })
    }

    /// Marks a finding as caused by internal addresses, and adds the `address_map` line that fixes it as evidence.
    pub(in crate::checks) fn describe(&self, finding: Finding) -> Finding {
        finding.in_situation("internal_addresses").with_evidence("configuration", self.address_map.clone())
    }
}

fn is_replicating(node: &Member) -> bool {
    node.is_link_up() || node.replication().is_some_and(|own| !own.replicas.is_empty())
}

/// Returns the note that the exporter is outside of the nodes' network, if it is.
pub(in crate::checks) fn note_outside(context: &Context<'_>) -> Option<Note> {
    let summary = format!(
        "the nodes reach each other at addresses that the exporter does not reach; add to its cluster: {}",
        InternalAddresses::find(context)?.address_map
    );
    Some(Note {
        code: "exporter_outside",
        content: Finding::new(Subject::cluster(), summary),
        shell_commands: Vec::new(),
    })
}

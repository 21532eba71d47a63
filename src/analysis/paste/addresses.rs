//! A note on announced addresses that some clients cannot use. A text does not show where the clients are, so this is no finding.

use std::collections::BTreeSet;
use std::net::IpAddr;

use itertools::Itertools;

use super::cluster_check::Report;
use super::nodes::PastedNode;
use rce_cluster::model::address::{Address, is_loopback};
use rce_cluster::model::finding::{Finding, Subject};
use rce_cluster::model::plural::format_count_with;
use rce_diagnosis::checks::Note;

/// Maximum number of addresses in the evidence.
const MAX_LISTED: usize = 12;

/// From where an address can be reached, from the narrowest to the widest.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum AddressScope {
    SameHost,
    PrivateNetwork,
    /// A host name, or a masked address. It may stand for a private or a public address.
    Named,
    Public,
}

fn find_scope(address: &Address) -> AddressScope {
    match address.host.parse::<IpAddr>() {
        _ if is_loopback(&address.host) => AddressScope::SameHost,
        Ok(ip) if ip.is_unspecified() => AddressScope::SameHost,
        Ok(IpAddr::V4(ip)) if ip.is_private() || ip.is_link_local() => AddressScope::PrivateNetwork,
        // 100.64.0.0/10, which some networks of pods use.
        Ok(IpAddr::V4(ip)) if matches!(ip.octets(), [100, 64..=127, ..]) => AddressScope::PrivateNetwork,
        Ok(IpAddr::V6(ip)) if ip.is_unique_local() || ip.is_unicast_link_local() => {
            AddressScope::PrivateNetwork
        }
        Ok(_) => AddressScope::Public,
        Err(_) => AddressScope::Named,
    }
}

/// The note if nodes announce loopback or private addresses, while the text shows that the cluster is also reached from further away.
pub(super) fn note_addresses(nodes: &[PastedNode], report: Option<&Report>) -> Option<Note> {
    let tables = nodes.iter().filter_map(|node| node.snapshot.cluster_nodes.as_ref().ok());
    let rows = tables.flat_map(|reply| &reply.table.rows).filter(|row| !row.handshake && row.role.is_some());
    let checked = report.iter().flat_map(|report| &report.nodes).map(|node| &node.address);
    let announced = rows.filter_map(|row| row.address.as_ref()).chain(checked.clone().skip(1));
    let announced: BTreeSet<&Address> = announced.filter(|address| !address.host.is_empty()).collect();

    // The address in a prompt counts only if it is an IP address, because a host name may be just another name of the local host.
    let prompts = nodes.iter().filter_map(|node| node.table()?.address.as_ref()).chain(checked.take(1));
    let prompts = prompts.filter(|address| find_scope(address) != AddressScope::Named);
    let widest = announced.iter().copied().chain(prompts).max_by_key(|address| find_scope(address))?;
    let narrowest = announced.iter().copied().map(find_scope).min()?;

    let (kind, effect) = match (narrowest, find_scope(widest)) {
        (AddressScope::SameHost, scope) if scope > AddressScope::SameHost => (
            "a loopback address",
            "A client on another host is redirected to its own host, and its commands fail.",
        ),
        (AddressScope::PrivateNetwork, AddressScope::Public) => (
            "a private address",
            "A client outside of the private network is redirected to an address that it cannot reach.",
        ),
        _ => return None,
    };

    let narrow = announced.into_iter().filter(|address| find_scope(address) == narrowest).collect_vec();
    let summary = format!(
        "{} {kind}, although the cluster is also reached at {widest}. {effect} If there are such clients, set cluster-announce-ip on \
         each node to an address that they reach.",
        format_count_with(narrow.len(), "node announces", "nodes announce")
    );
    let content =
        Finding::new(Subject::nodes(&narrow), summary).with_list("announced", narrow.iter().take(MAX_LISTED));
    Some(Note { code: "announced_addresses_differ", content, shell_commands: Vec::new() })
}

//! Decides which node sent each part, and parses the parts of each node into a snapshot.
//!
//! A node table names its node in the row `myself`. INFO and CLUSTER INFO name none. They belong to the table with the same
//! heading or prompt, or to the node whose address is in their prompt, or to the only node with their `tcp_port`.

mod snapshot;

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use itertools::Itertools;

use super::JudgedReply;
use super::items::DEFAULT_PORT;
use super::parts::{Part, ReplyKind, SkipReason, Skipped};
use rce_cluster::model::address::{Address, is_loopback};
use rce_cluster::model::node_snapshot::NodeSnapshot;

pub(super) struct PastedNode {
    pub(super) parts: Vec<Part>,
    pub(super) snapshot: NodeSnapshot,
    /// Whether the node is in a node table.
    pub(super) is_listed: bool,
    /// Whether the texts show the address of the node.
    is_known: bool,
}

impl PastedNode {
    pub(super) fn table(&self) -> Option<&Part> {
        find_table(&self.parts)
    }

    pub(super) fn cluster_number(&self, key: &str) -> Option<u32> {
        self.cluster_field(key)?.parse().ok()
    }

    pub(super) fn cluster_field(&self, key: &str) -> Option<&str> {
        self.parts.iter().filter(|part| part.kind == ReplyKind::ClusterInfo).find_map(|part| part.get(key))
    }

    pub(super) fn list_replies(&self) -> impl Iterator<Item = JudgedReply> {
        self.parts.iter().map(|part| JudgedReply {
            lines: part.lines.clone(),
            kind: part.kind,
            node: self.snapshot.target.to_string(),
            is_node_known: self.is_known,
        })
    }
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
enum Identity {
    /// The id of a node that is in a node table.
    Id(String),
    /// The address in a prompt, which is in no node table.
    Address(Address),
    /// A node that nothing identifies. The number is the position of its replies in the texts.
    Unknown(usize),
}

/// Groups the parts by the node that sent them, and returns the nodes in the order of the text. Repeated replies are added to `skipped`.
pub(super) fn assign_to_nodes(parts: Vec<Part>, skipped: &mut Vec<Skipped>) -> Vec<PastedNode> {
    let addresses = list_addresses(&parts);
    let mut identified: Vec<(Identity, Vec<Part>)> = Vec::new();
    for (index, group) in group_by_name(parts).into_iter().enumerate() {
        let identity = identify(&group, &addresses).unwrap_or(Identity::Unknown(index));
        match identified.iter_mut().find(|(other, _)| *other == identity) {
            None => identified.push((identity, group)),
            Some((_, known))
                if may_be_other_host(&group) && group.iter().any(|new| repeats_any(known, new)) =>
            {
                identified.push((Identity::Unknown(index), group));
            }
            Some((_, known)) => {
                let replaced = merge_groups(known, group);
                skipped.extend(
                    replaced
                        .into_iter()
                        .map(|part| Skipped { lines: part.lines, reason: SkipReason::Repeated }),
                );
            }
        }
    }

    let mut nodes = Vec::new();
    let mut unknown = 0;
    for (identity, parts) in identified {
        let address = match &identity {
            Identity::Id(id) => addresses.get(id).or_else(|| find_prompt(&parts)).cloned(),
            Identity::Address(address) => Some(address.clone()),
            Identity::Unknown(_) => None,
        };
        let is_known = address.is_some();
        let address = address.unwrap_or_else(|| {
            unknown += 1;
            let host = if unknown == 1 { "HOST".to_owned() } else { format!("HOST{unknown}") };
            Address::new(&host, find_port(&parts).unwrap_or(DEFAULT_PORT))
        });

        let is_listed = matches!(identity, Identity::Id(_)) || find_table(&parts).is_some();
        let snapshot = snapshot::parse_parts(&parts, address, nodes.len());
        nodes.push(PastedNode { parts, snapshot, is_listed, is_known });
    }
    nodes
}

/// Whether the parts may be from another host than other parts with the same prompt. That is so if they have no node table, and the prompt
/// has a loopback address or no IP address.
fn may_be_other_host(group: &[Part]) -> bool {
    let ip = find_prompt(group).and_then(|prompt| prompt.host.parse::<IpAddr>().ok());
    find_table(group).is_none() && ip.is_none_or(|ip| ip.is_loopback())
}

/// Adds the `later` parts of a node to its `known` ones, and returns the parts that are dropped. A later reply replaces an earlier reply to
/// the same command, unless the later node table is only an excerpt.
fn merge_groups(known: &mut Vec<Part>, mut later: Vec<Part>) -> Vec<Part> {
    let is_selection = find_table(known).zip(find_table(&later)).is_some_and(|(old, new)| {
        let rows = new.entries().count();
        rows < old.entries().count() && (new.is_partial() || rows == 1)
    });

    let replaced = if is_selection {
        later.extract_if(.., |new| repeats_any(known, new)).collect()
    } else {
        known.extract_if(.., |old| repeats_any(&later, old)).collect()
    };
    known.extend(later);
    replaced
}

/// Whether one of the parts is a reply to the same command.
fn repeats_any(parts: &[Part], part: &Part) -> bool {
    parts.iter().any(|other| {
        (other.kind.is_table() && part.kind.is_table()) || (other.kind == part.kind && !other.can_join(part))
    })
}

/// Groups the parts that have the same name. A part joins a group only if no other group could take it, because `127.0.0.1:6379>` is the
/// prompt on every host.
fn group_by_name(parts: Vec<Part>) -> Vec<Vec<Part>> {
    let mut groups: Vec<Vec<Part>> = Vec::new();
    for part in parts {
        let open = groups.iter_mut().filter(|group| group[0].name == part.name && !repeats_any(group, &part));
        match open.exactly_one().ok() {
            Some(group) => group.push(part),
            None => groups.push(vec![part]),
        }
    }
    groups
}

/// The address of each node in the tables, by id. What a node reports about itself has priority.
fn list_addresses(parts: &[Part]) -> BTreeMap<String, Address> {
    let tables = parts.iter().filter(|part| part.kind.is_table());
    let own_rows = tables.clone().filter_map(|table| Some((table.own_id()?, table.get(table.own_id()?)?)));
    let mut addresses = BTreeMap::new();
    for (id, row) in tables.flat_map(Part::entries).chain(own_rows) {
        if let Some(address) = snapshot::find_address(row) {
            addresses.insert(id.to_owned(), address);
        }
    }
    addresses
}

fn identify(group: &[Part], addresses: &BTreeMap<String, Address>) -> Option<Identity> {
    if let Some(table) = find_table(group) {
        return Some(Identity::Id(table.own_id()?.to_owned()));
    }

    let prompt = find_prompt(group);
    let is_remote = prompt.is_some_and(|prompt| !is_loopback(&prompt.host));
    let ports: BTreeSet<u16> = addresses.values().map(|address| address.port).collect();
    let port = if !is_remote && ports.len() > 1 { find_port(group) } else { None };

    let at_prompt = addresses.iter().filter(|(_, address)| Some(*address) == prompt).exactly_one().ok();
    let at_port = addresses.iter().filter(|(_, address)| Some(address.port) == port).exactly_one().ok();
    if let Some((id, _)) = at_prompt.or(at_port) {
        return Some(Identity::Id(id.clone()));
    }
    prompt.cloned().map(Identity::Address)
}

fn find_table(parts: &[Part]) -> Option<&Part> {
    parts.iter().find(|part| part.kind.is_table())
}

fn find_prompt(parts: &[Part]) -> Option<&Address> {
    parts.iter().find_map(|part| part.address.as_ref())
}

fn find_port(parts: &[Part]) -> Option<u16> {
    let in_info = parts.iter().find_map(|part| part.get("tcp_port")?.parse().ok());
    let in_table = find_table(parts).and_then(|table| snapshot::find_port(table.get(table.own_id()?)?));
    in_info.or(in_table).or(find_prompt(parts).map(|prompt| prompt.port)).filter(|port| *port > 0)
}

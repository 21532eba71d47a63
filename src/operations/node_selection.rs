//! Selects nodes by the names that people and scripts use: addresses, hosts, ids, pod names and zones.

use itertools::Itertools;

use rce_cluster::model::address::{Address, Target};
use rce_cluster::model::cluster_view::{ClusterView, Member, find_successor_in_pod};

/// Names of nodes, as they were given.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct NodeNames {
    /// Addresses `host:port`, hosts, node ids, or pod names: the first part of a host name.
    pub nodes: Vec<String>,
    /// Availability zones, as nodes report them in INFO (Valkey).
    pub zones: Vec<String>,
}

/// The nodes of one cluster that have these names.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Selection {
    /// Indices into the members of the view, ascending.
    pub members: Vec<usize>,
    /// The given names that match no node, such as `node 10.0.0.9:6379` or `zone eu-1c`.
    pub unknown: Vec<String>,
}

impl Selection {
    fn add(&mut self, view: &ClusterView, name: String, is_meant: impl Fn(&Member) -> bool) {
        if !view.members.iter().any(&is_meant) {
            self.unknown.push(name);
        }
        self.members.extend(view.members.iter().positions(is_meant));
    }
}

/// Finds the nodes with these names.
pub fn select_nodes(view: &ClusterView, names: &NodeNames) -> Selection {
    let mut selection = Selection::default();
    for name in &names.nodes {
        selection.add(view, format!("node {name}"), |member| has_name(view, member, name));
    }
    for zone in &names.zones {
        selection.add(view, format!("zone {zone}"), |member| member.availability_zone() == Some(zone));
    }
    selection.members.sort_unstable();
    selection.members.dedup();
    selection
}

/// Whether a member has this name. An address belongs to the node that replies there, not to a node that was replaced.
fn has_name(view: &ClusterView, member: &Member, name: &str) -> bool {
    if member.id.to_string().eq_ignore_ascii_case(name) || has_host_name(view, member, name) {
        return true;
    }
    if let Some(Target::Tcp(address)) = member.find_new_address()
        && is_address(address, name)
    {
        return true;
    }

    let connected = match &member.target {
        Some(Target::Tcp(address)) => Some(address.clone()),
        _ => None,
    };
    let row = view.reference_row(member.id);
    let by_name =
        row.and_then(|row| Some(Address::new(row.hostname.as_deref()?, row.address.as_ref()?.port)));
    let addresses = [connected, member.announced_address.clone(), by_name];
    member.owns_label
        && (*member.label == *name || addresses.iter().flatten().any(|address| is_address(address, name)))
}

/// Whether `name` is the name of a member's pod or host, or the beginning of that name up to a dot. A pod that has lost its volume is a new
/// node, which takes the name from the old node.
fn has_host_name(view: &ClusterView, member: &Member, name: &str) -> bool {
    let Some(own) = view.host_names.get(&member.id) else { return false };
    let is_meant = own.full.split_at_checked(name.len()).is_some_and(|(start, rest)| {
        start.eq_ignore_ascii_case(name) && (rest.is_empty() || rest.starts_with('.'))
    });
    match view.pod_of(member) {
        Some(_) => is_meant && find_successor_in_pod(view, member).and_then(|id| view.member(id)).is_none(),
        None => is_meant && member.owns_label,
    }
}

/// Whether `name` is the whole address, its host, or the first part of its host name.
fn is_address(address: &Address, name: &str) -> bool {
    let host = name.strip_prefix('[').and_then(|rest| rest.strip_suffix(']')).unwrap_or(name);
    let is_ip = address.host.parse::<std::net::IpAddr>().is_ok();
    let is_pod = address.host.split('.').next().is_some_and(|first| first.eq_ignore_ascii_case(name));
    address.host.eq_ignore_ascii_case(host)
        || address.to_string().eq_ignore_ascii_case(name)
        || (is_pod && !is_ip)
}

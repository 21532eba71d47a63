//! Finds the node that an argument names.

use std::net::IpAddr;
use std::path::PathBuf;

use super::decision::Refusal;
use super::node_selection::{NodeNames, select_nodes};
use rce_cluster::model::address::Target;
use rce_cluster::model::cluster_view::{ClusterView, Member};

/// The fewest digits that count as the beginning of a node id.
const SHORTEST_ID: usize = 4;

/// The digits of a node id in printed commands.
const USUAL_ID: usize = 8;

/// The address in a name: `host:port`, a URL or a socket. `None` for a node id, and for a host without a port.
pub fn parse_target(name: &str) -> Option<Target> {
    match strip_scheme(name) {
        path if path.starts_with('/') => Some(Target::Unix(PathBuf::from(path))),
        address => address.trim_end_matches('/').parse().ok().map(Target::Tcp),
    }
}

fn strip_scheme(name: &str) -> &str {
    name.split_once("://").map_or(name, |(_, rest)| rest)
}

/// Whether a name can be a node id, or the beginning of one.
pub fn is_id(name: &str) -> bool {
    (SHORTEST_ID..=40).contains(&name.len()) && name.chars().all(|c| c.is_ascii_hexdigit())
}

/// Whether a name is that of a pod or host, and not an address or an id. Fewer than 8 hex digits count as a host name, as in `db01`.
pub fn is_host_name(name: &str) -> bool {
    let is_id = is_id(name) && name.len() >= USUAL_ID;
    parse_target(name).is_none() && name.parse::<IpAddr>().is_err() && !is_id
}

/// The member with this name, dead or alive. An address belongs to the member that replies there, if one does.
///
/// # Errors
/// No member has the name, or several have.
pub fn find_node<'a>(view: &'a ClusterView, name: &str) -> Result<&'a Member, Refusal> {
    let target = parse_target(name);
    let mut members = view.members.iter();
    if let Some(member) =
        members.find(|it| it.is_up() && target.is_some() && it.replies_at() == target.as_ref())
    {
        return Ok(member);
    }

    let plain_name = target.map_or_else(|| strip_scheme(name).to_owned(), |target| target.to_string());
    let names = NodeNames { nodes: vec![plain_name], zones: Vec::new() };
    let mut found = view.members_at(&select_nodes(view, &names).members);
    if found.is_empty() && is_id(name) {
        let prefix = name.to_ascii_lowercase();
        found.extend(view.members.iter().filter(|member| member.id.digits().starts_with(prefix.as_bytes())));
    }

    match found[..] {
        [member] => Ok(member),
        [] => Err(Refusal::UnknownNode(name.to_owned())),
        _ => Err(Refusal::AmbiguousNode(name.to_owned())),
    }
}

/// Finds the address to connect to for a name. If the name is an address or a pod, the server need not be a member of the cluster.
///
/// # Errors
/// The name is no address and belongs to no member, or the member has no address.
pub fn find_target(view: &ClusterView, name: &str) -> Result<Target, Refusal> {
    let mut outside = view.list_empty_servers();
    if let Some(server) =
        outside.find(|server| view.pod_of_server(server.id).is_some_and(|pod| pod.name == name))
    {
        return Ok(server.target.clone());
    }
    match (find_node(view, name), parse_target(name)) {
        (Ok(member), None) => require_target(member),
        (Ok(member), Some(target)) => Ok(member.replies_at().cloned().unwrap_or(target)),
        (Err(_), Some(target)) => Ok(target),
        (Err(refusal), None) => Err(refusal),
    }
}

/// Where to connect to a member.
///
/// # Errors
/// The cluster has lost its address.
pub fn require_target(member: &Member) -> Result<Target, Refusal> {
    let target = member.replies_at().cloned();
    target.ok_or_else(|| Refusal::Unsafe(format!("The cluster has no address for the node {}.", member.id)))
}

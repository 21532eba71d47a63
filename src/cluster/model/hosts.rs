//! Which nodes run on the same machine, and its memory.
//!
//! Nodes that announce the same address need not share a machine: several machines can be behind one NAT address, with a port each, and
//! INFO shows no difference. So an address counts as one machine only in three cases: it is a loopback address, a node announces it
//! without `cluster-announce-ip` being set, or a node has bound a socket to it.

use super::address::is_loopback;
use super::check_limits::Limits;
use super::cluster_view::{ClusterView, Member};
use super::grouping::group_by;
use super::replying_node::Node;
use super::service::ServiceFacts;

/// The replying nodes, grouped by the host that they announce.
pub struct Hosts<'a> {
    facts: &'a ServiceFacts,
    /// The configured `host_memory_bytes`.
    configured_memory: Option<u64>,
    /// The hosts, ascending by name.
    pub all: Vec<Host<'a>>,
}

/// The replying nodes that announce one address.
pub struct Host<'a> {
    /// The address; `localhost` for all loopback addresses. The label of the node if it announces none.
    pub name: &'a str,
    pub nodes: Vec<Node<'a>>,
    /// Whether all nodes with this address certainly run on the same machine.
    pub is_machine: bool,
    /// The resident memory and the usable memory of the machine, as in [`Hosts::host_memory`]; `None` unless all nodes run on the
    /// same machine.
    memory: Option<(u64, u64)>,
    /// The sum of `maxmemory`; `None` if a node has no limit.
    maxmemory: Option<u64>,
}

/// Sum or maximum of a field of INFO over some nodes.
fn fold_field(nodes: &[Node<'_>], field: &str, fold: fn(u64, u64) -> u64) -> Option<u64> {
    nodes.iter().filter_map(|node| node.unsigned(field)).reduce(fold)
}

/// The host that a member announces. If it announces none, or if the addresses of the service do not identify machines, the member's
/// label is used instead.
fn host_name<'a>(facts: &ServiceFacts, member: &'a Member) -> &'a str {
    match &member.announced_address {
        _ if !facts.addresses_are_hosts => &member.label,
        Some(address) if is_loopback(&address.host) => "localhost",
        Some(address) => &address.host,
        None => &member.label,
    }
}

/// Whether the address that a node announces is certainly on a network interface of its machine.
fn is_own_address(node: Node<'_>, address: &str) -> bool {
    if node.setting("cluster-announce-ip") == Some("") {
        return true;
    }

    let mut fields = node.snapshot.listeners().flat_map(|listener| listener.split(','));
    fields.any(|field| field.strip_prefix("bind=") == Some(address))
}

impl<'a> Hosts<'a> {
    pub fn new(view: &'a ClusterView, limits: &Limits) -> Self {
        let mut hosts =
            Self { facts: &view.facts, configured_memory: limits.host_memory_bytes, all: Vec::new() };
        for (name, nodes) in group_by(view.replying_nodes(), |node| host_name(&view.facts, node.member)) {
            let is_machine = is_loopback(name) || nodes.iter().any(|node| is_own_address(*node, name));
            let memory = if is_machine { hosts.memory_of_machine(&nodes) } else { None };
            let maxmemory =
                nodes.iter().try_fold(0u64, |sum, node| Some(sum.saturating_add(node.maxmemory()?)));
            hosts.all.push(Host { name, nodes, is_machine, memory, maxmemory });
        }
        hosts
    }

    /// The host of a member; `None` if no node replies there.
    pub fn host(&self, member: &Member) -> Option<&Host<'a>> {
        let name = host_name(self.facts, member);
        self.all.get(self.all.binary_search_by_key(&name, |host| host.name).ok()?)
    }

    /// The replying nodes that certainly share the machine of a member, including itself.
    pub fn nodes_of_machine(&self, member: &Member) -> &[Node<'a>] {
        let Some(host) = self.host(member) else { return &[] };
        if host.is_machine {
            return &host.nodes;
        }
        host.nodes.iter().find(|node| node.member.id == member.id).map_or(&[], std::slice::from_ref)
    }

    /// The memory that the nodes on one machine can use together, in bytes. It is the configured `host_memory_bytes`, else INFO
    /// `total_system_memory`, else an estimate from their `maxmemory` on a managed service. Servers in a container also report the
    /// memory of the whole machine.
    pub fn memory_size(&self, nodes: &[Node<'_>]) -> Option<u64> {
        let known = self.configured_memory.or_else(|| fold_field(nodes, "total_system_memory", u64::max));
        if known.is_some_and(|bytes| bytes > 0) {
            return known;
        }
        let maxmemory = fold_field(nodes, "maxmemory", u64::saturating_add)?;
        Some((maxmemory as f64 / self.facts.maxmemory_ratio?) as u64).filter(|memory| *memory > 0)
    }

    /// Resident memory on the machine of a member, and the memory that may be used there, both in bytes. Only the member's own memory
    /// counts unless the other nodes of its host certainly share the machine.
    pub fn host_memory(&self, member: &Member) -> Option<(u64, u64)> {
        let host = self.host(member)?;
        if host.is_machine {
            return host.memory;
        }
        let own = host.nodes.iter().find(|node| node.member.id == member.id)?;
        self.memory_of_machine(std::slice::from_ref(own))
    }

    /// The sum of `maxmemory` on the machine of a member, as in [`Hosts::host_memory`]; `None` if a node there has no limit.
    pub fn maxmemory_on_host(&self, member: &Member) -> Option<u64> {
        let host = self.host(member)?;
        if host.is_machine {
            return host.maxmemory;
        }
        let mut nodes = host.nodes.iter().filter(|node| node.member.id == member.id);
        nodes.try_fold(0u64, |sum, node| Some(sum.saturating_add(node.maxmemory()?)))
    }

    fn memory_of_machine(&self, nodes: &[Node<'_>]) -> Option<(u64, u64)> {
        let resident = fold_field(nodes, "used_memory_rss", u64::saturating_add)?;
        Some((resident, self.memory_size(nodes)?))
    }
}

/// The host that a member announces, even if the member does not reply; `None` if the addresses of the service do not identify
/// machines.
pub fn find_host<'a>(view: &ClusterView, member: &'a Member) -> Option<&'a str> {
    if !view.facts.addresses_are_hosts {
        return None;
    }
    Some(&member.announced_address.as_ref()?.host)
}

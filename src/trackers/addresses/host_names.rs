//! Remembers the name of the pod or host of each node: the one that it announces, else one from DNS. The name stays while the node is
//! down, when DNS no longer has it and its address may belong to another pod.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::per_node::PerNode;
use rce_cluster::model::address::Target;
use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::cluster_view::{ClusterView, HostName, Member, can_have_name, find_pod};
use rce_cluster::model::sorting::Ordered;

/// Longest name that DNS allows.
const MAX_LENGTH: usize = 253;

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct HostNameTracker {
    names: PerNode<Arc<str>>,
    /// The names that DNS lookups have returned for each node since the last poll. The list is empty if the address has no name.
    #[serde(skip)]
    found: BTreeMap<NodeId, Vec<String>>,
}

impl HostNameTracker {
    pub fn add_lookup(&mut self, node: NodeId, names: Vec<String>) {
        self.found.insert(node, names);
    }

    /// Adds a view, and returns the names of its members and of the empty servers outside the cluster.
    pub fn update(&mut self, view: &ClusterView) -> BTreeMap<NodeId, HostName> {
        self.names.retain(|id, _| view.members.is_empty() || can_have_name(view, *id));
        let mut found = std::mem::take(&mut self.found);

        // Nodes that reply come first, because a node that is down only gets a pod name that no other node has.
        for member in view.members.iter().ordered_by_key(|member| !member.is_up()) {
            if let Some(announced) = view.hostname_of(member).filter(|name| is_useful(name, member.ip())) {
                self.names.insert(member.id, Arc::clone(announced));
            } else if let Some(names) = found.remove(&member.id) {
                self.add_names(member, names);
            }
        }

        for server in view.list_empty_servers() {
            let names = found.remove(&server.id).into_iter().flatten();
            let best = names.filter(|name| is_pod(name) && is_useful(name, server.target.ip())).min();
            if let Some(name) = best {
                self.names.insert(server.id, name.into());
            }
        }

        self.shorten_names(view)
    }

    fn add_names(&mut self, member: &Member, names: Vec<String>) {
        let best = names.into_iter().filter(|name| is_useful(name, member.ip())).min();
        let known = self.names.get(&member.id);
        match best {
            Some(name)
                if member.is_up() || (known.is_none() && (!is_pod(&name) || self.is_missing_pod(&name))) =>
            {
                self.names.insert(member.id, name.into());
            }
            // A pod that is not ready has no DNS record, so a pod keeps its name after an empty lookup.
            None if member.is_up() && known.is_some_and(|name| !is_pod(name)) => {
                self.names.remove(&member.id);
            }
            _ => {}
        }
    }

    /// Whether `name` is the name of a pod that no node has yet, and that belongs to the same Kubernetes Service as a known node.
    fn is_missing_pod(&self, name: &str) -> bool {
        let Some(pod) = find_pod(name) else { return false };
        let mut others = self.names.values().filter_map(|other| find_pod(other));
        others.clone().all(|other| other != pod) && others.any(|other| other.service == pod.service)
    }

    /// Chooses the name to show for each node: the first part of its name, or the whole name if another name has the same first part. A
    /// node whose label is already its host name gets no entry.
    fn shorten_names(&self, view: &ClusterView) -> BTreeMap<NodeId, HostName> {
        let mut by_start: BTreeMap<&str, BTreeSet<&str>> = BTreeMap::new();
        for name in self.names.values() {
            by_start.entry(first_part(name)).or_default().insert(name);
        }
        let mut names = BTreeMap::new();
        for (id, name) in self.names.iter().filter(|(id, _)| can_have_name(view, **id)) {
            let short = if by_start[first_part(name)].len() == 1 { first_part(name) } else { name };
            let shown =
                view.member(*id).is_none_or(|member| !has_name_as_label(member, name)).then(|| short.into());
            names.insert(*id, HostName { full: Arc::clone(name), shown });
        }
        names
    }
}

fn first_part(name: &str) -> &str {
    name.split('.').next().unwrap_or_default()
}

fn has_name_as_label(member: &Member, name: &str) -> bool {
    matches!(&member.target, Some(Target::Tcp(address)) if first_part(&address.host) == first_part(name))
}

/// Whether a name belongs to a Service of Kubernetes, where addresses pass from pod to pod.
fn is_pod(name: &str) -> bool {
    name.contains(".svc.")
}

/// Whether a text is a valid host name that does not just repeat the address of the node, as `ip-10-0-0-1.ec2.internal` does.
fn is_useful(name: &str, ip: Option<IpAddr>) -> bool {
    let is_name = name.len() <= MAX_LENGTH
        && name.starts_with(|c: char| c.is_ascii_alphanumeric())
        && name.bytes().all(|c| c.is_ascii_alphanumeric() || b".-_".contains(&c));
    let spells = |ip: IpAddr| first_part(name).ends_with(&ip.to_string().replace(['.', ':'], "-"));
    is_name && name.parse::<IpAddr>().is_err() && first_part(name) != "localhost" && !ip.is_some_and(spells)
}

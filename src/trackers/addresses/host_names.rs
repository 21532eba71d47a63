//! Remembers the name of the pod or host of each node: the one that it announces, else one from DNS. The name stays while the node is
//! down, when DNS no longer has it and its address may belong to another pod.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::model::address::Target;
use crate::model::cluster_nodes::NodeId;
use crate::model::cluster_view::{ClusterView, Member};

/// Longest name that DNS allows.
const MAX_LENGTH: usize = 253;

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct HostNameTracker {
    names: BTreeMap<NodeId, Arc<str>>,
    /// The results of lookups since the last poll; empty where an address has no name.
    #[serde(skip)]
    found: BTreeMap<NodeId, Vec<String>>,
}

impl HostNameTracker {
    pub(crate) fn add_lookup(&mut self, node: NodeId, names: Vec<String>) {
        self.found.insert(node, names);
    }

    /// Adds a view, and returns the names to show.
    pub(crate) fn update(&mut self, view: &ClusterView) -> BTreeMap<NodeId, Arc<str>> {
        self.names.retain(|id, _| view.members.is_empty() || view.member(*id).is_some());
        let mut found = std::mem::take(&mut self.found);
        for member in &view.members {
            if let Some(announced) = view.hostname_of(member).filter(|name| is_useful(name, member)) {
                self.names.insert(member.id, Arc::clone(announced));
            } else if let Some(names) = found.remove(&member.id) {
                self.add_names(member, names);
            }
        }
        self.shorten_names(view)
    }

    fn add_names(&mut self, member: &Member, names: Vec<String>) {
        let best = names.into_iter().filter(|name| is_useful(name, member)).min();
        let known = self.names.get(&member.id);
        match best {
            Some(name) if member.is_up() || (known.is_none() && !is_pod(&name)) => {
                self.names.insert(member.id, name.into());
            }
            // A pod that is not ready has no record.
            None if member.is_up() && known.is_some_and(|name| !is_pod(name)) => {
                self.names.remove(&member.id);
            }
            _ => {}
        }
    }

    /// The first part of each name, or the whole name if another one begins with the same part. Labels that are names need none.
    fn shorten_names(&self, view: &ClusterView) -> BTreeMap<NodeId, Arc<str>> {
        let mut by_start: BTreeMap<&str, BTreeSet<&str>> = BTreeMap::new();
        for name in self.names.values() {
            by_start.entry(first_part(name)).or_default().insert(name);
        }
        let mut shown = BTreeMap::new();
        for (id, name) in &self.names {
            let short = if by_start[first_part(name)].len() == 1 { first_part(name) } else { name };
            if view.member(*id).is_some_and(|member| !has_name_as_label(member, name)) {
                shown.insert(*id, short.into());
            }
        }
        shown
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
fn is_useful(name: &str, member: &Member) -> bool {
    let is_name = name.len() <= MAX_LENGTH
        && name.starts_with(|c: char| c.is_ascii_alphanumeric())
        && name.bytes().all(|c| c.is_ascii_alphanumeric() || b".-_".contains(&c));
    let spells = |ip: IpAddr| first_part(name).ends_with(&ip.to_string().replace(['.', ':'], "-"));
    is_name
        && name.parse::<IpAddr>().is_err()
        && first_part(name) != "localhost"
        && !member.ip().is_some_and(spells)
}

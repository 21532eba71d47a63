//! The names of the pods or hosts of the nodes, which texts show next to addresses.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::sync::Arc;

use super::{ClusterView, Member, NonMember};
use crate::model::address::Target;
use crate::model::cluster_nodes::NodeId;

/// The name of the pod or host of a node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HostName {
    /// The name in DNS, or the one that the node announces.
    pub full: Arc<str>,
    /// The name that texts add to the label of the node; `None` if the label already contains the name.
    pub shown: Option<Arc<str>>,
}

/// A pod behind a headless Service of Kubernetes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Pod<'a> {
    pub name: &'a str,
    pub namespace: &'a str,
    /// The host name of the Service.
    pub service: &'a str,
}

impl<'a> Pod<'a> {
    /// Splits the name of the pod into the name of its StatefulSet and its number; `None` if the name has another form.
    pub fn split_name(&self) -> Option<(&'a str, usize)> {
        let (set, number) = self.name.rsplit_once('-')?;
        Some((set, number.parse::<u16>().ok()?.into()))
    }
}

/// Parses a host name of the form `POD.SERVICE.NAMESPACE.svc`, with or without a suffix such as `.cluster.local`.
pub fn find_pod(host_name: &str) -> Option<Pod<'_>> {
    let (name, service) = host_name.split_once('.')?;
    let mut parts = service.split('.').skip(1);
    let namespace = parts.next()?;
    (parts.next() == Some("svc")).then_some(Pod { name, namespace, service })
}

impl Target {
    /// Whether the host is a name in the DNS of Kubernetes.
    pub fn is_service(&self) -> bool {
        self.host().is_some_and(|host| host.split('.').skip(2).any(|part| part == "svc"))
    }

    /// The IP address of the target; `None` for a host name or a socket.
    pub fn ip(&self) -> Option<IpAddr> {
        self.host()?.parse().ok()
    }
}

impl Member {
    /// The IP address at which the exporter connects; `None` for a host name or a socket.
    pub fn ip(&self) -> Option<IpAddr> {
        self.replies_at()?.ip()
    }

    /// Where the member replies, if that is not the address in its label. After a restart, a node can list its former address.
    pub fn find_new_address(&self) -> Option<&Target> {
        self.replies_at().filter(|target| self.target.as_ref().is_some_and(|own| own != *target))
    }
}

impl ClusterView {
    /// The short name of the pod or host of a node, if one is known.
    pub fn host_name(&self, member: &Member) -> Option<&str> {
        self.host_names.get(&member.id)?.shown.as_deref()
    }

    /// The pod of a node, if its name shows one.
    pub fn pod_of(&self, member: &Member) -> Option<Pod<'_>> {
        self.pod_of_server(member.id)
    }

    /// The pod of the server with this id, which need not be a member.
    pub fn pod_of_server(&self, id: NodeId) -> Option<Pod<'_>> {
        find_pod(&self.host_names.get(&id)?.full)
    }

    /// The servers that are in no cluster and claim no slots. Only servers that were reached at an IP address count, because the name
    /// of a Service can lead to any pod.
    pub fn list_empty_servers(&self) -> impl Iterator<Item = &NonMember> {
        self.non_members.iter().filter(|server| server.is_alone && server.target.ip().is_some())
    }

    /// Whether the nodes run in Kubernetes, by their names or by the seed.
    pub fn has_pods(&self) -> bool {
        let seed = self.operator.named_seed.as_ref();
        !self.facts.has_provider()
            && (seed.is_some_and(Target::is_service)
                || self.host_names.values().any(|name| find_pod(&name.full).is_some()))
    }

    /// Adds host names from `names` for the members that have none yet. That is needed because DNS has no name for a pod that is gone.
    pub fn add_known_names(&mut self, names: &BTreeMap<NodeId, HostName>) {
        for member in &self.members {
            let Some(name) = names.get(&member.id) else { continue };
            if self.host_names.contains_key(&member.id) {
                continue;
            }

            let full = self.complete_pod_name(&name.full).map_or_else(|| Arc::clone(&name.full), Arc::from);
            self.host_names.insert(member.id, HostName { full, shown: name.shown.clone() });
        }
    }

    /// Expands the short name of a pod, such as `redis-2`, to its DNS name. The Service is taken from another pod of the same
    /// StatefulSet; `None` if no such pod is known.
    fn complete_pod_name(&self, name: &str) -> Option<String> {
        let (set, _) = name.rsplit_once('-')?;
        let mut pods = self.host_names.values().filter_map(|other| find_pod(&other.full));
        let sibling = pods.find(|pod| pod.split_name().is_some_and(|(other, _)| other == set))?;
        Some(format!("{name}.{}", sibling.service))
    }

    /// Adds the name of its pod or host to the first mention of each node in a text. If a remark in parentheses follows, the name
    /// goes into it: `10.0.0.1:6379 (redis-0, epoch 7)`.
    pub fn add_host_names(&self, text: &str) -> String {
        let mut named = String::new();
        let mut done = Vec::new();
        let mut rest = text;
        while let Some(word) = rest.split_inclusive(' ').next() {
            let start = word.trim_end_matches([' ', '.', ',', ':', ';', ')', '}', '\n']);
            let member = self
                .member_by_label(start.trim_start_matches(['(', '{']))
                .filter(|it| !done.contains(&it.id));
            let Some((member, name)) =
                member.and_then(|member| Some((member, self.write_remark(member, text)?)))
            else {
                named += word;
                rest = rest.strip_prefix(word).unwrap_or_default();
                continue;
            };

            done.push(member.id);
            rest = rest.strip_prefix(start).unwrap_or_default();
            match rest.strip_prefix(" (") {
                Some(remark) => {
                    named += &format!("{start} ({name}, ");
                    rest = remark;
                }
                None => named += &format!("{start} ({name})"),
            }
        }
        named
    }

    /// Writes the remark that follows the label of a node in `text`, such as `redis-0, replies at 10.0.0.9:6379`. The new address is
    /// left out if `text` already contains it.
    pub fn write_remark(&self, member: &Member, text: &str) -> Option<String> {
        let address =
            member.find_new_address().map(Target::to_string).filter(|address| !text.contains(address));
        match (self.host_name(member), address) {
            (Some(name), Some(address)) => Some(format!("{name}, replies at {address}")),
            (None, Some(address)) => Some(format!("replies at {address}")),
            (name, None) => name.map(str::to_owned),
        }
    }
}

/// Whether the host name of the server with this id is looked up and remembered. That is so for members, and for empty servers
/// outside the cluster.
pub fn can_have_name(view: &ClusterView, id: NodeId) -> bool {
    view.member(id).is_some() || view.list_empty_servers().any(|server| server.id == id)
}

/// Finds the server with another id that now runs in the pod of a missing node. Such a pod has lost its volume, so the node does not
/// return without a repair. The port must be the same, too, because a pod can run several servers.
pub fn find_successor_in_pod(view: &ClusterView, member: &Member) -> Option<NodeId> {
    let pod = view.pod_of(member)?;
    if view.is_running(member) {
        return None;
    }

    let port = |target: &Target| match target {
        Target::Tcp(address) => Some(address.port),
        Target::Unix(_) => None,
    };

    let running = view
        .members
        .iter()
        .filter(|other| other.is_up())
        .filter_map(|other| Some((other.id, other.replies_at()?)));
    let mut servers = running.chain(view.list_empty_servers().map(|server| (server.id, &server.target)));
    let (id, _) = servers.find(|(id, target)| {
        view.pod_of_server(*id)
            .is_some_and(|other| (other.name, other.namespace) == (pod.name, pod.namespace))
            && member.last_target().is_none_or(|own| port(own) == port(target))
    })?;
    Some(id)
}

/// Whether the nodes run in pods or in other containers. A container is recognised by a server with the process id 1.
pub fn has_containers(view: &ClusterView) -> bool {
    view.has_pods()
        || (!view.facts.has_provider() && view.snapshots().any(|node| node.unsigned("process_id") == Some(1)))
}

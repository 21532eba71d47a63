//! Looks up the host names of the nodes that announce none, in the background between polls. It tries a reverse lookup first, and then the
//! SRV records of the seeds, because a headless Service of Kubernetes lists its pods there.

use std::collections::BTreeMap;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};
use std::sync::Arc;
use std::time::Duration;

use futures_util::{StreamExt, stream};

use super::Poller;
use super::background_reads::BackgroundReads;
use crate::config::Cluster;
use crate::dns::Resolver;
use rce_analysis::history::History;
use rce_cluster::model::address::Address;
use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::cluster_view::{ClusterView, Member, can_have_name};
use rce_cluster::model::time::MonotonicTime;

/// Lookups of one cluster at the same time.
const MAX_LOOKUPS: usize = 8;

/// Time until an address is looked up for the second time. The pause doubles from then on, up to a limit. Lookups are repeated
/// because DNS learns of a new pod only when the pod is ready.
const FIRST_PAUSE: Duration = Duration::from_secs(15);
const LAST_PAUSE: Duration = Duration::from_secs(1800);

/// The names of addresses. An address is missing if no DNS server replied.
type NamesByAddress = BTreeMap<IpAddr, Vec<String>>;

/// The nodes of one lookup, with their addresses.
type DueNodes = Vec<(NodeId, IpAddr)>;

/// When the address of a node is looked up next, and the pause after that.
#[derive(Clone, Copy)]
struct NextLookup {
    ip: IpAddr,
    at: MonotonicTime,
    pause: Duration,
}

pub(super) struct HostNameReader {
    resolver: Arc<Resolver>,
    cluster: Arc<Cluster>,
    next: BTreeMap<NodeId, NextLookup>,
    /// The running lookup. There is at most one, for all nodes that were due.
    lookup: BackgroundReads<DueNodes, NamesByAddress>,
    /// How long a poll waits for the lookups. With `None` it does not wait, and a later poll gets the names.
    wait_limit: Option<Duration>,
}

impl Poller {
    /// Makes polls wait for the names of the nodes, for callers that need the names in the first poll.
    pub fn with_host_names(mut self) -> Self {
        self.host_name_reader.wait_limit = Some(self.poll_settings.timeout);
        self
    }
}

impl HostNameReader {
    pub(super) fn new(resolver: Arc<Resolver>, cluster: Arc<Cluster>) -> Self {
        Self {
            resolver,
            cluster,
            next: BTreeMap::new(),
            lookup: BackgroundReads::default(),
            wait_limit: None,
        }
    }

    /// Adds to the history the names that were found since the last call.
    pub(super) fn collect_results(&mut self, history: &mut History) {
        for (nodes, names) in self.lookup.collect() {
            add_names(nodes, &names, history);
        }
    }

    /// Looks up the names of the nodes that are due, waits for up to `wait_limit`, and adds them to the history. Does nothing without a
    /// `wait_limit`.
    pub(super) async fn await_names(&mut self, view: &ClusterView, history: &mut History) {
        let Some(limit) = self.wait_limit else { return };
        self.look_up_due(view);
        for (nodes, names) in tokio::time::timeout(limit, self.lookup.finish()).await.unwrap_or_default() {
            add_names(nodes, &names, history);
        }
    }

    /// Starts to look up the nodes that are due, unless the last lookups still run.
    pub(super) fn look_up_due(&mut self, view: &ClusterView) {
        if !self.lookup.is_empty() || !self.cluster.name_lookups {
            return;
        }

        self.next.retain(|id, _| can_have_name(view, *id));
        let mut due = Vec::new();
        let now = view.polled_at;
        let members = view.members.iter().filter(|member| view.hostname_of(member).is_none());
        let outside = view.list_empty_servers().map(|server| (server.id, server.target.ip()));
        for (id, ip) in members.map(|member| (member.id, member.ip())).chain(outside) {
            // A loopback address leads to this machine or to a forwarded port, so its name is not that of the node.
            let Some(ip) = ip.filter(|ip| *ip != Ipv4Addr::LOCALHOST && *ip != Ipv6Addr::LOCALHOST) else {
                continue;
            };

            let known = self.next.get(&id).filter(|next| next.ip == ip).copied();
            let NextLookup { at, pause, .. } =
                known.unwrap_or(NextLookup { ip, at: now, pause: FIRST_PAUSE });
            if at <= now {
                self.next
                    .insert(id, NextLookup { ip, at: now.plus(pause), pause: LAST_PAUSE.min(pause * 2) });
                due.push((id, ip));
            }
        }

        if !due.is_empty() {
            let resolver = Arc::clone(&self.resolver);
            let cluster = Arc::clone(&self.cluster);
            let addresses =
                due.iter().map(|(id, ip)| (*ip, view.member(*id).is_none_or(Member::is_up))).collect();
            self.lookup.start(due, async move {
                find_names(&resolver, addresses, &cluster.service.seed_hosts).await
            });
        }
    }
}

fn add_names(nodes: DueNodes, names: &NamesByAddress, history: &mut History) {
    for (id, ip) in nodes {
        if let Some(names) = names.get(&ip) {
            history.add_host_names(id, names.clone());
        }
    }
}

/// Looks up the host names of `addresses`, first by reverse lookups and then in the SRV records of the seeds. The value in `addresses` is
/// whether a server replies there. The SRV records are skipped once all replying servers have names, because they list only pods that are
/// ready.
async fn find_names(
    resolver: &Resolver,
    mut addresses: BTreeMap<IpAddr, bool>,
    seeds: &[String],
) -> NamesByAddress {
    let mut names = NamesByAddress::new();
    let mut lookups = stream::iter(addresses.clone().into_keys())
        .map(|ip| async move { (ip, resolver.find_names(ip).await) })
        .buffer_unordered(MAX_LOOKUPS);
    while let Some((ip, found)) = lookups.next().await {
        names.extend(found.map(|found| (ip, found)));
    }

    if addresses.values().any(|is_up| *is_up) {
        addresses.retain(|_, is_up| *is_up);
    }
    for seed in seeds {
        if addresses.keys().all(|ip| names.get(ip).is_some_and(|found| !found.is_empty())) {
            break;
        }

        let mut lookups = stream::iter(resolver.find_service_hosts(seed).await)
            .map(|host| async move { (resolver.resolve(&Address::new(&host, 0)).await, host) })
            .buffer_unordered(MAX_LOOKUPS);
        while let Some((resolved, host)) = lookups.next().await {
            for address in resolved.unwrap_or_default() {
                names.entry(address.ip()).or_default().push(host.trim_end_matches('.').to_owned());
            }
        }
    }
    names
}

//! Looks up the host names of the nodes that announce none, in the background between polls. It tries a reverse lookup first, and then the
//! SRV records of the seeds, because a headless Service of Kubernetes lists its pods there.

use std::collections::BTreeMap;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use futures_util::{StreamExt, stream};
use tokio::time::timeout;

use super::Poller;
use super::background_reads::BackgroundReads;
use crate::dns::Resolver;
use rce_analysis::history::History;
use rce_cluster::model::address::{Address, Target, is_loopback};
use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::cluster_view::{ClusterView, Member, can_have_name};
use rce_cluster::model::time::MonotonicTime;
use rce_config::Cluster;

/// Lookups of one cluster at the same time.
const MAX_LOOKUPS: usize = 8;

/// Time until an address is looked up for the second time. The pause doubles from then on, up to a limit. Lookups are repeated
/// because DNS learns of a new pod only when the pod is ready.
const FIRST_PAUSE: Duration = Duration::from_secs(15);
const LAST_PAUSE: Duration = Duration::from_secs(1800);

/// How long a poll waits for the next reply of DNS, if the names are only labels.
const MAX_SILENCE: Duration = Duration::from_millis(400);

/// What a command needs the names of the nodes for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum NameUse {
    /// The names are shown next to the addresses. A DNS server that does not reply must not delay the command.
    Labels,
    /// A node was given by its name, so there is no answer without the names.
    Selection,
}

/// How long a poll waits for the lookups that it has started.
#[derive(Clone, Copy)]
struct WaitLimits {
    total: Duration,
    /// The longest time without a reply.
    silence: Duration,
}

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
    /// Set by the running lookup at each reply.
    has_new_reply: Arc<AtomicBool>,
    /// With `None` a poll does not wait, and a later poll gets the names.
    wait_limits: Option<WaitLimits>,
}

impl Poller {
    /// Makes polls wait for the names of the nodes, for callers that need the names in the first poll.
    pub fn with_host_names(mut self, name_use: NameUse) -> Self {
        // A command whose seed is a name waits for DNS in any case.
        let mut named_seeds = self.host_name_reader.cluster.seeds.iter().filter_map(Target::named_address);
        let needs_dns = name_use == NameUse::Selection || named_seeds.any(|seed| !is_loopback(&seed.host));

        let total = self.poll_settings.timeout;
        let silence = if needs_dns { total } else { MAX_SILENCE };
        self.host_name_reader.wait_limits = Some(WaitLimits { total, silence });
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
            has_new_reply: Arc::default(),
            wait_limits: None,
        }
    }

    /// Adds to the history the names that were found since the last call.
    pub(super) fn collect_results(&mut self, history: &mut History) {
        for (nodes, names) in self.lookup.collect() {
            add_names(nodes, &names, history);
        }
    }

    /// Looks up the names of the nodes that are due, waits within the `wait_limits`, and adds the names to the history. Does nothing without
    /// such limits, or if the lookups of an earlier poll still run.
    pub(super) async fn await_names(&mut self, view: &ClusterView, history: &mut History) {
        let Some(limits) = self.wait_limits else { return };
        if !self.lookup.is_empty() {
            return;
        }

        self.look_up_due(view);
        let found = timeout(limits.total, self.finish_unless_silent(limits.silence)).await;
        for (nodes, names) in found.unwrap_or_default() {
            add_names(nodes, &names, history);
        }
    }

    /// Waits for the running lookup. Returns nothing once a period of `silence` has passed without a reply.
    async fn finish_unless_silent(&mut self, silence: Duration) -> Vec<(DueNodes, NamesByAddress)> {
        loop {
            self.has_new_reply.store(false, Relaxed);
            if let Ok(found) = timeout(silence, self.lookup.finish()).await {
                return found;
            }
            if !self.has_new_reply.load(Relaxed) {
                return Vec::new();
            }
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
            let has_new_reply = Arc::clone(&self.has_new_reply);
            let addresses =
                due.iter().map(|(id, ip)| (*ip, view.member(*id).is_none_or(Member::is_up))).collect();
            self.lookup.start(due, async move {
                find_names(&resolver, addresses, &cluster.service.seed_hosts, &has_new_reply).await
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
    has_new_reply: &AtomicBool,
) -> NamesByAddress {
    let mut names = NamesByAddress::new();
    let mut lookups = stream::iter(addresses.clone().into_keys())
        .map(|ip| async move { (ip, resolver.find_names(ip).await) })
        .buffer_unordered(MAX_LOOKUPS);
    while let Some((ip, found)) = lookups.next().await {
        if let Some(found) = found {
            names.insert(ip, found);
            has_new_reply.store(true, Relaxed);
        }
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

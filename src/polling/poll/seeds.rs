//! Resolves the host names of the seeds, and chooses which seeds a poll queries. Names are resolved in the background: a
//! poll uses the addresses that are known by then and does not wait.
//!
//! Of a host name all addresses are used. Once the cluster is known, its nodes are reached at the addresses that they
//! announce. A seed that leads to one of these nodes (a load balancer, another name, a forwarded port) is then queried
//! only by slow polls, unless the node cannot be reached in any other way.

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use tokio::task::{JoinError, JoinSet};
use tokio::time::{Instant, timeout_at};

use crate::dns::Resolver;
use crate::system_clock::now;
use rce_cluster::commands::Replies;
use rce_cluster::model::address::{Address, Target};
use rce_cluster::model::cluster_view::{ClusterView, SeedAddress};
use rce_cluster::model::errors::QueryError;
use rce_config::Cluster;

/// A configured seed and its addresses.
struct ResolvedSeed {
    seed: Target,
    /// What to connect to: every address of a host name, or the name itself if certificates are checked against it. Empty
    /// until the name was resolved for the first time.
    targets: Vec<Target>,
    /// Why the last attempt to resolve the name failed; `targets` are the earlier addresses then.
    failure: Option<QueryError>,
}

impl ResolvedSeed {
    fn new(seed: &Target) -> Self {
        let targets = if seed.named_address().is_some() { Vec::new() } else { vec![seed.clone()] };
        Self { seed: seed.clone(), targets, failure: None }
    }
}

/// Index of a seed, and the addresses of its host name.
type ResolveResult = (usize, Result<Vec<SocketAddr>, QueryError>);

pub(super) struct Seeds {
    seeds: Vec<ResolvedSeed>,
    /// Whether to connect by host name, because the certificate is checked against it.
    connects_by_name: bool,
    resolver: Arc<Resolver>,
    tasks: JoinSet<ResolveResult>,
    /// Indices of the seeds that are being resolved.
    resolving: BTreeSet<usize>,
    /// Whether the first poll waits for all names and not only for one.
    pub(super) waits_for_all_names: bool,
    /// Seed addresses that were known at the last poll, and so have been tried.
    known_targets: BTreeSet<Target>,
    /// Seed addresses that are, or were, announced by members.
    member_targets: BTreeSet<Target>,
}

impl Seeds {
    pub(super) fn new(cluster: &Cluster, resolver: Arc<Resolver>) -> Self {
        Self {
            seeds: cluster.seeds.iter().map(ResolvedSeed::new).collect(),
            connects_by_name: cluster.tls.as_ref().is_some_and(|tls| tls.server_name.is_none()),
            resolver,
            tasks: JoinSet::new(),
            resolving: BTreeSet::new(),
            waits_for_all_names: false,
            known_targets: BTreeSet::new(),
            member_targets: BTreeSet::new(),
        }
    }

    /// The addresses of all seeds, as far as they are known.
    pub(super) fn addresses(&self) -> Vec<SeedAddress> {
        let mut addresses = Vec::new();
        for seed in &self.seeds {
            for target in &seed.targets {
                let was_member = seed.failure.is_some() || self.member_targets.contains(target);
                addresses.push(SeedAddress { target: target.clone(), was_member });
            }
        }
        addresses
    }

    /// Prepares a poll. Returns the seed addresses to query, and failed replies for names that could not be resolved.
    ///
    /// A slow poll, and any poll while no node is reachable, queries every seed and starts to resolve the names again. Other polls query
    /// only new addresses. Only the first poll of a cluster without history waits for DNS: until one name has an address, for at most
    /// `limit`. While a node is reachable, the seed of a former member is left out if a stranger has its address.
    pub(super) async fn refresh(
        &mut self,
        slow: bool,
        last: Option<&ClusterView>,
        limit: Duration,
    ) -> (BTreeSet<Target>, Vec<Replies>) {
        let uses_all = slow || last.is_none_or(|view| view.count_reachable() == 0);
        self.collect_results();

        let awaits_pod =
            last.is_some_and(|view| view.count_reachable() < view.members.len() && view.has_pods());
        if uses_all || (awaits_pod && self.resolving.is_empty()) {
            self.resolve_names();
        }
        if last.is_none() {
            self.wait_for_names(limit).await;
            self.collect_results();
        }

        let targets = self.seeds.iter().flat_map(|seed| seed.targets.clone()).collect();
        let tried = std::mem::replace(&mut self.known_targets, targets);
        if !uses_all {
            return (&self.known_targets - &tried, Vec::new());
        }

        let mut targets = self.known_targets.clone();
        if let Some(view) = last.filter(|view| view.count_reachable() > 0) {
            for stranger in view.list_strangers() {
                targets.remove(stranger);
            }
        }

        let failed = self.seeds.iter().filter_map(|seed| {
            Some(Replies::new(seed.seed.clone(), now()).with_error(seed.failure.clone()?.into()))
        });
        (targets, failed.collect())
    }

    /// Starts to resolve all names except those that are being resolved.
    fn resolve_names(&mut self) {
        self.mark_overdue();
        for (index, seed) in self.seeds.iter().enumerate() {
            let Some(name) = seed.seed.named_address() else { continue };
            let is_new = self.resolving.insert(index);
            if is_new {
                let resolver = Arc::clone(&self.resolver);
                let name = name.clone();
                self.tasks.spawn(async move { (index, resolver.resolve(&name).await) });
            }
        }
    }

    /// Marks names that are still being resolved as failed.
    fn mark_overdue(&mut self) {
        for index in &self.resolving {
            let seed = &mut self.seeds[*index];
            let host = seed.seed.named_address().map(|name| name.host.to_string()).unwrap_or_default();
            seed.failure.get_or_insert(QueryError::Resolve { host, text: "no answer yet".to_owned() });
        }
    }

    async fn wait_for_names(&mut self, limit: Duration) {
        let deadline = Instant::now() + limit;
        while self.waits_for_all_names || self.seeds.iter().all(|seed| seed.targets.is_empty()) {
            match timeout_at(deadline, self.tasks.join_next()).await {
                Ok(Some(answer)) => self.store_result(answer),
                Ok(None) => break,
                Err(_) => return self.mark_overdue(),
            }
        }
    }

    fn collect_results(&mut self) {
        while let Some(answer) = self.tasks.try_join_next() {
            self.store_result(answer);
        }
    }

    /// Stores the addresses of a name. If it could not be resolved, its earlier addresses are kept.
    fn store_result(&mut self, answer: Result<ResolveResult, JoinError>) {
        let Ok((index, found)) = answer else {
            // The task panicked, and it is unknown which name it was for: all names may be tried again.
            return self.resolving.clear();
        };

        self.resolving.remove(&index);
        let seed = &mut self.seeds[index];
        seed.failure = None;
        match found {
            // The name of a headless Service connects to only one of its pods. So the address of each pod is queried, too, because a pod
            // that has restarted without its data is in no node table.
            Ok(found) if self.connects_by_name && seed.seed.is_service() && found.len() > 1 => {
                seed.targets = found.into_iter().map(tcp_target).chain([seed.seed.clone()]).collect();
            }
            Ok(_) if self.connects_by_name => seed.targets = vec![seed.seed.clone()],
            Ok(found) => seed.targets = found.into_iter().map(tcp_target).collect(),
            Err(failure) => seed.failure = Some(failure),
        }
    }

    /// Remembers which seed addresses are announced by reachable members.
    pub(super) fn record_members(&mut self, view: &ClusterView) {
        let up = view.members.iter().filter(|member| member.is_up()).flat_map(|member| &member.target);
        self.member_targets.extend(up.filter(|target| self.known_targets.contains(target)).cloned());
        self.member_targets.retain(|target| self.known_targets.contains(target));
    }
}

fn tcp_target(address: SocketAddr) -> Target {
    Target::Tcp(Address::new(&address.ip().to_string(), address.port()))
}

#[cfg(test)]
mod tests {
    use std::fs;

    use tempfile::TempDir;

    use super::*;
    use rce_cluster::model::time::MonotonicTime;

    const HANGS: Duration = Duration::from_secs(60);

    fn cluster(seeds: &[&str]) -> Cluster {
        let seeds = seeds.iter().map(|seed| Target::Tcp(seed.parse().expect("an address"))).collect();
        Cluster { seeds, ..Cluster::with_defaults("test") }
    }

    /// Every seed as `seed: targets`, with a question mark if the last attempt to resolve it failed.
    fn texts(seeds: &Seeds) -> Vec<String> {
        let text = |ResolvedSeed { seed, targets, failure }: &ResolvedSeed| {
            let targets: Vec<String> = targets.iter().map(Target::to_string).collect();
            format!("{seed}: {}{}", targets.join(" "), if failure.is_none() { "" } else { "?" })
        };
        seeds.seeds.iter().map(text).collect()
    }

    #[tokio::test]
    async fn keeps_earlier_addresses_while_name_cannot_be_resolved() {
        let files = TempDir::new().expect("a directory");
        let hosts = files.path().join("hosts");
        let write = |text: &str| fs::write(&hosts, text).expect("written");

        // Nothing listens on this port.
        let resolver = Resolver::from_files(files.path().join("resolv.conf"), &hosts, 1);
        write("127.0.0.1 a\n127.0.0.2 a\n");
        let mut seeds = Seeds::new(&cluster(&["a:7000", "10.0.0.1:7001", "b:7002"]), Arc::new(resolver));
        seeds.waits_for_all_names = true;

        let (chosen, failed) = seeds.refresh(true, None, HANGS).await;

        let known = ["a:7000: 127.0.0.1:7000 127.0.0.2:7000", "10.0.0.1:7001: 10.0.0.1:7001", "b:7002: ?"];
        assert_eq!(texts(&seeds), known);
        assert_eq!(chosen.len(), 3);
        assert_eq!(failed.len(), 1);

        // Names are resolved in the background: the addresses are there at one of the next polls.
        let view = ClusterView::empty(MonotonicTime(0));
        let mut until = async |text: &str| {
            while texts(&seeds)[0] != text {
                seeds.refresh(true, Some(&view), HANGS).await;
                tokio::task::yield_now().await;
            }
            seeds.refresh(true, Some(&view), HANGS).await.0
        };

        write("");
        until("a:7000: 127.0.0.1:7000 127.0.0.2:7000?").await;

        write("127.0.0.3 a\n");
        let wanted = until("a:7000: 127.0.0.3:7000").await;
        assert!(wanted.contains(&Target::Tcp(Address::new("127.0.0.3", 7000))));
    }
}

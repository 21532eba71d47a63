//! Resolves the host names to which nodes direct clients, in the background between polls.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::background_reads::BackgroundReads;
use crate::dns::Resolver;
use rce_cluster::model::address::Address;
use rce_cluster::model::cluster_view::ClusterView;
use rce_cluster::model::sorting::Order;

/// Names that are resolved at the same time.
const MAX_LOOKUPS: usize = 32;

pub(super) struct EndpointNames {
    resolver: Arc<Resolver>,
    waiting: Vec<Arc<str>>,
    lookups: BackgroundReads<Arc<str>, bool>,
}

impl EndpointNames {
    pub(super) fn new(resolver: Arc<Resolver>) -> Self {
        Self { resolver, waiting: Vec::new(), lookups: BackgroundReads::default() }
    }

    /// Adds the finished lookups to `results`: for each name, whether it resolves.
    pub(super) fn collect_results(&mut self, results: &mut BTreeMap<Arc<str>, bool>) {
        results.extend(self.lookups.collect());
    }

    /// Starts to resolve new names, and after a slow poll all of them.
    pub(super) fn resolve(
        &mut self,
        view: &ClusterView,
        results: &mut BTreeMap<Arc<str>, bool>,
        is_slow_poll: bool,
    ) {
        if self.waiting.is_empty() && self.lookups.is_empty() {
            self.waiting = view.named_endpoints().into_iter().map(|(_, name)| name.clone()).collect();
            self.waiting.order();
            results.retain(|name, _| self.waiting.binary_search(name).is_ok());
            self.waiting.retain(|name| is_slow_poll || !results.contains_key(name));
        }

        while self.lookups.len() < MAX_LOOKUPS
            && let Some(name) = self.waiting.pop()
        {
            let resolver = Arc::clone(&self.resolver);
            let address = Address::new(&name, 0);
            self.lookups.start(name, async move { resolver.resolve(&address).await.is_ok() });
        }
    }
}

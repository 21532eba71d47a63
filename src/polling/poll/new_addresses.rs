//! Finds the addresses that a poll has learned from its first replies. The poll queries them in a second round.

use std::collections::BTreeSet;

use rce_cluster::model::address::{AddressTranslator, Target};
use rce_cluster::model::cluster_view::{ClusterView, find_replication_address};

#[derive(Default)]
pub(super) struct NewAddresses {
    /// The alternative addresses of members that were already queried since the last slow poll.
    tried: BTreeSet<Target>,
}

impl NewAddresses {
    /// Forgets which alternative addresses were tried, so that they are queried again.
    pub(super) fn start_slow_poll(&mut self) {
        self.tried.clear();
    }

    /// Returns the addresses of members that are not `known`.
    ///
    /// Once for each slow poll, it also returns the other addresses at which peers reach a member. Another server with the same
    /// id may reply there, or a node whose address for clients is wrong.
    pub(super) fn find(
        &mut self,
        view: &ClusterView,
        known: &BTreeSet<Target>,
        naming: &AddressTranslator,
    ) -> BTreeSet<Target> {
        let mut targets: Vec<_> = view.members.iter().filter_map(|member| member.target.clone()).collect();
        let of_peers = view.other_addresses();
        let of_peers =
            of_peers.filter_map(|row| Some(naming.translate(row.address.as_ref()?, row.hostname.as_deref())));
        let of_replicas = view.owners().filter_map(|owner| find_replication_address(view, owner));
        for target in of_peers.chain(of_replicas.map(|address| naming.translate(&address, None))) {
            if self.tried.insert(target.clone()) {
                targets.push(target);
            }
        }

        targets.into_iter().filter(|target| !known.contains(target)).collect()
    }
}

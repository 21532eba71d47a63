//! No check fires on a healthy cluster.

use crate::checks::check_groups::{NODE_CHECKS, SETUP_CHECKS};
use crate::checks::polls::{healthy, poll_once, poll_twice};
use common::simulated_cluster::{Cluster, Server};

#[test]
fn nothing_fires_on_a_healthy_cluster() {
    for cluster in [healthy(), Cluster::healthy(3, 0), Cluster::healthy(5, 2)] {
        assert_eq!(poll_once(&cluster).firing_of(&NODE_CHECKS), [""; 0]);

        let checked = poll_twice(&cluster, &cluster);
        for code in NODE_CHECKS {
            assert!(checked.is_clear(code), "{code}: {:?}", checked.check_state(code));
        }
    }
}

#[test]
fn healthy_cluster_has_no_finding() {
    for cluster in
        [healthy(), Cluster::healthy(3, 0), Cluster::healthy(8, 2), healthy().server(Server::Valkey9)]
    {
        let both = poll_twice(&cluster, &cluster);

        assert_eq!(both.firing_of(&SETUP_CHECKS), [""; 0]);
        assert!(both.is_clear("migration_stalled"));
        assert!(both.is_clear("gossip_rate_high"));
    }
}

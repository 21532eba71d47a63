//! Two equal clusters, of which only one is watched. The difference between their loads is what an exporter costs the servers.

use std::sync::mpsc::Sender;
use std::thread::sleep;
use std::time::Duration;

use super::load;
use crate::measure::servers::{Servers, Spent};
use common::real_servers::Cluster;

pub(crate) struct TwinClusters {
    _failing_clients: [Sender<()>; 2],
    watched_servers: Servers,
    unwatched_servers: Servers,
    pub(crate) watched: Cluster,
    _unwatched: Cluster,
}

impl TwinClusters {
    /// Starts both clusters, each with this number of nodes, and gives them keys and the statistics of an application.
    pub(crate) fn boot(nodes: usize) -> Self {
        // With many nodes gossip takes longer, and a short node timeout would cause failovers.
        let timeout_ms = if nodes > 40 { 15_000 } else { 5_000 };
        let watched = Cluster::of(nodes / 2, 1).node_timeout_ms(timeout_ms).boot();
        let unwatched = Cluster::of(nodes / 2, 1).node_timeout_ms(timeout_ms).boot();

        load::run_application_once(&watched);
        load::run_application_once(&unwatched);
        let failing_clients = [load::start_failing_client(&watched), load::start_failing_client(&unwatched)];

        // Lets the gossip about the new nodes settle before the first measurement.
        sleep(Duration::from_millis(timeout_ms.into()));
        Self {
            _failing_clients: failing_clients,
            watched_servers: Servers::connect(watched.nodes()),
            unwatched_servers: Servers::connect(unwatched.nodes()),
            watched,
            _unwatched: unwatched,
        }
    }

    /// What the watched servers spend while `window` runs, beyond what the other servers spend.
    pub(crate) fn measure_extra_load(&mut self, window: impl FnOnce()) -> Spent {
        let watched_before = self.watched_servers.read_counters();
        let unwatched_before = self.unwatched_servers.read_counters();

        window();

        let watched = self.watched_servers.read_counters().minus(&watched_before);
        let unwatched = self.unwatched_servers.read_counters().minus(&unwatched_before);
        watched.minus(&unwatched)
    }
}

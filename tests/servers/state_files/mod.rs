//! The built program with a storage directory: what survives a restart, and that no file and no disk stops monitoring.

mod bad_disks;
mod bad_files;
mod reloads;
mod renamed_clusters;
mod restarts;
mod settings;

use std::fs;
use std::path::Path;

use rce_analysis::history::SavedState;
use rce_cluster::model::time::WallClock;

use common::exporter::Exporter;
use common::simulated_servers::{Fleet, Shape};

/// Starts a simulated cluster of three nodes, and returns it with its seed.
fn simulate_cluster() -> (Fleet, String) {
    let fleet = Fleet::start(Shape { clusters: 1, primaries: 3, replicas: 0 }, 0).unwrap();
    let seed = fleet.address(0).to_string();
    (fleet, seed)
}

/// Fails unless the exporter still polls the simulated cluster.
fn assert_monitors(exporter: &Exporter) {
    exporter.fresh();
    exporter.until("all nodes reply", |samples| samples.sum("rediscluster_nodes_reachable", &[]) == 3.0);
}

fn assert_complete(file: &Path) {
    SavedState::from_bytes(&fs::read(file).unwrap(), WallClock::default()).unwrap();
}

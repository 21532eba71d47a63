//! Starts simulated clusters with the replies that servers have under a grown application.

use common::simulated_servers::{Fleet, Shape};

/// Returns the servers, and the name and seed of each cluster.
pub(crate) fn start_fleet(shape: Shape) -> (Fleet, Vec<(String, String)>) {
    let fleet = Fleet::start(shape, 0).expect("sockets for all nodes; a higher `ulimit -Hn` may be needed");
    fleet.add_application();

    let seed = |cluster: usize| fleet.address(cluster * shape.nodes()).to_string();
    let clusters = (0..shape.clusters).map(|cluster| (format!("cluster-{cluster}"), seed(cluster))).collect();
    (fleet, clusters)
}

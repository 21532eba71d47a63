//! Measures the exporter with clusters that are too large to run real servers for: a simulated cluster of up to a
//! thousand nodes, and up to three hundred clusters of twenty. This process serves all nodes, each on its own socket. The
//! built exporter runs as a separate process and polls every ten seconds; its CPU time and memory are those that Linux
//! reports for that process.
//!
//! `cargo bench --bench scale` takes a quarter of an hour; with `UPDATE=1` it writes its tables and plots to `docs/`. `--
//! --short` takes a minute and only shows that the measurement works; `-- --nodes 100,1000 --clusters 300` selects sizes.
//! `-- serve CLUSTERS PRIMARIES REPLICAS PORT` only serves simulated clusters, and reads commands from standard input
//! that change single nodes.
#![allow(clippy::print_stdout, clippy::print_stderr, reason = "prints its results")]
#![allow(clippy::unwrap_used, clippy::expect_used, reason = "a benchmark fails by panicking")]
#![allow(
    clippy::disallowed_methods,
    reason = "measures time, and an environment variable chooses the program"
)]

#[path = "measure"]
#[allow(dead_code, reason = "each benchmark uses its part")]
mod measure {
    pub(crate) mod daemon;
    pub(crate) mod exporter;
    pub(crate) mod fleet;
    pub(crate) mod plot;
    pub(crate) mod table;
}

#[path = "scale"]
mod scale {
    pub(crate) mod run;
    pub(crate) mod serve;
    pub(crate) mod tables;
    pub(crate) mod targets;
}

use std::time::Duration;

use common::simulated_servers::Shape;
use measure::exporter::{COUNT_KEYS_ONCE, Pace};
use rce_daemon::run::open_files_limit::raise_limit;
use scale::run::{SizeResults, run};
use scale::{serve, tables};

/// Realistic poll settings; every third poll is a slow one.
const POLL_SETTINGS: Pace = Pace {
    interval: Duration::from_secs(10),
    timeout: Duration::from_secs(5),
    slow_interval: Duration::from_secs(30),
    sweep_interval: COUNT_KEYS_ONCE,
};
/// Settings for a quick test of the measurement.
const SHORT: Pace = Pace {
    interval: Duration::from_secs(1),
    timeout: Duration::from_millis(800),
    slow_interval: Duration::from_secs(3),
    sweep_interval: COUNT_KEYS_ONCE,
};

/// Sizes of a single cluster.
const NODES: [usize; 4] = [10, 100, 300, 1000];
/// Numbers of clusters with twenty nodes each.
const CLUSTERS: [usize; 3] = [30, 100, 300];

fn main() {
    let arguments: Vec<String> = std::env::args().skip(1).filter(|word| word != "--bench").collect();
    raise_limit();

    if arguments.first().is_some_and(|word| word == "serve") {
        return serve::serve(&arguments[1..]);
    }

    let is_short = arguments.iter().any(|word| word == "--short");
    let pace = if is_short { SHORT } else { POLL_SETTINGS };
    let given_nodes = number_list(&arguments, "--nodes");
    let given_clusters = number_list(&arguments, "--clusters");
    let (nodes, clusters) = match (given_nodes, given_clusters) {
        (None, None) if is_short => (NODES[..2].to_vec(), CLUSTERS[..1].to_vec()),
        (None, None) => (NODES.to_vec(), CLUSTERS.to_vec()),
        (nodes, clusters) => (nodes.unwrap_or_default(), clusters.unwrap_or_default()),
    };

    let mut growing = Vec::new();
    for nodes in nodes {
        growing.push(measure_size(Shape { clusters: 1, primaries: nodes / 2, replicas: 1 }, pace));
    }

    let mut many = Vec::new();
    for clusters in clusters {
        many.push(measure_size(Shape { clusters, primaries: 10, replicas: 1 }, pace));
    }

    tables::report(&growing, &many, pace);
}

fn measure_size(shape: Shape, pace: Pace) -> SizeResults {
    println!("{} clusters of {} nodes …", shape.clusters, shape.nodes());
    run(shape, pace)
}

/// The numbers after a flag, as in `--nodes 100,1000`, in ascending order.
fn number_list(arguments: &[String], flag: &str) -> Option<Vec<usize>> {
    let at = arguments.iter().position(|word| word == flag)?;
    let numbers = arguments.get(at + 1).expect("numbers with commas").split(',');
    let mut numbers: Vec<usize> = numbers.map(|number| number.parse().expect("a number")).collect();
    numbers.sort_unstable();
    Some(numbers)
}

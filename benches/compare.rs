//! Compares two builds of the exporter on the same simulated clusters. `make bench-compare` builds two commits and runs this.
//!
//! `cargo bench --bench compare -- OLD_PROGRAM` counts the instructions of a poll and of a scrape of 30 nodes, with valgrind.
//! `--large` adds the CPU time and the memory for 1000 nodes. `--clusters` adds the instructions of a poll among 30 and among 300
//! clusters, for the new program only.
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
    pub(crate) mod table;
}

#[path = "compare"]
mod compare {
    pub(crate) mod instructions;
    pub(crate) mod large_cluster;
}

use compare::instructions::{count_among_clusters, count_poll_and_scrape};
use compare::large_cluster;
use measure::table::{Table, figure};
use rce_daemon::run::open_files_limit::raise_limit;

fn main() {
    let (flags, paths): (Vec<String>, Vec<String>) =
        std::env::args().skip(1).partition(|word| word.starts_with("--"));
    let [old] = &paths[..] else {
        return println!(
            "nothing to compare: name the program of the older version, or run `make bench-compare`"
        );
    };

    let known_flags = ["--bench", "--clusters", "--large"];
    if let Some(flag) = flags.iter().find(|flag| !known_flags.contains(&flag.as_str())) {
        panic!("{flag} is unknown; the flags are --clusters and --large");
    }

    raise_limit();
    let programs = [old.clone(), measure::exporter::program()];
    let mut table = Table::new(["measured", "old", "new", "new / old"]);
    let mut add = |what: &str, [old, new]: [f64; 2]| {
        println!("{what}: {}, then {}", figure(old), figure(new));
        table.row([what.to_owned(), figure(old), figure(new), format!("{:.2}", new / old)]);
    };

    let counts = programs.each_ref().map(|program| count_poll_and_scrape(program));
    add("30 nodes: million instructions of a poll", counts.map(|it| it.poll / 1e6));
    add("30 nodes: million instructions of a scrape", counts.map(|it| it.scrape / 1e6));
    add("30 nodes: both", counts.map(|it| (it.poll + it.scrape) / 1e6));

    if flags.iter().any(|flag| flag == "--large") {
        let costs = large_cluster::measure(&programs);
        add("1000 nodes: CPU time of a poll and a scrape, ms", costs.map(|it| it.cpu_ms));
        add("1000 nodes: peak RSS, MB", costs.map(|it| it.peak_mb));
    }

    if flags.iter().any(|flag| flag == "--clusters") {
        let [few, many] = [30, 300].map(|clusters| count_among_clusters(&programs[1], clusters) / 1e6);
        for (what, new) in [
            ("6 nodes: million instructions of a poll among 30 clusters", few),
            ("6 nodes: million instructions of a poll among 300 clusters", many),
            ("6 nodes: 300 clusters / 30 clusters", many / few),
        ] {
            table.row([what, "-", &figure(new), "-"].map(str::to_owned));
        }
    }

    println!();
    table.print();
}

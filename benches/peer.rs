//! Compares redis_exporter and this exporter with the same real clusters of 6, 30 and 100 nodes: what a pass over the
//! whole cluster costs the exporters and the servers.
//!
//! A pass covers every node once. redis_exporter: `/scrape?target=` for each node, one after the other on one connection;
//! afterwards all nodes at once, to measure its memory. This exporter: one poll, the PINGs until the next one, and
//! one scrape of `/metrics`. The programs are measured in alternating rounds and restarted for each; the results are
//! medians. The load of an idle cluster in the same time is subtracted from that of the servers.
//!
//! `cargo bench --bench peer` takes half an hour; with `UPDATE=1` it writes its tables to `docs/development/benchmarks.md`. `--
//! --rounds 1` takes a third of that, `-- --nodes 30` measures one size, and `-- --short` takes a minute with six nodes.
//! `-- --watched-keys 60` measures only what watched keys cost, in 60 passes.
//! `RCE_PEER` names redis_exporter;
//! otherwise the programs `redis_exporter` and `prometheus-redis-exporter` (the name in Debian) are tried.
#![allow(clippy::print_stdout, clippy::print_stderr, reason = "prints its results")]
#![allow(clippy::unwrap_used, clippy::expect_used, reason = "a benchmark fails by panicking")]
#![allow(clippy::disallowed_methods, reason = "measures time, and environment variables choose the programs")]

#[path = "../tests/common"]
mod common {
    pub(crate) mod ports;
    pub(crate) mod process_usage;
    #[allow(dead_code, unreachable_pub, reason = "the tests use more of it")]
    pub(crate) mod real_servers;
}

#[path = "measure"]
#[allow(dead_code, reason = "each benchmark uses its part")]
mod measure {
    pub(crate) mod daemon;
    pub(crate) mod exporter;
    pub(crate) mod servers;
    pub(crate) mod table;
}

#[path = "peer"]
mod peer {
    pub(crate) mod hang;
    pub(crate) mod load;
    pub(crate) mod pass;
    pub(crate) mod tables;
    pub(crate) mod watched_keys;
}

use std::thread::sleep;
use std::time::Duration;

use common::real_servers::{Cluster, available, server};
use measure::servers::Servers;
use peer::pass::{MeasuredProgram, PassCost};
use peer::{hang, load, tables, watched_keys};
use redis_cluster_exporter::run::open_files_limit::raise_limit;

/// Number of primaries, which is also that of replicas, and passes in a round.
const SIZES: [(usize, u32); 3] = [(3, 12), (15, 12), (50, 6)];
const ROUNDS: usize = 3;

/// Results for one cluster size: the rounds of each program.
pub(crate) struct SizeResults {
    nodes: usize,
    contenders: Vec<(MeasuredProgram, Vec<PassCost>)>,
}

fn main() {
    let short = std::env::args().any(|argument| argument == "--short");
    raise_limit();
    if !available(&server()) {
        return;
    }
    if let Some(passes) = number_after("--watched-keys") {
        watched_keys::measure(passes as u32);
        return;
    }

    let program = find_redis_exporter();
    if program.is_none() {
        println!("redis_exporter is not installed, and RCE_PEER is not set: measures only this exporter");
    }
    let (sizes, rounds) =
        if short { (&[(3, 3)][..], 1) } else { (&SIZES[..], number_after("--rounds").unwrap_or(ROUNDS)) };
    let sizes = sizes
        .iter()
        .filter(|(primaries, _)| number_after("--nodes").is_none_or(|nodes| nodes == 2 * primaries));
    let told = |(primaries, passes): &(usize, u32)| {
        let size = measure(program.as_deref(), *primaries, *passes, rounds);
        tables::print(&size);
        size
    };
    let sizes: Vec<SizeResults> = sizes.map(told).collect();
    let hang = hang::measure(short);
    tables::report(&sizes, &hang);
}

/// The number after a flag.
fn number_after(flag: &str) -> Option<usize> {
    let number = std::env::args().skip_while(|word| word != flag).nth(1)?;
    Some(number.parse().unwrap_or_else(|_| panic!("{flag} needs a number")))
}

/// The other program, if it is installed.
fn find_redis_exporter() -> Option<String> {
    let named = std::env::var("RCE_PEER").ok();
    let names = named.into_iter().chain(["redis_exporter", "prometheus-redis-exporter"].map(str::to_owned));
    let runs = |name: &String| {
        let mut command = std::process::Command::new(name);
        command.arg("--version").stdout(std::process::Stdio::null()).stderr(std::process::Stdio::null());
        command.status().is_ok()
    };
    names.into_iter().find(runs)
}

const WITHOUT_HISTOGRAMS: &str = "--exclude-latency-histogram-metrics";

/// Whether the help text of a program lists the flag.
fn has_flag(program: &str, flag: &str) -> bool {
    let help = std::process::Command::new(program).arg("--help").output().expect("the help text");
    let text = [help.stdout, help.stderr].concat();
    String::from_utf8_lossy(&text).contains(flag.trim_start_matches('-'))
}

fn measure(peer: Option<&str>, primaries: usize, passes: u32, rounds: usize) -> SizeResults {
    // With many nodes gossip takes longer, and a short node timeout would cause failovers.
    let timeout = if primaries > 20 { 15_000 } else { 5_000 };
    let cluster = Cluster::of(primaries, 1).node_timeout_ms(timeout).boot();
    let _application = load::start_application(&cluster);
    let nodes = cluster.nodes().len();
    let mut contenders: Vec<(MeasuredProgram, Vec<PassCost>)> = Vec::new();
    if let Some(program) = peer {
        contenders.push((MeasuredProgram::peer(program, &[]), Vec::new()));
        // Older versions do not have the flag.
        if has_flag(program, WITHOUT_HISTOGRAMS) {
            contenders.push((MeasuredProgram::peer(program, &[WITHOUT_HISTOGRAMS]), Vec::new()));
        }
    }
    contenders.push((MeasuredProgram::ThisExporter, Vec::new()));
    let mut servers = Servers::connect(cluster.nodes());
    for round in 1..=rounds {
        let idle = servers.over(|| sleep(Duration::from_secs(u64::from(passes))));
        for (contender, measured) in &mut contenders {
            println!("{nodes} nodes, round {round} of {rounds}: {}", contender.name());
            measured.push(contender.measure(&cluster, &mut servers, &idle, passes));
        }
    }
    SizeResults { nodes, contenders }
}

//! Compares redis_exporter and this exporter with the same real clusters of 6, 30 and 100 nodes: what the whole monitoring costs
//! with their default settings, and what a pass over the whole cluster costs the exporters and the servers.
//!
//! A pass covers every node once. For redis_exporter, that is `/scrape?target=` for each node, one after the other on one connection.
//! For this exporter, it is one poll, the PINGs until the next one, and one scrape of `/metrics`. This exporter is measured for five
//! minutes, so that its passes include one count of the keys in all slots.
//!
//! No application loads the servers meanwhile. What they spend by themselves, mostly on gossip, is measured in the same seconds on a
//! second cluster without an exporter, and subtracted.
//!
//! `cargo bench --bench peer` takes about an hour and a half. With `UPDATE=1`, it writes its tables to `docs/development/benchmarks.md`.
//!
//! - `-- --nodes 30` measures one size.
//! - `-- --rounds 3` measures each program three times, and shows the medians.
//! - `-- --short` tries the benchmark with six nodes in a few minutes.
//! - `-- --defaults` measures only the whole monitoring, with 6 and 30 nodes. `--commands 15` or `60` chooses one application.
//! - `-- --latency 180` only compares the latency of a client with that of both exporters, for 180 seconds. `RCE_SERVER` names the server.
//! - `-- --watched-keys 60` measures only what watched keys cost, in 60 passes.
//!
//! `RCE_PEER` names redis_exporter. Without it, the programs `redis_exporter` and `prometheus-redis-exporter` are tried.
//! `RCE_PROMETHEUS` names another Prometheus than the installed one.
#![allow(clippy::print_stdout, clippy::print_stderr, reason = "prints its results")]
#![allow(clippy::unwrap_used, clippy::expect_used, reason = "a benchmark fails by panicking")]
#![allow(clippy::disallowed_methods, reason = "measures time, and environment variables choose the programs")]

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
    pub(crate) mod defaults;
    pub(crate) mod hang;
    pub(crate) mod latency;
    pub(crate) mod load;
    pub(crate) mod pass;
    pub(crate) mod prometheus;
    pub(crate) mod tables;
    pub(crate) mod twin_clusters;
    pub(crate) mod watched_keys;
}

use std::process::{Command, Stdio};

use common::real_servers::{available, server};
use measure::table::{publish, updates};
use peer::pass::{MeasuredProgram, PassCost, Passes};
use peer::twin_clusters::TwinClusters;
use peer::{defaults, hang, latency, load, tables, watched_keys};
use rce_daemon::run::open_files_limit::raise_limit;

/// The numbers of nodes. Half of the nodes are primaries.
const SIZES: [usize; 3] = [6, 30, 100];

/// The largest size of which several clusters run at the same time, one for each program.
const MAX_NODES_SIDE_BY_SIDE: usize = 30;

/// The results for one size of the cluster.
pub(crate) struct SizeResults {
    nodes: usize,
    /// Each program, with its cost in each round.
    programs: Vec<(MeasuredProgram, Vec<PassCost>)>,
}

fn main() {
    raise_limit();
    if !available(&server()) {
        return;
    }
    if let Some(passes) = number_after("--watched-keys") {
        watched_keys::measure(passes as u32);
        return;
    }

    if let Some(seconds) = number_after("--latency") {
        latency::measure(&find_redis_exporter().expect("redis_exporter"), seconds as u64);
        return;
    }

    let is_short = std::env::args().any(|argument| argument == "--short");
    let passes = if is_short { Passes::SHORT } else { Passes::FULL };
    let rounds = number_after("--rounds").unwrap_or(1);
    let sizes = match number_after("--nodes") {
        Some(nodes) => vec![nodes],
        None if is_short => vec![SIZES[0]],
        None => SIZES.to_vec(),
    };

    if let Some(peer) = find_redis_exporter() {
        compare_defaults(&peer, &sizes, is_short);
    }
    if std::env::args().any(|argument| argument == "--defaults") {
        return;
    }

    let programs = list_programs();
    let mut results = Vec::new();
    for nodes in sizes {
        let size = measure(&programs, nodes, passes, rounds);
        tables::print(&size);
        results.push(size);
    }

    let hang = hang::measure(is_short);
    tables::report(&results, &hang);
}

fn compare_defaults(peer: &str, sizes: &[usize], is_short: bool) {
    let times = if is_short { defaults::Times::SHORT } else { defaults::Times::FULL };
    let mut table = defaults::new_table();
    for &nodes in sizes.iter().filter(|nodes| **nodes <= MAX_NODES_SIDE_BY_SIDE) {
        for commands in [&load::ORDINARY_COMMANDS[..], &load::COMMANDS] {
            if number_after("--commands").is_none_or(|wanted| wanted == commands.len()) {
                defaults::measure(&mut table, peer, defaults::Shape { nodes, commands }, times);
            }
        }
    }

    table.print();
    if updates() {
        publish("defaults", &table.markdown());
    }
}

/// The number after a flag.
fn number_after(flag: &str) -> Option<usize> {
    let number = std::env::args().skip_while(|word| word != flag).nth(1)?;
    Some(number.parse().unwrap_or_else(|_| panic!("{flag} needs a number")))
}

fn list_programs() -> Vec<MeasuredProgram> {
    let mut programs =
        vec![MeasuredProgram::Nothing, MeasuredProgram::WithCommandMetrics, MeasuredProgram::ThisExporter];
    let Some(peer) = find_redis_exporter() else {
        println!("redis_exporter is not installed, and RCE_PEER is not set: measures only this exporter");
        return programs;
    };

    // Older versions do not have the flag.
    if has_flag(&peer, MeasuredProgram::WITHOUT_HISTOGRAMS) {
        programs.push(MeasuredProgram::PeerWithoutHistograms(peer.clone()));
    }
    programs.push(MeasuredProgram::Peer(peer));
    programs
}

fn find_redis_exporter() -> Option<String> {
    let named = std::env::var("RCE_PEER").ok();
    let usual = ["redis_exporter", "prometheus-redis-exporter"].map(str::to_owned);

    for name in named.into_iter().chain(usual) {
        let started =
            Command::new(&name).arg("--version").stdout(Stdio::null()).stderr(Stdio::null()).status();
        if started.is_ok() {
            return Some(name);
        }
    }
    None
}

/// Whether the help text of a program lists the flag.
fn has_flag(program: &str, flag: &str) -> bool {
    let help = Command::new(program).arg("--help").output().expect("the help text");
    let text = [help.stdout, help.stderr].concat();
    String::from_utf8_lossy(&text).contains(flag.trim_start_matches('-'))
}

fn measure(programs: &[MeasuredProgram], nodes: usize, passes: Passes, rounds: usize) -> SizeResults {
    let mut clusters = TwinClusters::boot(nodes);
    let mut programs = Vec::from_iter(programs.iter().map(|program| (program.clone(), Vec::new())));

    for round in 1..=rounds {
        for (program, costs) in &mut programs {
            let cost = program.measure(&mut clusters, passes);
            println!(
                "{nodes} nodes, round {round} of {rounds}, {}: {:.3} ms in the commands of a server",
                program.name(),
                cost.in_commands_ms
            );
            costs.push(cost);
        }
    }
    SizeResults { nodes, programs }
}

//! Benchmark of the whole program: CPU, memory and traffic of the exporter, and the load on the servers. The built
//! exporter runs as a process next to a real cluster of three primaries and three replicas on loopback.
//!
//! `cargo bench --bench cost` takes four minutes. `cargo bench --bench cost -- --short` takes seconds and only shows that
//! the measurement works. No result counts as a failure. `-- --defaults` compares the default settings at 30 nodes with the
//! minimal client.
#![allow(clippy::print_stdout, clippy::print_stderr, reason = "prints its results")]
#![allow(clippy::unwrap_used, clippy::expect_used, reason = "a benchmark fails by panicking")]
#![allow(
    clippy::disallowed_methods,
    reason = "measures time, and an environment variable chooses the server"
)]

#[path = "measure"]
#[allow(dead_code, reason = "each bench uses its part")]
mod measure {
    pub(crate) mod daemon;
    pub(crate) mod exporter;
    pub(crate) mod servers;
}

#[path = "cost/minimal_client.rs"]
mod minimal_client;

use std::thread::{sleep, spawn};
use std::time::{Duration, Instant};

use minimal_client::MinimalClient;

use common::real_servers::{Cluster, available, server};
use measure::daemon::{Daemon, Form, quantile, sample, series};
use measure::exporter::{self, COUNT_KEYS_ONCE, Pace};
use measure::servers::{Servers, Spent};

/// Poll intervals: every twelfth poll is a slow one.
const POLL_SETTINGS: Pace = Pace {
    interval: Duration::from_millis(200),
    timeout: Duration::from_millis(150),
    slow_interval: Duration::from_millis(2400),
    sweep_interval: COUNT_KEYS_ONCE,
};
/// Number of measurements of the exporter and of the minimal clients.
const ROUNDS: usize = 5;
/// Number of primaries, and of replicas.
const PRIMARIES: usize = 3;

fn main() {
    if minimal_client::run_if_requested() {
        return;
    }

    let short = std::env::args().any(|argument| argument == "--short");
    let program = server();
    if !available(&program) {
        return;
    }
    if std::env::args().any(|argument| argument == "--defaults") {
        return measure_defaults();
    }

    let window = Duration::from_secs(if short { 2 } else { 30 });
    let requests = if short { 100 } else { 3000 };
    let rounds = if short { 1 } else { ROUNDS };

    let cluster = Cluster::of(PRIMARIES, 1).boot();
    let mut servers = Servers::connect(cluster.nodes());
    let idle = servers.over(|| sleep(window));

    let clusters = [("default".to_owned(), cluster.primary(0).to_owned())];
    let mut exporter = exporter::start(&clusters, POLL_SETTINGS);
    let just_started = exporter.usage();
    sleep(if short { Duration::from_secs(1) } else { POLL_SETTINGS.slow_interval * 2 });
    let mut own = PollCounts::default();
    let polled = servers.over(|| own = measure_polls(&mut exporter, window));
    let after_polls = exporter.usage();

    let nodes = cluster.nodes().len() as f64;
    let polls = own.polls;
    assert!(polls > 0.0, "the exporter made no poll within {window:?}:\n{}", exporter.log());
    println!("\n{nodes} nodes ({program} on loopback), {polls} polls in {:.1} s", polled.seconds);
    println!("exporter, without scrapes");
    print_line("CPU per node and poll", own.cpu / polls / nodes * 1e6, "µs");
    print_line("RSS at the start", just_started.rss_mb, "MB");
    print_line("RSS after the polls", after_polls.rss_mb, "MB");
    print_line("threads", after_polls.threads, "");
    print_line("connections opened", own.connects, "");
    print_server_load(&polled, &idle, polls * nodes);

    measure_scrapes(&mut exporter, requests);

    let end = exporter.usage();
    println!("exporter, after the scrapes");
    print_line("RSS", end.rss_mb, "MB");
    print_line("peak RSS", end.peak_mb, "MB");

    drop(exporter);
    compare_with_minimal_clients(&clusters, cluster.nodes(), window / 3, rounds);
}

/// Compares one interval of the exporter, without a scrape, with that of the minimal client in the same two minutes.
fn measure_defaults() {
    let cluster = Cluster::of(15, 1).node_timeout_ms(15_000).boot();
    let clusters = [("default".to_owned(), cluster.primary(0).to_owned())];
    let mut exporter = exporter::start(&clusters, Pace::WITHOUT_REPEATED_COUNTS);

    // After this time the exporter has counted the keys, and read the bus links of all nodes.
    sleep(Duration::from_secs(77));

    let window = Duration::from_secs(120);
    let nodes = cluster.nodes().to_vec();
    let minimal = spawn(move || {
        MinimalClient::Sockets.cost(&nodes, Pace::DEFAULT.interval, window) * nodes.len() as f64
    });
    let own = measure_polls(&mut exporter, window);

    println!("CPU per interval, {} nodes", cluster.nodes().len());
    print_line("exporter", own.cpu / own.polls * 1e3, "ms");
    print_line("minimal client, system calls", minimal.join().unwrap() * 1e3, "ms");
}

/// Compares the CPU time of a poll with that of minimal clients, which send the same commands and ignore the replies.
/// The programs are measured in turns, because their cost depends on the machine and its load.
fn compare_with_minimal_clients(
    clusters: &[(String, String)],
    nodes: &[String],
    window: Duration,
    rounds: usize,
) {
    let mut exporter_costs = Vec::new();
    let mut socket_costs = Vec::new();
    let mut library_costs = Vec::new();
    for _ in 0..rounds {
        let mut exporter = exporter::start(clusters, POLL_SETTINGS);
        sleep(POLL_SETTINGS.slow_interval);
        let own = measure_polls(&mut exporter, window);
        drop(exporter);

        exporter_costs.push(own.cpu / own.polls / nodes.len() as f64);
        socket_costs.push(MinimalClient::Sockets.cost(nodes, POLL_SETTINGS.interval, window));
        library_costs.push(MinimalClient::Library.cost(nodes, POLL_SETTINGS.interval, window));
    }

    let [exporter, sockets, library] = [exporter_costs, socket_costs, library_costs].map(|mut costs| {
        costs.sort_by(f64::total_cmp);
        quantile(&costs, 0.5) * 1e6
    });

    println!("CPU per node and poll, median of {rounds} measurements in turns");
    print_line("exporter", exporter, "µs");
    print_line("minimal client, system calls", sockets, "µs");
    print_line("minimal client, client library", library, "µs");
    print_line("exporter compared with the client library", exporter / library, "times");
}

/// Activity of the exporter in a time span.
#[derive(Default)]
struct PollCounts {
    polls: f64,
    connects: f64,
    cpu: f64,
}

/// Lets the exporter poll for this long. The scrapes before and after are not included.
fn measure_polls(exporter: &mut Daemon, window: Duration) -> PollCounts {
    let counts = |exporter: &mut Daemon| {
        let text = exporter.metrics(Form::Plain).text();
        ["polls", "connects"].map(|name| sample(&text, &format!("rediscluster_exporter_{name}_total")))
    };

    let [polls_before, connects_before] = counts(exporter);
    let cpu_before = exporter.usage().cpu_seconds;
    sleep(window);
    let cpu_after = exporter.usage().cpu_seconds;
    let [polls_after, connects_after] = counts(exporter);

    PollCounts {
        polls: polls_after - polls_before,
        connects: connects_after - connects_before,
        cpu: cpu_after - cpu_before,
    }
}

/// Prints the load on the servers per node and poll, without the load of an idle cluster in the same time.
fn print_server_load(polled: &Spent, idle: &Spent, queries: f64) {
    let share = polled.seconds / idle.seconds;
    let per_query = |of: fn(&Spent) -> f64| (of(polled) - of(idle) * share) / queries;

    println!("servers, per node and poll, without that of an idle cluster");
    print_line("CPU", per_query(|spent| spent.cpu_seconds) * 1e3, "ms");
    print_line("in commands", per_query(|spent| spent.command_seconds) * 1e3, "ms");
    print_line("round trips (socket reads)", per_query(|spent| spent.reads), "");
    print_line("commands", per_query(|spent| spent.commands), "");
    print_line("bytes in", per_query(|spent| spent.bytes_in), "");
    print_line("bytes out", per_query(|spent| spent.bytes_out), "");
    print_line("new connections in total", polled.connections, "");
}

/// Measures the response time of `/metrics` on a persistent connection while polls continue.
fn measure_scrapes(exporter: &mut Daemon, requests: usize) {
    for form in [Form::Plain, Form::Prometheus] {
        let first = exporter.metrics(form);
        let mut took = Vec::with_capacity(requests);
        for _ in 0..requests {
            let begun = Instant::now();
            exporter.metrics(form);
            took.push(begun.elapsed().as_secs_f64() * 1e3);
        }
        took.sort_by(f64::total_cmp);

        println!("/metrics, {form:?}, {requests} times on one connection");
        print_line("p50", quantile(&took, 0.5), "ms");
        print_line("p99", quantile(&took, 0.99), "ms");
        print_line("bytes", first.body.len() as f64, "");
        print_line("series", series(&first.text()) as f64, "");
    }
}

fn print_line(what: &str, value: f64, unit: &str) {
    let digits = if value.fract() == 0.0 { 0 } else { 3 };
    println!("  {what:<34} {value:>10.digits$} {unit}");
}

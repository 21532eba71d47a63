//! Measures one program with one cluster for some passes.

use std::process::Command;
use std::thread::{scope, sleep};
use std::time::{Duration, Instant};

use super::twin_clusters::TwinClusters;
use crate::measure::daemon::{Client, Daemon, Form, Page, quantile, sample, series};
use crate::measure::exporter::{self, Pace};
use crate::measure::servers::Spent;
use common::real_servers::Cluster;

/// A pass has all PINGs between two polls. The exporter is scraped as often as it polls.
const PACE: Pace = Pace::DEFAULT;
/// How often all nodes are scraped at once.
const BURSTS: usize = 3;

/// The number of passes that are measured for each program.
#[derive(Clone, Copy)]
pub(crate) struct Passes {
    this_exporter: u32,
    others: u32,
}

impl Passes {
    /// The passes of this exporter fill the time between two counts of the keys, so they include each slot once.
    pub(crate) const FULL: Self =
        Self { this_exporter: (PACE.sweep_interval.as_secs() / PACE.interval.as_secs()) as u32, others: 12 };
    pub(crate) const SHORT: Self = Self { this_exporter: 3, others: 2 };
}

#[derive(Clone, Debug)]
pub(crate) enum MeasuredProgram {
    /// The passes only wait. Their figures for the servers show the error of the method.
    Nothing,
    ThisExporter,
    /// This exporter with `command_stats` and `latency_stats`.
    WithCommandMetrics,
    /// redis_exporter, with the path of its program.
    Peer(String),
    PeerWithoutHistograms(String),
}

/// Cost of one pass. Values of servers are per node.
#[derive(Clone, Debug, Default)]
pub(crate) struct PassCost {
    /// CPU time of the program in milliseconds.
    pub(crate) cpu_ms: f64,
    /// Duration of all scrapes of the pass in milliseconds.
    pub(crate) wall_ms: f64,
    /// Peak memory after the passes, and after scraping all nodes at once.
    pub(crate) peak_mb: f64,
    pub(crate) burst_peak_mb: f64,
    pub(crate) series: f64,
    /// Compressed size of the responses.
    pub(crate) bytes: f64,
    pub(crate) server_cpu_ms: f64,
    pub(crate) in_commands_ms: f64,
    pub(crate) commands: f64,
    pub(crate) bytes_in: f64,
    pub(crate) bytes_out: f64,
    pub(crate) connections: f64,
    /// The slots whose keys were counted, in all passes and on all servers together.
    pub(crate) counted_slots: f64,
}

impl PassCost {
    /// The cost for a server, if all servers together have spent this much in so many passes.
    fn from_servers(spent: &Spent, nodes: usize, passes: f64) -> Self {
        let node_passes = passes * nodes as f64;
        Self {
            server_cpu_ms: spent.cpu_seconds * 1e3 / node_passes,
            in_commands_ms: spent.command_seconds * 1e3 / node_passes,
            commands: spent.commands / node_passes,
            bytes_in: spent.bytes_in / node_passes,
            bytes_out: spent.bytes_out / node_passes,
            connections: spent.connections / node_passes,
            counted_slots: spent.counted_slots,
            ..Self::default()
        }
    }
}

impl MeasuredProgram {
    pub(crate) const WITHOUT_HISTOGRAMS: &str = "--exclude-latency-histogram-metrics";

    pub(crate) fn name(&self) -> &'static str {
        match self {
            Self::Nothing => "no exporter",
            Self::ThisExporter => "this exporter",
            Self::WithCommandMetrics => "with metrics of commands",
            Self::Peer(_) => "redis_exporter",
            Self::PeerWithoutHistograms(_) => "without latency histograms",
        }
    }

    /// Starts the program, waits until it has warmed up, measures its passes, and ends it.
    pub(crate) fn measure(&self, clusters: &mut TwinClusters, passes: Passes) -> PassCost {
        let nodes = clusters.watched.nodes().len();
        let paths = self.paths(&clusters.watched);
        let is_ours = matches!(self, Self::ThisExporter | Self::WithCommandMetrics);
        let passes = if is_ours { passes.this_exporter } else { passes.others };

        let Some(mut daemon) = self.start(&clusters.watched) else {
            let spent = clusters.measure_extra_load(|| sleep(PACE.interval * passes));
            return PassCost::from_servers(&spent, nodes, passes.into());
        };

        scrape(&mut daemon, &paths);
        if is_ours {
            sleep(PACE.slow_interval + PACE.interval / 2);
        }

        // redis_exporter works only when it is scraped, so its passes need no pause.
        let interval = if is_ours { PACE.interval } else { Duration::ZERO };
        let polls_before = is_ours.then(|| count_polls(&mut daemon));
        let cpu_before = daemon.usage().cpu_seconds;
        let mut durations_ms = Vec::new();
        let spent =
            clusters.measure_extra_load(|| durations_ms = run_passes(&mut daemon, &paths, passes, interval));
        let usage = daemon.usage();

        let made = match polls_before {
            Some(before) => count_polls(&mut daemon) - before,
            None => f64::from(passes),
        };
        assert!(made >= 1.0, "no pass was made:\n{}", daemon.log());

        let pages = scrape(&mut daemon, &paths);
        scrape_all_at_once(&daemon, &paths);
        PassCost {
            cpu_ms: (usage.cpu_seconds - cpu_before) / made * 1e3,
            wall_ms: quantile(&durations_ms, 0.5),
            peak_mb: usage.peak_mb,
            burst_peak_mb: daemon.usage().peak_mb,
            series: pages.iter().map(|page| series(&page.text())).sum::<usize>() as f64,
            bytes: pages.iter().map(|page| page.body.len()).sum::<usize>() as f64,
            ..PassCost::from_servers(&spent, nodes, made)
        }
    }

    fn start(&self, cluster: &Cluster) -> Option<Daemon> {
        let seed = cluster.primary(0);
        let clusters = [("default".to_owned(), seed.to_owned())];
        match self {
            Self::Nothing => None,
            Self::ThisExporter => Some(exporter::start(&clusters, PACE)),
            Self::WithCommandMetrics => Some(exporter::start_with_command_metrics(&clusters, PACE)),
            Self::Peer(program) => Some(start_peer(program, seed, &[])),
            Self::PeerWithoutHistograms(program) => {
                Some(start_peer(program, seed, &[Self::WITHOUT_HISTOGRAMS]))
            }
        }
    }

    /// The paths to fetch in one pass.
    fn paths(&self, cluster: &Cluster) -> Vec<String> {
        match self {
            Self::Nothing => Vec::new(),
            Self::ThisExporter | Self::WithCommandMetrics => vec!["/metrics".to_owned()],
            Self::Peer(_) | Self::PeerWithoutHistograms(_) => list_peer_paths(cluster),
        }
    }
}

pub(crate) fn start_peer(program: &str, seed: &str, flags: &[&str]) -> Daemon {
    let command = |_: &tempfile::TempDir, address: &str| {
        let mut command = Command::new(program);
        command.env_clear().arg(format!("--web.listen-address={address}"));
        command.arg(format!("--redis.addr=redis://{seed}")).arg("--is-cluster").args(flags);
        command
    };
    Daemon::start(command, "/health", Duration::from_secs(20))
}

/// The paths at which redis_exporter has the metrics of the nodes.
fn list_peer_paths(cluster: &Cluster) -> Vec<String> {
    cluster.nodes().iter().map(|node| format!("/scrape?target=redis://{node}")).collect()
}

fn count_polls(exporter: &mut Daemon) -> f64 {
    sample(&exporter.metrics(Form::Plain).text(), "rediscluster_exporter_polls_total")
}

/// Scrapes all paths once in each interval. Returns how long that took each time, in ascending milliseconds.
fn run_passes(daemon: &mut Daemon, paths: &[String], passes: u32, interval: Duration) -> Vec<f64> {
    let started = Instant::now();
    let mut durations = Vec::new();
    for pass in 1..=passes {
        sleep((interval * pass).saturating_sub(started.elapsed()));

        let pass_started = Instant::now();
        scrape(daemon, paths);
        durations.push(pass_started.elapsed().as_secs_f64() * 1e3);
    }

    durations.sort_by(f64::total_cmp);
    durations
}

/// Fetches the paths one after the other.
fn scrape(daemon: &mut Daemon, paths: &[String]) -> Vec<Page> {
    let mut pages = Vec::new();
    for path in paths {
        pages.push(daemon.page(path, Form::Prometheus));
    }
    pages
}

/// Fetches all paths at once, each on a connection of its own.
fn scrape_all_at_once(daemon: &Daemon, paths: &[String]) {
    for _ in 0..BURSTS {
        scope(|threads| {
            for path in paths {
                let mut client: Client = daemon.client();
                threads.spawn(move || client.get(path, Form::Prometheus).map(|page| page.body.len()));
            }
        });
    }
}

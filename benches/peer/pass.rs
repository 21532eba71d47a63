//! Measures one program with one cluster for some passes.

use std::process::Command;
use std::thread::{scope, sleep};
use std::time::{Duration, Instant};

use crate::common::real_servers::Cluster;
use crate::measure::daemon::{Client, Daemon, Form, Page, quantile, sample, series};
use crate::measure::exporter::{self, Pace};
use crate::measure::servers::{Servers, Spent};

/// A pass has all PINGs between two polls. The exporter is scraped as often as it polls.
const PACE: Pace = Pace::DEFAULT;
/// How often all nodes are scraped at once.
const BURSTS: usize = 3;

/// A measured program.
#[derive(Clone, Debug)]
pub(crate) enum MeasuredProgram {
    /// redis_exporter with these flags.
    RedisExporter { program: String, flags: Vec<String> },
    /// This exporter.
    ThisExporter,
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
}

impl MeasuredProgram {
    pub(crate) fn peer(program: &str, flags: &[&str]) -> Self {
        let flags = flags.iter().map(|flag| (*flag).to_owned()).collect();
        Self::RedisExporter { program: program.to_owned(), flags }
    }

    pub(crate) fn name(&self) -> &'static str {
        match self {
            Self::RedisExporter { flags, .. } if flags.is_empty() => "redis_exporter",
            Self::RedisExporter { .. } => "without latency histograms",
            Self::ThisExporter => "this exporter",
        }
    }

    /// Starts the program, waits until it has warmed up, measures this number of passes, and ends it.
    pub(crate) fn measure(
        &self,
        cluster: &Cluster,
        servers: &mut Servers,
        idle: &Spent,
        passes: u32,
    ) -> PassCost {
        let mut daemon = self.start(cluster);
        let paths = self.paths(cluster);
        let all = |daemon: &mut Daemon| -> Vec<Page> {
            paths.iter().map(|path| daemon.page(path, Form::Prometheus)).collect()
        };
        let first = all(&mut daemon);
        let series = first.iter().map(|page| series(&page.text())).sum::<usize>();
        let bytes = first.iter().map(|page| page.body.len()).sum::<usize>();
        drop(first);
        all(&mut daemon);
        if matches!(self, Self::ThisExporter) {
            sleep(PACE.slow_interval + PACE.interval / 2);
        }
        let polls = |daemon: &mut Daemon| match self {
            Self::RedisExporter { .. } => 0.0,
            Self::ThisExporter => {
                sample(&daemon.metrics(Form::Plain).text(), "rediscluster_exporter_polls_total")
            }
        };
        let (mut walls, before) = (Vec::new(), polls(&mut daemon));
        let cpu = daemon.usage().cpu_seconds;
        let begun = Instant::now();
        let spent = servers.over(|| {
            for pass in 1..=passes {
                if matches!(self, Self::ThisExporter) {
                    sleep((PACE.interval * pass).saturating_sub(begun.elapsed()));
                }
                let begun = Instant::now();
                all(&mut daemon);
                walls.push(begun.elapsed().as_secs_f64() * 1e3);
            }
        });
        let usage = daemon.usage();
        let made = match self {
            Self::RedisExporter { .. } => f64::from(passes),
            Self::ThisExporter => polls(&mut daemon) - before,
        };
        assert!(made >= 1.0, "no pass was made:\n{}", daemon.log());
        scrape_all_at_once(&daemon, &paths);
        walls.sort_by(f64::total_cmp);
        let share = spent.seconds / idle.seconds;
        let node_passes = made * cluster.nodes().len() as f64;
        let per_node = |of: fn(&Spent) -> f64| (of(&spent) - of(idle) * share) / node_passes;
        PassCost {
            cpu_ms: (usage.cpu_seconds - cpu) / made * 1e3,
            wall_ms: quantile(&walls, 0.5),
            peak_mb: usage.peak_mb,
            burst_peak_mb: daemon.usage().peak_mb,
            series: series as f64,
            bytes: bytes as f64,
            server_cpu_ms: per_node(|spent| spent.cpu_seconds) * 1e3,
            in_commands_ms: per_node(|spent| spent.command_seconds) * 1e3,
            commands: per_node(|spent| spent.commands),
            bytes_in: per_node(|spent| spent.bytes_in),
            bytes_out: per_node(|spent| spent.bytes_out),
            connections: per_node(|spent| spent.connections),
        }
    }

    fn start(&self, cluster: &Cluster) -> Daemon {
        let seed = cluster.primary(0);
        match self {
            Self::ThisExporter => exporter::start(&[("default".to_owned(), seed.to_owned())], PACE),
            Self::RedisExporter { program, flags } => {
                let command = |_: &tempfile::TempDir, address: &str| {
                    let mut command = Command::new(program);
                    command.env_clear().arg(format!("--web.listen-address={address}"));
                    command.arg(format!("--redis.addr=redis://{seed}")).arg("--is-cluster").args(flags);
                    command
                };
                Daemon::start(command, "/health", Duration::from_secs(20))
            }
        }
    }

    /// The paths to fetch in one pass.
    fn paths(&self, cluster: &Cluster) -> Vec<String> {
        match self {
            Self::ThisExporter => vec!["/metrics".to_owned()],
            Self::RedisExporter { .. } => {
                cluster.nodes().iter().map(|node| format!("/scrape?target=redis://{node}")).collect()
            }
        }
    }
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

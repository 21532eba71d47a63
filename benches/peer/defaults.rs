//! Measures the whole monitoring as people run it: each exporter with its default settings, its own Prometheus and its own cluster, at the
//! same time. An application sends commands to each primary. A further cluster has no exporter, and the CPU time of its servers is
//! subtracted.

use std::process::Command;
use std::sync::mpsc::Sender;
use std::thread::sleep;
use std::time::Duration;

use super::load::start_ordinary_application;
use super::pass::start_peer;
use super::prometheus;
use crate::measure::daemon::Daemon;
use crate::measure::exporter::{self, Pace};
use crate::measure::servers::Servers;
use crate::measure::table::{Table, figure};
use common::real_servers::Cluster;

/// How long the programs run before and during the measurement.
#[derive(Clone, Copy)]
pub(crate) struct Times {
    warm_up: Duration,
    measured: Duration,
}

impl Times {
    /// The warm-up fills the range that most alert rules read. The measurement includes one count of the keys in all slots.
    pub(crate) const FULL: Self =
        Self { warm_up: Duration::from_secs(600), measured: Duration::from_secs(300) };
    pub(crate) const SHORT: Self =
        Self { warm_up: Duration::from_secs(60), measured: Duration::from_secs(60) };
}

/// The size of a cluster, and the different commands of its application. redis_exporter costs much more for each command.
#[derive(Clone, Copy)]
pub(crate) struct Shape {
    pub(crate) nodes: usize,
    pub(crate) commands: &'static [&'static str],
}

/// A cluster with its application.
struct Workplace {
    _application: Sender<()>,
    servers: Servers,
    cluster: Cluster,
}

impl Workplace {
    fn boot(Shape { nodes, commands }: Shape) -> Self {
        let cluster = Cluster::of(nodes / 2, 1).node_timeout_ms(15_000).boot();
        let primaries = Vec::from_iter((0..nodes / 2).map(|shard| cluster.primary(shard).to_owned()));
        let application = start_ordinary_application(&cluster, &primaries, commands);
        Self { _application: application, servers: Servers::connect(cluster.nodes()), cluster }
    }

    fn read_cpu_seconds(&mut self) -> f64 {
        self.servers.read_counters().cpu_seconds
    }
}

/// An exporter with its Prometheus and its cluster.
struct Monitoring {
    name: &'static str,
    prometheus: Daemon,
    exporter: Daemon,
    workplace: Workplace,
}

/// Seconds of CPU time.
#[derive(Clone, Copy)]
struct CpuTimes {
    exporter: f64,
    prometheus: f64,
    servers: f64,
}

impl CpuTimes {
    fn sum(self) -> f64 {
        self.exporter + self.prometheus + self.servers
    }
}

impl Monitoring {
    fn start_ours(name: &'static str, program: &str, shape: Shape) -> Self {
        let workplace = Workplace::boot(shape);
        let seeds = [("default".to_owned(), workplace.cluster.primary(0).to_owned())];
        let exporter = exporter::start_command(Command::new(program), &seeds, Pace::DEFAULT);
        let prometheus = prometheus::start_with_export(program, &exporter);
        Self { name, prometheus, exporter, workplace }
    }

    fn start_peer(program: &str, shape: Shape) -> Self {
        let workplace = Workplace::boot(shape);
        let exporter = start_peer(program, workplace.cluster.primary(0), &[]);
        let prometheus = prometheus::start_for_peer(&exporter, workplace.cluster.nodes());
        Self { name: "redis_exporter", prometheus, exporter, workplace }
    }

    fn read_cpu_times(&mut self) -> CpuTimes {
        CpuTimes {
            exporter: self.exporter.usage().cpu_seconds,
            prometheus: self.prometheus.usage().cpu_seconds,
            servers: self.workplace.read_cpu_seconds(),
        }
    }
}

pub(crate) fn new_table() -> Table {
    Table::new([
        "nodes",
        "commands",
        "program",
        "exporter",
        "Prometheus",
        "servers",
        "all",
        "against redis_exporter",
        "series",
        "samples a second",
    ])
}

/// Measures one shape, and adds a row for each program. `RCE_OLD_PROGRAM` names a further build.
pub(crate) fn measure(table: &mut Table, peer: &str, shape: Shape, times: Times) {
    let mut unwatched = Workplace::boot(shape);
    let mut setups = vec![Monitoring::start_peer(peer, shape)];
    setups.push(Monitoring::start_ours("this exporter", &exporter::program(), shape));
    if let Ok(old) = std::env::var("RCE_OLD_PROGRAM") {
        setups.push(Monitoring::start_ours("the old program", &old, shape));
    }
    sleep(times.warm_up);

    let unwatched_before = unwatched.read_cpu_seconds();
    let before = Vec::from_iter(setups.iter_mut().map(Monitoring::read_cpu_times));
    sleep(times.measured);
    let without_exporter = unwatched.read_cpu_seconds() - unwatched_before;
    let after = Vec::from_iter(setups.iter_mut().map(Monitoring::read_cpu_times));

    let mut costs = Vec::new();
    for (before, after) in before.into_iter().zip(after) {
        costs.push(CpuTimes {
            exporter: after.exporter - before.exporter,
            prometheus: after.prometheus - before.prometheus,
            servers: after.servers - before.servers - without_exporter,
        });
    }

    let format_millis_a_minute =
        |cpu_seconds: f64| figure(cpu_seconds * 1e3 * 60.0 / times.measured.as_secs_f64());
    let of_peer = costs[0].sum();
    for (setup, cost) in setups.iter_mut().zip(costs) {
        table.row([
            shape.nodes.to_string(),
            shape.commands.len().to_string(),
            setup.name.to_owned(),
            format_millis_a_minute(cost.exporter),
            format_millis_a_minute(cost.prometheus),
            format_millis_a_minute(cost.servers),
            format_millis_a_minute(cost.sum()),
            format!("{:.2}", cost.sum() / of_peer),
            figure(prometheus::count_series(&mut setup.prometheus)),
            figure(prometheus::measure_sample_rate(&mut setup.prometheus)),
        ]);
    }
}

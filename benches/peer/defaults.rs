//! Measures both exporters as people run them: with their default settings, at the same time, and each with a cluster of its own. An
//! application sends commands to each primary. A further cluster has no exporter, and the CPU time of its primaries is subtracted.

use std::process::Command;
use std::sync::mpsc::Sender;
use std::thread::sleep;
use std::time::{Duration, Instant};

use super::load::start_ordinary_application;
use super::pass::{list_peer_paths, scrape, start_peer};
use crate::measure::daemon::{Daemon, series};
use crate::measure::exporter::{self, Pace};
use crate::measure::servers::Servers;
use crate::measure::table::{Table, figure};
use common::real_servers::Cluster;

/// The scrape intervals of the configurations that both projects suggest, in seconds.
const OUR_SCRAPE_SECONDS: u64 = 5;
const PEER_SCRAPE_SECONDS: u64 = 15;

/// Seconds before the measurement. They cover the first count of the keys, and the first durations of commands.
const WARM_UP_SECONDS: u64 = 60;

/// The size of a cluster, and the different commands of its application. redis_exporter costs much more for each command.
#[derive(Clone, Copy)]
pub(crate) struct Shape {
    pub(crate) nodes: usize,
    pub(crate) commands: &'static [&'static str],
}

/// A cluster with its application.
struct Workplace {
    _application: Sender<()>,
    primaries: Servers,
    cluster: Cluster,
}

impl Workplace {
    fn boot(Shape { nodes, commands }: Shape) -> Self {
        let cluster = Cluster::of(nodes / 2, 1).node_timeout_ms(15_000).boot();
        let primaries = Vec::from_iter((0..nodes / 2).map(|shard| cluster.primary(shard).to_owned()));
        let application = start_ordinary_application(&cluster, &primaries, commands);
        Self { _application: application, primaries: Servers::connect(&primaries), cluster }
    }
}

struct RunningProgram {
    name: &'static str,
    daemon: Daemon,
    paths: Vec<String>,
    scrape_seconds: u64,
    workplace: Workplace,
}

/// Seconds of CPU time.
#[derive(Clone, Copy)]
struct CpuTimes {
    exporter: f64,
    primaries: f64,
}

impl RunningProgram {
    fn start_ours(name: &'static str, program: &str, shape: Shape) -> Self {
        let workplace = Workplace::boot(shape);
        let seeds = [("default".to_owned(), workplace.cluster.primary(0).to_owned())];
        let daemon = exporter::start_command(Command::new(program), &seeds, Pace::DEFAULT);
        Self {
            name,
            daemon,
            paths: vec!["/metrics".to_owned()],
            scrape_seconds: OUR_SCRAPE_SECONDS,
            workplace,
        }
    }

    fn start_peer(program: &str, shape: Shape) -> Self {
        let workplace = Workplace::boot(shape);
        let daemon = start_peer(program, workplace.cluster.primary(0), &[]);
        let paths = list_peer_paths(&workplace.cluster);
        Self { name: "redis_exporter", daemon, paths, scrape_seconds: PEER_SCRAPE_SECONDS, workplace }
    }

    fn read_cpu_times(&mut self) -> CpuTimes {
        CpuTimes {
            exporter: self.daemon.usage().cpu_seconds,
            primaries: self.workplace.primaries.read_counters().cpu_seconds,
        }
    }
}

pub(crate) fn new_table() -> Table {
    Table::new([
        "nodes",
        "commands",
        "program",
        "its CPU, ms a minute",
        "against redis_exporter",
        "CPU of a primary, ms a minute",
        "series",
    ])
}

/// Measures one shape for so many `seconds`, and adds a row for each program. `RCE_OLD_PROGRAM` names a further build.
pub(crate) fn measure(table: &mut Table, peer: &str, shape: Shape, seconds: u64) {
    let mut unwatched = Workplace::boot(shape);
    let mut programs = vec![RunningProgram::start_peer(peer, shape)];
    programs.push(RunningProgram::start_ours("this exporter", &exporter::program(), shape));
    if let Ok(old) = std::env::var("RCE_OLD_PROGRAM") {
        programs.push(RunningProgram::start_ours("the old program", &old, shape));
    }
    scrape_for(&mut programs, WARM_UP_SECONDS);

    let unwatched_before = unwatched.primaries.read_counters().cpu_seconds;
    let before = Vec::from_iter(programs.iter_mut().map(RunningProgram::read_cpu_times));
    scrape_for(&mut programs, seconds);
    let without_exporter = unwatched.primaries.read_counters().cpu_seconds - unwatched_before;
    let after = Vec::from_iter(programs.iter_mut().map(RunningProgram::read_cpu_times));

    let to_millis_a_minute = |cpu_seconds: f64| cpu_seconds * 1e3 * 60.0 / seconds as f64;
    let of_peer = after[0].exporter - before[0].exporter;
    for ((program, before), after) in programs.iter_mut().zip(before).zip(after) {
        let own = after.exporter - before.exporter;
        let of_primary = (after.primaries - before.primaries - without_exporter) / (shape.nodes / 2) as f64;
        let pages = scrape(&mut program.daemon, &program.paths);
        table.row([
            shape.nodes.to_string(),
            shape.commands.len().to_string(),
            program.name.to_owned(),
            figure(to_millis_a_minute(own)),
            format!("1/{:.0}", of_peer / own),
            figure(to_millis_a_minute(of_primary)),
            figure(pages.iter().map(|page| series(&page.text())).sum::<usize>() as f64),
        ]);
    }
}

/// Scrapes each program at its interval. They are scraped in different seconds, so that none finds the processor awake.
fn scrape_for(programs: &mut [RunningProgram], seconds: u64) {
    let started = Instant::now();
    for second in 1..=seconds {
        sleep(Duration::from_secs(second).saturating_sub(started.elapsed()));
        for (offset, program) in (0..).zip(programs.iter_mut()) {
            if (second + offset) % program.scrape_seconds == 0 {
                scrape(&mut program.daemon, &program.paths);
            }
        }
    }
}

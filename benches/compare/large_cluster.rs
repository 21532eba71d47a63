//! Measures the CPU time and the memory of two programs that watch the same cluster of 1000 nodes at the same time. Their polls
//! alternate, so other work of the machine slows both alike.

use std::process::Command;
use std::thread::sleep;
use std::time::Instant;

use crate::measure::daemon::{Daemon, Form, sample};
use crate::measure::exporter::{Pace, start_command};
use crate::measure::fleet::start_fleet;
use common::simulated_servers::Shape;

const PACE: Pace = Pace::WITHOUT_REPEATED_COUNTS;
const POLLS: u32 = 24;

/// What one program costs.
#[derive(Clone, Copy)]
pub(crate) struct Cost {
    /// The CPU time of a poll, its probes and one scrape.
    pub(crate) cpu_ms: f64,
    /// The highest resident memory since the start.
    pub(crate) peak_mb: f64,
}

pub(crate) fn measure(programs: &[String; 2]) -> [Cost; 2] {
    let (_fleet, clusters) = start_fleet(Shape { clusters: 1, primaries: 500, replicas: 1 });
    let mut exporters = programs.each_ref().map(|program| {
        let started = Instant::now();
        let exporter = start_command(Command::new(program), &clusters, PACE);
        sleep((PACE.interval * 3 / 2).saturating_sub(started.elapsed()));
        exporter
    });

    // The first polls open connections, count keys and learn the layout of all replies.
    sleep(PACE.slow_interval * 2);

    let before = exporters.each_mut().map(read_totals);
    let started = Instant::now();
    for poll in 1..=POLLS {
        sleep((PACE.interval * poll).saturating_sub(started.elapsed()));

        // The last scrape is that of `read_totals`.
        if poll < POLLS {
            for exporter in &mut exporters {
                exporter.metrics(Form::Prometheus);
            }
        }
    }
    let after = exporters.each_mut().map(read_totals);

    [0, 1].map(|index| {
        let seconds = after[index].cpu_seconds - before[index].cpu_seconds;
        let polls = after[index].polls - before[index].polls;
        let cpu_ms = seconds / polls * 1e3;
        Cost { cpu_ms, peak_mb: exporters[index].usage().peak_mb }
    })
}

/// What an exporter has done since its start.
struct Totals {
    polls: f64,
    cpu_seconds: f64,
}

fn read_totals(exporter: &mut Daemon) -> Totals {
    let page = exporter.metrics(Form::Prometheus);
    let cpu_seconds = exporter.usage().cpu_seconds;
    Totals { polls: sample(&page.text(), "rediscluster_exporter_polls_total"), cpu_seconds }
}

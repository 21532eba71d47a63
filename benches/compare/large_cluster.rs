//! Measures the CPU time and the memory of two programs that watch the same cluster of 1000 nodes at the same time. Their polls
//! alternate, so other work of the machine slows both alike.

use std::process::Command;
use std::thread::sleep;
use std::time::{Duration, Instant};

use crate::common::simulated_servers::Shape;
use crate::measure::daemon::{Daemon, Form, sample};
use crate::measure::exporter::{Pace, start_command};
use crate::measure::fleet::start_fleet;

/// The default settings.
const PACE: Pace = Pace {
    interval: Duration::from_secs(5),
    timeout: Duration::from_secs(2),
    slow_interval: Duration::from_secs(30),
};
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
        for exporter in exporters.iter_mut().filter(|_| poll < POLLS) {
            exporter.metrics(Form::Prometheus);
        }
    }
    let after = exporters.each_mut().map(read_totals);
    [0, 1].map(|index| {
        let ((polls_before, seconds_before), (polls, seconds)) = (before[index], after[index]);
        let cpu_ms = (seconds - seconds_before) / (polls - polls_before) * 1e3;
        Cost { cpu_ms, peak_mb: exporters[index].usage().peak_mb }
    })
}

/// Returns the number of polls and the CPU seconds so far.
fn read_totals(exporter: &mut Daemon) -> (f64, f64) {
    let page = exporter.metrics(Form::Prometheus);
    let seconds = exporter.usage().cpu_seconds;
    (sample(&page.text(), "rediscluster_exporter_polls_total"), seconds)
}

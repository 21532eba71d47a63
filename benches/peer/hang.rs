//! Measures the response time of `/metrics` while nodes hang: polls wait for these nodes, scrapes must not.

use std::thread::sleep;
use std::time::{Duration, Instant};

use crate::measure::daemon::{Daemon, Form, quantile};
use crate::measure::exporter::{self, COUNT_KEYS_ONCE, Pace};
use common::real_servers::Cluster;

const PACE: Pace = Pace {
    interval: Duration::from_secs(2),
    timeout: Duration::from_secs(1),
    slow_interval: Duration::from_secs(12),
    sweep_interval: COUNT_KEYS_ONCE,
};
/// Time between two scrapes: covers several polls, and some scrapes arrive in the middle of one.
const SCRAPE_INTERVAL: Duration = Duration::from_millis(5);

/// Response times in milliseconds.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ResponseTimes {
    pub(crate) p50: f64,
    pub(crate) p99: f64,
    pub(crate) max: f64,
}

/// Response times with a healthy cluster of six nodes, and with one in which two nodes hang.
pub(crate) struct HangResults {
    pub(crate) scrapes: usize,
    pub(crate) healthy: ResponseTimes,
    pub(crate) hanging: ResponseTimes,
}

/// Scrapes a healthy cluster, then stops two of its six nodes and scrapes again.
pub(crate) fn measure(short: bool) -> HangResults {
    let scrapes = if short { 300 } else { 3000 };
    let cluster = Cluster::of(3, 1).node_timeout_ms(60_000).boot();
    let mut exporter = exporter::start(&[("default".to_owned(), cluster.primary(0).to_owned())], PACE);
    let healthy = measure_scrapes(&mut exporter, scrapes);

    let hung = [cluster.primary(1), cluster.replica(2)];
    for node in hung {
        cluster.stop(node);
    }
    let hanging = measure_scrapes(&mut exporter, scrapes);

    for node in hung {
        cluster.resume(node);
    }
    HangResults { scrapes, healthy, hanging }
}

fn measure_scrapes(exporter: &mut Daemon, scrapes: usize) -> ResponseTimes {
    let mut took = Vec::new();
    for _ in 0..scrapes {
        sleep(SCRAPE_INTERVAL);
        let begun = Instant::now();
        exporter.metrics(Form::Prometheus);
        took.push(begun.elapsed().as_secs_f64() * 1e3);
    }

    took.sort_by(f64::total_cmp);
    ResponseTimes { p50: quantile(&took, 0.5), p99: quantile(&took, 0.99), max: quantile(&took, 1.0) }
}

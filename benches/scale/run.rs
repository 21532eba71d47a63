//! Measures the exporter with simulated clusters of one size: first without scrapes, then with one per poll interval.

use std::thread::sleep;
use std::time::Instant;

use crate::measure::daemon::{Daemon, Form, quantile, series};
use crate::measure::exporter::{self, Pace};
use crate::measure::fleet::start_fleet;
use common::process_usage::Usage;
use common::simulated_servers::{Fleet, Shape};

/// Polls of every cluster in a measurement; a multiple of the number between two slow polls.
const POLLS: u32 = 6;

/// Results for one size.
pub(crate) struct SizeResults {
    pub(crate) shape: Shape,
    pub(crate) without_scrapes: UsageWindow,
    /// The usage with one scrape per poll interval.
    pub(crate) with_scrapes: UsageWindow,
    /// Median response time of `/metrics` in seconds, until the last byte.
    pub(crate) scrape: f64,
    /// Median duration of a poll in seconds, over all clusters and polls.
    pub(crate) poll_duration: f64,
    pub(crate) series: usize,
    /// Size of the compressed response of `/metrics`.
    pub(crate) compressed_bytes: usize,
}

/// Resource usage of the exporter in a time span.
pub(crate) struct UsageWindow {
    /// Number of polls of all clusters.
    pub(crate) polls: f64,
    pub(crate) seconds: f64,
    /// CPU seconds.
    pub(crate) cpu: f64,
    /// Memory at the end; the peak is that of the time span.
    pub(crate) usage: Usage,
    /// Number of CLUSTER NODES commands.
    pub(crate) tables: f64,
    /// Bytes that the servers sent.
    pub(crate) bytes: f64,
}

impl UsageWindow {
    /// CPU usage as a share of one core.
    pub(crate) fn core_share(&self) -> f64 {
        self.cpu / self.seconds
    }

    /// CPU milliseconds of one poll of one cluster.
    pub(crate) fn per_poll(&self) -> f64 {
        self.cpu / self.polls * 1e3
    }
}

impl SizeResults {
    /// CPU microseconds per node and poll, without scrapes.
    pub(crate) fn per_node(&self) -> f64 {
        self.without_scrapes.per_poll() * 1e3 / self.shape.nodes() as f64
    }

    /// Number of nodes in all clusters.
    pub(crate) fn nodes(&self) -> usize {
        self.shape.clusters * self.shape.nodes()
    }

    /// CPU milliseconds of one scrape: the difference between an interval with and without one.
    pub(crate) fn per_scrape(&self, pace: Pace) -> f64 {
        (self.with_scrapes.core_share() - self.without_scrapes.core_share())
            * pace.interval.as_secs_f64()
            * 1e3
    }
}

/// Measures clusters of this size.
pub(crate) fn run(shape: Shape, pace: Pace) -> SizeResults {
    let (fleet, clusters) = start_fleet(shape);
    let mut exporter = exporter::start(&clusters, pace);
    // The first polls open connections and learn the layout of all replies.
    sleep(pace.slow_interval + pace.interval / 2);

    let window = pace.interval * POLLS;
    let alone = measure(&mut exporter, &fleet, |_| sleep(window));
    assert!(alone.polls >= 1.0, "no poll in {window:?}:\n{}", exporter.log());

    let mut scrapes = vec![scrape(&mut exporter)];
    let scraped = measure(&mut exporter, &fleet, |exporter| {
        let begun = Instant::now();
        for interval in 1..=POLLS {
            sleep((pace.interval * interval).saturating_sub(begun.elapsed()));
            scrapes.push(scrape(exporter));
        }
    });

    // Skip the first scrape, which allocates the buffers.
    scrapes.remove(0);
    let ascending = |mut values: Vec<f64>| {
        values.sort_by(f64::total_cmp);
        values
    };
    let took = ascending(scrapes.iter().map(|scrape| scrape.took).collect());
    let poll_durations = ascending(scrapes.iter().flat_map(|scrape| scrape.poll_durations.clone()).collect());
    let last = scrapes.pop().expect("a scrape");

    SizeResults {
        shape,
        without_scrapes: alone,
        with_scrapes: scraped,
        scrape: quantile(&took, 0.5),
        poll_duration: quantile(&poll_durations, 0.5),
        series: last.series,
        compressed_bytes: last.compressed_bytes,
    }
}

/// Resource usage of the exporter while `during` runs.
fn measure(exporter: &mut Daemon, fleet: &Fleet, during: impl FnOnce(&mut Daemon)) -> UsageWindow {
    exporter.forget_peak();
    let cpu_before = exporter.usage().cpu_seconds;
    let before = fleet.heard_by_all();
    let begun = Instant::now();

    during(exporter);

    let usage = exporter.usage();
    let seconds = begun.elapsed().as_secs_f64();
    let after = fleet.heard_by_all();

    UsageWindow {
        polls: (after.infos - before.infos) as f64 / fleet.shape().nodes() as f64,
        seconds,
        cpu: usage.cpu_seconds - cpu_before,
        usage,
        tables: (after.tables - before.tables) as f64,
        bytes: (after.bytes - before.bytes) as f64,
    }
}

struct Scrape {
    /// Response time in seconds.
    took: f64,
    /// Duration of the last poll of every cluster, in seconds.
    poll_durations: Vec<f64>,
    series: usize,
    compressed_bytes: usize,
}

fn scrape(exporter: &mut Daemon) -> Scrape {
    let begun = Instant::now();
    let page = exporter.metrics(Form::Prometheus);
    let took = begun.elapsed().as_secs_f64();

    let text = page.text();
    let poll_durations = text.lines().filter_map(|line| {
        let value = line.strip_prefix("rediscluster_poll_duration_seconds{")?.rsplit_once(' ')?.1;
        value.parse().ok()
    });

    Scrape {
        took,
        poll_durations: poll_durations.collect(),
        series: series(&text),
        compressed_bytes: page.body.len(),
    }
}

//! The exporter's metrics about itself: names, help texts, labels and values.

use std::fmt::Result;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;

use prometheus_client::collector::Collector;
use prometheus_client::encoding::DescriptorEncoder;
use prometheus_client::metrics::MetricType;
use tokio::runtime::Handle;

use super::{ClusterCounters, ExporterMetrics, LastReload, lock};
use rce_cluster::model::errors::QueryError;
use rce_cluster::model::time::WallClock;
use rce_output::metrics::{FamilyName, SampleValue, SeriesSet, encode_sample};

/// A copy of all values at the time of a scrape.
#[derive(Debug)]
pub(super) struct Families {
    all: Vec<Family>,
    /// The set of series that is encoded.
    set: SeriesSet,
}

#[derive(Debug)]
struct Family {
    name: String,
    help: String,
    samples: Vec<Sample>,
}

/// Labels and value.
type Sample = (Vec<(&'static str, String)>, SampleValue);

/// Name, help text and value of a counter that each cluster has.
type ClusterCounter = (&'static str, &'static str, fn(&ClusterCounters) -> u64);

const CLUSTER_COUNTERS: [ClusterCounter; 6] = [
    ("polls", "Finished polls of the cluster", |counters| counters.polls.get()),
    (
        "polls_overrun",
        "Polls that took longer than the poll interval, so that the next one was skipped",
        |counters| counters.overruns.get(),
    ),
    (
        "polls_panicked",
        "Polls that panicked because of a bug in the exporter; the poll loop was restarted",
        |counters| counters.panics.get(),
    ),
    (
        "connects",
        "Connections opened to nodes of the cluster, without those of probes and of PINGs for a late reply",
        |counters| counters.connects.get(),
    ),
    ("state_saves", "Saves of the cluster's state file that succeeded; 0 without storage", |counters| {
        counters.saves.get()
    }),
    (
        "state_saves_failed",
        "Saves of the cluster's state file that failed or timed out; the log has the reason",
        |counters| counters.failed_saves.get(),
    ),
];

/// Copies the current values of all metrics. If `cluster` is given, the series of other clusters are left out.
pub(super) fn collect(
    metrics: &ExporterMetrics,
    set: SeriesSet,
    cluster: Option<&str>,
    wall: WallClock,
) -> Families {
    let mut families = Families { all: Vec::new(), set };
    families.add_clusters(metrics, cluster);
    families.add_reload("config", "configuration", &metrics.reload, wall);
    families.add(
        "rediscluster_exporter_config_restart_required",
        "1 if the last reload changed settings that need a restart, else 0; the log names these settings",
        Some(metrics.restart_required.load(Relaxed)),
    );
    if let Some(reload) = metrics.web_reload.get() {
        families.add_reload("web_config", "web configuration", reload, wall);
    }

    let samples = families
        .start("rediscluster_exporter_http_requests_total", "HTTP requests, by route and status code");
    for ((handler, code), count) in &*lock(&metrics.requests) {
        samples.push((vec![("handler", handler.clone()), ("code", code.to_string())], (*count).into()));
    }

    let connections = Arc::strong_count(&metrics.connections) - 1;
    families.add("rediscluster_exporter_http_connections", "Open HTTP connections", Some(connections));
    families.add(
        "rediscluster_exporter_log_lines_dropped_total",
        "Lines of the log that were lost, because standard error was not read or could not be written",
        Some(metrics.dropped_log_lines.get()),
    );
    families.add(
        "rediscluster_exporter_tasks",
        "Tasks of the async runtime: one per HTTP connection, two per cluster, and a few more",
        Handle::try_current().ok().map(|runtime| runtime.metrics().num_alive_tasks()),
    );
    families.add_process(metrics, wall);
    families
}

impl Families {
    /// Adds a metric, and returns the list for its samples.
    fn start(&mut self, name: &str, help: &str) -> &mut Vec<Sample> {
        let index = self.all.len();
        self.all.push(Family { name: name.to_owned(), help: help.to_owned(), samples: Vec::new() });
        &mut self.all[index].samples
    }

    /// Adds a metric without labels, or nothing if there is no value.
    fn add(&mut self, name: &str, help: &str, value: Option<impl Into<SampleValue>>) {
        if let Some(value) = value {
            self.start(name, help).push((Vec::new(), value.into()));
        }
    }

    fn add_clusters(&mut self, metrics: &ExporterMetrics, only: Option<&str>) {
        let all = lock(&metrics.clusters);
        let clusters = all.iter().filter(|(name, _)| only.is_none_or(|only| only == &***name));
        for (name, help, read) in CLUSTER_COUNTERS {
            let samples = self.start(&format!("rediscluster_exporter_{name}_total"), help);
            for (cluster, counters) in clusters.clone() {
                samples.push((vec![("redis_cluster", cluster.to_string())], read(counters).into()));
            }
        }

        let samples =
            self.start("rediscluster_exporter_ask_errors_total", "Failed queries of nodes, by kind of error");
        for (cluster, counters) in clusters {
            for (kind, count) in QueryError::KINDS.into_iter().zip(&counters.errors) {
                let labels = vec![("redis_cluster", cluster.to_string()), ("error", kind.to_owned())];
                samples.push((labels, count.get().into()));
            }
        }
    }

    fn add_reload(&mut self, name: &str, file: &str, reload: &LastReload, wall: WallClock) {
        let reload = *lock(&reload.0);
        self.add(
            &format!("rediscluster_exporter_{name}_last_reload_successful"),
            &format!("Whether the last reload of the {file} succeeded: 1, or 0 while an older one is in use"),
            Some(reload.successful),
        );
        self.add(
            &format!("rediscluster_exporter_{name}_last_reload_success_timestamp_seconds"),
            &format!("Time of the last successful reload of the {file}, since the Unix epoch"),
            Some(wall.to_wall_time(reload.succeeded_at).as_seconds()),
        );
    }

    /// The process metrics that all Prometheus client libraries have, with the same names and meanings.
    fn add_process(&mut self, metrics: &ExporterMetrics, wall: WallClock) {
        let process = metrics.proc_files.read();
        let cpu = Some(process.cpu_seconds);
        self.add("process_cpu_seconds_total", "CPU time used by the exporter, user and system", cpu);

        let resident = process.resident_bytes;
        let total = process.virtual_bytes;
        self.add("process_resident_memory_bytes", "Resident memory size (/proc/self/statm)", resident);
        self.add("process_virtual_memory_bytes", "Virtual memory size (/proc/self/statm)", total);
        self.add("process_threads", "Threads (/proc/self/task)", process.threads);

        let open = process.open_fds;
        let max = process.max_fds;
        self.add("process_open_fds", "Open file descriptors (/proc/self/fd)", open);
        self.add("process_max_fds", "Maximum number of open file descriptors (RLIMIT_NOFILE, soft)", max);

        let started = metrics.started_at.map(|at| wall.to_wall_time(at).as_seconds());
        self.add("process_start_time_seconds", "Start time of the exporter, since the Unix epoch", started);
    }
}

impl Collector for Families {
    fn encode(&self, mut encoder: DescriptorEncoder) -> Result {
        if self.set.contains("rediscluster_exporter_build_info") {
            encode_build_info(&mut encoder)?;
        }
        for Family { name, help, samples } in self.all.iter().filter(|family| self.set.contains(&family.name))
        {
            let name = FamilyName::parse(name);
            let mut family = name.encode_descriptor(&mut encoder, help)?;
            for (labels, value) in samples {
                encode_sample(&mut family, name.kind, labels, *value)?;
            }
        }
        Ok(())
    }
}

fn encode_build_info(encoder: &mut DescriptorEncoder) -> Result {
    let help = "Version of the exporter, and the source revision if the build recorded it";
    let mut labels = vec![("version", env!("CARGO_PKG_VERSION"))];
    labels.extend(option_env!("REDIS_CLUSTER_EXPORTER_REVISION").map(|revision| ("revision", revision)));
    encoder
        .encode_descriptor("rediscluster_exporter_build", help, None, MetricType::Info)?
        .encode_info(&labels)
}

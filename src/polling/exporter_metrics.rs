//! Metrics about the exporter itself: `rediscluster_exporter_*` and `process_*`.
//!
//! The series of a cluster exist, at 0, as soon as the cluster is configured, and are removed together with it.

mod families;
pub mod process;

use std::collections::BTreeMap;
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};
use std::time::Instant;

use prometheus_client::collector::Collector;
use prometheus_client::metrics::counter::Counter;
use prometheus_client::registry::Registry;

use rce_cluster::model::errors::QueryError;
use rce_cluster::model::time::{MonotonicTime, WallClock};
use rce_output::metrics::{ExpositionFormat, SeriesSet};

/// The exporter's metrics about itself.
#[derive(Debug)]
pub struct ExporterMetrics {
    clusters: Mutex<BTreeMap<Arc<str>, Arc<ClusterCounters>>>,
    /// The last reload of the configuration.
    pub reload: LastReload,
    /// Whether the last reload changed settings that need a restart.
    pub restart_required: AtomicBool,
    web_reload: OnceLock<Arc<LastReload>>,
    requests: Mutex<BTreeMap<(String, u16), u64>>,
    /// Counts the open HTTP connections: each of them holds a clone.
    connections: Arc<()>,
    dropped_log_lines: Counter,
    started_at: Option<MonotonicTime>,
    proc_files: process::ProcFiles,
}

/// Result of the last reload of a configuration file. The first load, at startup, has always succeeded.
#[derive(Debug)]
pub struct LastReload(Mutex<ReloadResult>);

#[derive(Clone, Copy, Debug)]
struct ReloadResult {
    successful: bool,
    succeeded_at: MonotonicTime,
}

impl LastReload {
    /// Records the successful first load at `now`.
    pub fn new(now: MonotonicTime) -> Self {
        Self(Mutex::new(ReloadResult { successful: true, succeeded_at: now }))
    }

    /// Records a reload at `now`.
    pub fn record(&self, successful: bool, now: MonotonicTime) {
        let mut reload = lock(&self.0);
        reload.successful = successful;
        if successful {
            reload.succeeded_at = now;
        }
    }
}

/// Counters of one cluster, updated by its poll loop.
#[derive(Debug, Default)]
pub struct ClusterCounters {
    /// Finished polls.
    pub polls: Counter,
    /// Polls that took longer than the poll interval.
    pub overruns: Counter,
    /// Polls that panicked.
    pub panics: Counter,
    /// New connections to nodes.
    pub connects: Counter,
    /// Successful saves of the cluster's state file.
    pub saves: Counter,
    /// Failed saves of the cluster's state file.
    pub failed_saves: Counter,
    errors: [Counter; QueryError::KINDS.len()],
    last_table_query: Mutex<Option<Instant>>,
}

impl ClusterCounters {
    /// Records that the query of a node table has ended in a large cluster.
    pub fn record_table_query(&self, now: Instant) {
        *lock(&self.last_table_query) = Some(now);
    }

    /// When the last query of a node table ended in a large cluster. It shows that a long poll makes progress.
    pub fn last_table_query(&self) -> Option<Instant> {
        *lock(&self.last_table_query)
    }

    /// Counts a failed query, by kind of error.
    pub(crate) fn count_error(&self, error: &QueryError) {
        let kind = error.kind();
        for (count, _) in self.errors.iter().zip(QueryError::KINDS).filter(|(_, known)| *known == kind) {
            count.inc();
        }
    }
}

impl ExporterMetrics {
    /// Metrics with all counters of these clusters at 0. `now` is the time at which the configuration was loaded.
    pub fn new(clusters: impl IntoIterator<Item = Arc<str>>, now: MonotonicTime) -> Self {
        let metrics = Self {
            clusters: Mutex::default(),
            reload: LastReload::new(now),
            restart_required: AtomicBool::new(false),
            web_reload: OnceLock::new(),
            requests: Mutex::default(),
            connections: Arc::default(),
            dropped_log_lines: Counter::default(),
            started_at: process::process_age().map(|age| now.minus(age)),
            proc_files: process::ProcFiles::open(),
        };
        metrics.set_clusters(clusters);
        metrics
    }

    /// Exports this counter as the number of lines that the log has lost.
    #[must_use]
    pub fn with_dropped_log_lines(self, dropped_log_lines: Counter) -> Self {
        Self { dropped_log_lines, ..self }
    }

    /// Replaces the list of configured clusters. Clusters that stay keep their counters, those of others are removed.
    pub fn set_clusters(&self, clusters: impl IntoIterator<Item = Arc<str>>) {
        let mut known = lock(&self.clusters);
        let mut old = std::mem::take(&mut *known);
        for name in clusters {
            known.insert(Arc::clone(&name), old.remove(&name).unwrap_or_default());
        }
    }

    /// The counters of a cluster. They are created, at 0, if they do not exist.
    pub fn cluster_counters(&self, name: &Arc<str>) -> Arc<ClusterCounters> {
        Arc::clone(lock(&self.clusters).entry(Arc::clone(name)).or_default())
    }

    /// Adds the metrics about reloads of the web configuration file. Only the first call has an effect.
    pub fn set_web_config_reload(&self, reload: &Arc<LastReload>) {
        self.web_reload.get_or_init(|| Arc::clone(reload));
    }

    /// Counts a response of the route `handler` with the status `code`.
    pub fn count_request(&self, handler: &str, code: u16) {
        *lock(&self.requests).entry((handler.to_owned(), code)).or_default() += 1;
    }

    /// Counts an HTTP connection as open until the returned value is dropped.
    pub fn count_connection(&self) -> Arc<()> {
        Arc::clone(&self.connections)
    }

    /// The current values of a set of series. If `cluster` is given, those of other clusters are left out, so that scrape
    /// targets for different clusters have no series in common. `wall` converts timestamps. Reads `/proc/self`.
    pub fn collector(
        &self,
        set: SeriesSet,
        cluster: Option<&str>,
        wall: WallClock,
    ) -> impl Collector + use<> {
        families::collect(self, set, cluster, wall)
    }

    /// All series of [`Self::collector`] as OpenMetrics text.
    pub fn encode(&self, cluster: Option<&str>, wall: WallClock) -> String {
        let mut registry = Registry::default();
        registry.register_collector(Box::new(self.collector(SeriesSet::All, cluster, wall)));
        ExpositionFormat::OpenMetrics.encode_to_string(&registry)
    }
}

/// Locks a mutex, even if another thread panicked while it held it: the counters are still valid.
fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

#[cfg(test)]
#[allow(clippy::disallowed_methods, reason = "a test starts a task")]
mod tests {
    use super::*;

    fn two_clusters() -> Arc<ExporterMetrics> {
        Arc::new(ExporterMetrics::new(["a".into(), "b".into()], MonotonicTime::from_seconds(7.5)))
    }

    #[test]
    fn series_of_a_cluster_exist_before_the_first_event() {
        let text = two_clusters().encode(None, WallClock::default());

        for cluster in ["a", "b"] {
            for family in ["polls", "polls_overrun", "polls_panicked", "connects", "state_saves_failed"] {
                let line = format!("rediscluster_exporter_{family}_total{{redis_cluster=\"{cluster}\"}} 0\n");
                assert!(text.contains(&line), "{line}{text}");
            }

            for kind in QueryError::KINDS {
                let labels = format!("{{redis_cluster=\"{cluster}\",error=\"{kind}\"}} 0\n");
                assert!(
                    text.contains(&format!("rediscluster_exporter_ask_errors_total{labels}")),
                    "{labels}"
                );
            }
        }

        assert!(text.contains("rediscluster_exporter_config_last_reload_successful 1\n"));
        assert!(text.contains("rediscluster_exporter_config_last_reload_success_timestamp_seconds 7.5\n"));
        assert!(!text.contains("web_config"), "no web configuration file");
    }

    #[test]
    fn counts_events() {
        let metrics = two_clusters();
        let a = metrics.cluster_counters(&"a".into());

        a.polls.inc();
        a.polls.inc();
        a.overruns.inc();
        a.panics.inc();
        a.connects.inc();
        a.count_error(&QueryError::Tls("x".into()));
        metrics.count_request("/metrics", 200);
        metrics.reload.record(false, MonotonicTime::from_seconds(9.0));
        let open = metrics.count_connection();

        let text = metrics.encode(None, WallClock::default());
        for line in [
            "rediscluster_exporter_polls_total{redis_cluster=\"a\"} 2",
            "rediscluster_exporter_polls_total{redis_cluster=\"b\"} 0",
            "rediscluster_exporter_polls_overrun_total{redis_cluster=\"a\"} 1",
            "rediscluster_exporter_polls_panicked_total{redis_cluster=\"a\"} 1",
            "rediscluster_exporter_connects_total{redis_cluster=\"a\"} 1",
            "rediscluster_exporter_ask_errors_total{redis_cluster=\"a\",error=\"tls\"} 1",
            "rediscluster_exporter_ask_errors_total{redis_cluster=\"a\",error=\"auth\"} 0",
            "rediscluster_exporter_ask_errors_total{redis_cluster=\"b\",error=\"tls\"} 0",
            "rediscluster_exporter_http_requests_total{handler=\"/metrics\",code=\"200\"} 1",
            "rediscluster_exporter_http_connections 1",
            "rediscluster_exporter_config_last_reload_successful 0",
            "rediscluster_exporter_config_last_reload_success_timestamp_seconds 7.5",
        ] {
            assert!(text.lines().any(|have| have == line), "{line}\n{text}");
        }

        drop(open);
        assert!(
            metrics.encode(None, WallClock::default()).contains("rediscluster_exporter_http_connections 0\n")
        );
    }

    #[test]
    fn keeps_counters_of_clusters_that_stay_configured() {
        let metrics = two_clusters();
        metrics.cluster_counters(&"a".into()).polls.inc();

        metrics.set_clusters(["a".into(), "c".into()]);
        let text = metrics.encode(None, WallClock::default());

        assert!(text.contains("polls_total{redis_cluster=\"a\"} 1\n"));
        assert!(text.contains("polls_total{redis_cluster=\"c\"} 0\n"));
        assert!(!text.contains("redis_cluster=\"b\""));
    }

    #[tokio::test]
    async fn counts_tasks_of_the_runtime() {
        let metrics = two_clusters();
        assert!(metrics.encode(None, WallClock::default()).contains("rediscluster_exporter_tasks 0\n"));

        let task = tokio::spawn(std::future::pending::<()>());
        assert!(metrics.encode(None, WallClock::default()).contains("rediscluster_exporter_tasks 1\n"));

        task.abort();
        assert!(task.await.is_err());
        assert!(metrics.encode(None, WallClock::default()).contains("rediscluster_exporter_tasks 0\n"));
    }

    #[test]
    fn leaves_out_other_clusters_if_one_is_given() {
        let text = two_clusters().encode(Some("b"), WallClock::default());

        assert!(text.contains("polls_total{redis_cluster=\"b\"} 0\n"));
        assert!(!text.contains("redis_cluster=\"a\""));
        assert!(text.contains("rediscluster_exporter_build_info{version="));
    }
}

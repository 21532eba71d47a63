//! The HTTP server: metrics, status pages, JSON API and health checks. It serves the results of the last polls and never
//! queries a node, nor waits for one.
//!
//! | path | returns |
//! |---|---|
//! | `/`, `/clusters/NAME` | status pages: of all clusters, or of `?owner=…&environment=…`; of one, with findings, load, slots, nodes and changes |
//! | `/clusters/NAME/events` | the page with all changes, and all findings that began or ended |
//! | `/clusters/NAME/incidents/ID` | the page of one incident; with `.md` after the id, its Markdown |
//! | `/metrics` | the metrics of all clusters, or of `?cluster=NAME` (400 if there is none of that name); `?series=` selects a set |
//! | `/-/healthy` | 200 while the poll loops run, 503 if one has had no poll for 3 intervals; names those that panicked |
//! | `/-/ready` | 200 after the first poll of every cluster, 503 with the names of the missing ones until then |
//! | `/-/reload` | `POST`: reads the configuration again; 403 unless that is enabled |
//! | `/runbooks`, `/runbooks/CHECK` | all runbooks; the one of a check, as a page for browsers, otherwise as Markdown |
//! | `/assets/page.css`, `/assets/page.js`, `/favicon.ico` | style, script and icon of the pages |
//! | `/api/v1/clusters`, `/api/v1/clusters/NAME` | verdict, signals and findings as JSON; of one cluster also the shards and the topology |
//! | `/api/v1/clusters/NAME/events` | its events, newest first |
//! | `/api/v1/clusters/NAME/incidents` | its incidents, newest first |
//! | `/api/v1/clusters/NAME/load` | the load of its shards, now and in the last half hour |
//! | `/api/v1/clusters/NAME/ok-to-stop` | whether the nodes `?node=…` may be stopped: 200 yes, 409 no, 503 cannot tell |
//! | `/api/v1/check` | the report that `check --exporter` prints, and its verdict |
//! | `/api/v1/sd` | Prometheus `http_sd`: one target per cluster |
//!
//! Methods other than `GET` and `HEAD` get 405, other paths 404. The path of a page with a slash at its end is redirected.
//! No request can make the exporter connect to an address.
#![allow(
    clippy::disallowed_methods,
    reason = "the server judges the age of results and connections by the clock, and runs a task per connection"
)]

mod access_control;
mod basic_auth;
pub mod body;
mod check_report;
mod connections;
mod content_negotiation;
pub mod gzip;
pub mod health;
mod listen;
pub mod metrics_endpoint;
mod pages;
mod rate_limit;
mod routes;
mod server;
mod shared_body;
mod unchanged_metrics;
mod unread_responses;

use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use arc_swap::ArcSwap;
use tokio::sync::{mpsc, oneshot, watch};

pub use access_control::AccessControl;
pub use connections::ConnectionLimits;
pub use listen::{ListenError, listen};
use metrics_endpoint::MetricsCache;
use rce_analysis::poll_result::PollResult;
use rce_cluster::model::cluster_labels::ClusterLabels;
use rce_polling::exporter_metrics::{ClusterCounters, ExporterMetrics};
pub use server::serve;
use shared_body::SharedBody;

/// A cluster that the server shows, with the newest result of its poll loop.
#[derive(Clone, Debug)]
pub struct ServedCluster {
    name: Arc<str>,
    labels: ClusterLabels,
    interval: Duration,
    results: watch::Receiver<Option<Arc<PollResult>>>,
    started: Instant,
    last_poll_end: Arc<Mutex<Option<Instant>>>,
    counters: Arc<ClusterCounters>,
    metrics: Arc<MetricsCache>,
    page: SharedBody,
    json: SharedBody,
}

impl ServedCluster {
    /// The cluster `name`, polled every `interval` from now on. `results` receives the result of each poll.
    pub fn new(
        name: Arc<str>,
        interval: Duration,
        results: watch::Receiver<Option<Arc<PollResult>>>,
    ) -> Self {
        let (labels, last_poll_end, counters, metrics, page, json) = Default::default();
        Self {
            name,
            labels,
            interval,
            results,
            started: Instant::now(),
            last_poll_end,
            counters,
            metrics,
            page,
            json,
        }
    }

    pub(crate) fn with_labels(self, labels: ClusterLabels) -> Self {
        Self { labels, ..self }
    }

    /// Adds the counters of the poll loop, which show the progress of a long poll.
    #[must_use]
    pub fn with_counters(self, counters: Arc<ClusterCounters>) -> Self {
        Self { counters, ..self }
    }

    /// Records that a poll has ended, with a result or a panic. `next` is when the loop continues: now, or after a delay if it panicked.
    pub fn poll_ended(&self, next: Instant) {
        *self.last_poll_end.lock().unwrap_or_else(PoisonError::into_inner) = Some(next);
    }

    /// When the poll loop continued after its last poll, or when it will continue.
    fn last_poll_end(&self) -> Option<Instant> {
        *self.last_poll_end.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// The configured name.
    pub fn name(&self) -> &Arc<str> {
        &self.name
    }

    /// The newest result; `None` before the first one.
    pub fn result(&self) -> Option<Arc<PollResult>> {
        self.results.borrow().clone()
    }
}

/// All served clusters, in the order of the configuration. A reload stores a new list.
pub type Clusters = Arc<ArcSwap<Vec<ServedCluster>>>;

/// Keys of the changed settings that a reload cannot apply.
pub type NeedRestart = Vec<&'static str>;

/// A request to reload the configuration, in the form of the channel that receives its result. `Err` holds the errors in the configuration.
pub type ReloadRequest = oneshot::Sender<Result<NeedRestart, String>>;

/// The state that all routes share.
pub struct AppState {
    clusters: Clusters,
    exporter: Arc<ExporterMetrics>,
    reload: Option<mpsc::Sender<ReloadRequest>>,
    metrics: MetricsCache,
    json: SharedBody,
    access_control: Option<AccessControl>,
}

impl AppState {
    /// Serves `clusters` and the metrics of `exporter` to everyone, over plain HTTP. `reload` enables `POST /-/reload`.
    pub fn new(
        clusters: Clusters,
        exporter: Arc<ExporterMetrics>,
        reload: Option<mpsc::Sender<ReloadRequest>>,
    ) -> Self {
        Self {
            clusters,
            exporter,
            reload,
            metrics: MetricsCache::default(),
            json: SharedBody::default(),
            access_control: None,
        }
    }

    /// Sets the access control, if there is any.
    #[must_use]
    pub fn with_access_control(self, access_control: Option<AccessControl>) -> Self {
        if let Some(access_control) = &access_control {
            self.exporter.set_web_config_reload(&access_control.last_reload);
        }
        Self { access_control, ..self }
    }
}

//! `/metrics`: the metrics of all clusters, or of the one in `?cluster=NAME`; all their series, or the set in `?series=`.
//!
//! A response is made when a client asks for it, and served to all others for a second. So many clients cost no more than
//! one, and those that read slowly share one text instead of taking 1.5 MB each with 100 nodes.

use std::sync::Arc;
use std::time::{Duration, Instant};

use axum::extract::{Query, State};
use axum::http::{HeaderMap, StatusCode};
use axum::response::{IntoResponse, Response};
use prometheus_client::registry::Registry;
use tokio::sync::Mutex;

use super::body::{Body, BodyError};
use super::content_negotiation::{accepts_gzip, metrics_format};
use super::{AppState, ServedCluster};
use crate::exporter_metrics::ExporterMetrics;
use crate::metrics::{ClusterCollector, ExpositionFormat, SeriesSet, SeriesSetCollector};
use crate::model::time::{MonotonicTime, Now, WallClock};
use crate::poll_result::PollResult;

/// How long a response is served again. The exporter's own counters change without a new poll.
const MAX_AGE: Duration = Duration::from_secs(1);

/// What a response is made of.
#[derive(Clone, Debug)]
pub struct MetricsSource {
    /// The newest results, in the order of the configuration.
    pub results: Vec<Arc<PollResult>>,
    /// The exporter's own metrics, which follow those of the clusters.
    pub exporter: Arc<ExporterMetrics>,
    /// The cluster in `?cluster=`.
    pub cluster: Option<Arc<str>>,
    /// The exporter's clocks.
    pub now: Now,
}

/// The newest responses about all clusters, or about one: a body for each set of series and each format, plain and compressed.
#[derive(Debug, Default)]
pub struct MetricsCache([[[Mutex<CachedBody>; 2]; 2]; 3]);

#[derive(Debug, Default)]
struct CachedBody {
    made: Option<Instant>,
    contents: Contents,
    body: Body,
}

/// Which polls a body shows, and by which wall clock.
type Contents = (WallClock, Vec<MonotonicTime>);

impl MetricsSource {
    fn contents(&self) -> Contents {
        (self.now.wall_clock, self.results.iter().map(|result| result.view.polled_at).collect())
    }

    fn registry(&self, set: SeriesSet) -> Registry {
        let mut registry = Registry::default();
        let (results, now) = (self.results.clone(), self.now);
        registry.register_collector(Box::new(SeriesSetCollector(ClusterCollector { results, now }, set)));
        let own = self.exporter.collector_of_set(set, self.cluster.as_deref(), now.wall_clock);
        registry.register_collector(Box::new(own));
        registry
    }
}

impl MetricsCache {
    /// Returns the cached body if it is younger than a second and of the same polls, otherwise a new one. Other clients that
    /// ask for the same meanwhile wait, and share it.
    ///
    /// # Errors
    /// The body could not be made.
    pub async fn body(
        &self,
        source: MetricsSource,
        format: ExpositionFormat,
        gzip: bool,
        now: Instant,
    ) -> Result<Body, BodyError> {
        self.body_of_set(SeriesSet::All, source, format, gzip, now).await
    }

    async fn body_of_set(
        &self,
        set: SeriesSet,
        source: MetricsSource,
        format: ExpositionFormat,
        gzip: bool,
        now: Instant,
    ) -> Result<Body, BodyError> {
        let mut cached = self.0[set as usize][format as usize][usize::from(gzip)].lock().await;
        let contents = source.contents();
        let is_young = cached.made.is_some_and(|made| now.saturating_duration_since(made) < MAX_AGE);
        if !is_young || cached.contents != contents {
            let nodes = source.results.iter().map(|result| result.view.members.len()).sum();
            // The old body is dropped first, so that the new one can take its memory.
            let old_bytes = std::mem::take(&mut *cached).body.bytes.len();
            let body = Body::new(nodes, gzip, old_bytes, move |mut out| {
                format.encode(&mut out, &source.registry(set))
            })
            .await?;
            *cached = CachedBody { made: Some(now), contents, body };
        }
        Ok(cached.body.clone())
    }
}

pub(super) async fn metrics(
    State(app): State<Arc<AppState>>,
    Query(query): Query<Vec<(String, String)>>,
    headers: HeaderMap,
) -> Response {
    let set = match parse_series_set(&query) {
        Ok(set) => set,
        Err(message) => return bad_request(message),
    };
    let clusters = app.clusters.load_full();
    let mut names = query.iter().filter(|(key, _)| key == "cluster").map(|(_, value)| value);
    let cluster = match (names.next(), names.next()) {
        (None, _) => None,
        (Some(name), None) => match clusters.iter().find(|cluster| *cluster.name == **name) {
            Some(cluster) => Some(cluster),
            None => return bad_request(format!("no cluster {name:?} is configured\n")),
        },
        _ => return bad_request("?cluster= may be given once\n".into()),
    };
    let results = match cluster {
        Some(cluster) => cluster.result().into_iter().collect(),
        None => clusters.iter().filter_map(ServedCluster::result).collect(),
    };
    let source = MetricsSource {
        results,
        exporter: Arc::clone(&app.exporter),
        cluster: cluster.map(|cluster| Arc::clone(&cluster.name)),
        now: crate::system_clock::read_clocks(),
    };
    let cache = cluster.map_or(&app.metrics, |cluster| &*cluster.metrics);
    let format = metrics_format(&headers);
    let body = cache.body_of_set(set, source, format, accepts_gzip(&headers), Instant::now()).await;
    body.map(|body| body.into_response(format.content_type())).into_response()
}

fn parse_series_set(query: &[(String, String)]) -> Result<SeriesSet, String> {
    let mut values = query.iter().filter(|(key, _)| key == "series").map(|(_, value)| value.as_str());
    match (values.next(), values.next()) {
        (None, _) => Ok(SeriesSet::All),
        (Some("rules"), None) => Ok(SeriesSet::Rules),
        (Some("other"), None) => Ok(SeriesSet::Other),
        (Some(value), None) => {
            Err(format!("?series= is {value:?}, wanted rules or other; leave it out for all series\n"))
        }
        _ => Err("?series= may be given once; leave it out for all series\n".into()),
    }
}

fn bad_request(text: String) -> Response {
    (StatusCode::BAD_REQUEST, text).into_response()
}

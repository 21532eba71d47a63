//! `/metrics`: the metrics of all clusters, or of the one in `?cluster=NAME`; all their series, or the set in `?series=`.
//!
//! A response is made when a client asks for it, and served to all other clients for a second. Many clients therefore cost no more than
//! one. Clients that read slowly share one text, instead of taking 1.5 MB each with 100 nodes.

use std::io;
use std::sync::Arc;
use std::time::{Duration, Instant};

use axum::extract::{Query, State};
use axum::http::{HeaderMap, StatusCode};
use axum::response::{IntoResponse, Response};
use prometheus_client::registry::Registry;
use tokio::sync::Mutex;

use super::body::{Body, BodyError, make_body};
use super::content_negotiation::{accepts_gzip, metrics_format};
use super::gzip::GzipWriter;
use super::unchanged_metrics::UnchangedMetrics;
use super::{AppState, ServedCluster};
use rce_analysis::poll_result::PollResult;
use rce_cluster::model::time::{MonotonicTime, Now, WallClock};
use rce_output::metrics::{ExpositionFormat, Scrape, SeriesSet};
use rce_polling::exporter_metrics::ExporterMetrics;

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

/// Caches the newest `/metrics` bodies of all clusters, or of one: a body for each set of series and each format, plain and compressed.
#[derive(Debug, Default)]
pub struct MetricsCache([[[Mutex<CachedBody>; 2]; 2]; 3]);

#[derive(Debug, Default)]
struct CachedBody {
    made: Option<Instant>,
    contents: Contents,
    body: Body,
    /// The compressed text of the metrics that have not changed. It stays empty for a body that is not compressed, where the text
    /// would take ten times the memory.
    unchanged: UnchangedMetrics,
}

/// Identifies the contents of a cached body: the wall clock, and the time of each cluster's poll. A body is made again if they change.
type Contents = (WallClock, Vec<MonotonicTime>);

impl MetricsSource {
    fn contents(&self) -> Contents {
        (self.now.wall_clock, self.results.iter().map(|result| result.view.polled_at).collect())
    }

    /// The registry with the exporter's own metrics.
    fn own_registry(&self, set: SeriesSet) -> Registry {
        let mut registry = Registry::default();
        let own = self.exporter.collector(set, self.cluster.as_deref(), self.now.wall_clock);
        registry.register_collector(Box::new(own));
        registry
    }

    /// Writes the body without compression. `old_bytes` is the size of the same body last time, or 0. The buffer begins with that
    /// size, because one that grows step by step leaves holes in the heap.
    fn write_text(&self, set: SeriesSet, format: ExpositionFormat, old_bytes: usize) -> io::Result<Body> {
        let mut text = String::with_capacity(old_bytes.next_power_of_two());
        let own = self.own_registry(set);
        Scrape::new(&self.results, self.now, set)
            .encode_all_rows(format, &mut text)
            .map_err(io::Error::other)?;
        format.encode(&mut text, &own).map_err(io::Error::other)?;
        Ok(Body::from_text(text))
    }

    /// Writes the compressed body, and reuses the parts in `unchanged`. `old_bytes` is the size of the same body last time, or 0.
    fn write_gzip(
        &self,
        set: SeriesSet,
        format: ExpositionFormat,
        old_bytes: usize,
        unchanged: &mut UnchangedMetrics,
    ) -> io::Result<Body> {
        let mut writer = GzipWriter::with_capacity(old_bytes + old_bytes / 8);
        let own = self.own_registry(set);
        unchanged.write(&Scrape::new(&self.results, self.now, set), format, &mut writer)?;
        format.encode(&mut writer, &own).map_err(io::Error::other)?;
        Body::from_gzip(writer)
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
            let CachedBody { body: old_body, mut unchanged, .. } = std::mem::take(&mut *cached);
            let old_bytes = old_body.bytes.len();
            // The old body is dropped first, so that the new body can take its memory.
            drop(old_body);

            let make = move || {
                let body = if gzip {
                    source.write_gzip(set, format, old_bytes, &mut unchanged)?
                } else {
                    source.write_text(set, format, old_bytes)?
                };
                Ok(CachedBody { made: Some(now), contents, body, unchanged })
            };
            *cached = make_body(nodes, make).await?;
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
        now: rce_polling::system_clock::read_clocks(),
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

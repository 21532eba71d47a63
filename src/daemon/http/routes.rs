//! All routes, and the handlers of health checks, reload and service discovery.

use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::time::{Duration, Instant};

use axum::Router;
use axum::extract::{Extension, MatchedPath, Request, State};
use axum::http::uri::Authority;
use axum::http::{HeaderMap, HeaderValue, StatusCode, Uri, header};
use axum::middleware::{Next, from_fn_with_state};
use axum::response::{IntoResponse, Response};
use axum::routing::{get, post};
use serde_json::{Value, json};
use tokio::sync::{mpsc, oneshot};
use tokio::time::timeout;

use super::access_control::Admission;
use super::check_report::check_report;
use super::health::{HEALTHY, READY};
use super::metrics_endpoint::metrics;
use super::{AppState, health, pages};
use rce_cluster::model::cluster_labels::ClusterLabels;
use rce_output::status;

/// How long `POST /-/reload` waits for the result.
const RELOAD_TIMEOUT: Duration = Duration::from_secs(30);

/// Both ends of a request's connection, in the extensions of the request.
#[derive(Clone, Copy, Debug)]
pub(super) struct Addresses {
    pub(super) client: IpAddr,
    /// The address that the client connected to; `None` if the system does not report it.
    pub(super) server: Option<SocketAddr>,
}

pub(super) fn router(app: Arc<AppState>) -> Router {
    Router::new()
        .route("/", get(pages::fleet))
        .route("/clusters/{name}", get(pages::cluster))
        .route("/clusters/{name}/events", get(pages::events))
        .route("/clusters/{name}/incidents/{id}", get(pages::incident))
        .route("/runbooks", get(pages::runbooks))
        .route("/runbooks/{check}", get(pages::runbook))
        .route("/assets/page.css", pages::asset("text/css; charset=utf-8", status::STYLESHEET))
        .route("/assets/page.js", pages::asset("text/javascript; charset=utf-8", status::SCRIPT))
        .route("/favicon.ico", pages::asset("image/svg+xml", status::FAVICON))
        .route("/metrics", get(metrics))
        .route(HEALTHY, get(healthy))
        .route(READY, get(ready))
        .route("/-/reload", post(reload))
        .route("/api/v1/clusters", get(pages::clusters_json))
        .route("/api/v1/clusters/{name}", get(pages::cluster_json))
        .route("/api/v1/clusters/{name}/events", get(pages::events_json))
        .route("/api/v1/clusters/{name}/incidents", get(pages::incidents_json))
        .route("/api/v1/clusters/{name}/load", get(pages::load_json))
        .route("/api/v1/clusters/{name}/ok-to-stop", get(pages::ok_to_stop))
        .route("/api/v1/check", get(check_report))
        .route("/api/v1/sd", get(service_discovery))
        .fallback(pages::unknown_path)
        .method_not_allowed_fallback(async || (StatusCode::METHOD_NOT_ALLOWED, "405: not with this method\n"))
        .layer(from_fn_with_state(Arc::clone(&app), middleware))
        .with_state(app)
}

/// Checks whether a request is allowed, counts it, and adds the headers that all responses have.
async fn middleware(
    State(app): State<Arc<AppState>>,
    Extension(addresses): Extension<Addresses>,
    request: Request,
    next: Next,
) -> Response {
    let route = request.extensions().get::<MatchedPath>().cloned();
    let admission = match &app.access_control {
        Some(access) => access.check(addresses.client, request.uri().path(), request.headers()).await,
        None => Admission::Full,
    };
    let mut response = match admission {
        Admission::Full => next.run(request).await,
        Admission::StatusOnly => {
            let status = next.run(request).await.status();
            (status, format!("{status}\n")).into_response()
        }
        Admission::Refused(response) => response,
    };

    // The label has the route and not the path, because clients must not be able to create series.
    let handler = route.as_ref().map_or("other", MatchedPath::as_str);
    app.exporter.count_request(handler, response.status().as_u16());

    let headers = response.headers_mut();
    headers.insert(header::X_CONTENT_TYPE_OPTIONS, HeaderValue::from_static("nosniff"));
    headers.insert(header::CACHE_CONTROL, HeaderValue::from_static("no-store"));
    if let Some(access) = &app.access_control {
        access.add_headers(headers);
    }
    response
}

async fn healthy(State(app): State<Arc<AppState>>) -> (StatusCode, String) {
    let clusters = app.clusters.load();
    let now = Instant::now();
    let stalled = health::stalled_loops(&clusters, now);
    let mut text = String::new();
    for (cluster, since) in &stalled {
        text += &format!("the poll loop of {cluster:?} has stood still for {:.1} s\n", since.as_secs_f64());
    }
    if !stalled.is_empty() {
        return (StatusCode::SERVICE_UNAVAILABLE, text);
    }

    for (cluster, pause) in health::restarting_loops(&clusters, now) {
        let pause = format!("{:.1} s", pause.as_secs_f64());
        text +=
            &format!("the poll loop of {cluster:?} panicked and is started again in {pause}: see the log\n");
    }
    (StatusCode::OK, format!("healthy\n{text}"))
}

async fn ready(State(app): State<Arc<AppState>>) -> (StatusCode, String) {
    let missing = health::never_polled(&app.clusters.load());
    if missing.is_empty() {
        return (StatusCode::OK, "ready\n".into());
    }
    let lines = missing.iter().map(|cluster| format!("the first poll of {cluster:?} has not ended\n"));
    (StatusCode::SERVICE_UNAVAILABLE, lines.collect())
}

async fn reload(State(app): State<Arc<AppState>>) -> (StatusCode, String) {
    let Some(reload) = &app.reload else {
        return (StatusCode::FORBIDDEN, "reloading over HTTP needs --web.enable-lifecycle\n".into());
    };

    let (sender, result) = oneshot::channel();
    // If the exporter is stopping, the sender is dropped, and so there is no result.
    if let Err(mpsc::error::TrySendError::Full(_)) = reload.try_send(sender) {
        return (StatusCode::SERVICE_UNAVAILABLE, "a reload is under way\n".into());
    }

    match timeout(RELOAD_TIMEOUT, result).await {
        Ok(Ok(Ok(settings))) if settings.is_empty() => (StatusCode::OK, "reloaded\n".into()),
        Ok(Ok(Ok(settings))) => {
            let settings = settings.join(", ");
            (StatusCode::OK, format!("reloaded; these settings need a restart: {settings}\n"))
        }
        Ok(Ok(Err(error))) => (StatusCode::INTERNAL_SERVER_ERROR, format!("not reloaded: {error}\n")),
        Ok(Err(_)) => (StatusCode::SERVICE_UNAVAILABLE, "the exporter is stopping\n".into()),
        Err(_) => (StatusCode::GATEWAY_TIMEOUT, "the reload has not ended yet\n".into()),
    }
}

async fn service_discovery(
    State(app): State<Arc<AppState>>,
    Extension(addresses): Extension<Addresses>,
    uri: Uri,
    headers: HeaderMap,
) -> Result<Response, (StatusCode, &'static str)> {
    // HTTP/2 has the host in the URI.
    let host = uri.authority().map(|authority| authority.as_str().to_owned());
    let host = host.or_else(|| Some(headers.get(header::HOST)?.to_str().ok()?.to_owned()));
    let host = match host.filter(|host| !host.is_empty()) {
        // A target is host:port, without `user@`.
        Some(host) if host.parse::<Authority>().is_ok() && !host.contains('@') => host,
        Some(_) => return Err((StatusCode::BAD_REQUEST, "the Host header is not host:port\n")),
        None => addresses.server.ok_or((StatusCode::BAD_REQUEST, "Host is missing\n"))?.to_string(),
    };

    let mut targets = Vec::new();
    for cluster in app.clusters.load().iter() {
        let mut labels = json!({ "__param_cluster": &*cluster.name, "redis_cluster": &*cluster.name });
        // The prefix `__meta_` keeps Prometheus from adding these labels to every series.
        for (name, value) in cluster.labels.pair_with(ClusterLabels::NAMES) {
            labels[format!("__meta_{name}")] = value.into();
        }
        targets.push(json!({ "targets": [host], "labels": labels }));
    }
    Ok(([(header::CONTENT_TYPE, "application/json")], Value::from(targets).to_string()).into_response())
}

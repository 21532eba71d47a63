//! Status pages, runbooks and the JSON API, made from the newest results when a client asks for them.

use std::sync::Arc;

use axum::extract::{FromRequestParts, Path, Query, State};
use axum::http::request::Parts;
use axum::http::{HeaderMap, HeaderValue, StatusCode, Uri, header};
use axum::response::{IntoResponse, Redirect, Response};
use axum::routing::{MethodRouter, get};
use serde::Deserialize;
use serde_json::Value as Json;

use super::body::{Body, make_body};
use super::content_negotiation::{accepts_gzip, prefers_html, prefers_text};
use super::shared_body::{SharedBody, Wanted};
use super::{AppState, ServedCluster};
use rce_analysis::maintenance::ok_to_stop::{self, Answer};
use rce_analysis::poll_result::PollResult;
use rce_cluster::model::cluster_labels::ClusterLabels;
use rce_cluster::model::time::Now;
use rce_diagnosis::advice::write_procedures;
use rce_diagnosis::checks::CHECKS;
use rce_operations::node_selection::NodeNames;
use rce_output::status::{self, ClusterFilter, ClusterStatus, stop_answer};
use rce_polling::system_clock;

/// Content-Security-Policy of the pages: nothing from other sites, no inline script or style, no frame around them.
const POLICY: &str = "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; \
                      img-src 'self' data:; base-uri 'none'; form-action 'none'; frame-ancestors 'none'";

const HTML: &str = "text/html; charset=utf-8";
const JSON: &str = "application/json";
const MARKDOWN: &str = "text/markdown; charset=utf-8";

/// The newest result of a cluster at the time of a request.
pub(super) struct LatestResult {
    name: Arc<str>,
    labels: ClusterLabels,
    result: Option<Arc<PollResult>>,
    now: Now,
    page: SharedBody,
    json: SharedBody,
}

impl LatestResult {
    fn new(cluster: &ServedCluster) -> Self {
        Self {
            name: Arc::clone(cluster.name()),
            labels: cluster.labels.clone(),
            result: cluster.result(),
            now: system_clock::read_clocks(),
            page: cluster.page.clone(),
            json: cluster.json.clone(),
        }
    }

    pub(super) fn nodes(&self) -> usize {
        self.result.as_ref().map_or(0, |result| result.view.members.len())
    }

    pub(super) fn polled(&self) -> ClusterStatus<'_> {
        ClusterStatus {
            name: &self.name,
            labels: &self.labels,
            result: self.result.as_deref(),
            now: self.now,
        }
    }
}

pub(super) fn all_results(app: &AppState) -> Vec<LatestResult> {
    app.clusters.load().iter().map(LatestResult::new).collect()
}

#[derive(Deserialize)]
struct ClusterPath {
    name: String,
}

/// Extracts the newest result of the cluster that the path names.
impl FromRequestParts<Arc<AppState>> for LatestResult {
    type Rejection = Response;

    async fn from_request_parts(parts: &mut Parts, app: &Arc<AppState>) -> Result<Self, Response> {
        let Path(ClusterPath { name }) =
            Path::from_request_parts(parts, app).await.map_err(IntoResponse::into_response)?;
        let found = app.clusters.load().iter().find(|cluster| *cluster.name == name).map(Self::new);
        found.ok_or_else(|| not_found(app, &parts.uri, &parts.headers, "there is no cluster of this name"))
    }
}

/// The response 404, with a sentence about the `problem`. A browser gets a page with links, and other clients get one line.
fn not_found(app: &AppState, uri: &Uri, headers: &HeaderMap, problem: &str) -> Response {
    if !prefers_html(headers) {
        return (StatusCode::NOT_FOUND, format!("404: {problem}\n")).into_response();
    }

    let clusters = app.clusters.load();
    let names = Vec::from_iter(clusters.iter().map(|cluster| &*cluster.name));
    let page =
        Body::from_text(status::render_not_found_page(uri.path(), problem, &names)).into_response(HTML);
    (StatusCode::NOT_FOUND, protect_page(page)).into_response()
}

/// Responds to a path that no route has.
pub(super) async fn unknown_path(State(app): State<Arc<AppState>>, uri: Uri, headers: HeaderMap) -> Response {
    match remove_final_slash(&uri) {
        Some(address) => Redirect::temporary(&address).into_response(),
        None => not_found(&app, &uri, &headers, "there is no such page"),
    }
}

/// Returns the address of a page without the slash at the end of its path; `None` for other paths. The address is relative, because a proxy
/// may have removed a prefix.
fn remove_final_slash(uri: &Uri) -> Option<String> {
    let path = uri.path();
    if !path.starts_with("/clusters/") && !path.starts_with("/runbooks/") {
        return None;
    }

    let (_, last_segment) = path.strip_suffix('/')?.rsplit_once('/')?;
    let query = uri.query().map(|query| format!("?{query}")).unwrap_or_default();
    Some(format!("../{last_segment}{query}"))
}

/// Responds with a page or a JSON text. The number of nodes in the text decides whether it is written on another thread.
async fn send(
    headers: &HeaderMap,
    content_type: &'static str,
    nodes: usize,
    make: impl FnOnce() -> String + Send + 'static,
) -> Response {
    let gzip = accepts_gzip(headers);
    let body = make_body(nodes, move || Body::new(make(), gzip)).await;
    body.map(|body| body.into_response(content_type)).into_response()
}

async fn page(headers: &HeaderMap, nodes: usize, make: impl FnOnce() -> String + Send + 'static) -> Response {
    protect_page(send(headers, HTML, nodes, make).await)
}

/// Like [`send`], but the text about `clusters` is cached in `shared`, so that it is made once for all clients.
async fn send_shared(
    headers: &HeaderMap,
    content_type: &'static str,
    shared: SharedBody,
    clusters: Vec<LatestResult>,
    make: fn(&[LatestResult]) -> String,
) -> Response {
    let polls = clusters.iter().map(|it| {
        (Arc::clone(&it.name), it.result.as_ref().map(|result| result.view.polled_at), it.polled().is_stale())
    });
    let nodes = clusters.iter().map(LatestResult::nodes).sum();
    let wanted = Wanted {
        polls: polls.collect(),
        nodes,
        now: system_clock::read_clocks(),
        gzip: accepts_gzip(headers),
    };

    shared
        .get(wanted, move || make(&clusters))
        .await
        .map(|body| body.into_response(content_type))
        .into_response()
}

fn protect_page(mut response: Response) -> Response {
    let headers = response.headers_mut();
    headers.insert(header::CONTENT_SECURITY_POLICY, HeaderValue::from_static(POLICY));
    headers.insert(header::REFERRER_POLICY, HeaderValue::from_static("no-referrer"));
    response
}

pub(super) async fn json(
    headers: &HeaderMap,
    nodes: usize,
    make: impl FnOnce() -> Json + Send + 'static,
) -> Response {
    send(headers, JSON, nodes, || make().to_string() + "\n").await
}

pub(super) async fn fleet(
    State(app): State<Arc<AppState>>,
    Query(query): Query<Vec<(String, String)>>,
    headers: HeaderMap,
) -> Response {
    let clusters = all_results(&app);
    let can_reload = app.reload.is_some();
    let nodes = clusters.iter().map(LatestResult::nodes).sum();
    page(&headers, nodes, move || {
        let clusters = Vec::from_iter(clusters.iter().map(LatestResult::polled));
        status::render_start_page(&clusters, &ClusterFilter::from_query(&query), can_reload)
    })
    .await
}

pub(super) async fn cluster(cluster: LatestResult, headers: HeaderMap) -> Response {
    let shared = cluster.page.clone();
    protect_page(
        send_shared(&headers, HTML, shared, vec![cluster], |one| {
            status::render_cluster_page(&one[0].polled())
        })
        .await,
    )
}

pub(super) async fn events(cluster: LatestResult, headers: HeaderMap) -> Response {
    page(&headers, cluster.nodes(), move || status::render_events_page(&cluster.polled())).await
}

/// The page of an incident, or its Markdown if `.md` follows the id.
pub(super) async fn incident(
    State(app): State<Arc<AppState>>,
    cluster: LatestResult,
    Path((_, file)): Path<(String, String)>,
    uri: Uri,
    headers: HeaderMap,
) -> Response {
    let (id, is_markdown) = file.strip_suffix(".md").map_or((&*file, false), |id| (id, true));
    let mut incidents = cluster.result.iter().flat_map(|result| &result.incidents);
    let Some(incident) = incidents.find(|incident| incident.id.to_string() == id).cloned() else {
        return not_found(&app, &uri, &headers, "this cluster has no incident with this id");
    };

    if is_markdown {
        let render = move || status::render_incident_markdown(&cluster.polled(), &incident);
        return send(&headers, MARKDOWN, 0, render).await;
    }
    page(&headers, 0, move || status::render_incident_page(&cluster.polled(), &incident)).await
}

/// Responds with the runbook of a check. The runbooks are compiled in, so that they can be read during an outage without the internet.
pub(super) async fn runbook(
    State(app): State<Arc<AppState>>,
    Path(code): Path<String>,
    uri: Uri,
    headers: HeaderMap,
) -> Response {
    let check = CHECKS.into_iter().find(|check| check.code == code);
    if check.is_none() && code != "procedures" {
        return not_found(&app, &uri, &headers, "there is no check of this name");
    }

    let markdown = check.map_or_else(write_procedures, |check| {
        status::write_runbook_for_clusters(
            check,
            &Vec::from_iter(all_results(&app).iter().map(LatestResult::polled)),
        )
    });

    if prefers_html(&headers) {
        let render = move || match check {
            Some(check) => status::render_runbook_page(check, &markdown),
            None => status::render_procedures_page(&markdown),
        };
        return page(&headers, 0, render).await;
    }
    send(&headers, MARKDOWN, 0, || markdown).await
}

pub(super) async fn runbooks(headers: HeaderMap) -> Response {
    page(&headers, 0, status::render_runbook_index).await
}

/// The route of a file that is compiled in.
pub(super) fn asset(content_type: &'static str, text: &'static str) -> MethodRouter<Arc<AppState>> {
    get(move |headers: HeaderMap| async move { send(&headers, content_type, 0, || text.to_owned()).await })
}

pub(super) async fn clusters_json(State(app): State<Arc<AppState>>, headers: HeaderMap) -> Response {
    send_shared(&headers, JSON, app.json.clone(), all_results(&app), |clusters| {
        let report = status::api::render_clusters(&Vec::from_iter(clusters.iter().map(LatestResult::polled)));
        report.to_string() + "\n"
    })
    .await
}

pub(super) async fn cluster_json(cluster: LatestResult, headers: HeaderMap) -> Response {
    send_shared(&headers, JSON, cluster.json.clone(), vec![cluster], |one| {
        status::api::render_cluster(&one[0].polled()).to_string() + "\n"
    })
    .await
}

pub(super) async fn events_json(cluster: LatestResult, headers: HeaderMap) -> Response {
    json(&headers, cluster.nodes(), move || status::api::render_events(&cluster.polled())).await
}

pub(super) async fn incidents_json(cluster: LatestResult, headers: HeaderMap) -> Response {
    json(&headers, 0, move || status::api::render_incidents(&cluster.polled())).await
}

pub(super) async fn load_json(cluster: LatestResult, headers: HeaderMap) -> Response {
    send(&headers, JSON, cluster.nodes(), move || status::api::render_load(&cluster.polled())).await
}

/// Answers whether nodes may be stopped, by the newest poll.
pub(super) async fn ok_to_stop(
    cluster: LatestResult,
    Query(query): Query<Vec<(String, String)>>,
    headers: HeaderMap,
) -> Response {
    let name = cluster.name;
    let mut names = NodeNames::default();
    for (key, value) in query {
        match key.as_str() {
            "node" => names.nodes.push(value),
            "zone" => names.zones.push(value),
            _ => return bad_request(&format!("unknown parameter {key:?}: wanted node or zone")),
        }
    }
    if names == NodeNames::default() {
        return bad_request("no node: wanted ?node=HOST:PORT or ?zone=NAME, also several times");
    }

    let answer = match ok_to_stop::answer(cluster.result.as_deref(), &names, cluster.now.monotonic) {
        Ok(answer) => answer,
        Err(unknown) => {
            let text = format!("404: not in {name}: {}\n", unknown.join(", "));
            return (StatusCode::NOT_FOUND, text).into_response();
        }
    };

    let status = match answer.verdict() {
        Answer::Yes => StatusCode::OK,
        Answer::No => StatusCode::CONFLICT,
        Answer::CannotTell => StatusCode::SERVICE_UNAVAILABLE,
    };
    let body = if prefers_text(&headers) {
        send(&headers, "text/plain; charset=utf-8", 0, move || stop_answer::render_text(&name, &answer)).await
    } else {
        let polled_at = cluster.result.as_ref().map(|result| result.view.wall_time().as_seconds());
        json(&headers, 0, move || stop_answer::render_json(&name, &answer, polled_at)).await
    };
    (status, body).into_response()
}

pub(super) fn bad_request(problem: &str) -> Response {
    (StatusCode::BAD_REQUEST, format!("400: {problem}\n")).into_response()
}

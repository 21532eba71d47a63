//! The route `/api/v1/check`, which has the report that `check --exporter` prints.

use std::sync::Arc;

use axum::extract::{Query, State};
use axum::http::HeaderMap;
use axum::response::Response;
use serde::Deserialize;

use super::AppState;
use super::pages::{LatestResult, all_results, bad_request, json};
use rce_cluster::model::formats::join_first;
use rce_output::status::check_report::{BriefOptions, ReportForm, TextOptions, render_exporter_report};

/// Maximum number of clusters that the error for an unknown name lists.
const MAX_NAMES: usize = 10;

#[derive(Clone, Copy, Default, Deserialize)]
#[serde(rename_all = "lowercase")]
enum RequestedFormat {
    Brief,
    #[default]
    Text,
    Json,
}

/// The parameters of the route; `docs/openapi.yaml` describes them.
#[derive(Default, Deserialize)]
#[serde(default)]
pub(super) struct ReportQuery {
    cluster: Option<String>,
    format: RequestedFormat,
    width: Option<u16>,
    terminal: bool,
    colours: bool,
    url: String,
}

/// Maximum length of the parameter `url`, which the report repeats for each finding.
const MAX_URL_BYTES: usize = 500;

pub(super) async fn check_report(
    State(app): State<Arc<AppState>>,
    Query(query): Query<ReportQuery>,
    headers: HeaderMap,
) -> Response {
    if query.url.len() > MAX_URL_BYTES {
        return bad_request(&format!("url has more than {MAX_URL_BYTES} bytes"));
    }

    let mut clusters = all_results(&app);
    if let Some(name) = &query.cluster {
        let known = join_first(clusters.iter().map(|cluster| cluster.polled().name), MAX_NAMES);
        clusters.retain(|cluster| cluster.polled().name == name);
        if clusters.is_empty() {
            return bad_request(&format!("the exporter has no cluster {name:?}, only: {known}"));
        }
    }

    let text = TextOptions { has_colours: query.colours, is_live: false, exporter_url: query.url };
    let form = match query.format {
        RequestedFormat::Brief => {
            let width = query.width.map_or(BriefOptions::DEFAULT_WIDTH, usize::from);
            ReportForm::Brief(BriefOptions { text, width, wraps_verdict: query.terminal })
        }
        RequestedFormat::Text => ReportForm::Text(text),
        RequestedFormat::Json => ReportForm::Json,
    };

    let nodes = clusters.iter().map(LatestResult::nodes).sum();
    let render =
        move || render_exporter_report(&Vec::from_iter(clusters.iter().map(LatestResult::polled)), &form);
    json(&headers, nodes, render).await
}

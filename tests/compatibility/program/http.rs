//! Routes, JSON replies and metrics of the previous version are served by this program, too.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::Path;
use std::sync::Arc;

use rce_analysis::poll_result::PollResult;
use rce_output::metrics::{Metric, all_metrics};
use rce_polling::exporter_metrics::LastReload;
use serde_json::Value as Json;

use super::cluster::{NAME, broken_cluster, broken_cluster_on};
use super::{assert_kept, json_facts, previous_release, read, read_json, type_name};
use common::samples::Samples;
use common::web::{ask, get, limits, now, start};

/// Requests for all routes that `docs/reference/http.md` lists.
fn requests() -> Vec<String> {
    let (_, table) = include_str!("../../../docs/reference/http.md").split_once("|---|---|\n").unwrap();
    let rows = table.lines().take_while(|line| line.starts_with('|'));
    let codes = rows.flat_map(|row| row.split('`').skip(1).step_by(2));
    codes
        .filter(|code| code.starts_with('/') || code.starts_with("POST /"))
        .map(|path| path.replace("NAME", NAME).replace("CHECK", "split_brain"))
        .map(|path| if path.ends_with("ok-to-stop") { path + "?node=10.0.0.2" } else { path })
        .map(|path| if path.starts_with('/') { format!("GET {path}") } else { path })
        .collect()
}

/// The metrics, and the response to each request: a JSON body, or else the status and the content type.
fn serve_requests(requests: Vec<String>) -> (String, BTreeMap<String, Json>) {
    serve_result(broken_cluster(), requests)
}

#[tokio::main(flavor = "current_thread")]
async fn serve_result(result: Arc<PollResult>, requests: Vec<String>) -> (String, BTreeMap<String, Json>) {
    let server = start(&[NAME], limits(), false).await;
    server.results[0].send_replace(Some(result));
    server.exporter.set_web_config_reload(&Arc::new(LastReload::new(now())));

    // The exporter counts this request, so that the metrics have a series for it.
    assert_eq!(get(&server, "/-/ready").await.code, 200);
    let exposition = get(&server, "/metrics").await.text().to_owned();

    let mut responses = BTreeMap::new();
    for request in requests {
        let (method, path) = request.split_once(' ').unwrap();
        let response = ask(&server, method, path, "").await;

        let content_type = response.header("content-type").unwrap_or_default();
        let content = if content_type == "application/json" {
            serde_json::from_slice(&response.body).unwrap()
        } else {
            format!("{} {content_type}", response.code).into()
        };
        responses.insert(request, content);
    }

    (exposition, responses)
}

fn facts_of_responses(responses: &BTreeMap<String, Json>) -> BTreeSet<String> {
    let facts = responses.iter().map(|(request, content)| match content {
        Json::String(content) => BTreeSet::from([format!("{request}: {content}")]),
        json => json_facts(request, json, type_name),
    });
    facts.flatten().collect()
}

#[test]
fn released_routes_respond_with_the_same_json_keys() {
    let file = previous_release().join("http.json");
    let released: BTreeMap<String, Json> = serde_json::from_value(read_json(&file)).unwrap();

    let mut now = BTreeSet::new();
    for build_result in [broken_cluster, || broken_cluster_on(None)] {
        let (_, responses) = serve_result(build_result(), released.keys().cloned().collect());
        now.extend(facts_of_responses(&responses));
    }

    assert_kept(&file, &facts_of_responses(&released), &now);
}

/// Labels whose values depend on the cluster. All other labels have values that the exporter defines.
const LABELS_OF_CLUSTERS: [&str; 19] = [
    "key",
    "group",
    "redis_cluster",
    "redis_node",
    "redis_shard",
    "node_id",
    "availability_zone",
    "host_name",
    "source",
    "target",
    "version",
    "revision",
    "instruction",
    "headline",
    "finding",
    "text",
    "first_step",
    "more_steps",
    "position",
];

/// Type, name, and labels of a series. Labels that depend on the cluster have no value.
fn fact_of_series(kind: &str, name: &str, labels: &BTreeMap<String, String>) -> String {
    // Which findings there are depends on the cluster.
    let is_free = |label: &str| LABELS_OF_CLUSTERS.contains(&label) || name == "rediscluster_finding";
    let label = |(label, value): (&String, &String)| {
        if is_free(label) { label.clone() } else { format!("{label}={value}") }
    };
    format!("{kind} {name} {}", labels.iter().map(label).collect::<Vec<_>>().join(" "))
}

/// The metric that has the series with this name. Those of a histogram have a suffix.
fn find_family<'a>(samples: &Samples, name: &'a str) -> &'a str {
    if samples.kind(name).is_some() { name } else { name.rsplit_once('_').unwrap().0 }
}

fn facts_of_metrics(exposition: &str) -> BTreeSet<String> {
    let samples = Samples::parse(exposition).unwrap();
    let fact =
        |(name, labels, _)| fact_of_series(samples.kind(find_family(&samples, name)).unwrap(), name, labels);
    samples.iter().map(fact).collect()
}

/// Whether this line of 0.13.0 is a series that was dropped on purpose, because it said nothing and users pay for it.
fn is_dropped(line: &str) -> bool {
    let is_of = |name: &str| line.starts_with(&format!("rediscluster_{name}{{"));
    let without_zeros = ["node_errors_total", "node_request_errors_total", "check_not_applicable"];

    is_of("node_probe_duration_seconds")
        || (is_of("node_probe_up") && line.ends_with(" 1"))
        || (without_zeros.into_iter().any(is_of) && line.ends_with(" 0"))
}

#[test]
fn released_metrics_keep_type_and_labels() {
    let (exposition, _) = serve_requests(Vec::new());

    let file = previous_release().join("metrics.txt");
    let released = read(&file);
    let kept = Vec::from_iter(released.lines().filter(|line| !is_dropped(line))).join("\n") + "\n";
    assert_kept(&file, &facts_of_metrics(&kept), &facts_of_metrics(&exposition));
}

#[test]
fn simulated_cluster_has_every_metric() {
    let (exposition, _) = serve_requests(Vec::new());

    let names = Vec::from_iter(all_metrics().map(Metric::full_name));
    assert!(!names.is_empty());

    let samples = Samples::parse(&exposition).unwrap();
    let present = BTreeSet::from_iter(samples.iter().map(|(name, _, _)| find_family(&samples, name)));
    let missing: Vec<_> = names.iter().filter(|name| !present.contains(name.as_str())).collect();
    assert!(missing.is_empty(), "{missing:?}");
}

/// Keeps one series of each kind.
fn shorten(exposition: &str) -> String {
    let samples = Samples::parse(exposition).unwrap();
    let mut series = samples.iter();
    let mut known = BTreeSet::new();
    let mut text = String::new();

    for line in exposition.lines().filter(|line| !line.starts_with("# HELP ")) {
        if !line.starts_with('#') {
            let (name, labels, _) = series.next().unwrap();
            let is_new = known.insert(fact_of_series("", name, labels));
            if !is_new {
                continue;
            }
        }
        text += &format!("{line}\n");
    }
    text
}

pub(super) fn write(directory: &Path) {
    let (exposition, responses) = serve_requests(requests());

    let json = serde_json::to_value(responses).unwrap();
    fs::write(directory.join("http.json"), format!("{json:#}\n")).unwrap();
    fs::write(directory.join("metrics.txt"), shorten(&exposition)).unwrap();
}

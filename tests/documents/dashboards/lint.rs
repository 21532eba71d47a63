//! Conventions for the JSON of any dashboard, without which Grafana imports it wrongly or not at all.

use std::collections::BTreeSet;

use rce_diagnosis::checks::CHECKS;
use serde_json::{Value, json};

use super::file::{Dashboard, Panel, list, text};

const TAG: &str = "redis-cluster-exporter";

/// Allowed units of Grafana. Bytes have only one, that of the exporter's messages, and so have rates of operations.
const UNITS: [&str; 11] = [
    "none",
    "locale",
    "string",
    "percentunit",
    "s",
    "dtdurations",
    "time:MMM D, HH:mm",
    "decbytes",
    "Bps",
    "ops",
    "mps",
];

/// Template variables and their queries, where `CLUSTER` stands for the matcher of the cluster. There is none for the
/// instance: two exporters of the same cluster must look like one. `exporter` is a URL for links.
const VARIABLES: [(&str, &str); 5] = [
    ("job", "label_values(rediscluster_up, job)"),
    ("redis_cluster", r#"label_values(rediscluster_up{job=~"$job"}, redis_cluster)"#),
    ("redis_node", r#"label_values(rediscluster_node_up{job=~"$job",CLUSTER}, redis_node)"#),
    (
        "exporter",
        r#"query_result(max by (exporter) (label_replace(label_replace(rediscluster_up{job=~"$job",CLUSTER}, "exporter", "http://$1", "instance", "(.+)"), "exporter", "$1", "exporter_url", "(.+)")))"#,
    ),
    (
        "min_step",
        r#"query_result(label_replace(min(max by (redis_cluster) (count_over_time(rediscluster_nodes_reachable{job=~"$job",CLUSTER}[3m]))) < 10, "step", "30s", "", "") or on () vector(0))"#,
    ),
];

/// What the fleet dashboard has in place of `redis_cluster`. Most series have no owner, so the filters narrow the list of clusters.
const FLEET_FILTERS: [(&str, &str); 3] = [
    ("redis_owner", r#"label_values(rediscluster_up{job=~"$job"}, redis_owner)"#),
    (
        "redis_environment",
        r#"label_values(rediscluster_up{job=~"$job", redis_owner=~"$redis_owner"}, redis_environment)"#,
    ),
    (
        "redis_cluster",
        r#"label_values(rediscluster_up{job=~"$job", redis_owner=~"$redis_owner", redis_environment=~"$redis_environment"}, redis_cluster)"#,
    ),
];

fn data_source() -> Value {
    json!({"type": "prometheus", "uid": "${datasource}"})
}

/// Collects the conditions that do not hold.
struct Problems(Vec<String>);

impl Problems {
    fn require(&mut self, holds: bool, at: &str, what: &str) {
        if !holds {
            self.0.push(format!("{at}: {what}"));
        }
    }
}

/// All violations of the conventions in a dashboard.
pub(crate) fn problems(dashboard: &Dashboard) -> Vec<String> {
    let mut problems = Problems(Vec::new());
    check_head(dashboard, &mut problems);
    check_variables(dashboard, &mut problems);
    check_links(dashboard, &mut problems);

    for annotation in dashboard.annotations() {
        let at = format!("{}: annotation {}", dashboard.name, text(&annotation["name"]));
        problems.require(annotation["datasource"] == data_source(), &at, "wrong data source");
        problems.require(annotation["enable"] == true, &at, "is disabled");
    }

    for one in dashboard.data_panels() {
        check_panel(one, &mut problems);
    }
    check_positions(dashboard, &mut problems);

    problems.0
}

fn check_head(dashboard: &Dashboard, problems: &mut Problems) {
    let json = &dashboard.json;
    let name = dashboard.name;

    problems.require(json["uid"] == format!("rediscluster-{name}"), name, "uid");
    problems.require(json["id"].is_null(), name, "id must be null: it is valid in one Grafana only");
    problems.require(matches!(json["schemaVersion"].as_u64(), Some(39..=41)), name, "schemaVersion");
    problems.require(json["timezone"] == "browser", name, "timezone");
    problems.require(json["editable"] == false, name, "editable");
    problems.require(list(&json["tags"]).contains(&TAG.into()), name, "tags");
    problems.require(!text(&json["title"]).is_empty(), name, "title");
    problems.require(!text(&json["description"]).is_empty(), name, "description");
}

fn check_variables(dashboard: &Dashboard, problems: &mut Problems) {
    let name = dashboard.name;
    let of_kind = |kind: &str| dashboard.variables().iter().filter(|v| v["type"] == kind).collect::<Vec<_>>();

    let sources = of_kind("datasource");
    let source = [json!("datasource"), json!("Data source"), json!("prometheus")];
    let found: Vec<_> = sources.iter().map(|v| [&v["name"], &v["label"], &v["query"]]).collect();
    problems.require(found == [source.each_ref()], name, "one variable `datasource` for Prometheus");

    let queries = of_kind("query");
    let matcher = format!("redis_cluster{}\"$redis_cluster\"", dashboard.operator("redis_cluster"));
    let wanted = VARIABLES.iter().filter(|(v, _)| *v != "redis_node" || name == "node");
    let mut wanted: Vec<_> = wanted.map(|(v, query)| (*v, query.replace("CLUSTER", &matcher))).collect();
    if name == "fleet" {
        wanted.splice(1..2, FLEET_FILTERS.map(|(v, query)| (v, query.to_owned())));
    }
    let found = queries.iter().map(|v| (text(&v["name"]), text(&v["query"]["query"]).to_owned()));
    problems.require(found.eq(wanted), name, "variables");

    for variable in queries {
        let at = format!("{name}: ${}", text(&variable["name"]));
        problems.require(variable["datasource"] == data_source(), &at, "wrong data source");
        problems.require(variable["refresh"] == 2, &at, "is not updated when the time range changes");
        problems.require(variable["definition"] == variable["query"]["query"], &at, "definition");

        let many = dashboard.operator(text(&variable["name"])) == "=~";
        problems.require(variable["multi"] == many && variable["includeAll"] == many, &at, "multi");
        let all = match text(&variable["name"]) {
            // Without a value, "All" stands for the clusters that the filters leave.
            "redis_cluster" => Value::Null,
            "redis_owner" | "redis_environment" => json!(".*"),
            _ => json!(".+"),
        };
        problems.require(!many || variable["allValue"] == all, &at, "allValue");
    }
}

fn check_links(dashboard: &Dashboard, problems: &mut Problems) {
    let links = list(&dashboard.json["links"]);
    problems.require(
        links.iter().all(|link| link["includeVars"] == false),
        dashboard.name,
        "passes all variables",
    );

    for other in ["fleet", "cluster", "node"].into_iter().filter(|name| *name != dashboard.name) {
        let mut url = format!("/d/rediscluster-{other}?${{datasource:queryparam}}&${{job:queryparam}}");
        // The fleet shows all clusters, and the other dashboards take only one.
        if ![dashboard.name, other].contains(&"fleet") {
            url += "&${redis_cluster:queryparam}";
        }

        let is_linked = links.iter().any(|link| link["url"] == url && link["keepTime"] == true);
        problems.require(is_linked, dashboard.name, &format!("no link {url}"));
    }

    let page = if dashboard.name == "fleet" { "/" } else { "/clusters/${redis_cluster}" };
    let url = format!("${{exporter}}{page}");
    problems.require(
        links.iter().any(|link| link["url"] == url),
        dashboard.name,
        "no link to the status page",
    );
}

fn check_panel(panel: Panel<'_>, problems: &mut Problems) {
    let at = &panel.location();
    problems.require(!panel.title().is_empty(), at, "title");
    problems.require(panel.json["datasource"] == data_source(), at, "wrong data source");

    let units = panel.options("unit");
    problems.require(!units.is_empty(), at, "unit");
    for unit in units.into_iter().map(text) {
        problems.require(UNITS.contains(&unit), at, &format!("unit {unit}"));
    }

    problems.require(!panel.targets().is_empty(), at, "no query");
    let mut ids = BTreeSet::new();
    for target in panel.targets() {
        let is_new = ids.insert(text(&target["refId"]));
        problems.require(is_new, at, "refId twice");
        problems.require(target["datasource"] == data_source(), at, "wrong data source of a query");
        problems.require(!text(&target["expr"]).is_empty(), at, "a query without expression");
    }

    for link in list(&panel.json["links"]) {
        let code = text(&link["title"]).strip_prefix("Runbook: ").unwrap_or_default();
        problems.require(CHECKS.iter().any(|check| check.code == code), at, &format!("no check {code}"));
        let url = format!("${{exporter}}/runbooks/{code}");
        problems.require(link["url"] == url, at, &format!("link of {code}"));
    }

    let column_links = panel.overrides().filter(|(id, _)| *id == "links").flat_map(|(_, value)| list(value));
    for url in column_links.map(|link| text(&link["url"])) {
        let inside = url.starts_with("/d/rediscluster-cluster?") || url.starts_with("/d/rediscluster-node?");
        let kept = url.contains("${datasource:queryparam}") && url.contains("${__url_time_range}");
        let runbook = url == "${exporter}/runbooks/${__value.raw}";
        problems.require((inside && kept) || runbook, at, &format!("link of a column: {url}"));
    }
}

/// Checks that ids are unique, and that panels neither overlap nor exceed the width. The panels of a closed row have
/// the positions that they take when only this row is opened.
fn check_positions(dashboard: &Dashboard, problems: &mut Problems) {
    let mut ids = BTreeSet::new();
    let mut taken = BTreeSet::new();
    let mut without_content = None;

    for panel in dashboard.all_panels() {
        let at = &panel.location();
        let is_new = ids.insert(panel.json["id"].as_u64());
        problems.require(is_new, at, "id twice");

        if panel.panel_type() == "row"
            && let Some(closed) = without_content.take()
        {
            taken = closed;
        }

        let [x, y, w, h] =
            ["x", "y", "w", "h"].map(|key| panel.json["gridPos"][key].as_u64().unwrap_or(u64::MAX / 2));
        problems.require(w > 0 && h > 0 && x.saturating_add(w) <= 24, at, "wrong position");

        let cells =
            (x..x.saturating_add(w).min(24)).flat_map(|x| (y..(y + h).min(y + 99)).map(move |y| (x, y)));
        let cells = BTreeSet::from_iter(cells);
        problems.require(taken.is_disjoint(&cells), at, "overlaps another panel");
        taken.extend(cells);

        if panel.json["collapsed"] == true {
            without_content = Some(taken.clone());
        }
    }
}

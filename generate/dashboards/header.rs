//! What a dashboard has apart from its panels: variables, annotations and links.

use serde_json::{Value, json};

use super::panel_json::refer_to_data_source;
use super::queries::{DashboardScope, max};

const TAG: &str = "redis-cluster-exporter";

/// Grafana's codes for the query of a variable: `label_values(…)` and `query_result(…)`.
const LABEL_VALUES_QUERY: u8 = 1;
const RESULT_QUERY: u8 = 3;

/// Grafana's code for a variable that shows neither its label nor its value.
const HIDDEN_VARIABLE: u8 = 2;

pub(super) fn build_header(scope: DashboardScope) -> Value {
    let (title, description) = match scope {
        DashboardScope::Fleet => ("Fleet", "All Redis and Valkey Clusters of the exporters, worst first."),
        DashboardScope::Cluster => {
            ("Cluster", "One Redis or Valkey Cluster: current problems, since when, and their causes.")
        }
        DashboardScope::Node => ("Node", "One node of a Redis or Valkey Cluster."),
    };

    json!({
        "id": null,
        "uid": format!("rediscluster-{}", scope.name()),
        "title": format!("Redis clusters: {title}"),
        "description": description,
        "annotations": { "list": list_annotations(scope) },
        "editable": false,
        "graphTooltip": 1,
        "links": list_links(scope),
        "refresh": "30s",
        "schemaVersion": 39,
        "tags": [TAG],
        "templating": { "list": list_variables(scope) },
        "time": { "from": "now-1h", "to": "now" },
        "timezone": "browser",
    })
}

fn list_annotations(scope: DashboardScope) -> Vec<Value> {
    let cluster = scope.match_cluster();
    let alerts =
        format!(r#"max_over_time(ALERTS{{alertstate="firing",priority="P1",{cluster}}}[$__interval])"#);
    // Finds the steps in which a counter has grown. The comparison works with only one sample in a step, and `increase` also works
    // across a restart of the exporter.
    let events =
        |counter| format!("{counter} > {counter} offset $__interval or increase({counter}[$__interval]) > 0");

    let mut all = vec![
        ("P1 alerts", "red", "{{alertname}}", "", max("alertname, redis_cluster", alerts)),
        ("Failovers", "purple", "Failover", "", max("redis_cluster", events("@failovers_total"))),
    ];
    // Only the dashboard of a cluster marks topology changes. On the others, the many marks of a reshard would cover the graphs of
    // clusters and nodes that have no part in it.
    if scope == DashboardScope::Cluster {
        let changes = max("redis_cluster, kind", events("@topology_changes_total"));
        all.push(("Topology changes", "blue", "{{kind}}", "kind", changes));
    }

    let mut annotations = Vec::new();
    for (name, color, title, tags, query) in all {
        annotations.push(json!({ "name": name, "expr": scope.expand(&query), "datasource": refer_to_data_source(), "enable": true,
            "hide": false, "iconColor": color, "step": "1m", "tagKeys": tags, "textFormat": "{{redis_cluster}}", "titleFormat": title }));
    }
    annotations
}

fn list_links(scope: DashboardScope) -> Value {
    let page =
        if scope == DashboardScope::Fleet { "${exporter}/" } else { "${exporter}/clusters/${redis_cluster}" };
    let status = json!({ "type": "link", "title": "Status page", "icon": "doc", "includeVars": false, "targetBlank": true, "url": page,
        "tooltip": "The exporter's own page: evidence, slot map, who sees whom, commands to run" });

    // A link to the fleet has no cluster, so that the fleet shows all. A link from the fleet has none either, because the other
    // dashboards have no choice "All".
    let cluster = "&${redis_cluster:queryparam}";
    match scope {
        DashboardScope::Fleet => json!([link_to("Cluster", ""), link_to("Node", ""), status]),
        DashboardScope::Cluster => json!([link_to("Fleet", ""), link_to("Node", cluster), status]),
        DashboardScope::Node => json!([link_to("Fleet", ""), link_to("Cluster", cluster), status]),
    }
}

/// A link to another dashboard, with the time range, the data source, the job and these further `variables`.
fn link_to(title: &str, variables: &str) -> Value {
    let name = title.to_lowercase();
    let url = format!("/d/rediscluster-{name}?${{datasource:queryparam}}&${{job:queryparam}}{variables}");
    json!({ "type": "link", "title": title, "icon": "dashboard", "includeVars": false, "keepTime": true, "url": url })
}

fn list_variables(scope: DashboardScope) -> Vec<Value> {
    let mut variables = vec![
        json!({ "name": "datasource", "type": "datasource", "label": "Data source", "current": {}, "query": "prometheus", "refresh": 1 }),
        allow_several(build_variable("job", "Job", "label_values(rediscluster_up, job)"), Some(".+")),
    ];

    let mut matchers = r#"job=~"$job""#.to_owned();
    let list_values = |name, label, matchers: &str| {
        build_variable(name, label, &format!("label_values(rediscluster_up{{{matchers}}}, {name})"))
    };
    if scope == DashboardScope::Fleet {
        // Most series lack the owner and environment labels. So these variables filter only the list of clusters, and not each query.
        for (name, label) in [("redis_owner", "Owner"), ("redis_environment", "Environment")] {
            variables.push(allow_several(list_values(name, label, &matchers), Some(".*")));
            matchers += &format!(r#", {name}=~"${name}""#);
        }
    }

    let cluster = list_values("redis_cluster", "Cluster", &matchers);
    variables.push(if scope == DashboardScope::Fleet { allow_several(cluster, None) } else { cluster });
    if scope == DashboardScope::Node {
        variables.push(build_variable(
            "redis_node",
            "Node",
            &DashboardScope::Cluster.expand("label_values(@node_up, redis_node)"),
        ));
    }

    variables.push(build_exporter_variable(scope));
    if scope == DashboardScope::Cluster {
        variables
            .push(json!({ "name": "objective", "type": "textbox", "label": "Objective, %", "query": "99.9",
            "current": { "text": "99.9", "value": "99.9" } }));
    }

    variables.push(build_step_variable(scope));
    variables
}

fn build_variable(name: &str, label: &str, query: &str) -> Value {
    let kind = if query.starts_with("query_result") { RESULT_QUERY } else { LABEL_VALUES_QUERY };
    json!({ "name": name, "type": "query", "label": label, "current": {}, "datasource": refer_to_data_source(), "definition": query,
        "query": { "refId": "PrometheusVariableQueryEditor-VariableQuery", "qryType": kind, "query": query },
        "hide": 0, "includeAll": false, "multi": false, "options": [], "refresh": 2, "regex": "", "sort": 1 })
}

/// Lets a variable have several values, and selects "All". `all` is the value of that choice; with `None` it stands for the
/// listed values.
fn allow_several(mut variable: Value, all: Option<&str>) -> Value {
    variable["current"] = json!({ "selected": true, "text": ["All"], "value": ["$__all"] });
    variable["includeAll"] = true.into();
    variable["multi"] = true.into();
    variable["allValue"] = all.into();
    variable
}

fn build_exporter_variable(scope: DashboardScope) -> Value {
    let query = r#"query_result(max by (exporter) (label_replace(label_replace(@up, "exporter", "http://$1", "instance", "(.+)"), "exporter", "$1", "exporter_url", "(.+)")))"#;
    let mut variable = build_variable("exporter", "Exporter", &scope.expand(query));
    variable["description"] =
        "Address of an exporter, for links to its status page and runbooks: the label exporter_url of its \
        target, or the address that Prometheus scrapes"
            .into();
    variable["regex"] = r#"/exporter"?[=:]"([^"]+)"/"#.into();
    variable
}

fn build_step_variable(scope: DashboardScope) -> Value {
    let query = r#"query_result(label_replace(min(max by (redis_cluster) (count_over_time(@nodes_reachable[3m]))) < 10, "step", "30s", "", "") or on () vector(0))"#;
    let mut variable = build_variable("min_step", "Min step", &scope.expand(query));
    variable["description"] = "Min step of the graphs, which makes their windows long enough. It is 30s if scrapes are 20s or more \
        apart. Otherwise it is empty, and the scrape interval of the data source applies".into();
    variable["regex"] = "/(30s|$)/".into();
    variable["hide"] = HIDDEN_VARIABLE.into();
    variable["skipUrlSync"] = true.into();
    variable
}

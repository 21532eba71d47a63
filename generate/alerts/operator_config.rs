//! Generates the file from which the chart makes an AlertmanagerConfig: the routes and inhibition rules of the example configuration,
//! and the fields of each service, in the format of the Prometheus Operator. The chart and the mixin also read the path of
//! the dashboards from it.

use serde_json::{Map, Value, json};

use super::alertmanager_example::generate_alertmanager_example;
use rce_output::generators::{DASHBOARD_PATH, INTEGRATIONS, Integration, list_templates, to_pascal_case};

/// The Alertmanager keys whose name in the Prometheus Operator is not simply their camel case, each with that name.
const RENAMED: [(&str, &str); 3] = [
    ("source_matchers", "sourceMatch"),
    ("target_matchers", "targetMatch"),
    ("links", "pagerDutyLinkConfigs"),
];

/// The content of `alerts/chart-routes.json`.
///
/// # Errors
/// The example configuration, or the fields of a service, are not valid YAML.
pub(crate) fn generate_operator_config() -> anyhow::Result<String> {
    let example = convert_object(serde_saphyr::from_str(&generate_alertmanager_example())?);
    let mut route = example["route"].clone();
    // The route must match only this exporter's alerts, because other alerts of the namespace can have a label `priority`, too.
    route["matchers"] = json!([convert_matcher("alertname=~\"RedisCluster.+\"")]);

    let mut services = Map::new();
    for integration in &INTEGRATIONS {
        services.insert(integration.name.to_owned(), convert_integration(integration)?);
    }

    let file = json!({
        "route": route,
        "inhibitRules": example["inhibitRules"],
        "services": services,
        "dashboardPath": DASHBOARD_PATH,
    });
    Ok(format!("{file:#}\n"))
}

/// Converts the fields of a service for the chart. An AlertmanagerConfig cannot load a file with templates, so each field has the
/// text of its template.
fn convert_integration(integration: &Integration) -> anyhow::Result<Value> {
    let templates = list_templates();
    let fields = integration.format_fields(true, |name| {
        json!(templates.iter().find(|(known, _)| *known == name).map(|(_, text)| text)).to_string()
    });
    Ok(json!({
        "key": integration.keys[1],
        "secretField": integration.secret_fields[1],
        "secretKey": integration.secret_file,
        "fields": convert_object(serde_saphyr::from_str(&fields)?),
    }))
}

fn convert_object(object: Map<String, Value>) -> Value {
    object.into_iter().map(|(key, value)| (convert_key(&key), convert_value(&key, value))).collect()
}

fn convert_key(key: &str) -> String {
    if let Some((_, renamed)) = RENAMED.iter().find(|(known, _)| *known == key) {
        return (*renamed).to_owned();
    }
    let (first, rest) = key.split_once('_').unwrap_or((key, ""));
    first.to_owned() + &to_pascal_case(rest)
}

fn convert_value(key: &str, value: Value) -> Value {
    match (key, value) {
        (_, Value::Array(items)) => items.into_iter().map(|item| convert_value(key, item)).collect(),
        ("matchers" | "source_matchers" | "target_matchers", Value::String(text)) => convert_matcher(&text),
        ("links", link) => json!({ "alt": link["text"], "href": link["href"] }),
        ("details" | "headers", Value::Object(pairs)) => {
            pairs.into_iter().map(|(key, value)| json!({ "key": key, "value": value })).collect()
        }
        (_, Value::Object(object)) => convert_object(object),
        (_, value) => value,
    }
}

/// Converts a matcher such as `priority!="P1"`.
fn convert_matcher(text: &str) -> Value {
    let (start, value) =
        text.trim_end_matches('"').split_once('"').unwrap_or((text.trim_end_matches('"'), ""));
    let name = start.trim_end_matches(['=', '!', '~']);
    json!({ "name": name, "matchType": start.strip_prefix(name), "value": value })
}

//! Validates the objects of the Prometheus Operator with the schemas in `crds/`. They contain the names and types of its
//! custom resources and reject unknown keys, which the operator would silently drop.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use jsonschema::Validator;
use serde_json::Value;

use super::kubernetes::PROMETHEUS_RULE;
use super::{as_text, at, files, text, yaml};

/// The kinds that have a schema here.
pub(super) const KINDS: [&str; 4] =
    ["AlertmanagerConfig", "PrometheusRule", "ScrapeConfig", "ServiceMonitor"];

fn schema(kind: &str) -> Validator {
    let path = format!("tests/data/manifests/crds/{}.json", kind.to_lowercase());
    let schema: Value = serde_json::from_str(&text(&path)).unwrap();

    // The comment contains the API version.
    assert!(as_text(&schema["$comment"]).starts_with("monitoring.coreos.com/"), "{path}");
    jsonschema::validator_for(&schema).unwrap()
}

fn schema_errors(object: &Value) -> Vec<String> {
    static VALIDATORS: LazyLock<BTreeMap<&str, Validator>> =
        LazyLock::new(|| KINDS.map(|kind| (kind, schema(kind))).into());

    let validator = &VALIDATORS[as_text(&object["kind"])];
    validator.iter_errors(object).map(|error| format!("{}: {error}", error.instance_path())).collect()
}

/// Fails if an object of one of these kinds violates its schema; returns false for other kinds.
pub(super) fn validate(object: &Value) -> bool {
    let known = object["kind"].as_str().is_some_and(|kind| KINDS.contains(&kind));
    if known {
        assert_eq!(schema_errors(object), [""; 0], "{} {}", object["kind"], at(object, "/metadata/name"));
    }
    known
}

#[test]
fn operator_objects_match_their_schemas() {
    let objects = files("deploy/kubernetes").into_iter().filter(|path| path.ends_with(".yaml"));

    let mut valid = 0;
    for path in objects.chain([PROMETHEUS_RULE.to_owned()]) {
        let has_schema = validate(&yaml(&path));
        valid += usize::from(has_schema);
    }

    // Only the chart has an AlertmanagerConfig.
    assert_eq!(valid, KINDS.len() - 1);
}

#[test]
fn schemas_reject_unknown_keys_and_wrong_types() {
    let misspelt = text(PROMETHEUS_RULE).replacen("\"for\":", "\"fro\":", 1);
    assert_ne!(misspelt, text(PROMETHEUS_RULE));

    let errors_of = |yaml: &str| schema_errors(&serde_saphyr::from_str(yaml).unwrap());
    assert!(errors_of(&misspelt).concat().contains("fro"), "{:?}", errors_of(&misspelt));

    let monitor = text("deploy/kubernetes/base/servicemonitor.yaml");
    assert_eq!(errors_of(&monitor.replacen("port: http", "port: [http]", 1)).len(), 1, "{monitor}");
}

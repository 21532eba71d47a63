//! Renders `deploy/kubernetes` with kustomize, and validates the objects with the schemas of Kubernetes.

use std::collections::BTreeSet;
use std::fs;

use serde_json::Value;

use super::operator;
use super::{absolute, as_text, list, run, text, tool, yaml};
use common::real_servers::available;
use common::tools::kubectl;

const OVERLAYS: [&str; 4] = ["base", "ha", "persistence", "sharded"];

/// The oldest version of Kubernetes that the manifests and the chart support.
pub(super) const OLDEST_KUBERNETES: &str = "1.26";

/// Renders an overlay of `deploy/kubernetes`.
pub(super) fn render_overlay(kubectl: &str, overlay: &str) -> String {
    run(kubectl, &["kustomize", absolute("deploy/kubernetes").join(overlay).to_str().unwrap()])
}

/// The objects of a YAML stream.
pub(super) fn parse_objects(stream: &str) -> Vec<Value> {
    let objects = stream.split("\n---\n").map(|part| serde_saphyr::from_str::<Value>(part).unwrap());
    objects.filter(|object| !object.is_null()).collect()
}

/// Objects, divided by whether they belong to the Prometheus Operator.
pub(super) struct ByOwner {
    pub(super) of_operator: Vec<Value>,
    pub(super) others: Vec<Value>,
}

/// Fails if an object of the Prometheus Operator violates its schema.
pub(super) fn validate_operator_objects(objects: Vec<Value>) -> ByOwner {
    let mut divided = ByOwner { of_operator: Vec::new(), others: Vec::new() };
    for object in objects {
        let has_schema = operator::validate(&object);
        if has_schema {
            divided.of_operator.push(object);
        } else {
            divided.others.push(object);
        }
    }
    divided
}

/// Validates a YAML stream with the schemas of Kubernetes, and of the Prometheus Operator.
pub(super) fn validate(objects: &str, name: &str) {
    let mut objects = validate_operator_objects(parse_objects(objects)).others;

    // kubernetes-validate is slow, so it gets equal objects once, and no dashboards.
    for file in objects.iter_mut().filter_map(|object| object.get_mut("data")?.as_object_mut()).flatten() {
        if let (_, Value::String(text)) = file {
            text.clear();
        }
    }
    let objects: BTreeSet<String> = objects.iter().map(|object| format!("---\n{object}\n")).collect();

    let program = tool("RCE_KUBERNETES_VALIDATE", "kubernetes-validate");
    if !available(&program) {
        return;
    }

    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join(name);
    fs::write(&path, String::from_iter(objects)).unwrap();

    for version in [&["-k", OLDEST_KUBERNETES][..], &[]] {
        let output = run(&program, &[version, &["--strict", path.to_str().unwrap()]].concat());
        assert!(output.lines().all(|line| line.contains(" passed for resource ")), "{name}: {output}");
        assert!(output.contains(" passed for resource "), "{name}: {output}");
    }
}

/// Patches are not complete objects: the next test validates them as part of the rendered ones.
#[test]
fn unrendered_objects_are_valid() {
    let mut objects = Vec::new();
    for overlay in OVERLAYS {
        let dir = format!("deploy/kubernetes/{overlay}");
        let kustomization = yaml(&format!("{dir}/kustomization.yaml"));
        let files =
            list(&kustomization["resources"]).iter().map(as_text).filter(|path| path.ends_with(".yaml"));
        objects.extend(files.map(|file| text(&format!("{dir}/{file}"))));
    }

    assert!(objects.len() > 7, "{objects:?}");
    validate(&objects.join("\n---\n"), "objects.yaml");
}

#[test]
fn every_overlay_renders_to_valid_objects() {
    let Some(kubectl) = kubectl() else { return };

    let mut all = String::new();
    for overlay in OVERLAYS {
        let objects = render_overlay(&kubectl, overlay);

        let count = |kind: &str| objects.lines().filter(|line| *line == format!("kind: {kind}")).count();
        let sharded = usize::from(overlay == "sharded");
        let kinds = ["Deployment", "StatefulSet", "ServiceMonitor", "ScrapeConfig", "Service"].map(count);
        assert_eq!(kinds, [1 - sharded, sharded, 1 - sharded, sharded, 1 + sharded], "{overlay}");
        let always_present = ["PrometheusRule", "NetworkPolicy", "PodDisruptionBudget"].map(count);
        assert_eq!(always_present, [1; 3], "{overlay}");

        assert_eq!(objects.matches("grafana_dashboard: \"1\"").count(), 3, "{overlay}");
        // Grafana's sidecar writes the files of all ConfigMaps into one directory.
        assert_eq!(objects.matches("\n  redis-clusters-").count(), 3, "{overlay}: names of dashboards");

        let of_operator = validate_operator_objects(parse_objects(&objects)).of_operator;
        assert_eq!(of_operator.len(), 2, "{overlay}: rules and scraping");

        all += &format!("{objects}\n---\n");
    }

    validate(&all, "overlays.yaml");
}

//! Overlays for the previous version, and values for the Helm chart of every version, work with these files.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

use serde_json::Value as Json;

use super::{assert_kept, previous_release, read, released};
use common::tools::{files, helm, kubectl, run};

const CHART: &str = "deploy/helm/redis-cluster-exporter";

/// An overlay as users write it.
const OVERLAY: &str = "\
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources: [../../../../deploy/kubernetes/base]
namespace: monitoring
configMapGenerator:
  - name: redis-cluster-exporter
    behavior: replace
    literals: ['config.yaml=clusters: [{ name: orders, seeds: [10.0.0.1] }]']
images:
  - { name: redis-cluster-exporter, newName: registry.example/exporter, newTag: test }
patches:
  - patch: |
      apiVersion: apps/v1
      kind: Deployment
      metadata: { name: redis-cluster-exporter }
      spec: { template: { spec: { volumes: [{ name: secret-0, secret: { secretName: own } }] } } }
";

/// Paths that users refer to, and the names in manifests that patches refer to.
fn facts() -> BTreeSet<String> {
    let internal_folders = ["/debian/", "/demo/", "/templates/", "/files/", "/ci/"];
    let is_internal = |path: &String| internal_folders.iter().any(|folder| path.contains(folder));

    let mut facts = BTreeSet::new();
    for path in files("deploy").into_iter().filter(|path| !is_internal(path)) {
        if path.starts_with("deploy/kubernetes/") {
            let manifest: Json = serde_saphyr::from_str(&read(Path::new(&path))).unwrap();
            add_names(&path, &manifest, &mut facts);
        }
        facts.insert(path);
    }
    facts
}

fn add_names(path: &str, value: &Json, facts: &mut BTreeSet<String>) {
    if let Some(name) = value["name"].as_str() {
        facts.insert(format!("{path} {name}"));
    }

    match value {
        Json::Object(keys) => {
            for (key, value) in keys {
                add_names(&format!("{path} {key}"), value, facts);
            }
        }
        Json::Array(items) => {
            for item in items {
                add_names(path, item, facts);
            }
        }
        _ => {}
    }
}

#[test]
fn released_overlays_build() {
    let version = previous_release();
    let file = version.join("deploy.txt");
    let paths: BTreeSet<String> = read(&file).lines().map(str::to_owned).collect();
    assert_kept(&file, &paths, &facts());

    let Some(kubectl) = kubectl() else { return };
    let overlays = paths.iter().filter_map(|path| path.strip_suffix("/kustomization.yaml"));
    for overlay in overlays.chain([version.join("overlay").to_str().unwrap()]) {
        run(&kubectl, &["kustomize", overlay]);
    }
}

#[test]
fn chart_renders_with_released_values() {
    let Some(helm) = helm() else { return };

    for version in released() {
        let values = format!("--values={}", version.join("values.yaml").display());
        run(&helm, &["template", "redis-cluster-exporter", CHART, &values]);
    }
}

pub(super) fn write(interfaces: &Path, stored: &Path) {
    let facts: String = facts().iter().map(|fact| format!("{fact}\n")).collect();
    fs::write(interfaces.join("deploy.txt"), facts).unwrap();

    fs::create_dir(interfaces.join("overlay")).unwrap();
    fs::write(interfaces.join("overlay/kustomization.yaml"), OVERLAY).unwrap();

    fs::copy(Path::new(CHART).join("values.yaml"), stored.join("values.yaml")).unwrap();
}

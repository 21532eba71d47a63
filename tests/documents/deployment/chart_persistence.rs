//! `persistence` of the Helm chart: each exporter can write its state, and an upgrade changes nothing that is immutable.

use std::fs;
use std::process::Command;

use serde_json::{Value, json};

use super::chart::{CHART, find, render};
use super::rendered::{parse_objects, validate};
use super::{absolute, as_text, at, list, run};
use common::released::unpack_release;
use common::tools::helm;

fn render_with(helm: &str, chart: &str, values: &str) -> String {
    render(helm, chart, &[&format!("--set=persistence.enabled=true,{values}")])
}

#[test]
fn every_kind_of_volume_is_mounted_at_the_storage_path() {
    let Some(helm) = helm() else { return };

    let claim = |name: &str| json!({ "name": "state", "persistentVolumeClaim": { "claimName": name } });
    let empty = json!({ "name": "state", "emptyDir": {} });
    let shared = "persistence.existingClaim=own,persistence.accessModes={ReadWriteMany}";

    let mut all = Vec::new();
    for (values, kind, volume, surge) in [
        // The values, the kind of workload, the volume unless a template of claims creates it, and `maxSurge`.
        ("replicaCount=1", "Deployment", Some(claim("redis-cluster-exporter")), Some(0)),
        ("persistence.existingClaim=own", "Deployment", Some(claim("own")), Some(0)),
        (shared, "Deployment", Some(claim("own")), Some(1)),
        ("persistence.emptyDir=true", "Deployment", Some(empty.clone()), Some(1)),
        ("persistence.emptyDir=true,replicaCount=2", "Deployment", Some(empty), Some(0)),
        (&format!("{shared},shardCount=2"), "StatefulSet", Some(claim("own")), None),
        ("replicaCount=2", "StatefulSet", None, None),
        ("shardCount=2", "StatefulSet", None, None),
    ] {
        let text = render_with(&helm, CHART, values);
        let objects = parse_objects(&text);
        let spec = &find(&objects, kind)["spec"];

        let is_state = |item: &&Value| item["name"] == "state";
        let state_volume = list(at(spec, "/template/spec/volumes")).iter().find(is_state);
        let has_claim_template = spec["volumeClaimTemplates"][0]["metadata"]["name"] == "state";
        assert_eq!(state_volume, volume.as_ref(), "{values}");
        assert_eq!(has_claim_template, volume.is_none(), "{values}");
        assert_eq!(spec["strategy"]["rollingUpdate"]["maxSurge"].as_u64(), surge, "{values}");

        let has_claim = objects.iter().any(|object| object["kind"] == "PersistentVolumeClaim");
        assert_eq!(has_claim, volume == Some(claim("redis-cluster-exporter")), "{values}");

        let container = at(spec, "/template/spec/containers/0");
        let mount = list(&container["volumeMounts"]).iter().find(is_state).unwrap();
        let flag = format!("--storage.path={}", as_text(&mount["mountPath"]));
        assert!(list(&container["args"]).contains(&flag.into()), "{values}");
        assert!(mount["readOnly"].is_null(), "{values}");

        all.push(text);
    }

    validate(&all.join("\n---\n"), "persistence.yaml");
}

#[test]
fn stateful_set_with_claims_has_another_name_and_its_pods_are_scraped() {
    let Some(helm) = helm() else { return };

    let objects = parse_objects(&render_with(&helm, CHART, "shardCount=2,scrapeConfig.enabled=true"));

    let set = find(&objects, "StatefulSet");
    assert_eq!(at(set, "/metadata/name"), "redis-cluster-exporter-state");
    // Labels with the version would make every upgrade fail.
    assert_eq!(at(set, "/spec/volumeClaimTemplates/0/metadata"), &json!({ "name": "state" }));

    let url = as_text(at(find(&objects, "ScrapeConfig"), "/spec/httpSDConfigs/1/url"));
    assert!(url.starts_with("http://redis-cluster-exporter-state-1.redis-cluster-exporter-shards."), "{url}");
}

/// `helm upgrade --reuse-values` renders the new templates with the defaults of the old chart.
#[test]
fn defaults_of_a_released_chart_give_the_same_objects() {
    let Some(helm) = helm() else { return };

    let folder = tempfile::tempdir().unwrap();
    let copy = folder.path().join("chart");
    let old = copy.to_str().unwrap();
    run("cp", &["-rL", CHART, old]);
    fs::copy(unpack_release("0.2.0").join("values.yaml"), copy.join("values.yaml")).unwrap();

    for values in ["--set=replicaCount=1", "--set=replicaCount=2", "--set=shardCount=2"] {
        let text = render(&helm, old, &[values]);
        assert!(text == render(&helm, CHART, &[values]), "{values}: {text}");
        assert!(!text.contains("storage"), "{values}: {text}");
    }

    assert_eq!(render_with(&helm, old, "replicaCount=1"), render_with(&helm, CHART, "replicaCount=1"));
}

#[test]
fn claim_that_cannot_serve_all_pods_is_refused() {
    let Some(helm) = helm() else { return };

    for (values, message) in [
        ("replicaCount=2", "a volume of its own"),
        ("shardCount=2", "needs ReadWriteMany"),
        ("persistence.emptyDir=true", "choose one"),
    ] {
        let set = format!("--set=persistence.enabled=true,persistence.existingClaim=own,{values}");
        let output =
            Command::new(&helm).args(["template", "name"]).arg(absolute(CHART)).arg(set).output().unwrap();

        let error = String::from_utf8(output.stderr).unwrap();
        assert!(!output.status.success(), "{values}: {error}");
        assert!(error.contains(message), "{values}: {error}");
    }
}

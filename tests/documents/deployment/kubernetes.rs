//! Checks the files of `deploy/kubernetes` without other programs.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;

use rce_config::{self as config, Secret, Sources};
use serde_json::Value;

use super::{absolute, as_text, at, files, list, yaml};

pub(super) const BASE: &str = "deploy/kubernetes/base";
const SHARDED: &str = "deploy/kubernetes/sharded";
pub(super) const PROMETHEUS_RULE: &str = "alerts/prometheusrule.json";

/// The PrometheusRule is made from two rule files. That of the migration is loaded only by those who need it.
#[test]
fn no_rule_file_is_missing_in_the_prometheus_rule() {
    let is_rule_file = |path: &&String| path.ends_with(".rules.yml") && !path.contains("/migration/");
    assert_eq!(files("alerts").iter().filter(is_rule_file).count(), 2);
}

#[test]
fn kustomizations_list_all_files_of_their_directory() {
    for dir in [BASE, "deploy/kubernetes/ha", "deploy/kubernetes/persistence", SHARDED, "dashboards"] {
        let kustomization = yaml(&format!("{dir}/kustomization.yaml"));
        let patches = list(&kustomization["patches"]).iter().filter_map(|patch| patch["path"].as_str());
        let made = list(&kustomization["configMapGenerator"]).iter().flat_map(|map| list(&map["files"]));
        // `KEY=FILE`: the file has another name in the ConfigMap.
        let made = made.map(|file| as_text(file).rsplit('=').next().unwrap());
        let named = list(&kustomization["resources"]).iter().map(as_text).chain(made).chain(patches);
        let (outside, inside): (BTreeSet<&str>, BTreeSet<&str>) =
            named.partition(|path| path.starts_with(".."));

        for path in outside {
            assert!(absolute(dir).join(path).join("kustomization.yaml").exists(), "{dir}: {path}");
        }

        let found = fs::read_dir(absolute(dir)).unwrap().map(|entry| entry.unwrap().file_name());
        let mut found: BTreeSet<String> = found.map(|name| name.into_string().unwrap()).collect();
        assert!(found.remove("kustomization.yaml"));
        found.remove("README.md");
        assert_eq!(inside, found.iter().map(String::as_str).collect(), "{dir}");
    }
}

#[test]
fn exporter_accepts_the_configuration() {
    let sources = Sources { file: Some(absolute(BASE).join("config.yaml")), ..Sources::default() };
    let config = config::load(&sources).unwrap_or_else(|errors| panic!("{errors}"));

    // The password files are in the directory where the Secret is mounted.
    let deployment = yaml(&format!("{BASE}/deployment.yaml"));
    let mounts = list(at(&deployment, "/spec/template/spec/containers/0/volumeMounts"));
    let secrets = mounts.iter().find(|mount| mount["name"] == "secret-0").unwrap();
    let mounted = as_text(&secrets["mountPath"]);

    let Some(Secret::File(password)) = &config.clusters[0].credentials.password else { panic!("no file") };
    assert!(password.starts_with(mounted), "{}: {mounted}", password.display());
}

#[test]
fn pods_meet_the_restricted_pod_security_standard() {
    let deployment = yaml(&format!("{BASE}/deployment.yaml"));
    let pod = at(&deployment, "/spec/template/spec");

    assert_eq!(pod["securityContext"]["runAsNonRoot"], true);
    assert_eq!(pod["securityContext"]["seccompProfile"]["type"], "RuntimeDefault");
    assert_eq!(pod["automountServiceAccountToken"], false);

    for container in list(&pod["containers"]) {
        let context = &container["securityContext"];
        assert_eq!(context["allowPrivilegeEscalation"], false);
        assert_eq!(context["readOnlyRootFilesystem"], true);
        assert_eq!(context["capabilities"], serde_json::json!({ "drop": ["ALL"] }));
    }

    for volume in list(&pod["volumes"]) {
        assert!(volume["configMap"].is_object() || volume["secret"].is_object(), "{volume}");
    }
}

/// The patches that turn the Deployment into a StatefulSet, by path.
fn statefulset_patch() -> BTreeMap<String, Value> {
    let patch = yaml(&format!("{SHARDED}/statefulset.yaml"));
    list(&patch).iter().map(|step| (as_text(&step["path"]).to_owned(), step["value"].clone())).collect()
}

#[test]
fn every_pod_of_the_stateful_set_has_its_shard_and_is_scraped() {
    let patch = statefulset_patch();
    let replicas = patch["/spec/replicas"].as_u64().unwrap();
    let env = list(&patch["/spec/template/spec/containers/0/env"]).iter();
    let env: BTreeMap<&str, &Value> = env.map(|variable| (as_text(&variable["name"]), variable)).collect();

    let count = &env["REDIS_CLUSTER_EXPORTER_SHARD__COUNT"]["value"];
    assert_eq!(as_text(count), replicas.to_string());

    let set = "redis-cluster-exporter";
    let service = as_text(&patch["/spec/serviceName"]);
    assert_eq!(at(&yaml(&format!("{SHARDED}/shards.yaml")), "/metadata/name"), service);
    let index = at(env["REDIS_CLUSTER_EXPORTER_SHARD__INDEX"], "/valueFrom/fieldRef/fieldPath");
    assert_eq!(index, "metadata.name");

    let scrape = yaml(&format!("{SHARDED}/scrapeconfig.yaml"));
    let scraped =
        list(at(&scrape, "/spec/httpSDConfigs")).iter().map(|entry| as_text(&entry["url"]).to_owned());
    let pods = (0..replicas).map(|n| format!("{set}-{n}"));
    let wanted = pods.clone().map(|pod| format!("http://{pod}.{service}:19121/api/v1/sd"));
    assert_eq!(scraped.collect::<Vec<_>>(), wanted.collect::<Vec<_>>());

    let mut shards = Vec::new();
    for pod in pods {
        let variables = [
            ("REDIS_CLUSTER_EXPORTER_SHARD__INDEX".to_owned(), pod),
            ("REDIS_CLUSTER_EXPORTER_SHARD__COUNT".to_owned(), as_text(count).to_owned()),
        ];
        let sources = Sources {
            file: Some(absolute(BASE).join("config.yaml")),
            environment: BTreeMap::from(variables),
            ..Sources::default()
        };
        let config = config::load(&sources).unwrap_or_else(|errors| panic!("{errors}"));
        shards.push(config.shard.to_string());
    }
    assert_eq!(shards, (0..replicas).map(|n| format!("{n}/{replicas}")).collect::<Vec<_>>());
}

//! The Helm chart: `helm` accepts it with every example, its objects are valid and equivalent to those of the kustomize
//! overlays, and the exporter accepts its configuration.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;

use rce_config::{self as config, Config, Sources};
use serde_json::Value;

use super::rendered::{OLDEST_KUBERNETES, parse_objects, render_overlay, validate};
use super::{absolute, as_text, at, files, list, run, text, yaml};
use common::tools::{helm, kubectl};

pub(super) const CHART: &str = "deploy/helm/redis-cluster-exporter";

/// Names of the files in `ci/`, such as `pair`.
fn examples() -> Vec<String> {
    let paths = files(&format!("{CHART}/ci"));
    let names =
        paths.iter().map(|path| path.rsplit('/').next().unwrap().strip_suffix("-values.yaml").unwrap());
    names.map(str::to_owned).collect()
}

fn values_of(example: &str) -> String {
    format!("--values={CHART}/ci/{example}-values.yaml")
}

/// Renders the chart in `dir` with more arguments.
pub(super) fn render(helm: &str, dir: &str, arguments: &[&str]) -> String {
    let command = ["template", "redis-cluster-exporter", dir, "--namespace=monitoring"];
    run(helm, &[&command, arguments].concat())
        .lines()
        // A message about each file that is a link.
        .filter(|line| !line.starts_with("level=INFO "))
        .map(|line| format!("{line}\n"))
        .collect()
}

fn objects_of(helm: &str, example: &str) -> Vec<Value> {
    parse_objects(&render(helm, CHART, &[&values_of(example)]))
}

pub(super) fn find<'a>(objects: &'a [Value], kind: &str) -> &'a Value {
    objects.iter().find(|object| object["kind"] == kind).unwrap_or_else(|| panic!("no {kind}"))
}

/// The configuration in the ConfigMap, as the exporter reads it.
fn configuration(objects: &[Value]) -> Config {
    let text = objects.iter().find_map(|object| object["data"]["config.yaml"].as_str()).unwrap();
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("config.yaml");
    fs::write(&file, text).unwrap();

    let sources = Sources { file: Some(file), ..Sources::default() };
    config::load(&sources).unwrap_or_else(|errors| panic!("{errors}\n{text}"))
}

#[test]
fn chart_has_the_version_of_the_program() {
    let chart = yaml(&format!("{CHART}/Chart.yaml"));
    for key in ["version", "appVersion"] {
        assert_eq!(chart[key], env!("CARGO_PKG_VERSION"), "{key}");
    }
    assert_eq!(chart["kubeVersion"], format!(">={OLDEST_KUBERNETES}.0-0"));

    let base = yaml("deploy/kubernetes/base/kustomization.yaml");
    assert_eq!(at(&base, "/images/0/newTag"), env!("CARGO_PKG_VERSION"));
}

#[test]
fn examples_have_the_version_of_the_program() {
    let mut versions = Vec::new();
    for path in files("deploy").into_iter().chain(files("docs")) {
        // Images are not text.
        let text = fs::read_to_string(absolute(&path)).unwrap_or_default();
        for before in ["redis-cluster-exporter:", "newTag: \""] {
            for rest in text.split(before).skip(1) {
                let version = rest.split(|c: char| !c.is_ascii_digit() && c != '.').next().unwrap();
                // A number without two dots is a port.
                if version.matches('.').count() == 2 {
                    versions.push(format!("{path} {version}"));
                }
            }
        }
    }

    let old: Vec<_> = versions.iter().filter(|found| !found.ends_with(env!("CARGO_PKG_VERSION"))).collect();
    assert!(old.is_empty(), "{old:?} of {versions:?}");
    assert!(versions.len() > 5, "{old:?} of {versions:?}");
}

#[test]
fn helm_lint_accepts_every_example() {
    let Some(helm) = helm() else { return };

    run(&helm, &["lint", "--strict", CHART]);
    for example in examples() {
        run(&helm, &["lint", "--strict", CHART, &values_of(&example)]);
    }
}

#[test]
fn every_example_renders_to_valid_objects() {
    let Some(helm) = helm() else { return };
    let examples = examples();
    assert!(examples.len() >= 4, "{examples:?}");

    let rendered = examples.iter().map(|example| render(&helm, CHART, &[&values_of(example)]));
    let rendered: Vec<String> = rendered.collect();

    for (text, example) in rendered.iter().zip(&examples) {
        let config = configuration(&parse_objects(text));
        assert!(!config.clusters.is_empty(), "{example}");
    }

    validate(&rendered.join("\n---\n"), "chart.yaml");
}

const PREFIX_VARIABLE: &str = "REDIS_CLUSTER_EXPORTER_DEFAULTS__OPERATOR__EXPORTER";

#[test]
fn chart_sets_the_prefix_of_printed_commands_unless_the_values_have_one() {
    let Some(helm) = helm() else { return };

    let find_prefix = |value: &str| {
        let objects = parse_objects(&render(&helm, CHART, &["--set", value]));
        let pod =
            objects.iter().find_map(|object| object.pointer("/spec/template/spec/containers/0")).unwrap();
        let variable = list(&pod["env"]).iter().find(|variable| variable["name"] == PREFIX_VARIABLE);
        variable.map(|variable| {
            as_text(&variable["value"]).replace("kubectl --namespace monitoring exec -it ", "")
        })
    };

    assert_eq!(find_prefix("image.tag=stable").unwrap(), "deployment/redis-cluster-exporter --");
    assert!(find_prefix("shardCount=3").unwrap().starts_with("statefulset/redis-cluster-exporter"));
    assert_eq!(find_prefix("config.defaults.operator.exporter=own"), None);
}

#[test]
fn pod_has_an_empty_dir_only_if_saved_keys_have_no_other_place() {
    let Some(helm) = helm() else { return };

    for (value, expected) in [
        // The value, and whether the pod has an emptyDir, the annotation safe-to-evict, and a mount at /repair.
        ("repairFiles=null", [true, true, true]),
        ("persistence.enabled=true", [false, false, true]),
        ("repairFiles.emptyDir=false", [false, false, false]),
    ] {
        let text = render(&helm, CHART, &["--set", value]);
        let found = ["emptyDir:", "safe-to-evict", "mountPath: /repair"].map(|part| text.contains(part));

        assert_eq!(found, expected, "{value}");
    }
}

/// Removes what differs on purpose: labels of Helm, the hash of the configuration, values that only repeat a default, and what
/// pasted commands need.
fn normalize(value: &mut Value) {
    match value {
        Value::Object(map) => {
            let of_helm =
                ["instance", "managed-by", "version"].map(|name| format!("app.kubernetes.io/{name}"));
            map.retain(|key, _| {
                !of_helm.contains(key)
                    && !["helm.sh/chart", "checksum/config", "imagePullPolicy"].contains(&key.as_str())
            });

            for inner in map.values_mut() {
                normalize(inner);
            }

            map.retain(|key, value| {
                let is_empty_env = key == "env" && list(value).is_empty();
                key != "workingDir" && value != "repair-files" && !is_empty_env
            });
        }
        Value::Array(items) => {
            items.retain(|item| {
                item["name"] != "repair-files"
                    && item["mountPath"] != "/repair"
                    && item["name"] != PREFIX_VARIABLE
            });
            for item in items {
                normalize(item);
            }
        }
        Value::String(text) => *text = text.replace(".monitoring.svc:", ":").trim_end().to_owned(),
        _ => {}
    }
}

/// The objects by kind and name.
fn normalized(objects: Vec<Value>) -> BTreeMap<String, Value> {
    let mut found = BTreeMap::new();
    for mut object in objects {
        normalize(&mut object);

        let name = as_text(at(&object, "/metadata/name")).to_owned();
        // kustomize adds the hash of the content to the name of the configuration.
        let is_config = object["data"]["config.yaml"].is_string();
        let name = if is_config {
            "configuration".to_owned()
        } else {
            name.replace("-exporter-dashboard", "-dashboard")
        };
        object["metadata"]["name"] = Value::Null;
        object["metadata"]["namespace"] = Value::Null;

        if is_config {
            let data = as_text(&object["data"]["config.yaml"]);
            object["data"] = serde_saphyr::from_str(data).unwrap();
        }

        // The chart adds its namespace to alerts.
        for group in object.pointer_mut("/spec/groups").and_then(Value::as_array_mut).into_iter().flatten() {
            for rule in group["rules"].as_array_mut().into_iter().flatten() {
                let labels = rule.get_mut("labels").and_then(Value::as_object_mut);
                let namespace = labels.and_then(|labels| labels.remove("namespace"));
                assert!(namespace.is_none_or(|name| name == "monitoring"), "{rule}");
            }
        }

        if let Some(volume) = object.pointer_mut("/spec/template/spec/volumes/0/configMap/name") {
            *volume = Value::Null;
        }

        found.insert(format!("{} {name}", as_text(&object["kind"])), object);
    }
    found
}

/// The TCP port ranges that the last egress rule opens.
fn redis_ports(policy: &Value) -> Vec<(u64, u64)> {
    let rules = list(at(policy, "/spec/egress"));
    let ports = list(&rules.last().unwrap()["ports"]).iter();
    ports
        .map(|port| {
            let first = port["port"].as_u64().unwrap();
            (first, port["endPort"].as_u64().unwrap_or(first))
        })
        .collect()
}

#[test]
fn chart_and_kustomize_give_equivalent_objects() {
    let Some(helm) = helm() else { return };
    let Some(kubectl) = kubectl() else { return };

    for (example, overlay) in
        [("one", "base"), ("pair", "ha"), ("sharded", "sharded"), ("persistence", "persistence")]
    {
        let mut chart = normalized(objects_of(&helm, example));
        let mut overlay = normalized(parse_objects(&render_overlay(&kubectl, overlay)));

        let names = |objects: &BTreeMap<String, Value>| objects.keys().cloned().collect::<Vec<_>>();
        assert_eq!(names(&chart), names(&overlay), "{example}");

        // The overlay cannot know the ports of the seeds, and opens all that Redis may use.
        let policy = "NetworkPolicy redis-cluster-exporter";
        assert_eq!(redis_ports(&chart[policy]), [(6379, 6379)]);
        assert_eq!(redis_ports(&overlay[policy]), [(1024, 65535)]);

        for objects in [&mut chart, &mut overlay] {
            let rules = objects.get_mut(policy).unwrap().pointer_mut("/spec/egress").unwrap();
            rules.as_array_mut().unwrap().pop();
        }

        for (name, object) in &chart {
            assert_eq!(object, &overlay[name], "{example}: {name} of the chart and of the overlay");
        }
    }
}

#[test]
fn network_policy_opens_the_ports_of_all_seeds() {
    let Some(helm) = helm() else { return };

    let objects = objects_of(&helm, "tls");
    let open: BTreeSet<_> = redis_ports(find(&objects, "NetworkPolicy")).into_iter().collect();
    let config = configuration(&objects);

    let clusters = config.clusters.iter();
    let targets = clusters.flat_map(|cluster| cluster.seeds.iter().chain(cluster.address_map.values()));
    let wanted: BTreeSet<_> = targets
        .map(|target| target.to_string().rsplit(':').next().unwrap().parse::<u64>().unwrap())
        .map(|port| (port, port))
        .collect();

    assert!(wanted.len() > 2);
    assert_eq!(open, wanted);

    for (seeds, ports) in [
        (
            r#"["10.0.0.1:7000@17000", "10.0.0.2:7001@17001,redis-1,tls-port=0", "::1:7002@17002"]"#,
            [7000, 7001, 7002],
        ),
        (r#"["redis://u:1@h:7000/0", " h:7001 ", "/run/redis.sock", "[::1]"]"#, [7000, 7001, 6379]),
        (r#""a:7000, b:7001,c""#, [7000, 7001, 6379]),
    ] {
        let values = format!(r#"--set-json=config.clusters=[{{"name": "a", "seeds": {seeds}}}]"#);
        let objects = parse_objects(&render(&helm, CHART, &["--set=networkPolicy.enabled=true", &values]));
        assert_eq!(redis_ports(find(&objects, "NetworkPolicy")), ports.map(|port| (port, port)), "{seeds}");
    }

    let own = render(&helm, CHART, &["--set=networkPolicy.enabled=true,existingConfigMap=own"]);
    assert_eq!(redis_ports(find(&parse_objects(&own), "NetworkPolicy")), [(1024, 65535)]);
}

#[test]
fn probes_and_scrapes_use_https_when_the_exporter_does() {
    let Some(helm) = helm() else { return };

    let objects = objects_of(&helm, "tls");
    let container = at(find(&objects, "Deployment"), "/spec/template/spec/containers/0");

    for command in ["startupProbe", "readinessProbe", "livenessProbe"] {
        assert_eq!(container[command]["httpGet"]["scheme"], "HTTPS", "{command}");
    }
    assert_eq!(at(find(&objects, "ServiceMonitor"), "/spec/endpoints/0/scheme"), "https");

    let mutual = render(&helm, CHART, &["--set=web.tls=true,web.clientCertificates=true"]);
    assert_eq!(mutual.matches("tcpSocket:").count(), 3, "{mutual}");
}

#[test]
fn labels_of_one_object_replace_common_ones_and_never_those_of_selectors() {
    let Some(helm) = helm() else { return };

    let values = [
        "--set=serviceMonitor.enabled=true,serviceMonitor.labels.release=monitoring,podLabels.team=cache",
        r"--set=commonLabels.release=none,commonLabels.team=none,commonLabels.app\.kubernetes\.io/name=none",
    ];
    // A label that occurs twice in an object is a parse error here, as for Flux.
    let objects = parse_objects(&render(&helm, CHART, &values));

    assert_eq!(at(find(&objects, "ServiceMonitor"), "/metadata/labels/release"), "monitoring");
    assert_eq!(at(find(&objects, "Service"), "/metadata/labels/release"), "none");

    let deployment = find(&objects, "Deployment");
    let labels = at(deployment, "/spec/template/metadata/labels");
    assert_eq!(labels["team"], "cache");
    for (label, value) in at(deployment, "/spec/selector/matchLabels").as_object().unwrap() {
        assert_eq!(labels[label], *value, "{label}");
    }
}

#[test]
fn packaged_chart_renders_the_same_objects() {
    let Some(helm) = helm() else { return };

    let dir = tempfile::tempdir().unwrap();
    run(&helm, &["package", CHART, "--destination", dir.path().to_str().unwrap()]);
    let package = dir.path().join(concat!("redis-cluster-exporter-", env!("CARGO_PKG_VERSION"), ".tgz"));

    let values = values_of("sharded");
    let rendered = render(&helm, package.to_str().unwrap(), &[&values]);

    assert_eq!(rendered, render(&helm, CHART, &[&values]));
}

#[test]
fn schema_rejects_unknown_values_and_wrong_types() {
    let Some(helm) = helm() else { return };

    for value in
        ["replicas=2", "replicaCount=two", "serviceMonitor.enable=true", "image.pullPolicy=Sometimes"]
    {
        let set = format!("--set={value}");
        let output = std::process::Command::new(&helm)
            .args(["template", "name", CHART, &set])
            .current_dir(absolute(""))
            .output()
            .unwrap();

        let message = String::from_utf8(output.stderr).unwrap();
        assert!(!output.status.success(), "{value}: {message}");
        assert!(message.contains("schema"), "{value}: {message}");
    }
}

#[test]
fn shared_files_are_links_to_the_originals() {
    for path in files(&format!("{CHART}/files")) {
        let name = path.rsplit('/').next().unwrap();
        let dir = if ["prometheusrule.json", "chart-routes.json"].contains(&name) {
            "alerts"
        } else {
            "dashboards"
        };

        assert!(absolute(&path).is_symlink(), "{path} is a copy");
        assert_eq!(text(&path), text(&format!("{dir}/{name}")));
    }
}

//! The provisioning files in `deploy/grafana` refer to existing files and match each other.

use std::fs;
use std::path::{Path, PathBuf};

use serde_json::Value;

use super::file::{list, path, text};

fn absolute(path: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join(path)
}

fn yaml(path: &str) -> Value {
    let text = fs::read_to_string(absolute(path)).unwrap_or_else(|error| panic!("{path}: {error}"));
    serde_saphyr::from_str(&text).unwrap_or_else(|error| panic!("{path}: {error}"))
}

#[test]
fn provisioned_path_contains_the_dashboards() {
    let provider = &yaml("deploy/grafana/provisioning/dashboards/redis-clusters.yml")["providers"][0];
    let compose = &yaml("deploy/grafana/compose.yaml")["services"]["grafana"];
    let mounts: Vec<(&str, &str)> = list(&compose["volumes"])
        .iter()
        .filter_map(|volume| text(volume).trim_end_matches(":ro").split_once(':'))
        .collect();

    let inside = text(&provider["options"]["path"]);
    let mounted = mounts.iter().find(|(_, to)| *to == inside).expect("the path of the provider is mounted").0;
    let outside = absolute("deploy/grafana").join(mounted).canonicalize().expect("the mounted directory");
    assert_eq!(outside, absolute("dashboards").canonicalize().expect("the dashboards"));
    assert!(mounts.contains(&("./provisioning", "/etc/grafana/provisioning")));

    assert!(absolute(&path("fleet")).exists());
    let home = text(&compose["environment"]["GF_DASHBOARDS_DEFAULT_HOME_DASHBOARD_PATH"]);
    assert_eq!(home, format!("{inside}/fleet.json"));
}

#[test]
fn data_source_has_the_scrape_interval_of_prometheus() {
    let source = &yaml("deploy/grafana/provisioning/datasources/prometheus.yml")["datasources"][0];
    let scrape = &yaml("deploy/prometheus/one.yml")["scrape_configs"][0]["scrape_interval"];

    assert_eq!(&source["jsonData"]["timeInterval"], scrape);
    assert_eq!(text(&source["type"]), "prometheus");
    assert_eq!(text(&source["access"]), "proxy");
}

/// Grafana does not start with two default data sources, and overwrites a data source of the same name.
#[test]
fn manual_copies_no_data_source_into_a_running_grafana() {
    let manual = fs::read_to_string(absolute("docs/prometheus.md")).unwrap();
    let links: Vec<_> = manual.split("(../deploy/grafana").skip(1).collect();

    assert!(!links.is_empty());
    assert!(links.iter().all(|rest| rest.starts_with("/provisioning/dashboards")));
}

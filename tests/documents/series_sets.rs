//! `/metrics?series=rules` has the metrics that alert rules read, one for rules of users, the version, and three for the dashboards.
//!
//! The recording rules in `alerts/migration` need both sets: they record for dashboards.

use std::collections::BTreeSet;

use rce_output::metrics::SeriesSet;
use serde_json::Value;

use common::tools::files;

fn read(path: &str) -> String {
    std::fs::read_to_string(std::path::Path::new(env!("CARGO_MANIFEST_DIR")).join(path)).unwrap()
}

/// The names of the exporter's metrics in a text. Names of recorded series have a colon.
fn find_metrics(text: &str) -> BTreeSet<String> {
    let words = text.split(|c: char| !c.is_ascii_alphanumeric() && c != '_' && c != ':');
    let is_metric = |word: &&str| word.starts_with("rediscluster_") || word.starts_with("process_");
    words.filter(is_metric).map(str::to_owned).collect()
}

/// The metrics that the rules of a file read.
fn find_metrics_of_rules(path: &str) -> BTreeSet<String> {
    let file: Value = serde_saphyr::from_str(&read(path)).unwrap();
    let groups = file.get("spec").unwrap_or(&file)["groups"].as_array().unwrap();

    let mut metrics = BTreeSet::new();
    for rule in groups.iter().flat_map(|group| group["rules"].as_array().unwrap()) {
        metrics.extend(find_metrics(rule["expr"].as_str().unwrap()));
        for key in ["labels", "annotations"] {
            for template in rule[key].as_object().into_iter().flat_map(|templates| templates.values()) {
                metrics.extend(find_metrics(template.as_str().unwrap()));
            }
        }
    }

    assert!(!metrics.is_empty(), "{path}");
    metrics
}

/// The alert rules of this version and of the previous one. The chart and the mixin take theirs from `prometheusrule.json`.
fn list_rule_files() -> Vec<String> {
    let mut paths = [files("alerts"), files("tests/released")].concat();
    paths.retain(|path| path.ends_with(".rules.yml") || path.ends_with("/prometheusrule.json"));
    paths.retain(|path| !path.starts_with("alerts/migration/"));
    paths
}

#[test]
fn set_has_every_metric_that_a_rule_reads() {
    let of_rules = list_rule_files().into_iter().map(|path| (find_metrics_of_rules(&path), path));
    let mixin_files = files("mixin").into_iter().filter(|path| path.ends_with(".libsonnet"));
    let of_mixin = mixin_files.map(|path| (find_metrics(&read(&path)), path));

    let mut missing = Vec::new();
    for (metrics, path) in of_rules.chain(of_mixin) {
        // The mixin also has the bare prefix.
        let lacking = metrics.iter().filter(|name| !name.ends_with('_') && !SeriesSet::Rules.contains(name));
        missing.extend(lacking.map(|name| format!("{path}: {name}")));
    }

    assert!(missing.is_empty(), "add these to src/output/metrics/series_set.rs: {missing:#?}");
}

#[test]
fn set_adds_only_the_checks_the_version_the_verdict_and_the_problems() {
    let read_by_rules: BTreeSet<_> =
        list_rule_files().iter().flat_map(|path| find_metrics_of_rules(path)).collect();

    let mut unread = find_metrics(&read("docs/reference/metrics.md"));
    unread.retain(|name| SeriesSet::Rules.contains(name) && !read_by_rules.contains(name));

    assert_eq!(
        Vec::from_iter(unread),
        [
            "rediscluster_check_firing",
            "rediscluster_exporter_build_info",
            "rediscluster_node_finding_start_timestamp_seconds",
            "rediscluster_problem_start_timestamp_seconds",
            "rediscluster_verdict"
        ]
    );
}

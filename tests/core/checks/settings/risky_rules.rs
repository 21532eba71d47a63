//! The note of `config_risky`, and turning off single rules.

use std::time::Duration;

use rce_cluster::model::check_limits::Limits;
use rce_config::{Sources, load};

use common::scenario::{Analyzer, CheckedPoll};
use common::simulated_cluster::Cluster;

const VALIDITY_FACTOR: &str = "cluster-replica-validity-factor";

/// The limits of a configuration with this value of `ignored_risky_settings`, or its errors.
fn read_limits(ignored: &str) -> Result<Limits, String> {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("config.yaml");
    let cluster =
        format!("{{ name: a, seeds: ['127.0.0.1:1'], limits: {{ ignored_risky_settings: {ignored} }} }}");
    std::fs::write(&file, format!("clusters: [{cluster}]")).unwrap();

    let loaded = load(&Sources { file: Some(file), ..Sources::default() });
    loaded.map(|config| config.clusters[0].limits.clone()).map_err(|errors| errors.to_string())
}

/// Polls the cluster several times, with this value of `ignored_risky_settings`. Returns the last result.
fn poll(cluster: &Cluster, ignored: &str, polls: u32) -> CheckedPoll {
    let mut analyzer = Analyzer::new();
    analyzer.setup.limits = read_limits(ignored).unwrap();

    let mut last = None;
    for poll in 0..polls {
        last = Some(analyzer.poll(&cluster.clone().later(Duration::from_secs(5) * poll)));
    }
    last.unwrap()
}

fn with_settings(settings: &[(&str, &str)]) -> Cluster {
    let mut cluster = Cluster::healthy(3, 1);
    for name in cluster.names() {
        for (setting, value) in settings {
            cluster = cluster.setting(&name, setting, value);
        }
    }
    cluster
}

#[test]
fn validity_factor_of_zero_is_a_note_that_can_be_turned_off() {
    let cluster = with_settings(&[(VALIDITY_FACTOR, "0")]);
    let checked = poll(&cluster, "[]", 2);

    assert!(checked.is_clear_so_far("config_risky"));
    let [note] = checked.0.notes.as_slice() else { panic!("{:?}", checked.0.notes) };
    assert_eq!(note.code, "replica_age_unlimited");
    assert!(
        note.content.summary().starts_with("cluster-replica-validity-factor is 0 on 6 nodes: "),
        "{note:?}"
    );

    let one = poll(&Cluster::healthy(3, 1).setting("m1", VALIDITY_FACTOR, "0"), "[]", 2);
    assert!(one.0.notes[0].content.summary().contains(" is 0 on 10.0.0.1:6379: "), "{:?}", one.0.notes);
    assert_eq!(poll(&cluster, VALIDITY_FACTOR, 2).0.notes, []);
    assert_eq!(poll(&Cluster::healthy(3, 1), "[]", 2).0.notes, []);
}

#[test]
fn ignored_setting_leaves_the_other_rules_on() {
    let cluster = with_settings(&[("cluster-node-timeout", "1000"), ("min-replicas-to-write", "1")]);
    let summary = |ignored| poll(&cluster, ignored, 2).finding("config_risky").summary();

    assert!(summary("[]").starts_with("2 risky settings on "));
    assert!(
        summary("[cluster-node-timeout]")
            .starts_with("1 risky setting on 10.0.0.1:6379 and 2 more: min-replicas-to-write.")
    );
    assert!(
        summary("[Min-Replicas-To-Write]")
            .starts_with("1 risky setting on 10.0.0.1:6379 and 5 more: cluster-node-timeout.")
    );

    // One text with commas is the form of environment variables.
    assert!(
        poll(&cluster, "'cluster-node-timeout, min-replicas-to-write'", 2).is_clear_so_far("config_risky")
    );
}

#[test]
fn check_needs_no_write_rate_when_both_rules_about_buffers_are_off() {
    let is_clear = |ignored| poll(&Cluster::healthy(3, 1), ignored, 1).is_clear("config_risky");
    assert!(!is_clear("[repl-backlog-size]"));
    assert!(!is_clear("[client-output-buffer-limit]"));
    assert!(is_clear("[repl-backlog-size, client-output-buffer-limit]"));
}

#[test]
fn unknown_rule_is_an_error_that_lists_the_documented_rules() {
    let error = read_limits("[maxmemory, node-timeout]").unwrap_err();
    assert!(error.contains("ignored_risky_settings[1]"), "{error}");
    assert_eq!(error.lines().count(), 1, "{error}");

    let (_, wanted) =
        error.split_once("\"node-timeout\" is no rule of config_risky: wanted one of ").expect(&error);
    assert_eq!(wanted.lines().next().unwrap(), list_documented_rules().join(", "));
}

/// Lists the names in the first column of the table of risky settings in the reference.
fn list_documented_rules() -> Vec<&'static str> {
    let page = include_str!("../../../../docs/reference/alerts.md");
    let (_, from_heading) = page.split_once("## Risky settings\n").unwrap();
    let section = from_heading.split("\n#").next().unwrap();

    let rows = section.lines().filter(|line| line.starts_with("| `"));
    rows.filter_map(|row| row.split('`').nth(1)).collect()
}

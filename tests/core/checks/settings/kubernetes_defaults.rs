//! A healthy cluster has no finding with the default settings of the charts and operators in docs/reference/kubernetes.md.

use std::time::Duration;

use common::scenario::Analyzer;
use common::simulated_cluster::Cluster;

const SAVE: (&str, &str) = ("save", "900 1 300 10 60 10000");

/// Polls a cluster with these settings and without `maxmemory` for two minutes, and returns the codes of its notes.
fn assert_no_finding(settings: &[(&str, &str)]) -> Vec<&'static str> {
    let mut cluster = Cluster::healthy(3, 1);
    for name in cluster.names() {
        cluster = cluster.setting(&name, "maxmemory", "0").info(&name, "maxmemory", "0");
        for (setting, value) in settings {
            cluster = cluster.setting(&name, setting, value);
        }
    }

    let mut analyzer = Analyzer::new();
    let mut notes = Vec::new();
    for poll in 0..24 {
        let checked = analyzer.poll(&cluster.clone().later(Duration::from_secs(5) * poll));
        assert_eq!(checked.firing(), [""; 0], "poll {poll}");
        notes = checked.0.notes.iter().map(|note| note.code).collect();
    }
    notes
}

#[test]
fn defaults_of_the_bitnami_charts_give_no_finding() {
    assert_eq!(assert_no_finding(&[("appendonly", "yes"), SAVE]), [""; 0]);
}

#[test]
fn defaults_of_redis_operator_give_no_finding() {
    let coverage = ("cluster-require-full-coverage", "no");
    let of_the_image = [coverage, ("cluster-node-timeout", "5000"), ("appendonly", "yes"), SAVE];
    assert_eq!(assert_no_finding(&of_the_image), [""; 0]);

    let of_the_init_container = [coverage, ("cluster-node-timeout", "15000"), ("tcp-keepalive", "60")];
    assert_eq!(assert_no_finding(&of_the_init_container), [""; 0]);
}

#[test]
fn settings_that_valkey_operator_enforces_give_only_a_note() {
    let enforced = [("cluster-node-timeout", "2000"), ("cluster-replica-validity-factor", "0")];
    assert_eq!(assert_no_finding(&enforced), ["replica_age_unlimited"]);
}

//! Metrics of the checks: they exist from the first poll on, and their number is limited.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use rce_analysis::history::History;
use rce_analysis::poll_result::{self, AnalysisSettings, PollResult};
use rce_cluster::model::address::AddressTranslator;
use rce_cluster::model::cluster_nodes::FailureFlag;
use rce_cluster::model::finding::{CheckState, Severity};
use rce_diagnosis::checks::{CHECKS, CheckSettings};
use rce_output::metrics::{self, ExpositionFormat};

use common::analyzed_replies::{analyze_replies, samples};
use common::samples::Samples;
use common::simulated_cluster::{Cluster, Link};

/// Highest number of `rediscluster_finding` series for a cluster.
const MAX_FINDINGS: usize = 200;

fn check_value(samples: &Samples, name: &str, code: &str) -> f64 {
    samples.value(&format!("rediscluster_{name}"), &[("check", code)])
}

/// Checks that both metrics of every check exist and match its result.
pub(super) fn assert_consistent(result: &PollResult, samples: &Samples, what: &str) {
    assert_eq!(samples.all("rediscluster_check_firing", &[]).count(), CHECKS.len(), "{what}");
    assert_eq!(samples.all("rediscluster_check_unknown", &[]).count(), CHECKS.len(), "{what}");

    for check_result in result.problems.check_results() {
        let code = check_result.check.code;
        let firing = check_value(samples, "check_firing", code);
        let unknown = check_value(samples, "check_unknown", code);
        let wanted = match check_result.state {
            CheckState::Clear => (0.0, 0.0),
            CheckState::Firing(_) => (1.0, 0.0),
            CheckState::Unknown(_) => (0.0, 1.0),
            CheckState::NotApplicable(_) => (0.0, 0.0),
        };
        assert_eq!((firing, unknown), wanted, "{what}: {code}");

        let not_applicable = matches!(check_result.state, CheckState::NotApplicable(_));
        let exported = samples.find("rediscluster_check_not_applicable", &[("check", code)]);
        assert_eq!(exported, not_applicable.then_some(1.0), "{what}: {code}");

        let has_findings = samples.all("rediscluster_finding", &[("check", code)]).count() > 0;
        assert_eq!(has_findings, firing > 0.0, "{what}: {code}");
    }

    assert_eq!(samples.value("rediscluster_findings_dropped", &[]), 0.0, "{what}");
}

#[test]
fn every_check_has_its_metrics_from_the_first_poll_on() {
    let mut nothing = Cluster::healthy(3, 1);
    for name in nothing.names() {
        nothing = nothing.hide(&name);
    }

    let result = analyze_replies(&nothing.replies(), AddressTranslator::default(), 1);
    assert_consistent(&result, &samples(&result), "no node replies");
}

#[test]
fn results_are_unknown_after_three_poll_intervals() {
    let dead = Cluster::healthy(3, 1).kill("m1").seen_by_all("m1", FailureFlag::Fail);
    let result = analyze_replies(&dead.replies(), AddressTranslator::default(), 2);

    let after = |seconds| {
        let now = result.view.polled_at.plus(Duration::from_secs(seconds));
        let text = metrics::encode(&[Arc::clone(&result)], now, ExpositionFormat::PrometheusText);
        Samples::parse(&text).unwrap()
    };

    let fresh = after(15);
    assert_eq!(check_value(&fresh, "check_firing", "slots_uncovered"), 1.0);
    assert!(fresh.all("rediscluster_finding", &[]).count() > 0);

    let stale = after(16);
    assert_eq!(stale.all("rediscluster_finding", &[]).count(), 0);
    for check in CHECKS {
        assert_eq!(check_value(&stale, "check_firing", check.code), 0.0, "{}", check.code);
        assert_eq!(check_value(&stale, "check_unknown", check.code), 1.0, "{}", check.code);
    }
}

#[test]
fn finding_about_nodes_of_one_shard_has_that_shard() {
    // Two shards without a live owner: each has a finding, with the shard that its node has in the other metrics.
    let mut dead = Cluster::healthy(5, 0);
    for name in ["m1", "m2"] {
        dead = dead.kill(name).seen_by_all(name, FailureFlag::Fail);
    }

    let samples = samples(&analyze_replies(&dead.replies(), AddressTranslator::default(), 2));

    for name in ["m1", "m2"] {
        let node = dead.address(name).to_string();
        let shard = dead.id(name).to_string();
        let labels = [("check", "slots_uncovered"), ("redis_node", &*node), ("redis_shard", &*shard)];
        assert_eq!(samples.value("rediscluster_finding", &labels), 1.0, "{name}");
    }
}

#[test]
fn disabled_check_has_no_metrics_and_severity_can_be_changed() {
    let off = CheckSettings { enabled: Some(false), severity: None, hold: None };
    let less = CheckSettings { enabled: None, severity: Some(Severity::P3), hold: None };
    let overrides = [("node_failed".to_owned(), off), ("slots_uncovered".to_owned(), less)].into();
    let setup = AnalysisSettings {
        cluster: Arc::from("c"),
        interval: Duration::from_secs(5),
        overrides,
        ..AnalysisSettings::default()
    };

    let replies = Cluster::healthy(3, 1).unassign(0..=0).replies();
    let at = replies[0].queried_at;

    let result = poll_result::analyze(&setup, &replies, &mut History::default(), at, Duration::ZERO);
    let samples = samples(&Arc::new(result));

    assert_eq!(samples.find("rediscluster_check_firing", &[("check", "node_failed")]), None);
    for name in ["check_firing", "finding"] {
        let labels = [("check", "slots_uncovered"), ("severity", "P3")];
        assert_eq!(samples.value(&format!("rediscluster_{name}"), &labels), 1.0);
    }
}

#[test]
fn findings_above_the_limit_are_counted_as_dropped() {
    let mut cluster = Cluster::healthy(80, 1);
    for name in cluster.names().into_iter().filter(|name| name.starts_with('r')) {
        cluster = cluster.link(&name, Link::Down { seconds: 4000 });
    }

    let result = analyze_replies(&cluster.replies(), AddressTranslator::default(), 1);

    let mut subjects = BTreeSet::new();
    for check_result in result.problems.check_results() {
        for finding in check_result.state.findings() {
            let nodes = &finding.subject.nodes;
            let node = if nodes.len() == 1 { nodes.first().cloned() } else { None };
            subjects.insert((check_result.check.code, finding.subject.shard.clone(), node));
        }
    }

    assert!(subjects.len() > MAX_FINDINGS, "{} subjects", subjects.len());

    let samples = samples(&result);
    assert_eq!(samples.all("rediscluster_finding", &[]).count(), MAX_FINDINGS);
    assert_eq!(samples.value("rediscluster_findings_dropped", &[]) as usize, subjects.len() - MAX_FINDINGS);
}

//! Every scenario tests that no metric contradicts the findings or the records of the same poll, and that no counter falls.

use std::collections::BTreeMap;

use rce_analysis::poll_result::PollResult;
use rce_cluster::model::cluster_view::Member;
use rce_cluster::model::finding::{CheckState, EvidenceValue, Finding, Severity};
use rce_cluster::model::time::Now;
use rce_diagnosis::problems::OpenFinding;
use rce_output::metrics::{MetricKind, SampleSource, SampleValue, all_metrics};
use rce_output::status::{ClusterStatus, api};

const SLOTS: f64 = 16384.0;

/// Values that must be equal: the check, the evidence of its finding, and the metric of the node or cluster.
const SAME_VALUES: [(&str, &str, &str); 8] = [
    ("replication_lag", "lag", "node_replication_lag_bytes"),
    ("replication_lag", "not_received", "node_replication_lag_unreceived_bytes"),
    ("replication_lag", "not_applied", "node_replication_lag_unapplied_bytes"),
    ("replication_lag_critical", "lag", "node_replication_lag_bytes"),
    ("gossip_rate_high", "bound", "bus_messages_expected_per_second"),
    ("gossip_rate_high", "nodes", "nodes_known"),
    ("quorum_lost", "voters", "voting_primaries"),
    ("quorum_lost", "quorum", "quorum_size"),
];

/// The sum of all series of a metric that the exporter computes, for the cluster or one node. Encoding each poll would take too long.
pub fn read_metric(result: &PollResult, name: &str, node: Option<&str>) -> Option<f64> {
    let metric =
        all_metrics().find(|metric| metric.name == name).unwrap_or_else(|| panic!("no metric {name}"));

    let mut values = Vec::new();
    match metric.source {
        SampleSource::Cluster(read) => values.extend(read(result)),
        SampleSource::ClusterBy(_, read) => read(result, &mut |_, value| values.push(value)),
        SampleSource::KnownNode(read) => {
            let member = result.view.member_by_label(node?)?;
            let index = result.view.index_of(member.id)?;
            values.extend(read(result, index));
        }
        _ => return None,
    }

    let numbers = values.into_iter().map(|value| match value {
        SampleValue::Uint(number) => number as f64,
        SampleValue::Int(number) => number as f64,
        SampleValue::Float(number) => number,
    });
    numbers.reduce(|sum, number| sum + number)
}

/// What earlier polls of the same exporter have shown.
#[derive(Default)]
pub(super) struct MetricJudge {
    counters: BTreeMap<&'static str, f64>,
    /// The Unix time of each poll, with the unserved slots times seconds up to it.
    unserved: Vec<(f64, f64)>,
}

impl MetricJudge {
    pub(super) fn add_poll(&mut self, result: &PollResult) {
        // Some scenarios replace the history, as a new exporter does.
        if result.view.is_other_cluster || result.history.service.observed == 0.0 {
            *self = Self::default();
        }

        compare_slots(result);
        compare_evidence(result);

        let is_of_cluster = |name: &str| !name.starts_with("node_") && !name.starts_with("stream_");
        for metric in all_metrics().filter(|it| it.kind == MetricKind::Counter && is_of_cluster(it.name)) {
            let Some(now) = read_metric(result, metric.name, None) else {
                // Some servers do not count their errors. Commands and clients have no series until they are seen.
                let may_be_absent = ["request_errors_total", "command_calls_total", "client_commands_total"];
                assert!(may_be_absent.contains(&metric.name), "{} is absent", metric.name);
                continue;
            };
            let before = self.counters.insert(metric.name, now);
            assert!(before.is_none_or(|before| before <= now), "{} has fallen to {now}", metric.name);
        }

        let unserved = self.counters["slots_unserved_seconds_total"];
        self.unserved.push((result.view.wall_time().as_seconds(), unserved));
        self.compare_record(result);
    }

    /// Compares the unserved time with a single record that was observed as a whole.
    fn compare_record(&self, result: &PollResult) {
        if result.incidents.len() != 1 || !result.view.has_reply() {
            return;
        }

        let now = Now { monotonic: result.view.polled_at, wall_clock: result.view.wall_clock };
        let json = api::render_incidents(&ClusterStatus {
            name: "c",
            labels: &result.labels,
            result: Some(result),
            now,
        });
        let record = json["incidents"].get(0).unwrap_or(&json["incidents_without_alert"][0]);
        let stated = &record["slots_not_served"];
        let start = record["chart"]["start"].as_f64().unwrap();

        let (first_poll, _) = self.unserved[0];
        let began_earlier = record["started_at"].as_f64().is_none_or(|started| started < first_poll);
        if stated["basis"] != "measured" || began_earlier {
            return;
        }

        let before = self.unserved.iter().rfind(|(at, _)| *at <= start).map_or(0.0, |(_, total)| *total);
        let counted = self.counters["slots_unserved_seconds_total"] - before;
        let seconds = stated["seconds"].as_f64().unwrap();
        let share = stated["slots_ratio"].as_f64().unwrap();
        let slack = 2.0 * result.interval.as_secs_f64();

        // Other findings, and later gaps, can belong to an incident that has no record yet.
        let events = record["events"].as_array().unwrap();
        let mut urgent = result
            .problems
            .check_results()
            .iter()
            .filter(|it| it.severity != Severity::P3 && !it.state.findings().is_empty());
        let has_all = record["ended_at"].is_null()
            && urgent.all(|it| events.iter().any(|event| event["check"] == it.check.code));

        // The record has only the highest share of the slots.
        let most = if has_all { (seconds + slack) * share * SLOTS } else { f64::MAX };
        let least = (seconds - slack).max(share * SLOTS * seconds.min(1.0) / 2.0);
        assert!(
            (least..=most).contains(&counted),
            "{counted} slot seconds are counted, and the record has {stated}"
        );
    }
}

fn find_state<'a>(result: &'a PollResult, code: &str) -> Option<&'a CheckState> {
    result.problems.find_result(code).map(|it| &it.state)
}

fn find_number(finding: &Finding, key: &str) -> Option<f64> {
    match finding.evidence.iter().find(|(name, _)| *name == key)?.1 {
        EvidenceValue::Count(number) | EvidenceValue::Bytes(number) => Some(number as f64),
        EvidenceValue::PerSecond(number) => Some(number),
        _ => None,
    }
}

fn compare_slots(result: &PollResult) {
    let read = |name| read_metric(result, name, None);
    let fires = |code| matches!(find_state(result, code), Some(CheckState::Firing(_)));
    let uncovered = read("slots_uncovered");
    let has_uncovered = uncovered.is_some_and(|slots| slots > 0.0);
    assert_eq!(read("slots_covered"), uncovered.map(|slots| SLOTS - slots));

    // Unless `connections_refused` pages, `slots_uncovered` pages in its place, for slots that open connections still reach.
    let pages_for_refusals = result
        .problems
        .check_results()
        .iter()
        .any(|it| it.check.code == "connections_refused" && it.severity == Severity::P1);
    match find_state(result, "slots_uncovered") {
        Some(CheckState::Clear) => assert_eq!(uncovered, Some(0.0), "slots_uncovered is clear"),
        Some(CheckState::Firing(findings)) if result.has_majority && pages_for_refusals => {
            let stated = findings.iter().map(|finding| find_number(finding, "count")).sum::<Option<f64>>();
            assert!(has_uncovered, "{uncovered:?}: {findings:#?}");
            assert!(stated.is_none() || stated == uncovered, "{uncovered:?}: {findings:#?}");
        }
        _ if result.has_majority => {}
        _ => assert_ne!(uncovered, Some(0.0), "too few nodes reply to tell"),
    }

    if !result.view.has_reply() && has_uncovered && !result.view.members.iter().any(Member::is_loading) {
        assert_ne!(find_state(result, "cluster_unreachable"), Some(&CheckState::Clear), "the nodes run");
    }

    assert!(!fires("split_brain") || read("slots_contested") != Some(0.0));
    assert!(!fires("slot_maps_disagree") || read("slot_maps") != Some(1.0));

    if let Some((votes, quorum)) = read("voting_primaries_reachable").zip(read("quorum_size")) {
        assert!(!fires("quorum_lost") || votes < quorum, "{votes} of {quorum} votes");
        assert!(find_state(result, "quorum_lost") != Some(&CheckState::Clear) || votes >= quorum);
    }
}

fn compare_evidence(result: &PollResult) {
    for (code, key, metric) in SAME_VALUES {
        let Some(check) = result.problems.find_result(code) else { continue };
        for OpenFinding { finding, since, .. } in result.problems.list_findings_of(check.check) {
            // A finding about a fluctuating value can stay open with the evidence of an earlier poll.
            if finding.fluctuation.is_some() && since != result.view.polled_at {
                continue;
            }

            let value = read_metric(result, metric, finding.subject.nodes.first().map(|label| &**label));
            if let Some((stated, value)) = find_number(finding, key).zip(value) {
                assert_eq!(stated, value, "{metric} contradicts {finding:#?}");
            }
        }
    }
}

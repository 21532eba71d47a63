//! Two laws for every pair of a cause and a symptom in the table of inhibitions:
//!
//! 1. An alert that was sent gets its end, and is sent again when it returns.
//! 2. An alert inhibits only while its problem exists, apart from its usual time to end.
//!
//! The exporter decides about made-up results, and promtool evaluates the real rules on these decisions. Alertmanager sends an end
//! only if it is not inhibited, and Prometheus repeats an end for 15 minutes. So a symptom must end within that time before its cause.

use std::collections::BTreeMap;
use std::fs;
use std::ops::Range;
use std::time::Duration;

use rce_analysis::history::History;
use rce_cluster::model::cluster_view::ClusterView;
use rce_cluster::model::finding::{CheckState, Finding, Subject};
use rce_diagnosis::checks::{CHECKS, Check, CheckResult};
use rce_diagnosis::problems::Problems;
use rce_diagnosis::problems::inhibition::{AlertLabels, list_inhibiting_checks};
use rce_output::generators::alert_name;
use serde_json::{Value, json};

use super::{alerts, inhibition, installed_program, root, run, yaml};
use common::scenario::{Analyzer, replay};
use common::simulated_cluster::Cluster;

/// Seconds between polls, scrapes and evaluations.
const INTERVAL: u64 = 30;

/// The minutes in which the problems exist.
const SYMPTOM: Range<u64> = 2..5;
const CAUSE: Range<u64> = 4..34;
const RETURN: Range<u64> = 48..51;

#[derive(Clone, Copy)]
struct Pair {
    cause: &'static Check,
    symptom: &'static Check,
}

/// What happens to the exporter, and in which minutes.
#[derive(Clone, Copy)]
enum Exporter {
    Runs,
    Restarts(u64),
    /// Each new exporter has another address, and no state file.
    IsReplaced(&'static [u64]),
}

fn list_pairs() -> Vec<Pair> {
    let labels =
        |check: &'static Check| AlertLabels { check, severity: check.severity, shard: "s", node: "" };

    let mut pairs = Vec::new();
    for symptom in CHECKS {
        for cause in list_inhibiting_checks(symptom) {
            if labels(cause).inhibits(labels(symptom)) {
                pairs.push(Pair { cause, symptom });
            }
        }
    }

    assert!(!pairs.is_empty());
    pairs
}

/// An exporter whose results the test makes up.
#[derive(Clone)]
struct Decider {
    history: History,
    view: ClusterView,
    blind_view: ClusterView,
}

impl Decider {
    fn new() -> Self {
        thread_local!(static NEW: Decider = Decider::build());
        NEW.with(Self::clone)
    }

    fn build() -> Self {
        let healthy = Cluster::healthy(3, 0);
        let hidden = healthy.clone().hide("m1").hide("m2").hide("m3");
        let view = Analyzer::new().analyze_without_replays(&healthy.replies()).view;
        let blind_view = Analyzer::new().analyze_without_replays(&hidden.replies()).view;

        let mut history = History::default();
        history.add_view(&view, Duration::from_secs(INTERVAL), &Default::default());
        Self { history, view: ClusterView::clone(&view), blind_view: ClusterView::clone(&blind_view) }
    }

    /// Polls with these checks, each with whether it fires. Returns the labels and the value of each decision.
    fn poll(&mut self, checks: &[(&'static Check, bool)]) -> Vec<(String, bool)> {
        let is_blind = checks.iter().any(|(check, fires)| *fires && check.alerting.needs_all_exporters);
        let results = Vec::from_iter(checks.iter().map(|(check, fires)| make_result(check, *fires)));

        self.view.polled_at = self.view.polled_at.plus(Duration::from_secs(INTERVAL));
        self.blind_view.polled_at = self.view.polled_at;
        let view = if is_blind { &self.blind_view } else { &self.view };

        let alerts = self.history.decide_alerts(&Problems::new(results, view), view);
        let label =
            |check, shard| format!("check={check:?},redis_shard={shard:?}").replace(",redis_shard=\"\"", "");
        alerts.into_iter().map(|alert| (label(alert.check, alert.place.shard), alert.is_due)).collect()
    }

    fn restart(&mut self) {
        self.history.add_view(&self.view.clone().into(), Duration::from_secs(INTERVAL), &Default::default());
        self.history = replay::restart(&self.history, self.view.polled_at).unwrap();
        self.history.add_view(&self.view.clone().into(), Duration::from_secs(INTERVAL), &Default::default());
    }

    /// Polls for some minutes. Returns in how many of these polls the first of the checks is due.
    fn count_due(&mut self, minutes: u64, checks: &[(&'static Check, bool)]) -> u64 {
        let name = format!("{:?}", checks[0].0.code);

        let mut count = 0;
        for _ in 0..minutes * 60 / INTERVAL {
            let decisions = self.poll(checks);
            if decisions.iter().any(|(labels, is_due)| *is_due && labels.contains(&name)) {
                count += 1;
            }
        }
        count
    }
}

fn make_result(check: &'static Check, fires: bool) -> CheckResult {
    let subject =
        if check.alerting.needs_all_exporters { Subject::cluster() } else { Subject::shard(&"s".into()) };
    let finding = fires.then(|| Finding::new(subject, "It is broken."));
    let state = CheckState::from_findings(finding);
    CheckResult {
        check,
        severity: check.severity,
        hold: Duration::from_secs(INTERVAL),
        is_hold_configured: true,
        state,
    }
}

/// The series of `rediscluster_alert` in a long outage, in promtool's format.
fn record_outage(pair: Pair, exporter: Exporter, cluster: &str) -> Vec<Value> {
    let polls = RETURN.end * 60 / INTERVAL;
    let mut samples: BTreeMap<String, Vec<&str>> = BTreeMap::new();
    let mut decider = Decider::new();
    let mut instance = 0;

    for poll in 0..polls {
        let second = poll * INTERVAL;
        match exporter {
            Exporter::Restarts(minute) if second == minute * 60 => decider.restart(),
            Exporter::IsReplaced(minutes) if minutes.iter().any(|minute| second == minute * 60) => {
                decider = Decider::new();
                instance += 1;
                continue;
            }
            _ => {}
        }

        let minute = second / 60;
        let has_symptom = SYMPTOM.contains(&minute) || RETURN.contains(&minute);
        let decisions = decider.poll(&[(pair.symptom, has_symptom), (pair.cause, CAUSE.contains(&minute))]);
        for (labels, is_due) in decisions {
            let name = format!("rediscluster_alert{{{cluster},instance=\"{instance}\",{labels}}}");
            let values = samples.entry(name).or_insert_with(|| vec!["stale"; polls as usize]);
            values[poll as usize] = if is_due { "1" } else { "0" };
        }
    }

    samples.into_iter().map(|(name, values)| json!({ "series": name, "values": values.join(" ") })).collect()
}

/// Conditions in PromQL, each with the minute in which it must hold. The cause must have ended by the minute `deadline`.
fn list_conditions(pair: Pair, cluster: &str, deadline: u64) -> Vec<(u64, String)> {
    let cause = format!("ALERTS{{{cluster},check={:?}}}", pair.cause.code);
    let symptom = format!("ALERTS{{{cluster},check={:?}}}", pair.symptom.code);
    let last_time = |alert: &str| format!("max(max_over_time(timestamp({alert})[1h:{INTERVAL}s]))");
    let has_no_gap = |alert: &str| format!("count_over_time({alert}[1679s]) == {}", 28 * 60 / INTERVAL);

    vec![
        // The symptom is sent before its cause begins.
        (CAUSE.start, format!("{symptom} unless on () {cause}")),
        // Neither of them is resolved and sent again during the outage.
        (CAUSE.end - 1, has_no_gap(&cause)),
        (CAUSE.end - 1, has_no_gap(&symptom)),
        // The end of the symptom is still repeated when the cause ends, and the symptom does not fire alone.
        (RETURN.start, format!("({} - {} >= 0) <= 12 * 60", last_time(&cause), last_time(&symptom))),
        (RETURN.start, format!("{} < {deadline} * 60", last_time(&cause))),
        (RETURN.start + 1, format!("{symptom} unless on () {cause}")),
    ]
}

/// For how many minutes the alert of a check outlasts its problem if nothing else happens.
fn measure_time_to_end(check: &'static Check) -> u64 {
    let mut decider = Decider::new();
    decider.count_due(2, &[(check, true)]);
    (decider.count_due(15, &[(check, false)]) * INTERVAL).div_ceil(60)
}

fn assert_laws(exporter: Exporter, find_deadline: fn(Pair) -> u64) {
    let Some(promtool) = installed_program("RCE_PROMTOOL", "promtool") else { return };

    let mut series = Vec::new();
    let mut expectations = Vec::new();
    for pair in list_pairs() {
        let cluster = format!("redis_cluster=\"{}, {}\"", pair.cause.code, pair.symptom.code);
        series.extend(record_outage(pair, exporter, &cluster));
        for (minute, condition) in list_conditions(pair, &cluster, find_deadline(pair)) {
            expectations.push(json!({
                "expr": format!("count({condition})"),
                "eval_time": format!("{minute}m"),
                "exp_samples": [{ "labels": "{}", "value": 1 }],
            }));
        }
    }

    let mut rules = alerts();
    rules.retain(|rule| rule["labels"]["check"].is_string());

    for rule in &mut rules {
        rule["annotations"] = json!({});
    }

    let directory = tempfile::tempdir().unwrap();
    let groups = json!({ "groups": [{ "name": "health", "rules": rules }] });
    fs::write(directory.path().join("rules.json"), groups.to_string()).unwrap();

    let interval = format!("{INTERVAL}s");
    let test = json!({ "interval": interval, "input_series": series, "promql_expr_test": expectations });
    let text = json!({ "rule_files": ["rules.json"], "evaluation_interval": interval, "tests": [test] });
    let file = directory.path().join("test.json");
    fs::write(&file, text.to_string()).unwrap();
    run(&promtool, &["test", "rules"], &[file]);
}

fn find_usual_end(pair: Pair) -> u64 {
    CAUSE.end + measure_time_to_end(pair.cause)
}

#[test]
fn every_pair_keeps_the_laws_in_a_long_outage() {
    assert_laws(Exporter::Runs, find_usual_end);
}

#[test]
fn every_pair_keeps_the_laws_if_the_exporter_restarts_with_its_state() {
    assert_laws(Exporter::Restarts(17), find_usual_end);
}

#[test]
fn every_pair_keeps_the_laws_if_the_exporter_is_replaced_twice_during_the_outage() {
    assert_laws(Exporter::IsReplaced(&[7, 20]), find_usual_end);
}

#[test]
fn every_pair_keeps_the_laws_if_the_exporter_is_replaced_at_the_repair() {
    assert_laws(Exporter::IsReplaced(&[CAUSE.end]), |_| CAUSE.end + 2);
}

/// A blind exporter must not make an alert due, so `cluster_unreachable` repeats no end.
#[test]
fn symptom_that_has_just_ended_repeats_its_end_only_after_a_long_outage() {
    for Pair { cause, symptom } in list_pairs() {
        if cause.alerting.needs_all_exporters {
            continue;
        }

        for (minutes, is_repeated) in [(1, false), (20, true)] {
            let mut decider = Decider::new();
            decider.count_due(3, &[(symptom, true), (cause, false)]);

            // Waits for the end of the symptom. A minute has two polls.
            loop {
                let due = decider.count_due(1, &[(symptom, false), (cause, false)]);
                if due != 2 {
                    break;
                }
            }

            assert_eq!(decider.count_due(minutes, &[(symptom, false), (cause, true)]), 0);
            let due = decider.count_due(12, &[(symptom, false), (cause, false)]);
            assert_eq!(due > 0, is_repeated, "{}, {}, {minutes} min", cause.code, symptom.code);
        }
    }
}

#[test]
fn kept_alert_inhibits_no_new_problem_and_still_gets_its_end() {
    let pairs = list_pairs();
    let mut chains = 0;

    for &Pair { cause, symptom: kept } in pairs.iter().filter(|it| !it.cause.alerting.needs_all_exporters) {
        for new in pairs.iter().filter(|it| it.cause.is(kept) && !cause.can_inhibit(it.symptom)) {
            let new = new.symptom;
            let chain = [cause.code, kept.code, new.code];
            let mut decider = Decider::new();
            decider.count_due(3, &[(kept, true), (cause, false), (new, false)]);
            assert_eq!(decider.count_due(8, &[(kept, false), (cause, true), (new, false)]), 16, "{chain:?}");

            // The one poll is the hold of the new problem.
            assert_eq!(decider.count_due(20, &[(kept, false), (cause, true), (new, true)]), 1, "{chain:?}");
            assert!(decider.count_due(10, &[(kept, false), (cause, false), (new, true)]) > 0, "{chain:?}");
            assert_eq!(decider.count_due(1, &[(kept, false), (cause, false), (new, true)]), 0, "{chain:?}");
            chains += 1;
        }
    }

    assert!(chains > 10, "{chains}");
}

#[test]
fn symptom_that_was_never_sent_ends_as_usual() {
    for Pair { cause, symptom } in list_pairs() {
        let mut decider = Decider::new();
        decider.count_due(3, &[(symptom, false), (cause, false)]);
        decider.count_due(2, &[(symptom, false), (cause, true)]);
        assert!(decider.count_due(2, &[(symptom, true), (cause, true)]) > 0);

        decider.count_due(11, &[(symptom, false), (cause, true)]);
        assert_eq!(decider.count_due(3, &[(symptom, false), (cause, true)]), 0, "{}", symptom.code);
    }
}

/// An exporter that reaches no node reports `view_incomplete` for as long as it disagrees with its partner.
#[test]
fn all_inhibitions_but_that_of_a_blind_exporter_are_in_the_table() {
    let mut others = inhibition::pairs(&yaml(&root().join("alerts/alertmanager.example.yml")));
    others.retain(|pair| !inhibition::expected(pair).is_empty());

    let name = |check| alert_name(check).trim_start_matches("RedisCluster").to_owned();
    for Pair { cause, symptom } in list_pairs() {
        assert!(others.remove(&(name(cause), name(symptom))), "{}, {}", cause.code, symptom.code);
    }

    assert_eq!(Vec::from_iter(others), [("ExportersDisagree".into(), "ViewIncomplete".into())]);
}

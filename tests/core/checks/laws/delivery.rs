//! A P1 or P2 problem that outlasts its hold is delivered, or an alert of at least its priority is, whose problem is present and is
//! its cause.
//!
//! The problems are made up. The exporter decides about their alerts, and the generated rules of Alertmanager inhibit these.

mod alertmanager;
mod problems;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use proptest::prelude::*;
use rce_analysis::alerts::Alert;
use rce_analysis::history::History;
use rce_cluster::model::cluster_view::ClusterView;
use rce_cluster::model::finding::{CheckState, Finding, Severity};
use rce_cluster::model::time::MonotonicTime;
use rce_diagnosis::checks::{CHECKS, Check, CheckResult};
use rce_diagnosis::problems::Problems;

use alertmanager::Labels;
use common::scenario::Analyzer;
use common::simulated_cluster::Cluster;
use problems::{INTERVAL, Problem, find_check, generate_problems};

/// Seconds for which a symptom may outlast its cause, unless its hold is longer.
const RECOVERY: u64 = 60;

/// Seconds for which an alert may wait for the hold of a cause that is present.
const WAIT_FOR_CAUSE: u64 = 90;

/// Seconds for which an alert must not be inhibited to count as sent, whatever inhibits it later.
const SENDING: u64 = 60;

/// Seconds that an alert about past events needs to report their end.
const TELLING_THE_END: u64 = 30;

/// While this check fires, the exporter sees nothing else.
const BLIND: &str = "cluster_unreachable";

/// An alert, by its check, its shard and its node.
type AlertName = (&'static str, String, String);

/// What Alertmanager does with the alerts of one poll.
#[derive(Default)]
struct Delivery {
    /// The alerts that fire and are not inhibited.
    active: BTreeSet<AlertName>,
    /// The alerts that fire, and have been active for long enough to be sent.
    sent: BTreeSet<AlertName>,
}

/// Some problems, and what became of their alerts in each poll.
struct Night {
    problems: Vec<Problem>,
    by_second: BTreeMap<u64, Delivery>,
}

fn name_alert(alert: &Alert) -> AlertName {
    (alert.check, alert.place.shard.to_string(), alert.place.node.to_string())
}

fn name_alert_of(problem: &Problem) -> AlertName {
    (problem.check.code, problem.shard.clone(), problem.node_label().to_owned())
}

fn build_view(cluster: &Cluster) -> ClusterView {
    let result = Analyzer::new().analyze_without_replays(&cluster.replies());
    ClusterView::clone(&result.view)
}

fn is_blind(problems: &[Problem], second: u64) -> bool {
    problems.iter().any(|problem| problem.check.code == BLIND && problem.seconds.contains(&second))
}

fn evaluate(check: &'static Check, problems: &[Problem], second: u64, start: MonotonicTime) -> CheckResult {
    let mut own = Vec::from_iter(problems.iter().filter(|problem| problem.check.code == check.code));
    own.sort_by_key(|problem| std::cmp::Reverse(problem.seconds.start));

    let mut findings: Vec<Finding> = Vec::new();
    for finding in own.iter().filter_map(|problem| problem.find_finding(second, start)) {
        if findings.iter().all(|newer| newer.subject != finding.subject) {
            findings.push(finding);
        }
    }

    let state = if check.code != BLIND && is_blind(problems, second) {
        CheckState::Unknown("no node replies".to_owned())
    } else {
        CheckState::from_findings(findings)
    };
    CheckResult { check, severity: check.severity, hold: check.hold, is_hold_configured: false, state }
}

impl Night {
    /// Polls until a quarter of an hour after the last problem.
    fn play(problems: Vec<Problem>) -> Self {
        let healthy = Cluster::healthy(3, 0);
        let mut seeing = build_view(&healthy);
        let mut blind = build_view(&healthy.hide("m1").hide("m2").hide("m3"));
        let start = seeing.polled_at;

        let mut history = History::default();
        history.add_view(&seeing.clone().into(), Duration::from_secs(INTERVAL), &Default::default());
        let mut checks = CHECKS.to_vec();
        checks.retain(|check| problems.iter().any(|problem| problem.check.code == check.code));
        let end = problems.iter().map(|problem| problem.seconds.end).max().unwrap() + 900;

        let mut firing: BTreeMap<AlertName, Alert> = BTreeMap::new();
        let mut active_since: BTreeMap<AlertName, u64> = BTreeMap::new();
        let mut sent = BTreeSet::new();
        let mut by_second = BTreeMap::new();
        for second in (0..end).step_by(INTERVAL as usize) {
            let view = if is_blind(&problems, second) { &mut blind } else { &mut seeing };
            view.polled_at = start.plus(Duration::from_secs(second));
            let results =
                Vec::from_iter(checks.iter().map(|check| evaluate(check, &problems, second, start)));
            apply_decisions(&mut firing, history.decide_alerts(&Problems::new(results, view), view));

            let active = list_active(&firing);
            active_since.retain(|name, _| active.contains(name));
            sent.retain(|name| firing.contains_key(name));
            for name in &active {
                let since = *active_since.entry(name.clone()).or_insert(second);
                if second - since >= SENDING {
                    sent.insert(name.clone());
                }
            }
            by_second.insert(second, Delivery { active, sent: sent.clone() });
        }

        Self { problems, by_second }
    }

    /// The checks whose alerts were active at any time.
    fn list_messages(&self) -> Vec<&'static str> {
        let active = self.by_second.values().flat_map(|delivery| &delivery.active);
        Vec::from_iter(BTreeSet::from_iter(active.map(|(code, ..)| *code)))
    }

    /// The first second in which the alert of a problem was active.
    fn find_first_delivery(&self, problem: &Problem) -> Option<u64> {
        let name = name_alert_of(problem);
        let (second, _) = self.by_second.iter().find(|(_, delivery)| delivery.active.contains(&name))?;
        Some(*second)
    }

    /// For how many seconds the exporter has seen a problem without an interruption; `None` if it does not see it.
    fn measure_age(&self, problem: &Problem, second: u64) -> Option<u64> {
        let is_seen = |at: &u64| {
            problem.seconds.contains(at) && (problem.check.code == BLIND || !is_blind(&self.problems, *at))
        };
        let polls_back = (0..=second).rev().step_by(INTERVAL as usize);
        Some(second - polls_back.take_while(is_seen).last()?)
    }

    /// Whether the person knows of a problem that is present, or has a reason not to know of it yet.
    fn is_covered(&self, problem: &Problem, second: u64) -> bool {
        let delivery = &self.by_second[&second];
        let name = name_alert_of(problem);
        if delivery.active.contains(&name) || delivery.sent.contains(&name) {
            return true;
        }

        let hold = problem.check.hold.as_secs();
        let age = self.measure_age(problem, second).unwrap_or(0);
        for cause in self.problems.iter().filter(|cause| cause.is_cause_of(problem)) {
            if cause.seconds.contains(&second) {
                let may_wait = problem.check.severity != Severity::P1 && age <= hold + WAIT_FOR_CAUSE;
                if may_wait || self.is_covered(cause, second) {
                    return true;
                }
            } else if second >= cause.seconds.end && self.is_recovering(problem, cause, second) {
                return true;
            }
        }
        false
    }

    /// Whether a symptom began during its cause, which has ended only a short time ago.
    fn is_recovering(&self, symptom: &Problem, cause: &Problem, second: u64) -> bool {
        let is_still_open = cause.find_finding(cause.seconds.end, MonotonicTime::default()).is_some();
        let telling = if is_still_open { TELLING_THE_END } else { 0 };
        let recovery = symptom.check.hold.as_secs().max(RECOVERY);

        // Nothing shows whether a symptom began while the exporter was blind, or in the first poll after that.
        let mut polls_between = (cause.seconds.end..symptom.seconds.start).step_by(INTERVAL as usize);
        let has_begun_during = polls_between.all(|at| is_blind(&self.problems, at));

        let allowed = if has_begun_during { recovery } else { telling };
        second <= cause.seconds.end + allowed
    }

    /// Returns the first problem that breaks the law, with the second.
    fn find_muted_problem(&self) -> Option<(&Problem, u64)> {
        for &second in self.by_second.keys() {
            for problem in &self.problems {
                let Some(age) = self.measure_age(problem, second) else { continue };
                // One poll is the time in which the exporter reacts.
                let is_overdue = age >= problem.check.hold.as_secs() + INTERVAL;
                if is_overdue
                    && !self.is_covered(problem, second)
                    && !self.is_covered(problem, second - INTERVAL)
                {
                    return Some((problem, second));
                }
            }
        }
        None
    }
}

/// Updates the firing alerts as the alert rules do. They keep the last decision, until any 0 of its check ends it.
fn apply_decisions(firing: &mut BTreeMap<AlertName, Alert>, decisions: Vec<Alert>) {
    for ended in decisions.iter().filter(|alert| !alert.is_due) {
        firing.retain(|_, alert| alert.check != ended.check);
    }
    for alert in decisions {
        if alert.is_due {
            firing.insert(name_alert(&alert), alert);
        }
    }
}

fn list_active(firing: &BTreeMap<AlertName, Alert>) -> BTreeSet<AlertName> {
    let all = Vec::from_iter(firing.values().map(Labels::new));

    let mut active = BTreeSet::new();
    for (name, labels) in firing.keys().zip(&all) {
        if !labels.is_inhibited_by(&all) {
            active.insert(name.clone());
        }
    }
    active
}

proptest! {
    #![proptest_config(ProptestConfig { failure_persistence: None, ..ProptestConfig::with_cases(500) })]

    #[test]
    fn problem_that_outlasts_its_hold_is_delivered_or_its_present_cause_is(problems in generate_problems()) {
        let night = Night::play(problems);

        let muted = night.find_muted_problem();

        prop_assert!(muted.is_none(), "{muted:?}");
    }
}

#[test]
fn symptom_that_recovers_after_its_cause_sends_no_message() {
    let mut pairs = 0;
    for cause in CHECKS {
        for symptom in cause.explains.iter().map(|code| find_check(code)) {
            let repair = 1500;
            let symptom_seconds = cause.hold.as_secs() + INTERVAL..repair + RECOVERY - INTERVAL;
            let problems = vec![
                Problem::new(cause.code, 1, 1, INTERVAL..repair),
                Problem::new(symptom.code, 1, 1, symptom_seconds),
            ];
            if !problems[0].is_cause_of(&problems[1]) {
                continue;
            }

            let night = Night::play(problems);

            assert_eq!(night.list_messages(), [cause.code], "{}", symptom.code);
            pairs += 1;
        }
    }
    assert!(pairs > 50, "{pairs}");
}

#[test]
fn outage_after_a_cut_of_the_exporter_pages_after_its_hold() {
    let outage = Problem::new("slots_uncovered", 1, 1, 130..600);

    let night = Night::play(vec![Problem::new(BLIND, 1, 1, 10..100), outage.clone()]);

    assert_eq!(night.find_first_delivery(&outage), Some(160));
}

#[test]
fn outage_that_began_during_a_cut_of_the_exporter_pages_a_minute_after_the_cut() {
    let outage = Problem::new("slots_uncovered", 1, 1, 50..600);

    let night = Night::play(vec![Problem::new(BLIND, 1, 1, 10..100), outage.clone()]);

    assert_eq!(night.find_first_delivery(&outage), Some(150));
}

#[test]
fn symptoms_of_an_ended_outage_stay_muted_when_a_new_problem_ends_its_alert() {
    let problems = vec![
        Problem::new("slots_uncovered", 1, 1, 10..200),
        Problem::new("commands_refused", 1, 1, 10..200),
        Problem::new("node_failed", 1, 1, 10..200),
        Problem::new("failover_stalled", 1, 1, 220..400),
    ];

    let night = Night::play(problems);

    assert_eq!(night.list_messages(), ["failover_stalled", "slots_uncovered"]);
}

#[test]
fn symptom_that_returns_for_a_moment_after_its_cause_sends_no_message() {
    let problems = vec![
        Problem::new("slots_uncovered", 1, 1, 10..400),
        Problem::new("commands_refused", 1, 1, 10..400),
        Problem::new("commands_refused", 1, 1, 420..430),
    ];

    let night = Night::play(problems);

    assert_eq!(night.list_messages(), ["slots_uncovered"]);
}

#[test]
fn shard_that_recovers_later_than_the_cluster_pages_only_after_a_hold_of_its_own() {
    for (end, expected) in [(340, &["slots_uncovered"][..]), (400, &["commands_refused", "slots_uncovered"])]
    {
        let everywhere = Problem { shard: String::new(), ..Problem::new("commands_refused", 1, 1, 10..300) };
        let problems = vec![
            Problem::new("slots_uncovered", 1, 1, 10..300),
            everywhere,
            Problem::new("commands_refused", 2, 1, 300..end),
        ];

        let night = Night::play(problems);

        assert_eq!(night.list_messages(), expected);
    }
}

#[test]
fn symptom_that_names_its_cause_gets_the_time_to_recover_when_that_cause_ends() {
    for (end, expected) in [(320, &["replication_lag"][..]), (400, &["node_unreachable", "replication_lag"])]
    {
        let unreachable = Problem::new("node_unreachable", 1, 2, 10..300);
        let problems = vec![
            Problem::new("replication_lag", 1, 2, 10..300),
            Problem { named_cause: Some("replication_lag"), ..unreachable },
            Problem::new("node_unreachable", 1, 2, 300..end),
        ];

        let night = Night::play(problems);

        assert_eq!(night.list_messages(), expected);
    }
}

#[test]
fn ended_resync_loop_mutes_no_lag() {
    let resync_loop = Problem::new("resync_loop", 1, 1, 10..100);
    let lag = Problem { named_cause: Some("resync_loop"), ..Problem::new("replication_lag", 1, 2, 50..400) };

    let night = Night::play(vec![resync_loop, lag.clone()]);

    let lag_sent_at = night.find_first_delivery(&lag).unwrap();
    assert!((150..=160).contains(&lag_sent_at), "{lag_sent_at}");
}

#[test]
fn dead_replica_does_not_mute_its_unreachable_primary() {
    let primary = Problem::new("node_unreachable", 1, 1, 200..600);

    let night = Night::play(vec![Problem::new("node_failed", 1, 2, 10..600), primary.clone()]);

    assert_eq!(night.find_first_delivery(&primary), Some(260));
}

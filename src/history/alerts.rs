//! Decides which alerts are due: a problem must last for the hold of its check, counted by the polls of this exporter.
//!
//! For checks that are P1 by default, the time counts for the whole cluster: it matters how long clients are affected. For the
//! others it counts for each shard and node, since a rolling restart stops every node for a moment and none for long. Problems
//! with interruptions add up, since each interruption would start the hold again: a primary may crash every minute.
//!
//! An unknown result neither starts nor ends an alert. After its problem an alert stays due for a minute; for longer if the values
//! of the check fluctuate around their limit, or if it explains others: no symptom notifies alone after its cause has ended.

mod lasting;
mod text;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use crate::advice::Causes;
use crate::checks::{CHECKS, Check, CheckResult};
use crate::model::alert::{Alert, AlertPlace};
use crate::model::cluster_view::ClusterView;
use crate::model::finding::{CheckState, Finding, Severity};
use crate::model::time::MonotonicTime;
use lasting::ProblemTimes;
use text::{AlertText, Description};

/// Checks whose values fluctuate around their limit, or that cannot evaluate a node while it saves its dataset, with the time for
/// which they must be clear.
const FLUCTUATING: [(&str, u64); 9] = [
    ("memory_exhaustion", 120),
    ("node_slow", 300),
    ("redirect_storm", 120),
    ("eviction_pressure", 300),
    ("clients_near_limit", 300),
    ("gossip_rate_high", 600),
    ("load_imbalanced", 600),
    ("fragmentation_high", 600),
    ("fragmentation_elevated", 600),
];

/// How long every alert stays due after its problem: one scrape a minute sees it, and a problem that returns notifies once.
const MIN_TIME_AFTER_END: Duration = Duration::from_secs(60);

/// When a P1 becomes due, it does for all shards that had the problem within this time, so that there is one notification.
const RECENT: Duration = Duration::from_secs(30);

/// How much longer a cause stays due than the alerts that it explains.
const EXTRA_TIME_OF_CAUSE: Duration = Duration::from_secs(30);

/// How long an alert that has ended is reported as ended.
const REPORTED_AFTER_END: Duration = Duration::from_secs(600);

/// Maximum number of alerts of a check. One that concerns more places still fires.
const MAX_PLACES: usize = 200;

/// Maximum number of alerts of a cluster that have a text.
const MAX_TEXTS: usize = 100;

/// The finding that speaks for each place.
type FindingsByPlace<'a> = BTreeMap<AlertPlace, &'a Finding>;

/// Follows the problems of one cluster.
#[derive(Clone, Debug, Default)]
pub(super) struct AlertTracker {
    checks: BTreeMap<&'static str, CheckAlerts>,
}

/// The problems and alerts of one check.
#[derive(Clone, Debug, Default)]
struct CheckAlerts {
    /// Whether the result of the previous poll was unknown.
    was_unknown: bool,
    /// When there was a problem in any place.
    anywhere: ProblemTimes,
    problems: BTreeMap<AlertPlace, ProblemTimes>,
    /// The alerts that are due. With another severity it is another series, so the old one must be reported as ended.
    due: BTreeMap<(Severity, AlertPlace), DueAlert>,
    /// The alerts that have ended lately, and when.
    ended: BTreeMap<(Severity, AlertPlace), MonotonicTime>,
}

#[derive(Clone, Debug)]
struct DueAlert {
    /// The last poll that showed the problem.
    last_seen: MonotonicTime,
    text: Option<AlertText>,
}

impl AlertTracker {
    /// Adds the results of a poll. Returns the alerts about which there is a decision, the most urgent first.
    pub(super) fn update(&mut self, results: &[CheckResult], view: &ClusterView) -> Vec<Alert> {
        let now = view.polled_at;
        let causes = Causes::new(results, view);
        let mut alerts = Vec::new();
        for check in CHECKS {
            let tracked = self.checks.entry(check.code).or_default();
            let result = results.iter().find(|result| result.check.code == check.code);
            let was_unknown = std::mem::take(&mut tracked.was_unknown);
            match result.map(|result| (result, &result.state)) {
                Some((_, CheckState::Unknown(_))) if !check.lacks_settings(view) => {
                    tracked.was_unknown = true;
                    tracked.anywhere.add_unknown(now);
                    tracked.problems.values_mut().for_each(|times| times.add_unknown(now));
                    continue;
                }
                // A check that confirms its problem by a second poll is clear in the first one.
                Some((_, CheckState::Clear)) if was_unknown && !tracked.due.is_empty() => continue,
                None | Some((_, CheckState::NotApplicable(_))) => {
                    tracked.count_problems(check, &BTreeMap::new(), now);
                    tracked.end_alerts(now, |_, _| true);
                }
                Some((result, _)) => {
                    let findings = group_by_place(result, view);
                    tracked.count_problems(check, &findings, now);
                    tracked.decide(result, &findings, now);
                    tracked.write_texts(result, &findings, &causes, view);
                }
            }
            tracked.report(check.code, result, &mut alerts);
        }
        alerts.sort_by_key(|alert| alert.severity);
        for alert in alerts.iter_mut().filter(|alert| alert.text.is_some()).skip(MAX_TEXTS) {
            alert.text = None;
        }
        alerts
    }
}

impl CheckAlerts {
    fn count_problems(&mut self, check: &Check, findings: &FindingsByPlace<'_>, now: MonotonicTime) {
        self.anywhere.add_poll(check, !findings.is_empty(), now);
        for place in findings.keys() {
            self.problems.entry(place.clone()).or_default();
        }
        self.problems.retain(|place, times| {
            times.add_poll(check, findings.contains_key(place), now);
            times.last_seen().is_some()
        });
    }

    /// Starts, continues and ends alerts. One that is due needs no second hold when its problem returns.
    fn decide(&mut self, result: &CheckResult, findings: &FindingsByPlace<'_>, now: MonotonicTime) {
        let (check, is_any_due) = (result.check, !self.due.is_empty());
        for (place, times) in &self.problems {
            let Some(last_seen) = times.last_seen() else { continue };
            let has_lasted = match check.severity {
                // While a cluster recovers, its problem can move for a moment. That must not page again.
                Severity::P1 if is_any_due && times.are_brief(check) => false,
                Severity::P1 => self.anywhere.have_lasted(check) && now.duration_since(last_seen) <= RECENT,
                Severity::P2 | Severity::P3 => times.have_lasted(check),
            };
            let key = (result.severity, place.clone());
            if has_lasted || (findings.contains_key(place) && self.due.contains_key(&key)) {
                self.ended.remove(&key);
                self.due.entry(key).or_insert(DueAlert { last_seen, text: None }).last_seen = last_seen;
            }
        }
        self.end_alerts(now, |severity, unseen| {
            severity != result.severity || (!unseen.is_zero() && unseen > time_after_end(check))
        });
    }

    /// Ends the alerts that are over, by their severity and the time since their problem was last seen.
    fn end_alerts(&mut self, now: MonotonicTime, is_over: impl Fn(Severity, Duration) -> bool) {
        self.due.retain(|key, due| {
            let is_over = is_over(key.0, now.duration_since(due.last_seen));
            if is_over {
                self.ended.insert(key.clone(), now);
            }
            !is_over
        });
        self.ended.retain(|_, ended| now.duration_since(*ended) < REPORTED_AFTER_END);
    }

    fn write_texts(
        &mut self,
        result: &CheckResult,
        findings: &FindingsByPlace<'_>,
        causes: &Causes<'_>,
        view: &ClusterView,
    ) {
        for ((_, place), due) in &mut self.due {
            let description =
                findings.get(place).map(|finding| Description::new(result, finding, causes, view));
            match (&mut due.text, description) {
                (Some(text), Some(description)) => text.renew(&description),
                (Some(text), None) => text.drop_steps(due.last_seen, view.polled_at),
                (None, description) => due.text = description.as_ref().map(AlertText::new),
            }
        }
    }

    fn report(&self, check: &'static str, result: Option<&CheckResult>, alerts: &mut Vec<Alert>) {
        let not_due = |(severity, place): &(Severity, AlertPlace)| Alert {
            check,
            severity: *severity,
            place: place.clone(),
            is_due: false,
            text: None,
        };
        for (key, due) in &self.due {
            alerts.push(Alert {
                is_due: true,
                text: due.text.as_ref().and_then(AlertText::current),
                ..not_due(key)
            });
        }
        alerts.extend(self.ended.keys().map(not_due));
        // While a problem has not lasted for long enough, nothing is decided.
        let Some(clear) = result.filter(|result| result.state == CheckState::Clear) else { return };
        let cluster = (clear.severity, AlertPlace::default());
        if !self.due.contains_key(&cluster) && !self.ended.contains_key(&cluster) {
            alerts.push(not_due(&cluster));
        }
    }
}

/// Returns the first finding of each place, or the one that guards the last copy of some keys.
fn group_by_place<'a>(result: &'a CheckResult, view: &ClusterView) -> FindingsByPlace<'a> {
    let mut by_place = BTreeMap::new();
    for finding in result.state.findings() {
        let subject = &finding.subject;
        let node = match &subject.nodes[..] {
            [node] if result.check.severity != Severity::P1 => Arc::clone(node),
            _ => Arc::default(),
        };
        let place = AlertPlace { shard: Arc::from(subject.shard_in(view).unwrap_or_default()), node };
        let first = by_place.entry(place).or_insert(finding);
        if finding.guards_last_copy && !first.guards_last_copy {
            *first = finding;
        }
        if by_place.len() == MAX_PLACES {
            break;
        }
    }
    by_place
}

fn find_check(code: &str) -> Option<&'static Check> {
    CHECKS.into_iter().find(|check| check.code == code)
}

/// How long an alert stays due after its problem.
fn time_after_end(check: &Check) -> Duration {
    let fluctuating = FLUCTUATING.iter().find(|(code, _)| *code == check.code);
    let mut longest = fluctuating.map_or(MIN_TIME_AFTER_END, |(_, seconds)| Duration::from_secs(*seconds));
    for explained in check.explains {
        if let Some(explained) = find_check(explained) {
            longest = longest.max(time_after_end(explained) + EXTRA_TIME_OF_CAUSE);
        }
    }
    longest
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn causes_stay_due_for_longer_than_what_they_explain() {
        for check in CHECKS {
            for explained in check.explains.iter().filter_map(|code| find_check(code)) {
                assert!(
                    time_after_end(check) > time_after_end(explained),
                    "{}, {}",
                    check.code,
                    explained.code
                );
            }
        }
        assert!(FLUCTUATING.iter().all(|(code, _)| find_check(code).is_some()));
    }
}

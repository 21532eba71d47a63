//! Keeps findings about fluctuating values from opening and closing with each poll. A check marks such a finding with a
//! [`Fluctuation`].
//!
//! Such a finding opens when enough polls in a row have shown it. Until then its check is unknown. It opens at once if it is a P1, if its
//! alert is due, or if it may be older than the first result of its check. It closes with the first poll that does not show it. But if it
//! has returned before, it stays open for a minute after each poll that shows it. A finding without the mark, which a check reports for a
//! value far beyond its limit, confirms the problem at once.
//!
//! Alerts are decided before this smoothing, so their holds count exactly the polls that show a problem.
//!
//! A finding about a current value needs 6 polls in a row, or all polls of 25 seconds. A rate stays high for a while after a burst. So a
//! finding about a rate needs 6 polls only if the events went on in the last poll, and otherwise 18 polls, or all polls of 85 seconds. A
//! finding from captures opens at once, because no further poll can follow.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use super::alert::Alert;
use rce_cluster::model::cluster_view::ClusterView;
use rce_cluster::model::finding::{CheckState, Finding, Fluctuation, Severity};
use rce_cluster::model::time::{DEFAULT_POLL_INTERVAL, MonotonicTime};
use rce_diagnosis::checks::{CheckResult, POLL_JITTER};

/// How long a problem is remembered after the last poll that has shown it.
const RETURN_TIME: Duration = Duration::from_secs(60);

/// The number of the first poll that can have a rate.
const FIRST_POLL_WITH_RATES: u32 = 2;

#[derive(Clone, Debug, Default)]
pub(crate) struct FluctuatingFindings {
    /// The problems by the code of their check, and by their subject.
    problems: BTreeMap<&'static str, BTreeMap<String, FluctuatingProblem>>,
    /// The checks that have had a known result.
    judged: BTreeSet<&'static str>,
    polls: u32,
}

#[derive(Clone, Debug, Default)]
struct FluctuatingProblem {
    /// The finding of the last poll that has shown the problem.
    finding: Finding,
    seen_at: MonotonicTime,
    /// The polls in a row that have shown the problem; `None` after a poll that has not.
    streak: Option<PollStreak>,
    /// Whether the problem was there in the first poll that could show it, and in every poll since then.
    may_be_old: bool,
    is_confirmed: bool,
    /// Whether the problem has come back after it was confirmed.
    has_returned: bool,
}

#[derive(Clone, Copy, Debug)]
struct PollStreak {
    since: MonotonicTime,
    polls: u32,
}

impl FluctuatingFindings {
    /// Removes the findings that are not confirmed from the results, and adds those that keep returning.
    pub(crate) fn smooth(&mut self, results: &mut [CheckResult], alerts: &[Alert], view: &ClusterView) {
        self.polls = self.polls.saturating_add(1);
        for result in results {
            let findings = match &mut result.state {
                CheckState::Firing(findings) => std::mem::take(findings),
                CheckState::Clear => Vec::new(),
                CheckState::Unknown(_) | CheckState::NotApplicable(_) => continue,
            };
            result.state = self.smooth_check(result, findings, alerts, view);
        }
    }

    fn smooth_check(
        &mut self,
        result: &CheckResult,
        findings: Vec<Finding>,
        alerts: &[Alert],
        view: &ClusterView,
    ) -> CheckState {
        let code = result.check.code;
        let now = view.polled_at;
        let is_first_result = self.judged.insert(code);
        let problems = self.problems.entry(code).or_default();
        let mut absent = std::mem::take(problems);
        let mut open = Vec::new();
        let mut unconfirmed = None;

        // Match findings to problems by their exact subject first. Most match, which leaves few problems for the slower search for
        // overlapping nodes.
        let keys = Vec::from_iter(findings.iter().map(|finding| finding.subject.key()));
        let same = Vec::from_iter(keys.iter().map(|key| absent.remove(key)));
        for (finding, key, same) in itertools::izip!(findings, keys, same) {
            let fluctuation = finding.fluctuation;
            let known = same.into_iter().chain(take_overlapping(&mut absent, &finding));
            let known = known.max_by_key(|problem| (problem.is_confirmed, problem.has_returned));
            let Some(fluctuation) = fluctuation else {
                problems.insert(key, FluctuatingProblem::from_certain(&finding, known, now));
                open.push(finding);
                continue;
            };

            // A finding may be older than the exporter if no earlier poll could have shown it. A rate first shows in the second poll, even
            // if its check had a result in the first.
            let may_be_old =
                is_first_result || (fluctuation.is_rate() && self.polls <= FIRST_POLL_WITH_RATES);
            let mut problem =
                known.unwrap_or(FluctuatingProblem { may_be_old, ..FluctuatingProblem::default() });
            problem.add_poll(&finding, fluctuation, now);
            problem.is_confirmed |= result.severity == Severity::P1 || is_due(code, &finding, alerts);

            if problem.is_confirmed || problem.may_be_old {
                open.push(finding);
            } else {
                unconfirmed.get_or_insert(finding.subject);
            }
            problems.insert(key, problem);
        }

        for (key, problem) in absent {
            if !problem.is_remembered(view) {
                continue;
            }
            if problem.has_returned {
                open.push(problem.repeat_finding());
            }
            problems.insert(key, FluctuatingProblem { streak: None, ..problem });
        }

        CheckState::from_findings(open).or_unknown(
            unconfirmed
                .map(|subject| format!("further polls must show whether a problem of {subject} lasts")),
        )
    }
}

impl FluctuatingProblem {
    /// Creates the problem for a finding that needs no confirmation. Such a finding is never repeated in later polls, so only its
    /// subject and its situation are stored.
    fn from_certain(finding: &Finding, known: Option<Self>, now: MonotonicTime) -> Self {
        let finding = Finding { situation: finding.situation, ..Finding::new(finding.subject.clone(), "") };
        let streak = Some(PollStreak { since: now, polls: 1 });
        Self { finding, seen_at: now, streak, is_confirmed: true, ..known.unwrap_or_default() }
    }

    fn add_poll(&mut self, finding: &Finding, fluctuation: Fluctuation, now: MonotonicTime) {
        if self.is_confirmed && self.streak.is_none() {
            self.has_returned = true;
        }

        let streak = self.streak.get_or_insert(PollStreak { since: now, polls: 0 });
        streak.polls = streak.polls.saturating_add(1);

        // With a longer time between polls, fewer polls confirm a finding: 6 polls stand for 25 seconds.
        let needed_polls = fluctuation.polls_to_confirm();
        let lasted = now.duration_since(streak.since) + POLL_JITTER;
        if streak.polls >= needed_polls || lasted >= DEFAULT_POLL_INTERVAL * (needed_polls - 1) {
            self.is_confirmed = true;
        }

        self.finding = finding.clone();
        self.seen_at = now;
    }

    /// Whether the problem may still return: it is confirmed and recent, and its nodes are in the cluster.
    fn is_remembered(&self, view: &ClusterView) -> bool {
        self.is_confirmed
            && self.finding.fluctuation.is_some()
            && view.polled_at.duration_since(self.seen_at) <= RETURN_TIME
            && self.finding.subject.nodes.iter().all(|label| view.member_by_label(label).is_some())
    }

    fn repeat_finding(&self) -> Finding {
        self.finding.clone().with_details("This comes and goes, and the last poll did not show it.")
    }
}

/// Removes and returns the problems that `finding` continues although its subject has changed: those with the same situation and at least
/// one node in common.
fn take_overlapping(
    problems: &mut BTreeMap<String, FluctuatingProblem>,
    finding: &Finding,
) -> Vec<FluctuatingProblem> {
    let (overlapping, others): (BTreeMap<_, _>, _) =
        std::mem::take(problems).into_iter().partition(|(_, problem)| {
            problem.finding.situation == finding.situation
                && problem.finding.subject.nodes.iter().any(|node| finding.subject.nodes.contains(node))
        });
    *problems = others;
    overlapping.into_values().collect()
}

/// Whether the alert of a finding is due. An alert without a node label counts for every finding of its check, because alerts about several
/// nodes have none.
fn is_due(code: &str, finding: &Finding, alerts: &[Alert]) -> bool {
    let mut due = alerts.iter().filter(|alert| alert.is_due && alert.check == code);
    due.any(|alert| alert.place.node.is_empty() || finding.subject.nodes.contains(&alert.place.node))
}

//! Writes the text of an alert while its problem lasts.

use std::cell::{OnceCell, RefCell};
use std::collections::BTreeMap;
use std::rc::Rc;

use super::alert::{Alert, AlertPlace};
use super::changed_limits::ChangedLimits;
use super::ending::{IncidentReference, Problem, RecordQuery};
use super::root_problems::{RootProblem, list_root_problems, name_problems};
use super::text_format::Parts;
use rce_cluster::model::cluster_view::ClusterView;
use rce_cluster::model::finding::{EvidenceValue, Finding};
use rce_cluster::model::plural::format_count;
use rce_cluster::model::time::WallTime;
use rce_diagnosis::advice::{Reader, Step};
use rce_diagnosis::problems::{FindingId, OpenFinding, Problems};

/// The last sentence before the steps if a node is missing. The last resort itself is in no notification, because a person must
/// decide on it.
const LAST_RESORT: &str = "If a node is gone permanently, see the last resort on the status page.";

/// Added to the text of a cause if the alert of one of its effects was sent earlier, with the same steps.
const SENT_BEFORE: &str = "An earlier alert had the same steps.";

/// The steps of a finding, and whether its text mentions the last resort.
type Advice = Rc<(Vec<Step>, bool)>;

pub(super) struct TextSources<'a> {
    pub(super) problems: &'a Problems,
    pub(super) view: &'a ClusterView,
    limits: &'a ChangedLimits,
    find_record: &'a dyn Fn(RecordQuery<'_>) -> Option<IncidentReference>,
    /// The advice that was already computed, by finding. Hundreds of alerts can have the same steps.
    advice: RefCell<BTreeMap<FindingId, Advice>>,
    open: OnceCell<Vec<RootProblem>>,
}

impl<'a> TextSources<'a> {
    pub(super) fn new(
        problems: &'a Problems,
        view: &'a ClusterView,
        limits: &'a ChangedLimits,
        find_record: &'a dyn Fn(RecordQuery<'_>) -> Option<IncidentReference>,
    ) -> Self {
        Self { problems, view, limits, find_record, advice: RefCell::default(), open: OnceCell::new() }
    }

    /// Writes the text about the end of a problem that this poll does not show.
    pub(super) fn describe_end(&self, problem: &mut Problem) -> Parts {
        problem.describe_end(self.problems, self.list_open(), self.view, self.limits, self.find_record)
    }

    fn list_open(&self) -> &[RootProblem] {
        self.open.get_or_init(|| list_root_problems(self.problems, self.view))
    }

    fn find_advice(&self, open: OpenFinding<'_>) -> Advice {
        if let Some(known) = self.advice.borrow().get(&open.id) {
            return Rc::clone(known);
        }

        let steps = self.problems.find_safe_steps(open, self.view, Reader::Person);
        let has_last_resort =
            self.has_missing_node(open.finding) && open.find_last_resort(self.view, Reader::Person).is_some();

        let advice = Rc::new((steps.into_iter().map(|marked| marked.step).collect(), has_last_resort));
        self.advice.borrow_mut().insert(open.id, Rc::clone(&advice));
        advice
    }

    fn has_missing_node(&self, finding: &Finding) -> bool {
        let mut ids = Vec::from_iter(finding.group.iter().flat_map(|group| &group.nodes));
        ids.extend(finding.roles.all_nodes());
        let mut nodes =
            ids.into_iter().filter_map(|id| self.view.member(*id)).chain(finding.list_members(self.view));
        nodes.any(|node| !node.is_up() && !node.is_busy() && !node.is_loading())
    }
}

/// The sources of one alert text: the finding of the alert (`problem`), and the finding whose steps repair it (`cause`). The cause is the
/// root cause of the problem, or else the problem itself.
pub(super) struct Description<'a> {
    pub(super) problem: OpenFinding<'a>,
    pub(super) cause: OpenFinding<'a>,
    pub(super) poll: &'a TextSources<'a>,
}

impl<'a> Description<'a> {
    pub(super) fn new(problem: OpenFinding<'a>, poll: &'a TextSources<'a>) -> Self {
        Self { problem, cause: poll.problems.find_root(problem, poll.view), poll }
    }

    /// Whether the steps are those of another check.
    pub(super) fn has_other_cause(&self) -> bool {
        !self.cause.result.check.is(self.problem.result.check)
    }

    /// Whether one of these `alerts` has already had the same steps. That can be the alert of the finding's group, or the alert of
    /// one of its effects in the same shard.
    pub(super) fn is_told_by(&self, alerts: &[Alert]) -> bool {
        let OpenFinding { result, finding: own, .. } = self.problem;
        let view = self.poll.view;
        let mut due = alerts.iter().filter(|alert| alert.is_due);
        if own.group.is_some() {
            return due.any(|alert| alert.check == self.cause.result.check.code);
        }

        let shard = own.subject.shard_in(view);
        let in_shard = due.filter(|alert| Some(&*alert.place.shard) == shard);
        let results = in_shard.filter_map(|alert| self.poll.problems.find_result(alert.check));
        let mut findings = results.flat_map(|other| other.state.findings());
        findings.any(|it| it.caused_by == Some(result.check.code) && it.subject.shard_in(view) == shard)
    }

    /// Finds the check that warns of losing the last copy of some keys, if the steps of this text belong to that check, or if some steps
    /// are withheld because of it. Returns the code of that check, and the situation of the finding whose steps are shown.
    pub(super) fn find_guard(&self) -> Option<(&'static str, &'static str)> {
        let OpenFinding { result, finding, .. } = self.cause;
        let guard = if finding.guards_last_copy {
            result
        } else {
            self.poll.problems.find_withholding(self.cause, self.poll.view)?
        };
        Some((guard.check.code, finding.situation))
    }

    /// Writes two versions of the text: the full one, and one without the deadline, whose wording changes as time passes. `is_told` is
    /// whether an earlier alert has had the same steps.
    pub(super) fn write(&self, is_told: bool) -> (Parts, Parts) {
        let OpenFinding { result, finding, .. } = self.cause;
        let OpenFinding { result: own_result, finding: own, .. } = self.problem;
        if let Some(group) = &own.group
            && !result.check.is(own_result.check)
            && (is_told || result.severity < own_result.severity)
        {
            // The text only refers to the steps of the other check, because two people who get the same step would both carry it out.
            let text = format!(
                "Follow the steps of {} on the status page, unless somebody does so already.",
                result.check.code
            );
            let details = format!("This is part of a larger problem: {}.", group.title);
            let parts = Parts::new(&own.headline, &details, &[Step { text, commands: Vec::new() }]);
            return (parts.clone(), parts);
        }

        // A text that is too long is cut at its end, so the short remarks come first.
        let mut sentences = Vec::from_iter(self.describe_others());
        sentences.extend(self.describe_muted());
        if is_told && own.group.is_none() {
            sentences.push(SENT_BEFORE.to_owned());
        }

        let headline = if self.is_same_problem() {
            sentences.push(finding.details.clone());
            &finding.headline
        } else if self.is_same_kind() {
            sentences.push(format!("The steps are those of {}, for {}.", result.check.code, finding.subject));
            sentences.push(own.details.clone());
            &own.headline
        } else {
            sentences.push(format!("The steps are those of {}: {}", result.check.code, finding.summary()));
            &own.headline
        };

        let (steps, has_last_resort) = &*self.poll.find_advice(self.cause);
        if *has_last_resort {
            sentences.push(LAST_RESORT.to_owned());
        }
        sentences.retain(|sentence| !sentence.is_empty());

        let timeless = Parts::new(headline, &sentences.join(" "), steps);
        if let Some(deadline) = self.describe_deadline() {
            sentences.insert(0, deadline);
        }
        (Parts::new(headline, &sentences.join(" "), steps), timeless)
    }

    /// Whether the text of the cause describes the problem itself. For example, the cause may be a check of the same value with a
    /// higher limit.
    fn is_same_problem(&self) -> bool {
        let OpenFinding { result: own_result, finding: own, .. } = self.problem;
        let OpenFinding { result, finding: cause, .. } = self.cause;
        if own.group.is_some() || result.check.is(own_result.check) {
            return true;
        }

        own.headline == cause.headline || (own.title.is_some() && own.title == cause.title)
    }

    /// Whether the cause is the same kind of problem on another node or with other figures. The summary of the cause is then left out,
    /// because it would read as a repetition.
    fn is_same_kind(&self) -> bool {
        let OpenFinding { result: own_result, finding: own, .. } = self.problem;
        let OpenFinding { result, finding: cause, .. } = self.cause;

        own_result.check.steps.shares_steps_of == Some(result.check.code)
            || result.check.steps.shares_steps_of == Some(own_result.check.code)
            || (!own.situation.is_empty() && own.situation == cause.situation)
    }

    /// A sentence that counts the other findings of the same alert. The text of a group covers all findings of that group.
    fn describe_others(&self) -> Option<String> {
        let OpenFinding { result, finding: own, .. } = self.problem;
        let place = AlertPlace::from_finding(result.check, own, self.poll.view);

        let mut others = 0_usize;
        for other in self.poll.problems.list_findings_of(result.check) {
            let is_covered = other.id == self.problem.id || (own.group.is_some() && other.group.is_some());
            if !is_covered && AlertPlace::from_finding(result.check, other.finding, self.poll.view) == place {
                others += 1;
            }
        }

        (others > 0).then(|| format!("This alert has {}.", format_count(others, "more finding")))
    }

    /// A sentence about the problems that this alert inhibits, but does not explain. Alertmanager compares only labels, so a P1 about
    /// one node also inhibits alerts about the other nodes of its shard.
    fn describe_muted(&self) -> Option<String> {
        let OpenFinding { result, finding: own, .. } = self.problem;
        let cause = self.cause.result;
        let view = self.poll.view;
        if result.check.explains.is_empty() {
            return None;
        }

        let place = AlertPlace::from_finding(result.check, own, view);
        let labels = place.to_labels(result.check, result.severity);
        let is_muted = |other: &&RootProblem| {
            !other.check.is(cause.check)
                && labels.inhibits(other.place.to_labels(other.check, other.severity))
        };

        let muted = name_problems(self.poll.list_open().iter().filter(is_muted));
        (!muted.is_empty()).then(|| format!("Also open: {muted}."))
    }

    /// Writes a sentence with the date on which a forecast or an expiry is due. The summary of such a finding gives only the remaining
    /// time, which is wrong if the notification arrives late.
    fn describe_deadline(&self) -> Option<String> {
        let (_, remaining) = self.problem.finding.evidence.iter().find(|(name, _)| *name == "remaining")?;
        let EvidenceValue::Seconds(seconds @ 1.0..) = remaining else { return None };
        let (date, time) =
            WallTime::from_seconds(self.poll.view.wall_time().as_seconds() + seconds).to_date_and_time();
        Some(format!("That is on {date}, at about {time:.5} UTC."))
    }
}

//! The report of the command `check`, as text and as JSON: the verdict on each cluster, then the findings by severity with
//! evidence, commands and first steps.

mod paste;
mod terminal;

use serde_json::{Map, Value as Json, json};

use super::{impact, open_migrations};
use crate::advice::{self, Causes, LastResort, MarkedStep, Reader, ShellCommand, Step};
use crate::checks::note::Note;
use crate::checks::{CheckResult, RequiredReplies};
use crate::model::cluster_labels::ClusterLabels;
use crate::model::finding::{CheckState, EvidenceValue, Finding, Severity, Subject};
use crate::model::time::{MonotonicTime, WallClock};
use crate::poll_result::PollResult;

#[doc(hidden)]
pub use paste::{compute_paste_verdict, render_paste_json, render_paste_text};
pub(super) use terminal::write_evidence;
pub use terminal::{TextOptions, render_text};

/// The verdict on a whole cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Verdict {
    /// At least one check fires; the worst severity.
    Firing(Severity),
    /// No check fires, and enough nodes replied to judge the cluster.
    Ok,
    /// No P1 fires, but too few nodes replied to judge the cluster.
    Unknown,
}

impl Verdict {
    /// Returns `P1`, `P2`, `P3`, `ok` or `unknown`.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Firing(severity) => severity.as_str(),
            Self::Ok => "ok",
            Self::Unknown => "unknown",
        }
    }

    /// Returns a number that is higher for worse verdicts: P1, unknown, P2, P3, ok.
    pub(super) fn rank(self) -> u8 {
        match self {
            Self::Firing(Severity::P1) => 4,
            Self::Unknown => 3,
            Self::Firing(Severity::P2) => 2,
            Self::Firing(Severity::P3) => 1,
            Self::Ok => 0,
        }
    }
}

/// Returns the verdict on a cluster. If too few nodes replied, only a P1 counts: P2 and P3 would suggest that nothing worse
/// is wrong.
pub fn compute_verdict(result: &PollResult) -> Verdict {
    decide_verdict(result, is_majority_missing(result))
}

fn decide_verdict(result: &PollResult, is_inconclusive: bool) -> Verdict {
    let firing = result.check_results.iter().filter(|it| matches!(it.state, CheckState::Firing(_)));
    match firing.map(|check_result| check_result.severity).min() {
        Some(Severity::P1) => Verdict::Firing(Severity::P1),
        _ if is_inconclusive => Verdict::Unknown,
        Some(worst) => Verdict::Firing(worst),
        None => Verdict::Ok,
    }
}

/// Whether every applicable check that needs replies from a majority of the voting primaries is unknown.
fn is_majority_missing(result: &PollResult) -> bool {
    let results = result.check_results.iter();
    let mut need_majority = results.filter(|it| it.check.required_replies == RequiredReplies::Majority);
    need_majority.all(|it| matches!(it.state, CheckState::Unknown(_) | CheckState::NotApplicable(_)))
}

/// Returns the worst of several verdicts; unknown if there is none.
pub fn worst_verdict(verdicts: impl Iterator<Item = Verdict>) -> Verdict {
    verdicts.max_by_key(|verdict| verdict.rank()).unwrap_or(Verdict::Unknown)
}

/// A finding with all that the report shows about it.
struct ReportedFinding<'a> {
    check_result: &'a CheckResult,
    finding: &'a Finding,
    since: MonotonicTime,
    /// The check whose steps come first: those of this finding are left out then.
    cause: Option<&'static str>,
    steps: Vec<MarkedStep>,
    last_resort: Option<LastResort>,
}

/// Returns all findings, worst first.
fn findings_by_severity(result: &PollResult, reader: Reader) -> Vec<ReportedFinding<'_>> {
    let causes = Causes::new(&result.check_results, &result.view);
    let mut findings = Vec::new();
    for check_result in &result.check_results {
        for (index, finding) in check_result.state.findings().iter().enumerate() {
            let since = check_result.since.get(index).copied().unwrap_or(result.view.polled_at);
            let cause = causes.find_replacement(check_result, finding).map(|cause| cause.check.code);
            let (steps, last_resort) = match cause {
                Some(_) => (Vec::new(), None),
                None => (
                    causes.find_steps_for(reader, check_result, finding),
                    causes.find_last_resort_for(reader, check_result, finding),
                ),
            };
            findings.push(ReportedFinding { check_result, finding, since, cause, steps, last_resort });
        }
    }
    findings.sort_by_key(|reported| reported.check_result.position());
    findings
}

/// Returns the codes of the checks with unknown result, each with the reason.
pub(super) fn unknown_checks(result: &PollResult) -> impl Iterator<Item = (&'static str, &str)> {
    result.check_results.iter().filter_map(|check_result| match &check_result.state {
        CheckState::Unknown(reason) => Some((check_result.check.code, reason.as_str())),
        _ => None,
    })
}

/// Returns the codes of the checks that do not apply to these servers, each with the reason.
pub(super) fn not_applicable_checks(result: &PollResult) -> impl Iterator<Item = (&'static str, &str)> {
    result.check_results.iter().filter_map(|check_result| match &check_result.state {
        CheckState::NotApplicable(reason) => Some((check_result.check.code, reason.as_str())),
        _ => None,
    })
}

/// Returns the report as JSON, version 1 of the schema.
pub fn render_json<'a>(results: impl Iterator<Item = &'a PollResult>) -> Json {
    json!({ "version": 1, "clusters": results.map(|result| cluster_to_json(result, result.view.wall_clock)).collect::<Vec<_>>() })
}

/// Returns one cluster of the report. `wall` converts timestamps to Unix time.
pub(super) fn cluster_to_json(result: &PollResult, wall: WallClock) -> Json {
    let findings: Json =
        findings_by_severity(result, Reader::Program).iter().map(|it| finding_to_json(it, wall)).collect();
    let mut cluster = json!({
        "name": &*result.cluster,
        "verdict": compute_verdict(result).as_str(),
        "judged_at": wall.to_wall_time(result.view.polled_at).as_seconds(),
        "impact": impact::cluster_impact_to_json(result),
        "findings": findings,
        "migrations": open_migrations::transfers_to_json(result),
        "unknown": reasons_to_json(unknown_checks(result)),
        "not_applicable": reasons_to_json(not_applicable_checks(result)),
        "notes": result.notes.iter().map(note_to_json).collect::<Vec<_>>(),
    });
    add_labels(&mut cluster, &result.labels);
    cluster
}

/// Adds the owner and the environment to the JSON of a cluster, if it has them.
pub(crate) fn add_labels(cluster: &mut Json, labels: &ClusterLabels) {
    for (key, value) in labels.pair_with(ClusterLabels::KEYS) {
        cluster[key] = value.into();
    }
}

fn reasons_to_json<'a>(checks: impl Iterator<Item = (&'static str, &'a str)>) -> Json {
    checks.map(|(check, reason)| json!({ "check": check, "why": reason })).collect()
}

fn note_to_json(note: &Note) -> Json {
    let Note { code, content, shell_commands } = note;
    json!({
        "note": code,
        "subject": subject_to_json(&content.subject),
        "summary": content.summary,
        "evidence": evidence_to_json(content),
        "commands": shell_commands,
    })
}

/// Returns the evidence of a finding as JSON.
pub(super) fn evidence_to_json(finding: &Finding) -> Map<String, Json> {
    finding.evidence.iter().map(|(name, value)| ((*name).to_owned(), value_to_json(value))).collect()
}

fn finding_to_json(reported: &ReportedFinding<'_>, wall: WallClock) -> Json {
    let ReportedFinding { check_result, finding, since, cause, steps, last_resort } = reported;
    let commands: Vec<&str> =
        steps.iter().flat_map(|it| list_commands(&it.step)).map(|it| &*it.line).collect();
    let steps: Vec<Json> = steps.iter().map(step_to_json).collect();
    json!({
        "check": check_result.check.code,
        "severity": check_result.severity.as_str(),
        "since": wall.to_wall_time(*since).as_seconds(),
        "subject": subject_to_json(&finding.subject),
        "summary": finding.summary,
        "impact": finding.impact.as_ref().map(impact::impact_to_json),
        "evidence": evidence_to_json(finding),
        "situation": Some(finding.situation).filter(|situation| !situation.is_empty()),
        "cause": cause,
        "steps": steps,
        "commands": commands,
        "last_resort": last_resort.as_ref().map(last_resort_to_json),
        "runbook": format!("/runbooks/{}", check_result.check.code),
    })
}

fn last_resort_to_json(last_resort: &LastResort) -> Json {
    let steps: Json = last_resort.steps.iter().map(step_to_json).collect();
    json!({ "text": advice::to_plain_text(&last_resort.text), "steps": steps })
}

fn step_to_json(marked: &MarkedStep) -> Json {
    let MarkedStep { step, action, must_succeed, procedures, .. } = marked;
    let on_host = step.commands.iter().find(|command| command.line.is_empty());
    let nodes = action.iter().flat_map(|action| &action.nodes);
    json!({
        "text": advice::to_plain_text(&step.text),
        "commands": list_commands(step).map(|command| &*command.line).collect::<Vec<_>>(),
        "comments": list_commands(step).map(|command| &*command.comment).collect::<Vec<_>>(),
        "on_host": on_host.map(|command| command.comment.as_str()),
        "action": action.as_ref().map(|action| action.name),
        "nodes": nodes.map(|node| &**node).collect::<Vec<_>>(),
        "must_succeed": must_succeed,
        "procedures": procedures,
    })
}

/// The commands of a step that have a line. What is done on a host has none.
fn list_commands(step: &Step) -> impl Iterator<Item = &ShellCommand> {
    step.commands.iter().filter(|command| !command.line.is_empty())
}

/// Returns a subject as JSON, without the keys that do not apply.
pub(super) fn subject_to_json(subject: &Subject) -> Json {
    let mut json = Map::new();
    if let Some(slots) = &subject.slots {
        json.insert("slots".to_owned(), slots.to_string().into());
    }
    if !subject.nodes.is_empty() {
        json.insert("nodes".to_owned(), subject.nodes.iter().map(|node| Json::from(&**node)).collect());
    }
    if let Some(shard) = &subject.shard {
        json.insert("shard".to_owned(), (&**shard).into());
    }
    json.into()
}

fn value_to_json(value: &EvidenceValue) -> Json {
    match value {
        EvidenceValue::Count(n) | EvidenceValue::Bytes(n) => (*n).into(),
        EvidenceValue::Seconds(n)
        | EvidenceValue::Ratio(n)
        | EvidenceValue::PerSecond(n)
        | EvidenceValue::Time(n) => (*n).into(),
        EvidenceValue::Flag(flag) => (*flag).into(),
        EvidenceValue::Text(text) => text.as_str().into(),
        EvidenceValue::Slots(slots) => slots.to_string().into(),
        EvidenceValue::List(values) => values.iter().map(value_to_json).collect(),
        EvidenceValue::Map(values) => values.iter().map(|(name, it)| (name, value_to_json(it))).collect(),
    }
}

//! The report of the command `check` as JSON: the verdict on each cluster, then the findings with their evidence and steps.

use serde_json::{Map, Value as Json, json};

use super::signals::{add_shards_and_history, signals_to_json};
use crate::status::facts::check_results::{
    ReportedFinding, findings_by_severity, not_applicable_checks, unknown_checks,
};
use crate::status::facts::impact::current_impacts;
use crate::status::facts::node_facts::node_label;
use crate::status::facts::verdict::compute_verdict;
use rce_analysis::poll_result::PollResult;
use rce_cluster::model::cluster_labels::ClusterLabels;
use rce_cluster::model::finding::{Change, EvidenceValue, Finding, Subject};
use rce_cluster::model::impact::Impact;
use rce_cluster::model::time::WallClock;
use rce_diagnosis::advice::{self, LastResort, MarkedStep, Reader, ShellCommand, Step};
use rce_diagnosis::checks::Note;
use rce_diagnosis::problems::OpenFinding;

/// Returns the report as JSON, version 1 of the schema.
pub fn render_json<'a>(results: impl Iterator<Item = &'a PollResult>) -> Json {
    let clusters = Json::from_iter(results.map(cluster_to_json));
    Json::from_iter([("version", Json::from(1)), ("clusters", clusters)])
}

/// Returns one cluster of the report.
pub(super) fn cluster_to_json(result: &PollResult) -> Json {
    let mut cluster = summarize_cluster(result, result.view.wall_clock);
    add_shards_and_history(&mut cluster, result, result.view.wall_clock);
    cluster
}

/// Returns one cluster without its shards. `wall` converts timestamps to Unix time.
pub(super) fn summarize_cluster(result: &PollResult, wall: WallClock) -> Json {
    let findings: Json =
        findings_by_severity(result, Reader::Program).iter().map(|it| finding_to_json(it, wall)).collect();
    let mut cluster = json!({
        "name": &*result.cluster,
        "verdict": compute_verdict(result).as_str(),
        "judged_at": wall.to_wall_time(result.view.polled_at).as_seconds(),
        "impact": cluster_impact_to_json(result),
        "signals": signals_to_json(&result.measure_signals().cluster, &result.view),
        "migrations": transfers_to_json(result),
        "unknown": reasons_to_json(unknown_checks(result)),
        "not_applicable": reasons_to_json(not_applicable_checks(result)),
        "notes": result.notes.iter().map(note_to_json).collect::<Vec<_>>(),
    });

    // `json!` would copy the findings, so they are moved in afterwards.
    cluster["findings"] = findings;
    add_labels(&mut cluster, &result.labels);
    cluster
}

/// Adds the owner and the environment to the JSON of a cluster, if it has them.
pub(super) fn add_labels(cluster: &mut Json, labels: &ClusterLabels) {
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
        "summary": content.summary(),
        "evidence": evidence_to_json(content),
        "commands": shell_commands,
    })
}

pub(super) fn evidence_to_json(finding: &Finding) -> Map<String, Json> {
    finding.evidence.iter().map(|(name, value)| ((*name).to_owned(), value_to_json(value))).collect()
}

fn finding_to_json(reported: &ReportedFinding<'_>, wall: WallClock) -> Json {
    let ReportedFinding { open, cause, steps, last_resort, .. } = reported;
    let OpenFinding { result: check_result, finding, since, .. } = open;
    let commands: Vec<&str> =
        steps.iter().flat_map(|it| list_commands(&it.step)).map(|it| &*it.line).collect();
    let steps: Vec<Json> = steps.iter().map(step_to_json).collect();

    json!({
        "check": check_result.check.code,
        "severity": check_result.severity.as_str(),
        "since": wall.to_wall_time(*since).as_seconds(),
        "subject": subject_to_json(&finding.subject),
        "summary": finding.summary(),
        "changes": changes_to_json(&finding.changes),
        "impact": finding.impact.as_ref().map(impact_to_json),
        "evidence": evidence_to_json(finding),
        "situation": Some(finding.situation).filter(|situation| !situation.is_empty()),
        "cause": cause,
        "steps": steps,
        "commands": commands,
        "last_resort": last_resort.as_ref().map(last_resort_to_json),
        "runbook": format!("/runbooks/{}", check_result.check.code),
    })
}

pub(super) fn changes_to_json(changes: &[Change]) -> Json {
    let changes = changes.iter().map(|it| {
        json!({ "text": it.describe(), "node": it.node, "field": it.field, "unit": it.unit, "before": it.before, "now": it.now })
    });
    changes.collect()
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

/// The commands of a step that have a command line. Actions on a host have none, and are left out.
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

/// Returns what clients notice now: a list that is empty if nothing affects them, `null` if that is not known.
fn cluster_impact_to_json(result: &PollResult) -> Json {
    current_impacts(result).map(|impacts| impacts.map(impact_to_json).collect::<Vec<_>>()).into()
}

fn impact_to_json(impact: &Impact) -> Json {
    json!({
        "effect": impact.effect.as_str(),
        "slots_ratio": impact.slots_ratio,
        "commands_ratio": impact.commands_ratio(),
        "commands_per_second": impact.commands.map(|commands| commands.per_second),
    })
}

fn transfers_to_json(result: &PollResult) -> Vec<Json> {
    let transfers = result.history.transfers.running.iter().map(|transfer| {
        json!({
            "source": node_label(&result.view, transfer.source),
            "target": node_label(&result.view, transfer.target),
            "moved_slots": transfer.moved_slots,
            "keys_per_second": transfer.keys_per_second,
            "bytes_per_second": transfer.bytes_per_second,
            "done_ratio": transfer.done_ratio,
            "seconds_left": transfer.seconds_left,
        })
    });
    transfers.collect()
}

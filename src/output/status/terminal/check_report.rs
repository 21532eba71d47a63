//! The report of `check` as text: causes before their consequences, and of each what is wrong, the steps, then the evidence.

use std::fmt::Write;

use itertools::Itertools;

use super::lines::{write_line, write_list};
use super::shard_table::ShardTable;
use super::style::{BOLD, CYAN, PART_GAP, TextOptions};
use super::usage::list_usage_tables;
use super::watched_keys::list_watched_key_lines;
use crate::status::facts::check_results::{
    ReportedFinding, findings_by_severity, not_applicable_checks, unknown_checks,
};
use crate::status::facts::grouping::group_by_key;
use crate::status::facts::problems::{
    MAX_NODES, describe_consequences, group_findings, list_problems, list_summaries,
};
use crate::status::facts::seeds::{are_seeds_unreachable, list_seed_advice};
use crate::status::facts::text::{format_covered_slots, write_to_string};
use crate::status::facts::verdict::compute_verdict;
use crate::status::facts::{impact, open_migrations};
use rce_analysis::poll_result::PollResult;
use rce_cluster::model::cluster_view::ClusterView;
use rce_cluster::model::control_characters::replace_control_characters;
use rce_cluster::model::finding::{EvidenceValue, Finding, list_shown_evidence};
use rce_cluster::model::formats::{format_seconds, join_first};
use rce_cluster::model::plural::format_count;
use rce_diagnosis::advice::{self, MarkedStep, Reader, ShellCommand};
use rce_diagnosis::checks::{CheckResult, Note};
use rce_diagnosis::problems::OpenFinding;

/// The remark below the steps of a problem whose other nodes need different steps.
pub(super) const STEPS_OF_FIRST_NODE: &str =
    "These steps are for the first node; --format json has those for each.";

/// The most commands, clients and key prefixes that are listed.
const MAX_USAGE_ROWS: usize = 10;

/// Precedes the text of a last resort.
pub(super) const LAST_RESORT: &str = "Last resort, not a next step:";

impl TextOptions {
    /// Returns the report as text.
    pub fn render<'a>(&self, mut results: impl Iterator<Item = &'a PollResult>) -> String {
        write_to_string(|out| results.try_for_each(|result| write_cluster(out, result, self)))
    }
}

/// Returns the report as plain text, with the paths of runbooks.
pub fn render_text<'a>(results: impl Iterator<Item = &'a PollResult>) -> String {
    TextOptions::default().render(results)
}

/// Returns the parts of the first line: the verdict, what clients notice, and the reachable nodes and covered slots.
pub(super) fn list_verdict_parts(result: &PollResult, options: &TextOptions) -> Vec<String> {
    let view = &result.view;
    let mut parts = vec![format!("{}: {}", result.cluster, options.paint_verdict(compute_verdict(result)))];

    if let Some(impact) = impact::format_impact(result) {
        parts.push(format!("{}.", replace_control_characters(&impact)));
    }

    let nodes = format_count(view.members.len().max(view.failed_seeds.len()), "node");
    let slots = format_covered_slots(result)
        .map_or("slot coverage unknown".to_owned(), |slots| slots + " slots covered");
    let missing = match result.count_missing_in_capture() {
        0 => String::new(),
        count => format!(", {count} missing in the capture"),
    };
    parts.push(format!("{} of {nodes} reachable{missing}, {slots}", view.count_reachable()));
    parts
}

fn write_cluster(out: &mut String, result: &PollResult, options: &TextOptions) -> std::fmt::Result {
    let view = &result.view;
    writeln!(out, "{}", list_verdict_parts(result, options).join(PART_GAP))?;

    if are_seeds_unreachable(result) {
        return write_unreachable_seeds(out, result, options);
    }

    if let Some(reshard) = open_migrations::format_running_reshard(result) {
        writeln!(out, "\n{}", options.paint(BOLD, &reshard))?;
    }

    write_all_findings(out, result, options)?;
    write_table(out, result, options)?;
    for lines in list_usage_tables(result, MAX_USAGE_ROWS) {
        writeln!(out, "\n{}", lines.join("\n"))?;
    }
    write_list(out, "open migrations", open_migrations::format_migrations(result))?;
    write_list(out, "speed of migrations", open_migrations::format_transfers(result))?;
    write_list(out, "watched keys", list_watched_key_lines(view, MAX_WATCHED_KEYS).into_iter())?;
    for note in &result.notes {
        write_note(out, note, view)?;
    }

    if view.has_reply() {
        write_list(out, "checks with unknown result", list_by_reason(unknown_checks(result)))?;
    } else {
        let checks = format_count(unknown_checks(result).count(), "check");
        writeln!(
            out,
            "\nchecks with unknown result:\n  {checks}, because no node could be queried (--format json lists them)"
        )?;
    }
    write_list(
        out,
        "checks that do not apply to these servers",
        list_by_reason(not_applicable_checks(result)),
    )?;
    writeln!(out)
}

/// Writes the table with all shards. It follows the findings, because a large cluster has hundreds of lines.
pub(super) fn write_table(out: &mut String, result: &PollResult, options: &TextOptions) -> std::fmt::Result {
    let ShardTable { lines, remarks } = ShardTable::new(result, options, None);
    if lines.is_empty() {
        return Ok(());
    }

    writeln!(out, "\n{}", lines.iter().chain(&remarks).join("\n"))
}

/// Writes one message for a cluster of which no node is known. The consequences, the evidence and the note would only repeat it.
fn write_unreachable_seeds(out: &mut String, result: &PollResult, options: &TextOptions) -> std::fmt::Result {
    for problem in list_problems(result) {
        let first = &problem.findings[0];
        writeln!(out, "\n{}", options.paint_check(first.open.result))?;
        writeln!(out, "  {}", options.paint_summary(first.open.finding))?;
        for advice in list_seed_advice(&result.view) {
            write_line(out, &format!("  {advice}"))?;
        }

        write_steps(out, &first.steps, 1.., options)?;
        if let Some(consequences) = describe_consequences(&problem.consequences) {
            writeln!(out, "  {consequences}")?;
        }
        writeln!(out, "  runbook: {}/runbooks/{}", options.exporter_url, first.open.result.check.code)?;
    }
    writeln!(out)
}

pub(super) fn write_all_findings(
    out: &mut String,
    result: &PollResult,
    options: &TextOptions,
) -> std::fmt::Result {
    let mut findings = findings_by_severity(result, Reader::Person);
    findings.retain(|reported| reported.open.group.is_none() || reported.cause.is_none());

    let groups = group_findings(findings, &result.view);
    let has_commands = groups.iter().any(|group| advice::has_commands(&group[0].steps));
    if has_commands && let Some(login) = result.view.operator.describe_login() {
        writeln!(out, "\n{login}")?;
    }

    groups.iter().try_for_each(|group| write_findings(out, group, result, options))
}

/// One line for each reason why checks have no result, in the order of the checks.
pub(super) fn list_by_reason<'a>(
    checks: impl Iterator<Item = (&'static str, &'a str)>,
) -> impl Iterator<Item = String> {
    let groups = group_by_key(checks.map(|(check, reason)| (reason, check)));
    groups.into_iter().map(|(reason, checks)| format!("{}: {reason}", checks.join(", ")))
}

/// Maximum number of commands printed for a note: the report on a healthy cluster stays short.
const MAX_NOTE_COMMANDS: usize = 1;

/// Maximum number of commands printed for a note about the whole cluster. It is higher, because these commands all differ, while a note
/// about nodes repeats one command for each node.
pub(super) const MAX_CLUSTER_NOTE_COMMANDS: usize = 10;

/// Maximum number of watched keys that are listed.
const MAX_WATCHED_KEYS: usize = 20;

pub(super) fn write_note(out: &mut String, note: &Note, view: &ClusterView) -> std::fmt::Result {
    let Note { code, content, shell_commands } = note;
    writeln!(out, "\nnote: {code}")?;
    write_line(out, &format!("  {}", content.summary()))?;
    write_evidence(out, content)?;

    let (limit, which) = if content.subject.nodes.is_empty() {
        (MAX_CLUSTER_NOTE_COMMANDS, "")
    } else {
        (MAX_NOTE_COMMANDS, ", one per node")
    };
    for command in shell_commands.iter().take(limit) {
        write_line(out, &format!("  $ {}", view.operator.adapt_line(command)))?;
    }
    match shell_commands.len().saturating_sub(limit) {
        0 => Ok(()),
        more => writeln!(out, "  and {}{which} (--format json)", format_count(more, "more command")),
    }
}

/// Writes a group of findings, with steps and evidence of the first.
fn write_findings(
    out: &mut String,
    group: &[ReportedFinding<'_>],
    result: &PollResult,
    options: &TextOptions,
) -> std::fmt::Result {
    let ReportedFinding { open, cause, steps, last_resort, .. } = &group[0];
    let OpenFinding { result: check_result, finding, since, .. } = open;
    let code = check_result.check.code;
    let duration = match result.view.polled_at.seconds_since(*since) {
        age if age <= 0.0 => String::new(),
        _ if options.is_live => ", seen since this command started".to_owned(),
        age => format!(", seen for {}", format_seconds(age)),
    };
    writeln!(out, "\n{}{duration}", options.paint_check(check_result))?;

    for summary in list_summaries(group, &result.view) {
        writeln!(out, "  {}", options.paint_summary(summary.finding))?;
        if let Some(nodes) = &summary.other_nodes {
            writeln!(out, "  The same for {}.", options.paint(BOLD, nodes))?;
        }
    }
    if let Some(impact) = impact::find_own_impact(result, finding) {
        write_line(out, &format!("  {impact}."))?;
    }

    match cause {
        Some(cause) => writeln!(out, "  First follow the steps of {cause}.")?,
        None => write_steps(out, steps, 1.., options)?,
    }
    if let Some(last_resort) = last_resort {
        let title = options.paint(BOLD, LAST_RESORT);
        writeln!(
            out,
            "\n  {title} {}",
            replace_control_characters(&advice::to_plain_text(&last_resort.text))
        )?;
        write_steps(out, &last_resort.steps, ('a'..='z').cycle(), options)?;
        writeln!(out)?;
    }
    if group.iter().any(|other| other.steps != *steps) {
        writeln!(out, "  {STEPS_OF_FIRST_NODE}")?;
    }

    if finding.carries_group {
        write_parts(out, open, result)?;
    }
    if list_shown_evidence(finding).next().is_some() {
        writeln!(out, "  evidence{}:", if group.len() > 1 { " of the first node" } else { "" })?;
        write_evidence(out, finding)?;
    }

    if result.view.is_pasted {
        // For pasted text there may be no running exporter to link to, so the path in the repository is printed.
        writeln!(out, "  runbook: docs/runbooks/{code}.md")
    } else {
        writeln!(out, "  runbook: {}/runbooks/{code}", options.exporter_url)
    }
}

/// Writes an "also" line for each check with further findings in the same group of failed nodes. `carrier` is the finding that has the
/// group's summary.
fn write_parts(out: &mut String, carrier: &OpenFinding<'_>, result: &PollResult) -> std::fmt::Result {
    for CheckResult { check, severity, .. } in result.problems.check_results() {
        let in_group = result.problems.list_findings_of(check).filter(|open| open.shares_group(carrier));
        let parts = in_group.map(|open| open.finding).filter(|finding| !finding.carries_group);
        let places = parts.map(|part| {
            part.subject
                .nodes
                .first()
                .map_or_else(|| format!("{:.14}", part.subject.to_string()), ToString::to_string)
        });
        let places = join_first(places.dedup(), MAX_NODES);

        if !places.is_empty() {
            write_line(out, &format!("  also {} {}: {places}", severity.as_str(), check.code))?;
        }
    }
    Ok(())
}

fn write_steps(
    out: &mut String,
    steps: &[MarkedStep],
    numbers: impl Iterator<Item: std::fmt::Display>,
    options: &TextOptions,
) -> std::fmt::Result {
    for (MarkedStep { step, .. }, number) in steps.iter().zip(numbers) {
        write_line(out, &format!("  {number}. {}", advice::to_plain_text(&step.text)))?;
        for ShellCommand { line, comment } in &step.commands {
            if advice::is_caution(comment) {
                writeln!(out, "     # {}", replace_control_characters(comment))?;
                writeln!(out, "     $ {}", options.paint(CYAN, line))?;
                continue;
            }

            let gap = if line.is_empty() || comment.is_empty() { "" } else { "  " };
            let prompt = if line.is_empty() { "" } else { "$ " };
            let mark = if comment.is_empty() { "" } else { "# " };
            let line = options.paint(CYAN, line);
            let comment = replace_control_characters(comment);
            writeln!(out, "     {prompt}{line}{gap}{mark}{comment}")?;
        }
    }
    Ok(())
}

/// Writes the evidence of a finding, one value per line, without the empty ones.
pub(super) fn write_evidence(out: &mut String, finding: &Finding) -> std::fmt::Result {
    let evidence: Vec<_> = list_shown_evidence(finding).collect();
    let width = evidence.iter().map(|(name, _)| name.len()).max().unwrap_or(0);

    for (name, value) in evidence {
        match value {
            EvidenceValue::Map(values) if values.len() > 1 => {
                writeln!(out, "    {name}")?;
                for (name, value) in values {
                    write_line(out, &format!("      {name}: {value}"))?;
                }
            }
            value => write_line(out, &format!("    {name:width$}  {value}"))?,
        }
    }
    Ok(())
}

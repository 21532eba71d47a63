//! Section "Findings" of a cluster's page. A finding that is a consequence of another is folded under it. While a P1
//! is open, the P3 findings are folded, too.

use itertools::Itertools;
use maud::{Markup, html};

use super::headline::{Headline, render_changes};
use super::html::{
    render_badge, render_command, render_commented_command, render_duration, truncate, verdict_class,
};
use super::incidents::NO_LOSS_SEEN;
use super::runbook_pages;
use crate::status::facts::impact::{find_own_impact, format_impact};
use crate::status::facts::verdict::Verdict;
use rce_analysis::incidents::is_restore_without_reason;
use rce_analysis::poll_result::PollResult;
use rce_cluster::model::cluster_view::ClusterView;
use rce_cluster::model::finding::situation;
use rce_cluster::model::finding::{EvidenceValue, Finding, Severity, list_shown_evidence};
use rce_cluster::model::operator::Operator;
use rce_cluster::model::plural::format_count;
use rce_cluster::model::time::Now;
use rce_cluster::parse::client_list::RedirectedClients;
use rce_cluster::parse::slow_log::SlowCommand;
use rce_diagnosis::advice::{EffectKind, MarkedStep, Reader, ShellCommand, has_commands};
use rce_diagnosis::checks::CheckResult;
use rce_diagnosis::problems::{OpenFinding, RootCause};

/// Number of findings per check that are visible without unfolding.
const EXPANDED_FINDINGS: usize = 3;

/// Number of findings per check that are shown with evidence and commands.
const DETAILED_FINDINGS: usize = 8;

/// Maximum number of findings per check on the page.
const MAX_FINDINGS: usize = 40;

/// Maximum number of entries shown of a list or map in the evidence.
const MAX_EVIDENCE_ENTRIES: usize = 16;

/// Maximum number of commands shown per finding.
const MAX_COMMANDS: usize = 12;

/// The remark below the steps of a P1 or P2, if they offer a restore.
const STEPS_STAY: &str =
    "The last steps stay on this page when the finding ends. The exporter cannot see saves and restores.";

/// Renders the section; nothing without findings. `api` is the path of the cluster in the JSON API.
pub(super) fn render_section(headline: &Headline<'_>, result: &PollResult, api: &str, now: Now) -> Markup {
    let section = FindingsSection { headline, result, api, now };
    let roots = result.problems.list_root_causes();
    if roots.is_empty() {
        return html! {};
    }

    let has_p1 = roots.iter().any(|root| root.check_result.severity == Severity::P1);
    let (folded, unfolded): (Vec<_>, Vec<_>) =
        roots.iter().partition(|root| has_p1 && root.check_result.severity == Severity::P3);

    html! {
        section #findings aria-labelledby="findings-title" {
            h2.hidden #findings-title { "Findings" }
            @for root in unfolded { (section.render_root(root)) }
            @if !folded.is_empty() {
                details #can-wait {
                    summary {
                        (render_badge(Verdict::Firing(Severity::P3))) " Can wait (" (folded.len()) "): "
                        (folded.iter().map(|root| root.check_result.check.code).join(", "))
                    }
                    @for root in folded { (section.render_root(root)) }
                }
            }
        }
    }
}

struct FindingsSection<'a> {
    headline: &'a Headline<'a>,
    result: &'a PollResult,
    api: &'a str,
    now: Now,
}

impl FindingsSection<'_> {
    fn render_root(&self, root: &RootCause<'_>) -> Markup {
        html! {
            article.finding.(verdict_class(Verdict::Firing(root.check_result.severity))) #{ "check-" (root.check_result.check.code) } {
                (self.render_check(root.check_result))
                (self.render_consequences(root))
            }
        }
    }

    fn render_consequences(&self, root: &RootCause<'_>) -> Markup {
        let codes: Vec<&str> = root.consequences.iter().map(|check_result| check_result.check.code).collect();
        html! {
            @if !codes.is_empty() {
                details.explained #{ "explained-" (root.check_result.check.code) } {
                    summary { "Consequences (" (codes.len()) "): " (codes.join(", ")) }
                    @for check_result in &root.consequences {
                        article.finding.(verdict_class(Verdict::Firing(check_result.severity))) #{ "check-" (check_result.check.code) } {
                            (self.render_check(check_result))
                        }
                    }
                }
            }
        }
    }

    fn render_check(&self, check_result: &CheckResult) -> Markup {
        let check = check_result.check;
        let findings = self.result.problems.list_consequences_last(check);
        let first = findings[0];
        let oldest = findings.iter().map(|open| open.since).fold(first.since, Ord::min);

        // Consequences are expanded only if the check has no other findings.
        let alike = findings.iter().take_while(|open| open.is_consequence() == first.is_consequence());
        let expanded = alike.count().min(EXPANDED_FINDINGS);
        let hidden = findings.len().saturating_sub(MAX_FINDINGS);
        let is_described_above = first.finding.carries_group
            || (self.headline.is_about(first) && format_impact(self.result).is_some());

        html! {
            div.title {
                (render_badge(Verdict::Firing(check_result.severity)))
                h3 { (check.code) }
                span.quiet { (render_duration(oldest, self.now)) @if findings.len() > 1 { ", " (findings.len()) " findings" } }
                a.runbook href={ "/runbooks/" (check.code) } { "Runbook" span.hidden { " of " (check.code) } }
            }
            @if !is_described_above { p.summary { (check.summary) } }
            @for (position, open) in findings[..expanded].iter().enumerate() { (self.render_finding(*open, position)) }
            @if findings.len() > expanded {
                details #{ "more-" (check.code) } {
                    summary { (format_count(findings.len() - expanded, "more finding")) }
                    @for (position, open) in findings.iter().enumerate().take(MAX_FINDINGS).skip(expanded) { (self.render_finding(*open, position)) }
                    @if hidden > 0 { p { "And " (hidden) " more: " a href=(self.api) { "all as JSON" } "." } }
                }
            }
            @if let Some(expiry) = check.alerting.expiry { p.quiet { (runbook_pages::render_step(&expiry(&self.result.limits))) } }
        }
    }

    /// Renders a finding that has this position among those of its check on the page.
    fn render_finding(&self, open: OpenFinding<'_>, position: usize) -> Markup {
        let OpenFinding { id, result: check_result, finding, since, .. } = open;
        let is_in_headline = self.headline.is_about(open);
        let has_others = check_result.state.findings().len() > 1 && !finding.carries_group;

        html! {
            div.subject {
                @if has_others || !is_in_headline {
                    p {
                        b { bdi { (truncate(&finding.headline)) } }
                        @if !is_in_headline { " " bdi { (truncate(&finding.details)) } }
                        @if has_others { " " span.quiet { (render_duration(since, self.now)) } }
                    }
                }
                @if let Some(impact) = find_own_impact(self.result, finding) { p { (impact) "." } }
                @if !is_in_headline { (render_changes(&finding.changes)) }
                @for (_, clients) in finding.evidence.iter().filter(|(name, _)| *name == RedirectedClients::EVIDENCE) {
                    p { "Clients: " b { (render_value(clients)) } }
                }
                @for (_, commands) in finding.evidence.iter().filter(|(name, _)| *name == SlowCommand::EVIDENCE) {
                    div { "Slow commands: " b { (render_value(commands)) } }
                }
                @if position < DETAILED_FINDINGS {
                    (self.render_steps(open))
                    @if list_shown_evidence(finding).next().is_some() {
                        details #{ "evidence-" (check_result.check.code) "-" (id.position) } {
                            summary { "Evidence" }
                            (render_evidence(finding))
                        }
                    }
                }
            }
        }
    }

    /// Renders the steps for a finding. They are collapsed if an earlier finding of the check already shows the steps for the same
    /// situation.
    fn render_steps(&self, open: OpenFinding<'_>) -> Markup {
        let PollResult { problems, view, history, .. } = self.result;
        let OpenFinding { result: check_result, finding, .. } = open;
        if problems.find_replacement(open, view).is_some() {
            let code = problems.find_root(open, view).result.check.code;
            return html! { p.quiet { "First follow the steps of " a href={ "#check-" (code) } { (code) } "." } };
        }

        let steps = problems.find_safe_steps(open, view, Reader::Person);
        let id = format!("{}-{}", check_result.check.code, open.id.position);
        let login = if has_commands(&steps) { view.operator.describe_login() } else { None };
        let has_no_copy = finding.situation == situation::ONLY_A_BACKUP_HAS_THE_KEYS;
        let (possible, steps): (Vec<_>, Vec<_>) = steps.into_iter().partition(|step| {
            !has_no_copy
                && is_restore_without_reason(&step.effect, check_result.check.code, open.since, view, history)
        });
        let list = html! {
            @if let Some(login) = &login { p.quiet { (runbook_pages::render_step(login)) } }
            ol { (render_step_items(&steps, view)) }
            @if steps.iter().any(|it| matches!(it.effect.kind, EffectKind::Restore)) && check_result.severity != Severity::P3 { p.quiet { (STEPS_STAY) } }
            @if !possible.is_empty() {
                details.possible #{ "possible-" (id) } { summary { (NO_LOSS_SEEN) } ul { (render_step_items(&possible, view)) } }
            }
            @if let Some(last_resort) = open.find_last_resort(view, Reader::Person) {
                details.last-resort #{ "last-resort-" (id) } {
                    summary { b { "Last resort:" } " " (runbook_pages::render_step(&last_resort.text)) }
                    ol type="a" { (render_step_items(&last_resort.steps, view)) }
                }
            }
        };

        let earlier = problems.list_findings_of(check_result.check).take(open.id.position);
        let mut with_steps = earlier.filter(|before| problems.find_replacement(*before, view).is_none());
        let is_repeated = with_steps.any(|OpenFinding { finding: before, .. }| {
            before.situation == finding.situation && before.carries_group == finding.carries_group
        });
        html! {
            @if is_repeated {
                details.steps #{ "steps-" (id) } { summary { "Steps" } (list) }
            } @else if !steps.is_empty() || !possible.is_empty() {
                div.steps { h4 { "Steps" } (list) }
            }
        }
    }
}

/// Renders steps as the items of a list. A step that sets a hold gets a tick when the servers show that hold. Other steps leave
/// the list when the servers show their result.
fn render_step_items(steps: &[MarkedStep], view: &ClusterView) -> Markup {
    html! {
        @for marked in steps {
            li {
                @if marked.effect.kind == EffectKind::Hold && marked.effect.is_shown(view) { b.tick { "✓ Done." } " " }
                (runbook_pages::render_step(&marked.step.text))
                @for command in &marked.step.commands { (render_shell_command(command)) }
            }
        }
    }
}

fn render_shell_command(command: &ShellCommand) -> Markup {
    render_commented_command(&command.line, &truncate(&command.comment))
}

/// Renders the commands of a note with copy buttons.
pub(super) fn render_commands(commands: &[String], operator: &Operator) -> Markup {
    html! {
        @for line in commands.iter().take(MAX_COMMANDS) {
            @match line.strip_prefix("# ") {
                Some(comment) => p { (comment) },
                None => (render_command(&operator.adapt_line(line))),
            }
        }
        @if commands.len() > MAX_COMMANDS { p.quiet { "and " (format_count(commands.len() - MAX_COMMANDS, "more command")) } }
    }
}

pub(super) fn render_evidence(finding: &Finding) -> Markup {
    html! { dl { @for (name, entry) in list_shown_evidence(finding) { dt { (name) } dd { (render_value(entry)) } } } }
}

fn render_value(evidence: &EvidenceValue) -> Markup {
    match evidence {
        EvidenceValue::Map(entries) => html! {
            dl {
                @for (name, entry) in entries.iter().take(MAX_EVIDENCE_ENTRIES) { dt { bdi { (truncate(name)) } } dd { (render_value(entry)) } }
                @if entries.len() > MAX_EVIDENCE_ENTRIES { dt { "…" } dd { "and " (entries.len() - MAX_EVIDENCE_ENTRIES) " more" } }
            }
        },
        EvidenceValue::List(entries)
            if entries.iter().any(|entry| matches!(entry, EvidenceValue::Map(_))) =>
        {
            html! {
                ul {
                    @for entry in entries.iter().take(MAX_EVIDENCE_ENTRIES) { li { (render_value(entry)) } }
                    @if entries.len() > MAX_EVIDENCE_ENTRIES { li { "and " (entries.len() - MAX_EVIDENCE_ENTRIES) " more" } }
                }
            }
        }
        other => {
            let text = other.to_string();
            html! { bdi { (if text.is_empty() { "none".into() } else { truncate(&text) }) } }
        }
    }
}

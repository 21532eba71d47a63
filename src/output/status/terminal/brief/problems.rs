//! The problems in the brief report. The most urgent one has all its steps, because half a procedure is dangerous. The others have
//! their summary, and a consequence has only its name.

use std::fmt::Display;

use super::screen::Screen;
use crate::status::facts::check_results::ReportedFinding;
use crate::status::facts::grouping::group_by_key;
use crate::status::facts::impact::find_own_impact;
use crate::status::facts::problems::{
    Problem, Summary, describe_consequences, list_problems, list_summaries,
};
use crate::status::facts::seeds::{are_seeds_unreachable, list_seed_advice};
use crate::status::terminal::check_report::{LAST_RESORT, STEPS_OF_FIRST_NODE};
use crate::status::terminal::style::BOLD;
use rce_analysis::poll_result::PollResult;
use rce_cluster::model::finding::situation::NO_SEED_REPLIES;
use rce_cluster::model::plural::format_count;
use rce_diagnosis::advice::{self, MarkedStep};

/// Maximum number of summaries of one check in one block.
const MAX_SUMMARIES: usize = 3;

/// The indent of the lines below the name of a problem.
const INDENT: &str = "  ";

/// Adds the problems of a cluster. `has_steps`: whether the most urgent one gets its steps.
pub(super) fn add_problems(screen: &mut Screen<'_>, result: &PollResult, has_steps: bool) {
    let problems = list_problems(result);
    let Some((leading, others)) = problems.split_first() else { return };
    if !are_seeds_unreachable(result) {
        screen.omitted.has_evidence = true;
    }

    if has_steps {
        add_leading_problem(screen, result, leading);
        add_other_problems(screen, result, others);
    } else {
        add_other_problems(screen, result, &problems);
    }
}

/// Adds the name and the headline of a problem, below the verdict on its cluster.
pub(super) fn add_headline(screen: &mut Screen<'_>, problem: &Problem<'_>) {
    let first = &problem.findings[0];
    let title = screen.style().paint_check(first.open.result);
    let headline = screen.style().paint(BOLD, &first.open.finding.headline);
    screen.add_hanging(INDENT, &INDENT.repeat(2), &format!("{title}: {headline}"));
}

fn add_leading_problem(screen: &mut Screen<'_>, result: &PollResult, problem: &Problem<'_>) {
    let first = &problem.findings[0];
    screen.begin_block();
    screen.add_line(&screen.style().paint_check(first.open.result));

    let summaries = list_summaries(&problem.findings, &result.view);
    for summary in summaries.iter().take(MAX_SUMMARIES) {
        screen.add_painted(INDENT, &paint_summary(screen, summary));
    }
    add_number_of_further_findings(screen, &summaries);

    if let Some(impact) = find_own_impact(result, first.open.finding) {
        screen.add_text(INDENT, &format!("{impact}."));
    }
    for advice in list_seed_advice(&result.view) {
        screen.add_text(INDENT, &advice);
    }

    if first.open.finding.situation == NO_SEED_REPLIES {
        add_test_of_seeds(screen, first);
        return;
    }

    add_procedure(screen, result, first);
    if problem.findings.iter().any(|other| other.steps != first.steps) {
        screen.add_text(INDENT, STEPS_OF_FIRST_NODE);
    }
    if !are_seeds_unreachable(result) {
        add_consequences(screen, &problem.consequences);
    }
}

/// Adds only the commands that test the seeds, without the further steps. If no seed replies, a mistyped address is more likely than a
/// whole cluster being down.
fn add_test_of_seeds(screen: &mut Screen<'_>, reported: &ReportedFinding<'_>) {
    if let Some(test) = reported.steps.first() {
        screen.add_commands(INDENT, &test.step.commands);
    }
    screen.add_text(
        INDENT,
        "If the servers are down, read the steps before you start one: --verbose shows them.",
    );
}

/// Adds the steps of a finding, or its last resort if it has nothing else.
fn add_procedure(screen: &mut Screen<'_>, result: &PollResult, reported: &ReportedFinding<'_>) {
    let mut steps = &reported.steps;
    match &reported.last_resort {
        Some(last_resort) if steps.is_empty() => {
            let text = format!("{LAST_RESORT} {}", advice::to_plain_text(&last_resort.text));
            screen.add_text(INDENT, &text);
            steps = &last_resort.steps;
        }
        Some(_) => screen.omitted.has_last_resort = true,
        None => {}
    }

    if advice::has_commands(steps)
        && let Some(login) = result.view.operator.describe_login()
    {
        screen.add_text(INDENT, &login);
    }

    if reported.steps.is_empty() {
        add_steps(screen, steps, ('a'..='z').cycle());
    } else {
        add_steps(screen, steps, 1..);
    }
}

fn add_steps(screen: &mut Screen<'_>, steps: &[MarkedStep], numbers: impl Iterator<Item: Display>) {
    for (marked, number) in steps.iter().zip(numbers) {
        let start = format!("{INDENT}{number}. ");
        screen.add_text(&start, &advice::to_plain_text(&marked.step.text));
        screen.add_commands(&" ".repeat(start.len()), &marked.step.commands);
    }
}

/// Adds problems without their steps, check by check.
fn add_other_problems(screen: &mut Screen<'_>, result: &PollResult, problems: &[Problem<'_>]) {
    let by_check = problems.iter().map(|problem| (problem.findings[0].open.result.check.code, problem));

    for (position, (_, problems)) in group_by_key(by_check).into_iter().enumerate() {
        if position == 0 {
            screen.begin_block();
        }

        let title = screen.style().paint_check(problems[0].findings[0].open.result);
        let awaited = problems.iter().find_map(|problem| problem.findings[0].cause);
        let mut summaries = Vec::new();
        let mut consequences = Vec::new();
        for problem in problems {
            summaries.extend(list_summaries(&problem.findings, &result.view));
            consequences.extend(&problem.consequences);
            screen.omitted.has_steps |= !problem.findings[0].steps.is_empty();
        }

        for summary in summaries.iter().take(MAX_SUMMARIES) {
            screen.add_hanging("", INDENT, &format!("{title}: {}", paint_summary(screen, summary)));
        }
        add_number_of_further_findings(screen, &summaries);
        if let Some(awaited) = awaited {
            screen.add_text(INDENT, &format!("First follow the steps of {awaited}."));
        }
        add_consequences(screen, &consequences);
    }
}

/// Returns a summary with its further nodes. Details that differ only in numbers from those above are left out.
fn paint_summary(screen: &Screen<'_>, summary: &Summary<'_>) -> String {
    let text = if summary.is_variant {
        screen.style().paint(BOLD, &summary.finding.headline)
    } else {
        screen.style().paint_summary(summary.finding)
    };

    match &summary.other_nodes {
        Some(nodes) => format!("{text} The same for {}.", screen.style().paint(BOLD, nodes)),
        None => text,
    }
}

/// Counts the findings whose summaries are not among the shown ones.
fn add_number_of_further_findings(screen: &mut Screen<'_>, summaries: &[Summary<'_>]) {
    let further: usize = summaries.iter().skip(MAX_SUMMARIES).map(|summary| summary.count).sum();
    if further > 0 {
        screen.add_text(INDENT, &format!("This check has {}.", format_count(further, "more finding")));
    }
}

fn add_consequences(screen: &mut Screen<'_>, codes: &[&str]) {
    if let Some(text) = describe_consequences(codes) {
        screen.add_hanging(INDENT, &INDENT.repeat(2), &text);
    }
}

//! The parts of the brief report that show what its verdict could not cover. A check without a result is named only if it makes the
//! verdict unknown, or if the user can fix the cause. The report's last line counts all checks without a result.

use super::screen::Screen;
use crate::status::facts::check_results::{not_applicable_checks, unknown_checks};
use crate::status::facts::grouping::group_by_key;
use crate::status::facts::verdict::{Verdict, compute_paste_verdict, compute_verdict, list_majority_checks};
use crate::status::terminal::check_report::MAX_CLUSTER_NOTE_COMMANDS;
use rce_analysis::paste::PasteResult;
use rce_analysis::poll_result::PollResult;
use rce_cluster::model::finding::{CheckState, Severity};
use rce_cluster::model::formats::join_first;
use rce_cluster::model::plural::format_count;
use rce_diagnosis::advice::ShellCommand;
use rce_diagnosis::checks::CheckResult;

/// Maximum number of checks that are named for one reason.
const MAX_CHECKS: usize = 4;

/// Adds the checks whose missing results make the verdict unknown, and those that lack only the permission to read settings.
pub(super) fn add_unknown_checks(screen: &mut Screen<'_>, result: &PollResult) {
    let mut shown = Vec::new();
    if compute_verdict(result) == Verdict::Unknown && !result.view.members.is_empty() {
        shown.extend(list_majority_checks(result).filter_map(find_reason));
    } else {
        let denied =
            result.problems.check_results().iter().filter(|it| it.check.lacks_settings(&result.view));
        shown.extend(denied.filter_map(find_reason));
    }

    let all = unknown_checks(result).count() + not_applicable_checks(result).count();
    screen.omitted.checks_without_result += all;

    if !shown.is_empty() {
        screen.begin_block();
    }
    for (reason, codes) in group_by_key(shown) {
        let text = format!("No result for {}: {reason}.", join_first(codes, MAX_CHECKS));
        screen.add_note(&text);
    }
}

/// Returns why a check has an unknown result, and its code.
fn find_reason(check_result: &CheckResult) -> Option<(&str, &'static str)> {
    match &check_result.state {
        CheckState::Unknown(reason) => Some((reason.as_str(), check_result.check.code)),
        _ => None,
    }
}

/// Adds the notes, such as that on a missing permission, with their commands. If a note has one command for each node, only the first
/// is added.
pub(super) fn add_notes(screen: &mut Screen<'_>, result: &PollResult) {
    // A cluster without known nodes has only one note, and that note repeats the advice that its problem already shows.
    if result.notes.is_empty() || !result.view.failed_seeds.is_empty() {
        return;
    }

    screen.begin_block();
    screen.omitted.has_evidence = true;
    for note in &result.notes {
        screen.add_note(&format!("Note: {}.", note.content.summary().trim_end_matches('.')));

        let is_for_cluster = note.content.subject.nodes.is_empty();
        let limit = if is_for_cluster { MAX_CLUSTER_NOTE_COMMANDS } else { 1 };
        for line in note.shell_commands.iter().take(limit) {
            let command = match line.strip_prefix("# ") {
                Some(comment) => ShellCommand { line: String::new(), comment: comment.to_owned() },
                None => ShellCommand { line: result.view.operator.adapt_line(line), comment: String::new() },
            };
            screen.add_commands("  ", &[command]);
        }

        let others = note.shell_commands.len().saturating_sub(limit);
        if others > 0 {
            let more = format_count(others, "more command");
            let which = if is_for_cluster { "" } else { ", one for each node" };
            screen.add_text("  ", &format!("--format json has {more}{which}."));
        }
    }
}

/// Adds the list of what pasted text cannot tell. It is shown only if the text is inconclusive and has no P1, because the text may then
/// hide a worse problem.
pub(super) fn add_paste_limits(screen: &mut Screen<'_>, paste: &PasteResult) {
    screen.omitted.has_skipped_lines = !paste.skipped.is_empty();
    screen.omitted.checks_without_result = unknown_checks(&paste.result).count();

    if !paste.is_inconclusive || compute_paste_verdict(paste) == Verdict::Firing(Severity::P1) {
        screen.omitted.has_paste_limits = true;
        return;
    }

    screen.begin_block();
    screen.add_text("", "What this text cannot tell:");
    for limit in &paste.limits {
        screen.add_text("- ", limit);
    }
}

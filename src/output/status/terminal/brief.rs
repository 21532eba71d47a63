//! The report of `check` on one screen: the verdict, the shards, the most urgent problem with all its steps, and the summaries of the
//! other problems. Its last line lists what the whole report adds.
//!
//! Each block is a function that adds its lines to a `Screen`, and adds nothing if it has nothing to show.

mod gaps;
mod problems;
mod screen;

use std::cmp::Reverse;

use super::check_report::list_verdict_parts;
use super::paste::{list_paste_verdict_parts, list_refusals};
use super::shard_table::ShardTable;
use super::style::BOLD;
use super::usage::list_usage_tables;
use super::watched_keys::list_watched_key_lines;
use crate::status::facts::open_migrations::{format_migrations, format_running_reshard};
use crate::status::facts::problems::list_problems;
use crate::status::facts::seeds::are_seeds_unreachable;
use crate::status::facts::urgency::Urgency;
use crate::status::facts::verdict::{Verdict, compute_verdict};
use rce_analysis::paste::PasteResult;
use rce_analysis::poll_result::PollResult;
use rce_cluster::model::finding::Severity;
use rce_cluster::model::formats::{format_seconds, join_first};
use rce_cluster::model::plural::format_count;
use rce_cluster::model::sorting::Order;
use rce_diagnosis::checks::MIGRATION_STALLED;
pub use screen::BriefOptions;
use screen::Screen;

/// With more clusters than this, only the worst one has a table and summaries.
const MAX_DETAILED_CLUSTERS: usize = 3;

/// Maximum number of healthy clusters that get a line each.
const MAX_HEALTHY_CLUSTERS: usize = 10;

/// Maximum number of problems that are listed after the first poll.
const MAX_FIRST_PROBLEMS: usize = 5;

/// Maximum number of faults of a `nodes.conf` that are listed.
const MAX_REFUSALS: usize = 5;

/// Maximum number of commands, of clients and of key prefixes that are listed.
const MAX_USAGE_ROWS: usize = 3;

/// Maximum number of watched keys that are listed.
const MAX_WATCHED_KEYS: usize = 5;

impl BriefOptions {
    /// Returns the report on clusters. The worst cluster comes first, and only its most urgent problem has steps.
    pub fn render<'a>(&self, results: impl Iterator<Item = &'a PollResult>) -> String {
        let mut results = Vec::from_iter(results);
        results.order_by_key(|result| Reverse(Urgency::new(compute_verdict(result), Some(result))));
        let Some((worst, others)) = results.split_first() else { return String::new() };

        let mut screen = Screen::new(self);
        add_cluster(&mut screen, worst, true);

        if results.len() <= MAX_DETAILED_CLUSTERS {
            for result in others {
                add_cluster(&mut screen, result, false);
            }
        } else {
            add_cluster_list(&mut screen, others);
        }

        screen.finish()
    }

    /// Returns the lines that precede the report on a terminal: the verdict of the first poll, the headlines of its most urgent problems,
    /// and what `check` still measures.
    pub fn render_first_poll(&self, result: &PollResult) -> String {
        let mut screen = Screen::new(self);
        screen.add_verdict(&list_verdict_parts(result, screen.style()));
        for problem in list_problems(result).iter().take(MAX_FIRST_PROBLEMS) {
            problems::add_headline(&mut screen, problem);
        }

        let interval = format_seconds(result.interval.as_secs_f64());
        let work = if result.view.count_reachable() > 0 {
            format!("Measuring rates and counting keys for {interval}")
        } else {
            format!("Trying again in {interval}")
        };
        screen.add_text("", &format!("That is the first poll. {work} ..."));
        screen.finish() + "\n"
    }

    pub fn render_paste(&self, paste: &PasteResult) -> String {
        let result = &paste.result;
        let mut screen = Screen::new(self);
        screen.add_verdict(&list_paste_verdict_parts(paste, &self.text));

        add_refusals(&mut screen, paste);
        add_table(&mut screen, result);
        problems::add_problems(&mut screen, result, true);
        gaps::add_notes(&mut screen, result);
        gaps::add_paste_limits(&mut screen, paste);

        screen.finish()
    }
}

fn add_cluster(screen: &mut Screen<'_>, result: &PollResult, has_steps: bool) {
    screen.begin_block();
    screen.add_verdict(&list_verdict_parts(result, screen.style()));

    add_table(screen, result);
    add_usage(screen, result);
    add_migrations(screen, result);
    add_watched_keys(screen, result);
    problems::add_problems(screen, result, has_steps);

    if !are_seeds_unreachable(result) {
        gaps::add_unknown_checks(screen, result);
        gaps::add_notes(screen, result);
    }
}

fn add_table(screen: &mut Screen<'_>, result: &PollResult) {
    let table = ShardTable::new(result, screen.style(), Some(screen.width()));
    if table.lines.is_empty() {
        return;
    }

    screen.begin_block();
    for line in &table.lines {
        screen.add_line(line);
    }
    for remark in &table.remarks {
        screen.add_note(remark);
    }
}

/// Lists clusters with their verdict and the headline of their most urgent problem.
fn add_cluster_list(screen: &mut Screen<'_>, results: &[&PollResult]) {
    let (healthy, broken): (Vec<&PollResult>, Vec<&PollResult>) =
        results.iter().partition(|result| compute_verdict(result) == Verdict::Ok);

    screen.begin_block();
    for result in broken {
        screen.add_verdict(&list_verdict_parts(result, screen.style()));

        let problems = list_problems(result);
        if let Some(problem) = problems.first() {
            problems::add_headline(screen, problem);
        }
        screen.omitted.has_evidence |= !problems.is_empty();
        screen.omitted.has_steps |= !problems.is_empty();
    }

    if healthy.len() <= MAX_HEALTHY_CLUSTERS {
        for result in healthy {
            screen.add_verdict(&list_verdict_parts(result, screen.style()));
        }
    } else {
        let names = join_first(healthy.iter().map(|result| &result.cluster), MAX_HEALTHY_CLUSTERS);
        screen.add_text("", &format!("{} are ok: {names}", format_count(healthy.len(), "more cluster")));
    }

    screen.begin_block();
    screen.add_text("", "--cluster.name NAME shows the shards and the steps of one cluster.");
}

/// Adds the reshard in progress, or else the open migrations. They are left out if `migration_stalled` fires, because its summary names
/// the migration already.
fn add_migrations(screen: &mut Screen<'_>, result: &PollResult) {
    if let Some(reshard) = format_running_reshard(result) {
        screen.begin_block();
        screen.add_painted("", &screen.style().paint(BOLD, &reshard));
        return;
    }

    let is_stalled = result
        .problems
        .check_results()
        .iter()
        .any(|it| it.check.is(&MIGRATION_STALLED) && !it.state.findings().is_empty());
    let mut migrations = format_migrations(result);
    if !is_stalled && let Some(first) = migrations.next() {
        let text = match migrations.count() {
            0 => format!("Open migration: {first}."),
            others => format!("{} open migrations, such as {first}.", others + 1),
        };
        screen.begin_block();
        screen.add_note(&text);
    }
}

/// Adds the largest commands, clients and key prefixes. A cluster with a P1 or P2 leaves their room to the steps.
fn add_usage(screen: &mut Screen<'_>, result: &PollResult) {
    if matches!(compute_verdict(result), Verdict::Firing(Severity::P1 | Severity::P2)) {
        return;
    }

    for lines in list_usage_tables(result, MAX_USAGE_ROWS) {
        screen.begin_block();
        for line in &lines {
            screen.add_line(line);
        }
    }
}

fn add_watched_keys(screen: &mut Screen<'_>, result: &PollResult) {
    let lines = list_watched_key_lines(&result.view, MAX_WATCHED_KEYS);
    if lines.is_empty() || are_seeds_unreachable(result) {
        return;
    }

    screen.begin_block();
    screen.add_text("", "Watched keys:");
    for line in lines {
        screen.add_text("  ", &line);
    }
}

/// Adds the faults with which servers refuse a pasted `nodes.conf`, and what to do about them.
fn add_refusals(screen: &mut Screen<'_>, paste: &PasteResult) {
    let lines = list_refusals(paste);
    let Some((advice, faults)) = lines.split_last() else { return };

    screen.begin_block();
    screen.add_text("", "Files that a server refuses:");
    for fault in faults.iter().take(MAX_REFUSALS) {
        screen.add_text("  ", fault);
    }
    if faults.len() > MAX_REFUSALS {
        screen.add_text("  ", &format!("and {}", format_count(faults.len() - MAX_REFUSALS, "more fault")));
    }
    screen.add_text("  ", advice);
}

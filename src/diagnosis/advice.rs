//! Builds the steps that repair a finding: picks the check's templates for the situation of the finding, and fills in the hosts, ports and
//! ids of the cluster. Pages, the command `check`, the JSON API and notifications show the same steps.
//!
//! A finding that is the consequence of another finding has no steps, because the steps for the cause repair both, and two sets of steps
//! for one shard could contradict each other. While the keys of a shard may exist in one place only, the steps of other findings that can
//! delete that copy are left out.

mod command_effects;
mod command_lines;
mod effects;
pub mod host_actions;
mod placeholders;
mod pods;
mod procedures;
mod replacements;
mod runbooks;
mod shown_steps;
mod starts;
mod step;
mod step_list;
mod steps;
mod templates;
mod warnings;

use pulldown_cmark::{Event, Parser};

use crate::checks::CheckResult;
use rce_cluster::model::cluster_view::ClusterView;
use rce_cluster::model::finding::Finding;

pub use command_lines::{Reader, write_planned_repair};
pub use effects::{EffectKind, StepEffect};
pub use procedures::to_anchor;
pub use runbooks::{write_procedures, write_runbook};
pub use step::{ShellCommand, Step, is_caution};
pub use {
    procedures::PROCEDURES_PAGE,
    step::{LastResort, MarkedStep},
    steps::find_marked_steps,
    templates::AT_THE_END,
};

/// Returns the steps for a finding, even if another finding explains it. The commands are written for programs, as in the JSON API.
pub fn find_steps(check_result: &CheckResult, finding: &Finding, view: &ClusterView) -> Vec<Step> {
    find_marked_steps(check_result, finding, view).into_iter().map(|marked| marked.step).collect()
}

/// Returns the text of a step without its markup. Commands stay in backquotes; of links only the text remains.
pub fn to_plain_text(markdown: &str) -> String {
    let texts = Parser::new(markdown).map(|event| match event {
        Event::Text(text) => text.into_string(),
        Event::Code(code) => format!("`{code}`"),
        _ => String::new(),
    });
    texts.collect()
}

pub fn has_commands(steps: &[MarkedStep]) -> bool {
    steps.iter().flat_map(|marked| &marked.step.commands).any(|command| !command.line.is_empty())
}

//! What to do about a finding: the steps that the runbook of its check has for its situation, with the hosts, ports and ids of
//! the cluster. Pages, the command `check`, the JSON API and notifications show the same steps.
//!
//! A finding that is the consequence of another one has no steps, since those of the cause repair both, and two sets of steps
//! for one shard could contradict each other. While the keys of a shard may exist in one place only, just the finding that
//! guards them has steps for the nodes of this shard.

mod causes;
mod placeholders;
mod runbook_section;

use pulldown_cmark::{Event, Parser};

use crate::checks::CheckResult;
use crate::model::cluster_view::ClusterView;
use crate::model::finding::Finding;
use crate::model::service::ServiceFacts;

pub use causes::{Causes, RootCause};

/// The checks whose steps are written for slots with two primaries.
const CONFLICT_CHECKS: [&str; 2] = ["split_brain", "clusters_merged"];

/// Precedes a step of any other check that would end a split brain, in whichever shard.
const SAVE_LOSER_FIRST: &str = "Follow [split_brain](split_brain.md) before the next step: when the nodes reach each other \
    again, the losing primary deletes its writes.";

/// One step, which can be followed without the others in view.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Step {
    /// What to do, in Markdown.
    pub text: String,
    /// The commands for it, in their order.
    pub commands: Vec<ShellCommand>,
}

/// A command line, ready to copy.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ShellCommand {
    /// The line; empty if the step is done on a host, and the comment names it.
    pub line: String,
    /// What to know before it is run; can be empty.
    pub comment: String,
}

/// Returns the steps for a finding, whether another one explains it or not.
pub fn find_steps(check_result: &CheckResult, finding: &Finding, view: &ClusterView) -> Vec<Step> {
    let templates = runbook_section::find_steps(check_result.check.runbook, finding.situation);
    let mut steps: Vec<Step> = Vec::with_capacity(templates.len());
    let mut needs_warning =
        !view.coverage.conflicting.is_empty() && !CONFLICT_CHECKS.contains(&check_result.check.code);
    for template in templates {
        if placeholders::lacks_a_node(template.text, finding) {
            continue;
        }
        let mut commands = Vec::new();
        for line in &template.commands {
            commands.extend(placeholders::fill_in_command(line, finding, view));
        }
        if commands.is_empty() && !template.commands.is_empty() {
            continue;
        }
        if let Some(host) = template.host {
            let comment = placeholders::fill_in_text(host, finding, view).replace('`', "");
            commands.push(ShellCommand { line: String::new(), comment });
        }
        let mut is_refused = false;
        for command in &commands {
            // Who may not stop a server has no access to its host.
            let line = if command.line.is_empty() { "SHUTDOWN" } else { &command.line };
            if view.facts.refuses_recommended(line) {
                is_refused = true;
                add_replacement(&mut steps, line, &view.facts);
            }
        }
        if !is_refused {
            if template.reconnects_nodes() && std::mem::take(&mut needs_warning) {
                steps.push(Step { text: SAVE_LOSER_FIRST.to_owned(), commands: Vec::new() });
            }
            steps.push(Step { text: placeholders::fill_in_text(template.text, finding, view), commands });
        }
    }
    steps
}

/// Adds the provider's way to do what a refused command does, to the step with the same text if there is one.
fn add_replacement(steps: &mut Vec<Step>, refused: &str, facts: &ServiceFacts) {
    let Some(replacement) = facts.replace(refused) else { return };
    let command = replacement.shell_command.map(|line| ShellCommand { line, comment: String::new() });
    match steps.iter_mut().find(|step| step.text == replacement.text) {
        None => steps.push(Step { text: replacement.text.to_owned(), commands: Vec::from_iter(command) }),
        Some(step) => {
            let new = command.filter(|command| !step.commands.contains(command));
            step.commands.extend(new);
        }
    }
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

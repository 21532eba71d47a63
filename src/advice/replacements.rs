//! Replaces the steps that the users of a managed service cannot follow by the way of their provider.

use super::placeholders;
use super::step::{MarkedStep, ShellCommand, Step};
use crate::model::cluster_view::ClusterView;

/// Adds the provider's way for each command of a step that the service refuses. Returns whether there was any.
pub(super) fn add_if_refused(steps: &mut Vec<MarkedStep>, original: &MarkedStep, view: &ClusterView) -> bool {
    let mut is_refused = false;
    for command in &original.step.commands {
        // Who may not stop a server has no access to its host.
        let line = if command.line.is_empty() { "SHUTDOWN" } else { &command.line };
        if view.facts.refuses_recommended(line) {
            is_refused = true;
            add_replacement(steps, original, line, view);
        }
    }
    is_refused
}

/// Adds the provider's way to do what a refused command does, to the step with the same text if there is one.
fn add_replacement(steps: &mut Vec<MarkedStep>, original: &MarkedStep, refused: &str, view: &ClusterView) {
    let Some(replacement) = view.facts.replace(refused) else { return };
    let command = replacement.shell_command.map(|line| ShellCommand {
        line: placeholders::with_connection_options(&line, view),
        comment: String::new(),
    });
    match steps.iter_mut().map(|marked| &mut marked.step).find(|step| step.text == replacement.text) {
        None => {
            let step = Step { text: replacement.text.to_owned(), commands: Vec::from_iter(command) };
            steps.push(MarkedStep { step, ..original.clone() });
        }
        Some(step) => {
            let new = command.filter(|command| !step.commands.contains(command));
            step.commands.extend(new);
        }
    }
}

//! Replaces commands that the servers refuse. On a managed service, the step becomes the provider's instructions. On servers without
//! `CONFIG`, it becomes a change of the configuration file.

use super::command_lines::Command;
use super::step::{HostAction, MarkedStep, ShellCommand, Step};
use rce_cluster::model::cluster_view::ClusterView;

/// The commands of a step that the servers accept, and the steps that replace its refused commands.
pub(super) struct Replaced {
    pub(super) commands: Vec<ShellCommand>,
    pub(super) steps: Vec<MarkedStep>,
}

/// Sorts the commands of a step into those that work on these servers, and replacements. A refused command that nothing replaces
/// is left out.
pub(super) fn replace_refused(original: &MarkedStep, commands: Vec<Command>, view: &ClusterView) -> Replaced {
    let mut replaced = Replaced { commands: Vec::new(), steps: Vec::new() };
    for command in commands {
        match command.sends.filter(|sent| view.facts.refuses_command(sent)) {
            None => replaced.commands.push(command.shell),
            Some(sent) if view.facts.has_provider() => {
                replaced.steps.extend(find_way_of_provider(original, &sent, view));
            }
            Some(sent) => replaced.steps.extend(find_way_without_config(original, &sent)),
        }
    }
    replaced
}

fn find_way_of_provider(original: &MarkedStep, sent: &str, view: &ClusterView) -> Option<MarkedStep> {
    let replacement = view.facts.replace_command(sent)?;
    let commands = replacement.shell_command.map(|line| ShellCommand { line, comment: String::new() });
    let step = Step { text: replacement.text.to_owned(), commands: Vec::from_iter(commands) };
    Some(MarkedStep { step, ..original.clone() })
}

fn find_way_without_config(original: &MarkedStep, sent: &str) -> Option<MarkedStep> {
    let setting = sent.strip_prefix("CONFIG SET ")?.replace('`', "'");
    let text = format!(
        "Write `{setting}` into the configuration file of each node that needs it, because these servers have no `CONFIG` \
         command. It applies after a restart, for which `ok-to-stop` names a safe moment."
    );
    let action = Some(HostAction { name: "configure", nodes: Vec::new() });
    Some(MarkedStep { step: Step { text, commands: Vec::new() }, action, ..original.clone() })
}

/// Adds a replacement to a list, or only its commands if the list has a step with the same text.
pub(super) fn add_once(steps: &mut Vec<MarkedStep>, new: MarkedStep) {
    let Some(known) = steps.iter_mut().find(|known| known.step.text == new.step.text) else {
        steps.push(new);
        return;
    };

    for command in new.step.commands {
        if !known.step.commands.contains(&command) {
            known.step.commands.push(command);
        }
    }
}

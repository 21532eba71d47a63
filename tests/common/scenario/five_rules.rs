//! Checks a list of steps, as JSON has it, against the five rules, as far as the list itself shows whether they hold.

use rce_cluster::model::cluster_view::ClusterView;
use rce_cluster::model::finding::Finding;
use rce_cluster::shard::{find_harm, would_take_unassigned_slots};
use rce_diagnosis::advice::{MarkedStep, ShellCommand};
use rce_operations::arguments::Operation;

/// The commands of `redis-cli` that can lose keys.
const LOSING_COMMANDS: [&str; 6] =
    [" CLUSTER BUMPEPOCH", " CLUSTER REPLICATE", " CLUSTER RESET", " FLUSHALL", " SHUTDOWN", " UNLINK"];

/// The situations in which a replica, or the owner with a new id, takes over the slots of its own shard.
const TAKEOVERS: [&str; 3] =
    ["slots_were_left_behind", "replica_of_a_replica_has_the_keys", "owner_has_a_new_id"];

/// Describes each restore that is no decision, each harmful setting, and each missing caution or question.
pub(super) fn list_broken_rules(steps: &[MarkedStep], view: &ClusterView) -> Vec<String> {
    let mut faults = Vec::new();
    for marked in steps {
        let text = &marked.step.text;
        let has_commands = marked.step.commands.iter().any(|command| !command.line.is_empty());
        let is_decision = text.starts_with("Decide whether to restore") && !has_commands;

        for call in &marked.calls {
            let restores_unasked = match &call.operation {
                Operation::Restore(it) => it.if_lost || !is_decision,
                Operation::MoveOrphans(_) => !is_decision,
                Operation::Rejoin(it) => !it.no_restore,
                Operation::Promote(it) => it.primary_is_emptied,
                _ => false,
            };
            if restores_unasked {
                faults.push(format!("it restores keys without a decision: {text}"));
            }
        }
        if marked.name_action() == Some("resume") && text.contains("dead") && !text.contains('?') {
            faults.push(format!("it does not ask whether the host is dead: {text}"));
        }

        for command in &marked.step.commands {
            faults.extend(find_missing_caution(command));
            // A value that is set back is not calculated, and follows the repair.
            if !marked.outlasts_finding {
                faults.extend(find_harmful_setting(&command.line, view));
            }
        }
    }
    faults
}

fn find_missing_caution(ShellCommand { line, comment }: &ShellCommand) -> Option<String> {
    let can_lose_keys = line.contains("-cli ") && LOSING_COMMANDS.iter().any(|name| line.contains(name));
    let names_loss =
        comment.starts_with("Caution:") && (comment.contains("delete") || comment.contains("lost"));

    (can_lose_keys && !names_loss).then(|| format!("no caution names the loss: {line}"))
}

fn find_harmful_setting(line: &str, view: &ClusterView) -> Option<String> {
    let (name, value) = line.split_once(" CONFIG SET ")?.1.split_once(' ')?;
    let read_option = |flag| line.split(' ').skip_while(|word| *word != flag).nth(1);
    let node = view.member_by_label(&format!("{}:{}", read_option("-h")?, read_option("-p")?))?;

    find_harm(view, node, name, value).map(|harm| format!("{node} would {harm}: {line}"))
}

/// Describes a command that closes or assigns slots while a node in the shard of one of its arguments has failed.
pub(super) fn find_early_change_of_slots(
    steps: &[MarkedStep],
    finding: &Finding,
    view: &ClusterView,
) -> Option<String> {
    let precedes_former_owner = view.primaries().any(|node| would_take_unassigned_slots(view, node));
    if TAKEOVERS.contains(&finding.situation) || precedes_former_owner {
        return None;
    }

    for ShellCommand { line, .. } in steps.iter().flat_map(|marked| &marked.step.commands) {
        if !line.contains(" close-slots ") && !line.contains(" assign ") {
            continue;
        }
        for named in line.split(' ').filter_map(|word| view.member_by_label(word)) {
            let mut shard = view.members.iter().filter(|node| node.shard == named.shard);
            if let Some(failed) = shard.find(|node| node.is_failed && node.has_its_address()) {
                return Some(format!("it does not wait for {failed}: {line}"));
            }
        }
    }
    None
}

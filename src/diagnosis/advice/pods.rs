//! Adapts steps to nodes in Kubernetes. A pod has no host to log in to, loses changes to its files, and is restarted by its StatefulSet.
//! `host_actions` describes how each manual action is done on a pod.

use itertools::Itertools;

use super::command_lines::{Command, REWRITE, Reader};
use super::host_actions::ACTION_KINDS;
use super::placeholders;
use super::step::{HostAction, MarkedStep, ShellCommand, Step};
use rce_cluster::model::cluster_view::ClusterView;
use rce_cluster::model::finding::Roles;
use rce_cluster::model::formats::join_first;
use rce_cluster::model::shell_quote::quote_for_shell;

/// The commands that write settings or users to a file, which a new pod does not have.
const SAVING_COMMANDS: [&str; 2] = [REWRITE, "ACL SAVE"];

/// The text of a step that keeps a pod from starting, after "Keep NODE". The step precedes any step that needs a stopped server.
const KEEP_POD_STOPPED: &str = "from starting, but only if it does not run. For that, [give its pod an image that does not \
                                exist](procedures.md#work-on-pods). Delete the pod when the server is to start.";

/// The argument of `kubectl set image` that keeps a pod stopped: an image that does not exist. The pod keeps its address and its
/// name in DNS, on which other pods may wait.
const NO_IMAGE: &str = "'*=stopped.invalid/none'";

/// The text of the step that replaces `CONFIG REWRITE` and `ACL SAVE` if the servers run in pods.
const CHANGE_MANIFEST: &str = "Write the change into the manifest, the Helm values or the resource of the operator. Otherwise it ends \
                               with the pod. Do not use `CONFIG REWRITE`, which can keep a container from starting again.";

/// The maximum number of pods that a step lists as the place of its manual action.
const MAX_PODS: usize = 6;

/// Removes the commands whose effect does not last in a pod, and returns whether there were any.
pub(super) fn remove_saving_commands(commands: &mut Vec<Command>) -> bool {
    let count = commands.len();
    commands.retain(|command| command.sends.as_deref().is_none_or(|sent| !SAVING_COMMANDS.contains(&sent)));
    commands.len() < count
}

/// Adds the step that changes the manifest. One such step covers all earlier changes.
pub(super) fn change_manifest(steps: &mut Vec<MarkedStep>, operation: usize) {
    steps.retain(|marked| marked.step.text != CHANGE_MANIFEST);
    let step = Step { text: CHANGE_MANIFEST.to_owned(), commands: Vec::new() };
    let action = Some(HostAction { name: "configure", nodes: Vec::new() });
    steps.push(MarkedStep { action, ..MarkedStep::new(step, operation) });
}

/// Builds the step that keeps Kubernetes from starting the nodes with `role`. Only a person gets its commands, because somebody must first
/// check that the server does not run.
pub(super) fn keep_stopped(role: &str, roles: &Roles, view: &ClusterView, reader: Reader) -> Step {
    let mut commands = Vec::new();
    if reader == Reader::Person {
        for node in placeholders::find_nodes(role, roles, view) {
            let Some(pod) = view.pod_of(node) else { continue };
            let name = quote_for_shell(pod.name);
            let namespace = quote_for_shell(pod.namespace);
            let line = format!("kubectl set image pod {name} --namespace {namespace} {NO_IMAGE}");
            commands.push(ShellCommand { line, comment: String::new() });
        }
    }

    Step {
        text: format!("Keep {} {KEEP_POD_STOPPED}", placeholders::fill_in_text(role, roles, view)),
        commands,
    }
}

/// Replaces the host of a step by the names of its pods, and adds how the action of the step is done in Kubernetes.
pub(super) fn name_pods(marked: &mut MarkedStep, view: &ClusterView) {
    let Some(action) = &marked.action else { return };
    let Some(kind) = ACTION_KINDS.iter().find(|kind| kind.name == action.name) else { return };
    marked.step.commands.retain(|command| !command.line.is_empty());
    let comment = format!("{}: {}", describe_place(action, view), kind.in_kubernetes.replace('`', ""));
    marked.step.commands.push(ShellCommand { line: String::new(), comment });
}

fn describe_place(action: &HostAction, view: &ClusterView) -> String {
    let members = action.nodes.iter().map(|label| view.member_by_label(label));
    let pods: Option<Vec<_>> = members.map(|member| view.pod_of(member?)).collect();
    let pods = pods.unwrap_or_default();

    match pods.iter().map(|pod| pod.namespace).all_equal_value() {
        Ok(namespace) => {
            let noun = if pods.len() == 1 { "pod" } else { "pods" };
            format!(
                "{noun} {} in namespace {namespace}",
                join_first(pods.iter().map(|pod| pod.name), MAX_PODS)
            )
        }
        Err(_) if action.nodes.is_empty() => "in Kubernetes".to_owned(),
        Err(_) => "in Kubernetes, where kubectl get pods -o wide shows the addresses".to_owned(),
    }
}

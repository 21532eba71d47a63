//! Builds the steps for a finding from those of its runbook: inserts the steps of procedures, and those that must precede a
//! dangerous one.

use super::procedures::{
    Call, HOLD_BACK_SYNCS, PROMOTE, Procedure, Progress, RESTORE_KEYS, SAVE_A_COPY, TAKE_OVER,
    find_next_primaries,
};
use super::runbook_section::{self, Endangered, Section, StepTemplate};
use super::step::{HostAction, LastResort, MarkedStep, ShellCommand, Step, is_caution};
use super::{placeholders, replacements};
use crate::checks::{Check, CheckResult, find_check};
use crate::model::cluster_view::{ClusterView, Member};
use crate::model::finding::{Finding, NO_SITUATION, Placeholder, UNSAVED};
use crate::model::shell_quote::quote_for_shell;

/// Precedes a step of any other check that would end a split brain, in whichever shard.
const SAVE_LOSER_FIRST: &str = "Follow [split_brain](split_brain.md) before the next step: when the nodes reach each other \
                                again, the losing primary deletes its writes.";

/// The reason for saving a node with the role [`UNSAVED`].
const MAY_HAVE_LAST_COPY: &str = "It may have keys that no other node has, and a later step can delete them.";

/// Ends the step that restores keys from copies which were saved as a precaution.
const IF_KEYS_ARE_MISSING: &str = "Leave out this step and the next one if applications miss no keys.";

/// Stands in place of the first dangerous step, and of all after it, if the finding is from pasted text.
const CHECK_LIVE: &str = "Check the running cluster to get the next steps. They depend on facts that pasted text does not show, such \
                          as which nodes have the keys now. If no node runs, follow the runbook.";

/// The actions after which a node runs and is connected.
const RETURNING_ACTIONS: [&str; 4] = ["start", "resume", "resume_or_start", "reconnect"];

/// Returns the steps for a finding with their marks.
pub fn find_marked_steps(
    check_result: &CheckResult,
    finding: &Finding,
    view: &ClusterView,
) -> Vec<MarkedStep> {
    if finding.situation == NO_SITUATION {
        return vec![build_live_check_step(finding, view)];
    }
    let mut list = StepList::new(check_result.check, finding, view);
    list.add_all(&find_section(check_result.check, finding.situation).steps);
    list.restore_copies();
    let mut steps = list.steps;
    if view.is_pasted && (steps.is_empty() || list.first_dangerous.is_some()) {
        steps.retain(|step| list.first_dangerous.is_none_or(|first| step.operation < first));
        steps.push(build_live_check_step(finding, view));
    }
    steps
}

/// Returns the way out of an outage whose steps cannot be followed; `None` if the finding has none.
#[doc(hidden)]
pub fn find_last_resort(
    check_result: &CheckResult,
    finding: &Finding,
    view: &ClusterView,
) -> Option<LastResort> {
    let (condition, templates) = find_section(check_result.check, finding.situation).last_resort?;
    let mut list = StepList::new(check_result.check, finding, view);
    list.add_all(&templates);
    let text = placeholders::fill_in_text(&condition, finding, view);
    (!view.is_pasted && !list.steps.is_empty()).then_some(LastResort { text, steps: list.steps })
}

fn find_section(check: &Check, situation: &str) -> Section<'static> {
    let own = runbook_section::find_section(check.runbook, situation);
    match check.shares_steps_of.and_then(find_check) {
        Some(other) if own.steps.is_empty() => find_section(other, situation),
        _ => own,
    }
}

/// The last step for a finding from pasted text.
fn build_live_check_step(finding: &Finding, view: &ClusterView) -> MarkedStep {
    let member = view.members.iter().find(|member| member.is_up() && !member.is_failed);
    let seed = match finding.placeholders.iter().find(|(name, _)| *name == "SEED") {
        Some((_, Placeholder::Servers(servers))) => servers.first().map(ToString::to_string),
        _ => member.map(|member| member.label.to_string()),
    };
    let seed = seed.as_deref().unwrap_or("HOST:PORT");
    let line = format!("redis-cluster-exporter check {}", quote_for_shell(seed));
    let commands = vec![ShellCommand { line, comment: String::new() }];
    MarkedStep::new(Step { text: CHECK_LIVE.to_owned(), commands }, usize::MAX)
}

/// The steps so far, and what they have done.
struct StepList<'a> {
    finding: &'a Finding,
    view: &'a ClusterView,
    steps: Vec<MarkedStep>,
    progress: Progress,
    /// Position in the runbook of the step that is being added.
    operation: usize,
    /// That of the first step which can do harm.
    first_dangerous: Option<usize>,
    /// The saved nodes whose keys no step has restored yet, each with the position of its step.
    to_restore: Vec<(&'a Member, usize)>,
    promoted: Vec<&'a Member>,
    needs_split_brain_warning: bool,
    has_ended: bool,
}

impl<'a> StepList<'a> {
    fn new(check: &Check, finding: &'a Finding, view: &'a ClusterView) -> Self {
        Self {
            finding,
            view,
            steps: Vec::new(),
            progress: Progress::default(),
            operation: 0,
            first_dangerous: None,
            to_restore: Vec::new(),
            promoted: Vec::new(),
            needs_split_brain_warning: !view.coverage.conflicting.is_empty() && !check.ends_split_brain,
            has_ended: false,
        }
    }

    fn add_all(&mut self, templates: &[StepTemplate<'static>]) {
        for (position, template) in templates.iter().enumerate() {
            self.operation = position;
            self.add(template, self.finding, "");
        }
    }

    /// Adds a step, or those of the procedure that it calls. `reason` are the sentences that the caller of its own procedure adds.
    fn add(&mut self, template: &StepTemplate<'static>, roles: &Finding, reason: &str) {
        if self.has_ended || placeholders::lacks_a_node(template.text, roles) {
            return;
        }
        let mut text = placeholders::fill_in_text(template.text, roles, self.view);
        if template.takes_reason {
            text = format!("{text} {reason}").trim().to_owned();
        }
        let Some(call) = &template.call else { return self.add_single(template, text, roles) };
        let endangered = self.find_endangered(template, roles);
        if !endangered.is_empty() {
            self.first_dangerous.get_or_insert(self.operation);
        }
        self.save_first(template, &endangered);
        let first = self.steps.len();
        self.call(call.name, &call.arguments, roles, &text);
        self.steps[first..].iter_mut().for_each(|step| step.outlasts_finding |= template.outlasts_finding);
        if let Some(step) = self.steps.get_mut(first) {
            step.endangered.extend(endangered.iter().map(|node| node.id));
        }
    }

    fn call(&mut self, name: &str, arguments: &[&str], caller: &Finding, reason: &str) {
        let Some(procedure) = Procedure::find(name) else { return };
        let call =
            Call { arguments, caller, finding: self.finding, view: self.view, progress: &self.progress };
        let (templates, first) = (procedure.steps(), self.steps.len());
        for roles in (procedure.assign_roles)(&call) {
            for template in templates {
                self.add(template, &roles, reason);
            }
        }
        self.steps[first..].iter_mut().for_each(|step| step.procedures.insert(0, procedure.name));
        let nodes = arguments.first().map(|role| placeholders::find_nodes(role, caller, self.view));
        match (name, nodes.unwrap_or_default()) {
            (SAVE_A_COPY, nodes) => {
                self.progress.saved.extend(nodes.iter().map(|node| node.id));
                self.to_restore.extend(nodes.into_iter().map(|node| (node, self.operation)));
            }
            (HOLD_BACK_SYNCS, nodes) => self.progress.holding.extend(nodes.iter().map(|node| node.id)),
            (PROMOTE | TAKE_OVER, nodes) => self.promoted.extend(nodes),
            (RESTORE_KEYS, nodes) if !nodes.is_empty() => self.to_restore.clear(),
            _ => {}
        }
    }

    fn add_single(&mut self, template: &StepTemplate<'static>, text: String, roles: &Finding) {
        let Some(commands) = fill_in_commands(template, roles, self.view) else { return };
        let endangered = self.find_endangered(template, roles);
        if template.endangers != Endangered::Nothing
            || template.reconnects_nodes
            || commands.iter().any(|command| is_caution(&command.comment))
        {
            self.first_dangerous.get_or_insert(self.operation);
        }
        let mut marked = MarkedStep::new(Step { text, commands }, self.operation);
        marked.endangered = endangered.iter().map(|node| node.id).collect();
        if replacements::add_if_refused(&mut self.steps, &marked, self.view) {
            return;
        }
        if template.reconnects_nodes && std::mem::take(&mut self.needs_split_brain_warning) {
            let warning = Step { text: SAVE_LOSER_FIRST.to_owned(), commands: Vec::new() };
            self.steps.push(MarkedStep::new(warning, self.operation));
        }
        self.save_first(template, &endangered);
        marked.must_succeed = template.must_succeed;
        marked.outlasts_finding = template.outlasts_finding;
        marked.action = template.action.map(|name| self.record_action(name, template, roles));
        self.has_ended = template.ends_list;
        self.steps.push(marked);
    }

    /// Returns the action of a step with its nodes: those that the step names as its hosts, or else in its text.
    fn record_action(&mut self, name: &'static str, step: &StepTemplate<'_>, roles: &Finding) -> HostAction {
        let mut nodes = placeholders::find_named_nodes(step.host.unwrap_or_default(), roles, self.view);
        if nodes.is_empty() {
            nodes = placeholders::find_named_nodes(step.text, roles, self.view);
        }
        if RETURNING_ACTIONS.contains(&name) {
            self.progress.returned.extend(nodes.iter().map(|node| node.id));
        }
        HostAction { name, nodes: nodes.iter().map(|node| node.label.clone()).collect() }
    }

    /// The nodes whose copy a step can delete. A node that is reconnected may have to copy a primary, so that counts, too.
    fn find_endangered(&self, template: &StepTemplate<'_>, roles: &Finding) -> Vec<&'a Member> {
        let view = self.view;
        let shards = match template.endangers {
            Endangered::Nothing if !template.reconnects_nodes => return Vec::new(),
            Endangered::Nodes(role) => return placeholders::find_nodes(role, roles, view),
            Endangered::ShardsOf(role) => {
                placeholders::find_nodes(role, roles, view).iter().map(|node| &*node.shard).collect()
            }
            Endangered::Nothing | Endangered::OwnShard => Vec::from_iter(self.finding.subject.shard_in(view)),
        };
        view.members.iter().filter(|node| shards.contains(&&*node.shard)).collect()
    }

    /// Adds the steps that save those of the endangered nodes whose keys may exist nowhere else.
    fn save_first(&mut self, template: &StepTemplate<'_>, endangered: &[&'a Member]) {
        let unsaved = self.finding.nodes_with_role(UNSAVED);
        let is_named = matches!(template.endangers, Endangered::Nodes(_));
        let mut nodes = endangered.to_vec();
        // A step for a whole shard leaves its nodes alone that do not reply, and an owner keeps its keys when it returns.
        nodes.retain(|node| is_named || node.is_up() || (!node.owns_slots() && !template.reconnects_nodes));
        nodes.retain(|node| unsaved.contains(&node.id) && !self.progress.saved.contains(&node.id));
        nodes.retain(|node| !self.progress.returned.contains(&node.id));
        if nodes.is_empty() {
            return;
        }
        let roles = Finding::default().with_nodes(UNSAVED, nodes);
        self.call(SAVE_A_COPY, &[UNSAVED], &roles, MAY_HAVE_LAST_COPY);
    }

    /// Ends the list with the steps that restore keys from the copies, unless the runbook has done that.
    fn restore_copies(&mut self) {
        let Some((_, operation)) = self.to_restore.last() else { return };
        self.operation = *operation;
        let saved = Vec::from_iter(self.to_restore.iter().map(|(node, _)| *node));
        let mut targets = Vec::new();
        for primary in find_next_primaries(&saved, self.view) {
            let successor = self.promoted.iter().copied().find(|replica| replica.primary == Some(primary.id));
            // A replica that has not shown its keys may not be promoted.
            targets.extend(successor.is_none_or(|replica| !replica.is_up()).then_some(primary));
            targets.extend(successor);
        }
        // The slots of a primary that stays away have another owner, or will get one.
        if targets.iter().all(|node| !node.is_up() && !self.progress.returned.contains(&node.id)) {
            targets = self.view.owners().filter(|owner| owner.is_up()).collect();
        }
        self.call(
            RESTORE_KEYS,
            &["TARGET"],
            &Finding::default().with_nodes("TARGET", targets),
            IF_KEYS_ARE_MISSING,
        );
    }
}

/// The commands of a step, followed by its host. `None` if the step has commands, and none of them is needed.
fn fill_in_commands(
    template: &StepTemplate<'_>,
    roles: &Finding,
    view: &ClusterView,
) -> Option<Vec<ShellCommand>> {
    let mut commands = Vec::new();
    for line in &template.commands {
        commands.extend(placeholders::fill_in_command(line, roles, view));
    }
    if commands.is_empty() && !template.commands.is_empty() {
        return None;
    }
    if let Some(host) = template.host {
        let comment = placeholders::fill_in_text(host, roles, view).replace('`', "");
        commands.push(ShellCommand { line: String::new(), comment });
    }
    Some(commands)
}

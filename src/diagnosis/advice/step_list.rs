//! Builds the list of steps for a finding from the templates of a runbook, and expands their calls of procedures.

mod precautions;

use super::command_lines::{Command, CommandWriter, Reader};
use super::effects::{EffectKind, StepEffect};
use super::procedures::{
    CHANGE_SETTING, CHOOSE_COPY, Call, Procedure, Progress, RESTORE_KEYS, describe_ages, describe_stakes,
};
use super::step::{ActionEffect, HostAction, MarkedStep, ShellCommand, Step};
use super::templates::{Endangered, StepTemplate};
use super::warnings::Warnings;
use super::{placeholders, pods, replacements, starts};
use crate::checks::Check;
use rce_cluster::model::cluster_view::{ClusterView, Member};
use rce_cluster::model::finding::{Finding, Roles, role};
use rce_cluster::model::service::ServiceFacts;
use rce_cluster::model::sorting::Order;

/// A role that is never assigned, for an argument without nodes.
const NONE: &str = "NONE";

/// The command that manual work on a host is treated as. If a service refuses `SHUTDOWN`, its users cannot log in to the hosts either, so
/// the step is replaced like any refused command.
const STOPS_SERVER: &str = "SHUTDOWN";

/// A list of steps under construction, with what its steps so far will have done.
pub(super) struct StepList<'a> {
    finding: &'a Finding,
    view: &'a ClusterView,
    reader: Reader,
    pub(super) steps: Vec<MarkedStep>,
    progress: Progress,
    /// Position in the runbook of the step that is being added.
    operation: usize,
    /// Position in the runbook of the first step that can do harm.
    pub(super) first_dangerous: Option<usize>,
    /// Position in the runbook of the last step that has saved a copy.
    last_saving: Option<usize>,
    /// Position in the runbook of the last step that has promoted a replica.
    last_promotion: Option<usize>,
    /// Whether steps that change a setting are left out, because the change is temporary and the servers refuse `CONFIG SET`.
    skips_settings: bool,
    warnings: Warnings,
    /// Whether the steps that are being added save a copy.
    is_saving: bool,
    has_ended: bool,
}

impl<'a> StepList<'a> {
    pub(super) fn new(check: &Check, finding: &'a Finding, view: &'a ClusterView, reader: Reader) -> Self {
        Self {
            finding,
            view,
            reader,
            steps: Vec::new(),
            progress: Progress::default(),
            operation: 0,
            first_dangerous: None,
            last_saving: None,
            last_promotion: None,
            skips_settings: false,
            warnings: Warnings::new(check, finding, view),
            is_saving: false,
            has_ended: false,
        }
    }

    pub(super) fn add_all(&mut self, templates: &[StepTemplate<'static>]) {
        // Without CONFIG, a change needs a restart, which does more harm than a temporary value prevents.
        let is_set_back = |step: &StepTemplate<'_>| step.outlasts_finding && step.calls(CHANGE_SETTING);
        self.skips_settings =
            templates.len() > 1 && templates.iter().any(is_set_back) && lacks_config_set(&self.view.facts);

        let roles = placeholders::complete_roles(self.finding, self.view);
        for (position, template) in templates.iter().enumerate() {
            self.operation = position;
            let first = self.steps.len();
            self.add(template, &roles, "");

            if let Some(server) = template.keeps_stopped
                && self.steps.len() > first
                && self.view.has_pods()
            {
                let step = pods::keep_stopped(server, &roles, self.view, self.reader);
                self.steps.insert(first, MarkedStep::new(step, position));
            }
        }
    }

    /// Resets the list so that the last resort can be added, and returns the missing nodes that the last resort must replace. These are the
    /// nodes that the steps would have brought back, except for slot owners whose replica no step promotes.
    ///
    /// If one of these nodes still owns slots, the steps up to the last promotion are kept. On a managed service no nodes are returned,
    /// because the provider replaces them.
    pub(super) fn start_again_without_missing_nodes(&mut self) -> Vec<&'a Member> {
        let view = self.view;
        let promoted = &self.progress.promoted;
        let mut missing = Vec::from_iter(self.progress.returned.iter().filter_map(|id| view.member(*id)));
        missing.retain(|node| !node.is_up() && !promoted.contains(&node.id) && !view.facts.is_managed());
        missing
            .retain(|node| !node.owns_slots() || view.followers(node.id).any(|it| promoted.contains(&it.id)));
        missing.order_by_key(|node| &node.label);

        self.progress.forget_copies();
        self.last_saving = None;
        self.progress.returned.retain(|id| missing.iter().all(|node| node.id != *id));
        self.progress.returned.retain(|id| view.member(*id).is_some_and(|node| !node.is_up()));

        let needs_promotion = missing.iter().any(|node| node.owns_slots());
        let last_kept = if needs_promotion { self.last_promotion } else { None };
        self.steps.retain(|step| last_kept.is_some_and(|last| step.operation <= last));
        self.has_ended = false;
        missing
    }

    /// Adds a step, or the steps of the procedure that it calls. `reason` replaces the word `REASON` in the template.
    fn add(&mut self, template: &StepTemplate<'static>, roles: &Roles, reason: &str) {
        let is_skipped = (self.skips_settings && template.calls(CHANGE_SETTING))
            || (template.is_for_pods && !self.view.has_pods());
        if self.has_ended || is_skipped {
            return;
        }

        let remaining = self.withhold_starts(template, roles);
        let roles = remaining.as_ref().unwrap_or(roles);
        if placeholders::lacks_a_node(template.text, roles) {
            return;
        }

        let has_nodes_in_command = template.action.is_none() && !template.commands.is_empty();
        let limit = if has_nodes_in_command { placeholders::MAX_NAMED_NODES } else { usize::MAX };
        let mut text = placeholders::fill_in_short_text(template.text, roles, self.view, limit);
        if template.takes_reason {
            text = format!("{text} {reason}").trim().to_owned();
        }

        let Some(call) = &template.call else {
            self.add_single(template, text, roles);
            return;
        };

        let endangered = self.find_endangered(template, roles);
        if !endangered.is_empty() {
            self.first_dangerous.get_or_insert(self.operation);
        }
        self.save_first(template, &endangered);
        self.repair_disks_first(template, roles);

        let first = self.steps.len();
        self.call(call.name, &call.arguments, roles, &text);
        for step in &mut self.steps[first..] {
            step.outlasts_finding |= template.outlasts_finding;
        }
        if let Some(step) = self.steps.get_mut(first) {
            step.endangered.extend(endangered.iter().map(|node| node.id));
        }
    }

    /// Adds the steps of a procedure, and records what they do.
    pub(super) fn call(&mut self, name: &str, arguments: &[&str], caller: &Roles, reason: &str) {
        let Some(procedure) = Procedure::find(name) else { return };
        let call =
            Call { arguments, caller, finding: self.finding, view: self.view, progress: &self.progress };
        let roles = (procedure.assign_roles)(&call);
        let start = self.steps.len();
        let effect = procedure.find_effect(&call, &roles);
        let nodes = Vec::from_iter(call.nodes(0).iter().map(|node| node.id));

        let was_saving = self.is_saving;
        self.is_saving |= effect.kind == EffectKind::Save;
        for template in procedure.steps() {
            let mut effect = effect.clone();
            let mut stakes = None;
            // Each step of a release or a restore concerns only the nodes that its text names.
            if matches!(effect.kind, EffectKind::Release | EffectKind::Restore) {
                let named = placeholders::find_named_nodes(template.text, &roles, self.view);
                effect.nodes.retain(|id| named.iter().any(|node| node.id == *id));
                if effect.kind == EffectKind::Restore {
                    let filed = named.iter().filter(|node| self.progress.files.contains(&node.id));
                    effect.files = filed.map(|node| placeholders::name_file(node, self.view)).collect();
                }
                if template.is_choice && !effect.nodes.is_empty() {
                    stakes = describe_stakes(&named, self.finding, self.view);
                }
            }

            if procedure.name == CHOOSE_COPY && template.takes_reason {
                let named = placeholders::find_named_nodes(template.text, &roles, self.view);
                stakes = describe_ages(&named, self.finding, self.view);
            }

            let first = self.steps.len();
            self.add(template, &roles, stakes.as_deref().unwrap_or(reason));
            for step in &mut self.steps[first..] {
                mark_step(step, procedure.name, &effect);
            }
        }

        self.is_saving = was_saving;

        let promoted_before = self.progress.promoted.len();
        if !self.has_ended {
            self.progress.record(name, &nodes, &roles);
        }
        if self.progress.promoted.len() > promoted_before {
            self.last_promotion = Some(self.operation);
        }
        if self.steps.len() > start && matches!(effect.kind, EffectKind::Save | EffectKind::Release) {
            self.last_saving = Some(self.operation);
        }
    }

    fn add_single(&mut self, template: &StepTemplate<'static>, text: String, roles: &Roles) {
        let Some(mut commands) = self.write_commands(template, roles) else { return };
        let needs_manifest = self.view.has_pods() && pods::remove_saving_commands(&mut commands);
        if !needs_manifest || !commands.is_empty() {
            self.add_with_commands(template, text, commands, roles);
        }
        if needs_manifest {
            pods::change_manifest(&mut self.steps, self.operation);
        }
    }

    fn add_with_commands(
        &mut self,
        template: &StepTemplate<'static>,
        text: String,
        commands: Vec<Command>,
        roles: &Roles,
    ) {
        let endangered = self.find_endangered(template, roles);
        if template.endangers != Endangered::Nothing
            || template.reconnects_nodes
            || commands.iter().any(Command::is_dangerous)
        {
            self.first_dangerous.get_or_insert(self.operation);
        }

        let mut marked = MarkedStep::new(Step { text, commands: Vec::new() }, self.operation);
        marked.endangered = endangered.iter().map(|node| node.id).collect();
        marked.outlasts_finding = template.outlasts_finding;

        let had_commands = !commands.is_empty();
        let calls = Vec::from_iter(commands.iter().filter_map(|command| command.call.clone()));
        let replaced = replacements::replace_refused(&marked, commands, self.view);
        if !replaced.steps.is_empty() || (had_commands && replaced.commands.is_empty()) {
            for step in replaced.steps {
                replacements::add_once(&mut self.steps, step);
            }
            return;
        }

        marked.step.commands = replaced.commands;
        marked.calls = calls;
        if template.is_choice && self.reader == Reader::Program {
            marked.step.commands.retain(|command| command.line.is_empty());
        }

        self.add_precautions(template, roles, &endangered);

        marked.must_succeed = template.must_succeed;
        marked.action = template.action.map(|name| self.record_action(name, template, roles));
        if template.reconnects_nodes
            && let Some(action) = &marked.action
        {
            let nodes =
                action.nodes.iter().filter_map(|label| Some(self.view.member_by_label(label)?.id)).collect();
            marked.effect = StepEffect { kind: EffectKind::Reconnect, nodes, ..StepEffect::default() };
        }
        starts::add_advice(&mut marked, self.finding, self.view);
        if self.view.has_pods() {
            pods::name_pods(&mut marked, self.view);
        }

        self.has_ended = template.ends_list;
        self.steps.push(marked);
    }

    /// Writes the commands of a step. For a manual step, it adds an entry whose comment names the host. Returns `None` if the template has
    /// commands and none of them applies.
    fn write_commands(&self, template: &StepTemplate<'_>, roles: &Roles) -> Option<Vec<Command>> {
        let writer = CommandWriter {
            roles,
            view: self.view,
            reader: self.reader,
            sends: template.sends,
            known: Default::default(),
        };
        let mut commands = Vec::from_iter(template.commands.iter().flat_map(|line| writer.write(line)));
        if commands.is_empty() && !template.commands.is_empty() {
            return None;
        }

        if let Some(host) = template.host {
            let comment = placeholders::fill_in_text(host, roles, self.view).replace('`', "");
            let shell = ShellCommand { line: String::new(), comment };
            commands.push(Command {
                shell,
                sends: Some(STOPS_SERVER.to_owned()),
                is_repair: false,
                call: None,
            });
        }
        Some(commands)
    }

    /// The nodes on whose hosts a step is done: those that it names as its hosts, or else in its text.
    fn find_acted_nodes(&self, step: &StepTemplate<'_>, roles: &Roles) -> Vec<&'a Member> {
        let nodes = placeholders::find_named_nodes(step.host.unwrap_or_default(), roles, self.view);
        if nodes.is_empty() { placeholders::find_named_nodes(step.text, roles, self.view) } else { nodes }
    }

    /// Returns the manual action of a step with its nodes, and records its effect.
    fn record_action(&mut self, name: &'static str, step: &StepTemplate<'_>, roles: &Roles) -> HostAction {
        let nodes = self.find_acted_nodes(step, roles);
        let effect = ActionEffect::from_name(name);
        if effect == ActionEffect::BringsBack {
            self.progress.returned.extend(nodes.iter().map(|node| node.id));
        }
        if effect == ActionEffect::Stops {
            self.progress.stopped.extend(nodes.iter().map(|node| node.id));
        }
        if effect == ActionEffect::CopiesFiles {
            let new = Vec::from_iter(
                nodes.iter().map(|node| node.id).filter(|id| !self.progress.copied.contains(id)),
            );
            self.progress.copied.extend(new);
        }

        let mut labels = Vec::from_iter(nodes.iter().map(|node| node.label.clone()));
        for word in step.host.unwrap_or_default().split(placeholders::ends_word) {
            labels.extend(roles.servers(word).iter().map(|server| server.to_string().into()));
        }
        HostAction { name, nodes: labels }
    }

    /// Appends the step in which a person decides whether to restore the saved copies, unless an earlier step has offered that.
    pub(super) fn offer_restore(&mut self) {
        let Some(operation) = self.last_saving else { return };
        self.operation = operation;
        if self.has_ended {
            self.warnings.expect_unassigned_slots(self.view);
        }
        self.has_ended = false;

        let view = self.view;
        let progress = &self.progress;
        let saved = progress.files.iter().chain(&progress.copied).find_map(|id| view.member(*id));
        let primaries = saved.map(|node| progress.find_next_primaries(node, view)).unwrap_or_default();
        let target = primaries.into_iter().find(|it| it.is_up() && !progress.saved.contains(&it.id));
        let roles = Roles::default().with_nodes(role::TARGET, target.or(view.any_replying_member()));
        self.call(RESTORE_KEYS, &[role::TARGET, NONE], &roles, "");
    }
}

/// Adds `procedure` to the procedures of a step. The step gets `effect` only if this is its innermost procedure.
fn mark_step(step: &mut MarkedStep, procedure: &'static str, effect: &StepEffect) {
    if step.procedures.is_empty() && !step.step.commands.is_empty() && effect.kind != EffectKind::Other {
        // A manual step gets only the kind of the effect, because it concerns other nodes and files than the procedure's commands.
        step.effect = match step.action {
            None => effect.clone(),
            Some(_) => StepEffect { kind: effect.kind, ..StepEffect::default() },
        };
    }
    step.procedures.insert(0, procedure);
}

/// Whether a setting can be changed only in the configuration file.
fn lacks_config_set(facts: &ServiceFacts) -> bool {
    !facts.has_provider() && facts.refuses("CONFIG SET")
}

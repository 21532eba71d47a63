//! Builds the list of steps for a finding from the templates of a runbook, and expands their calls of procedures.
//!
//! A template is either a single step or the call of a procedure. A procedure has templates of its own, which are added in the same way.
//! Before a step that can do harm, `precautions` inserts the steps that prevent the harm, such as saving keys. The list records what its
//! steps will have done, so that later steps do not repeat it.

mod precautions;

use super::command_lines::{Command, CommandWriter, Reader};
use super::effects::{EffectKind, StepEffect};
use super::procedures::{
    CHANGE_SETTING, CHOOSE_COPY, Call, Procedure, Progress, RESTORE_KEYS, describe_ages, describe_stakes,
};
use super::step::{ActionEffect, HostAction, MarkedStep, ShellCommand, Step};
use super::templates::{CallTemplate, Endangered, StepTemplate};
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
    /// Whether a step with the mark `ends the list` was added, so that later templates are left out.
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

    /// Adds the steps for the templates of a runbook.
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

            // Kubernetes would start a server again that these steps need stopped.
            if let Some(server) = template.keeps_stopped
                && self.steps.len() > first
                && self.view.has_pods()
            {
                let step = pods::keep_stopped(server, &roles, self.view, self.reader);
                self.steps.insert(first, MarkedStep::new(step, position));
            }
        }
    }

    /// Appends the step in which a person decides whether to restore the saved copies, unless an earlier step has offered that.
    pub(super) fn offer_restore(&mut self) {
        let Some(operation) = self.last_saving else { return };
        self.operation = operation;
        if self.has_ended {
            self.warnings.expect_unassigned_slots(self.view);
        }
        self.has_ended = false;

        let target = self.find_restore_target().or(self.view.any_replying_member());
        let roles = Roles::default().with_nodes(role::TARGET, target);
        self.call(RESTORE_KEYS, &[role::TARGET, NONE], &roles, "");
    }

    /// Finds a running primary that a saved node will replicate, and that was not saved itself.
    fn find_restore_target(&self) -> Option<&'a Member> {
        let view = self.view;
        let progress = &self.progress;
        let saved = progress.files.iter().chain(&progress.copied).find_map(|id| view.member(*id))?;

        let primaries = progress.find_next_primaries(saved, view);
        primaries.into_iter().find(|primary| primary.is_up() && !progress.saved.contains(&primary.id))
    }

    /// Resets the list for the last resort, and returns the missing nodes that the last resort must replace.
    ///
    /// If one of these nodes still owns slots, the steps up to the last promotion are kept. All other steps are removed.
    pub(super) fn start_again_without_missing_nodes(&mut self) -> Vec<&'a Member> {
        let view = self.view;
        let returned = self.progress.returned.iter().filter_map(|id| view.member(*id));
        let mut missing = Vec::from_iter(returned.filter(|node| self.needs_replacement(node)));
        missing.order_by_key(|node| &node.label);

        self.progress.forget_copies();
        self.progress.returned.retain(|id| missing.iter().all(|node| node.id != *id));
        self.progress.returned.retain(|id| view.member(*id).is_some_and(|node| !node.is_up()));
        self.last_saving = None;
        self.has_ended = false;

        let needs_promotion = missing.iter().any(|node| node.owns_slots());
        match self.last_promotion {
            Some(promotion) if needs_promotion => self.steps.retain(|step| step.operation <= promotion),
            _ => self.steps.clear(),
        }
        missing
    }

    /// Whether the last resort replaces a node that the steps would have brought back.
    fn needs_replacement(&self, node: &Member) -> bool {
        // The provider of a managed service replaces its nodes.
        if self.view.facts.is_managed() {
            return false;
        }

        let promoted = &self.progress.promoted;
        if node.is_up() || promoted.contains(&node.id) {
            return false;
        }

        // An owner of slots can be removed only after one of its replicas has taken over.
        !node.owns_slots() || self.view.followers(node.id).any(|replica| promoted.contains(&replica.id))
    }

    /// Adds the steps for one template, unless it does not apply. `reason` replaces the word `REASON` in the template.
    fn add(&mut self, template: &StepTemplate<'static>, roles: &Roles, reason: &str) {
        if self.skips(template) {
            return;
        }

        let remaining = self.withhold_starts(template, roles);
        let roles = remaining.as_ref().unwrap_or(roles);
        if placeholders::lacks_a_node(template.text, roles) {
            return;
        }

        let text = self.write_text(template, roles, reason);
        match &template.call {
            Some(call) => self.add_call(template, call, &text, roles),
            None => self.add_single(template, text, roles),
        }
    }

    fn skips(&self, template: &StepTemplate<'_>) -> bool {
        self.has_ended
            || (self.skips_settings && template.calls(CHANGE_SETTING))
            || (template.is_for_pods && !self.view.has_pods())
    }

    /// Fills in the text of a template. It names only a few nodes if the commands of the step name all of them.
    fn write_text(&self, template: &StepTemplate<'_>, roles: &Roles, reason: &str) -> String {
        let has_nodes_in_command = template.action.is_none() && !template.commands.is_empty();
        let limit = if has_nodes_in_command { placeholders::MAX_NAMED_NODES } else { usize::MAX };
        let text = placeholders::fill_in_short_text(template.text, roles, self.view, limit);

        if template.takes_reason { format!("{text} {reason}").trim().to_owned() } else { text }
    }

    /// Adds the steps for a template that calls a procedure, after the precautions that the marks of this template need.
    fn add_call(
        &mut self,
        template: &StepTemplate<'_>,
        call: &CallTemplate<'_>,
        reason: &str,
        roles: &Roles,
    ) {
        let endangered = self.find_endangered(template, roles);
        if !endangered.is_empty() {
            self.first_dangerous.get_or_insert(self.operation);
        }
        self.save_first(template, &endangered);
        self.repair_disks_first(template, roles);

        let first = self.steps.len();
        self.call(call.name, &call.arguments, roles, reason);

        for step in &mut self.steps[first..] {
            step.outlasts_finding |= template.outlasts_finding;
        }
        if let Some(step) = self.steps.get_mut(first) {
            step.endangered.extend(endangered.iter().map(|node| node.id));
        }
    }

    /// Adds the steps of a procedure, and records what they do. Its `arguments` name roles of the `caller`.
    pub(super) fn call(&mut self, name: &str, arguments: &[&str], caller: &Roles, reason: &str) {
        let Some(procedure) = Procedure::find(name) else { return };
        let call =
            Call { arguments, caller, finding: self.finding, view: self.view, progress: &self.progress };
        let roles = (procedure.assign_roles)(&call);
        let effect = procedure.find_effect(&call, &roles);
        let nodes = Vec::from_iter(call.nodes(0).iter().map(|node| node.id));

        let first = self.steps.len();
        let was_saving = self.is_saving;
        self.is_saving |= effect.kind == EffectKind::Save;
        for template in procedure.steps() {
            self.add_step_of_procedure(procedure, template, &roles, &effect, reason);
        }
        self.is_saving = was_saving;

        let promoted_before = self.progress.promoted.len();
        if !self.has_ended {
            self.progress.record(name, &nodes, &roles);
        }
        if self.progress.promoted.len() > promoted_before {
            self.last_promotion = Some(self.operation);
        }
        if self.steps.len() > first && matches!(effect.kind, EffectKind::Save | EffectKind::Release) {
            self.last_saving = Some(self.operation);
        }
    }

    /// Adds the steps for one template of a procedure, and marks them with the procedure and its `effect`.
    fn add_step_of_procedure(
        &mut self,
        procedure: &Procedure,
        template: &StepTemplate<'static>,
        roles: &Roles,
        effect: &StepEffect,
        reason: &str,
    ) {
        let effect = self.narrow_effect(effect, template, roles);
        let figures = self.describe_choice(procedure, template, roles, &effect);

        let first = self.steps.len();
        self.add(template, roles, figures.as_deref().unwrap_or(reason));
        for step in &mut self.steps[first..] {
            mark_step(step, procedure.name, &effect);
        }
    }

    /// Returns the part of a procedure's `effect` that one of its steps has. A step of a release or a restore concerns only the nodes that
    /// its text names.
    fn narrow_effect(&self, effect: &StepEffect, template: &StepTemplate<'_>, roles: &Roles) -> StepEffect {
        let mut effect = effect.clone();
        if !is_release_or_restore(&effect) {
            return effect;
        }

        let named = placeholders::find_named_nodes(template.text, roles, self.view);
        effect.nodes.retain(|id| named.iter().any(|node| node.id == *id));
        if effect.kind == EffectKind::Restore {
            let with_file = named.iter().filter(|node| self.progress.files.contains(&node.id));
            effect.files = with_file.map(|node| placeholders::name_file(node, self.view)).collect();
        }
        effect
    }

    /// Writes the figures by which a person decides in a step: the ages of the copies to choose from, or the keys at stake in a release or
    /// a restore. Returns `None` for other steps.
    fn describe_choice(
        &self,
        procedure: &Procedure,
        template: &StepTemplate<'_>,
        roles: &Roles,
        effect: &StepEffect,
    ) -> Option<String> {
        let find_named = || placeholders::find_named_nodes(template.text, roles, self.view);
        if procedure.name == CHOOSE_COPY && template.takes_reason {
            return describe_ages(&find_named(), self.finding, self.view);
        }
        if is_release_or_restore(effect) && template.is_choice && !effect.nodes.is_empty() {
            return describe_stakes(&find_named(), self.finding, self.view);
        }
        None
    }

    /// Adds the step for a template that calls no procedure. For pods, a change of the manifest replaces the commands that save a setting.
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

    /// Adds a step after its precautions. If the servers refuse its commands, it adds their replacements instead.
    fn add_with_commands(
        &mut self,
        template: &StepTemplate<'static>,
        text: String,
        commands: Vec<Command>,
        roles: &Roles,
    ) {
        if can_do_harm(template, &commands) {
            self.first_dangerous.get_or_insert(self.operation);
        }

        let endangered = self.find_endangered(template, roles);
        let mut marked = MarkedStep::new(Step { text, commands: Vec::new() }, self.operation);
        marked.endangered = endangered.iter().map(|node| node.id).collect();
        marked.outlasts_finding = template.outlasts_finding;

        let had_commands = !commands.is_empty();
        let calls = Vec::from_iter(commands.iter().filter_map(|command| command.call.clone()));
        let replaced = replacements::replace_refused(&marked, commands, self.view);
        let are_all_refused = had_commands && replaced.commands.is_empty();
        if are_all_refused || !replaced.steps.is_empty() {
            for step in replaced.steps {
                replacements::add_once(&mut self.steps, step);
            }
            return;
        }

        marked.step.commands = replaced.commands;
        marked.calls = calls;
        marked.must_succeed = template.must_succeed;
        // Only a person can make a choice, so a program gets no command line for it.
        if template.is_choice && self.reader == Reader::Program {
            marked.step.commands.retain(|command| command.line.is_empty());
        }

        // The precautions depend on what earlier steps have done, so the action of this step is recorded after them.
        self.add_precautions(template, roles, &endangered);
        self.add_action(&mut marked, template, roles);

        starts::add_advice(&mut marked, self.finding, self.view);
        if self.view.has_pods() {
            pods::name_pods(&mut marked, self.view);
        }

        self.has_ended = template.ends_list;
        self.steps.push(marked);
    }

    /// Gives a step the action that a person does on a host, if its template has one, and records what that action does.
    fn add_action(&mut self, marked: &mut MarkedStep, template: &StepTemplate<'static>, roles: &Roles) {
        let Some(name) = template.action else { return };
        let nodes = self.find_acted_nodes(template, roles);
        self.record_action(ActionEffect::from_name(name), &nodes);

        let mut labels = Vec::from_iter(nodes.iter().map(|node| node.label.clone()));
        for word in template.host.unwrap_or_default().split(placeholders::ends_word) {
            labels.extend(roles.servers(word).iter().map(|server| server.to_string().into()));
        }

        if template.reconnects_nodes {
            let members = labels.iter().filter_map(|label| self.view.member_by_label(label));
            let nodes = members.map(|member| member.id).collect();
            marked.effect = StepEffect { kind: EffectKind::Reconnect, nodes, ..StepEffect::default() };
        }
        marked.action = Some(HostAction { name, nodes: labels });
    }

    /// The nodes on whose hosts a step is done: those that it names as its hosts, or else in its text.
    fn find_acted_nodes(&self, step: &StepTemplate<'_>, roles: &Roles) -> Vec<&'a Member> {
        let nodes = placeholders::find_named_nodes(step.host.unwrap_or_default(), roles, self.view);
        if nodes.is_empty() { placeholders::find_named_nodes(step.text, roles, self.view) } else { nodes }
    }

    fn record_action(&mut self, effect: ActionEffect, nodes: &[&Member]) {
        let ids = nodes.iter().map(|node| node.id);
        match effect {
            ActionEffect::BringsBack => self.progress.returned.extend(ids),
            ActionEffect::Stops => self.progress.stopped.extend(ids),
            ActionEffect::CopiesFiles => {
                let new = Vec::from_iter(ids.filter(|id| !self.progress.copied.contains(id)));
                self.progress.copied.extend(new);
            }
            _ => {}
        }
    }
}

fn can_do_harm(template: &StepTemplate<'_>, commands: &[Command]) -> bool {
    template.endangers != Endangered::Nothing
        || template.reconnects_nodes
        || commands.iter().any(Command::is_dangerous)
}

fn is_release_or_restore(effect: &StepEffect) -> bool {
    matches!(effect.kind, EffectKind::Release | EffectKind::Restore)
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

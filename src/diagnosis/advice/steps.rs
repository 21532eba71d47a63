//! Finds the steps and the last resort of a finding.

use super::command_lines::Reader;
use super::effects::EffectKind;
use super::placeholders;
use super::procedures::REPLACE;
use super::step::{LastResort, MarkedStep, ShellCommand, Step};
use super::step_list::StepList;
use super::templates::{self, Section};
use crate::checks::{Check, CheckResult, NODE_FAILED, find_check};
use rce_cluster::model::cluster_view::ClusterView;
use rce_cluster::model::finding::{Finding, Placeholder, Roles, role, situation};
use rce_cluster::model::shell_quote::quote_for_shell;
use rce_operations::arguments::{Operation, Repair};
use rce_operations::nodes::find_node;
use rce_operations::topology::resync::require_source;

/// The default last resort, for runbooks that have none of their own. `GONE` is the placeholder for the missing nodes.
const IF_NODE_STAYS_AWAY: &str = "If GONE never returns, remove it from the cluster and add a new replica.";

/// The text of the step that replaces a `repair resync` which would be refused now.
const RESYNC_LATER: &str = "Read the alerts again when the other findings are repaired. The replica needs a full sync. Its primary must \
                            first serve clients, and must not hold back full syncs.";

/// The text of the step that replaces the first dangerous step, and all later steps, if the finding is from pasted text.
const CHECK_LIVE: &str = "Check the running cluster to get the next steps";
const WHY_LIVE: &str = "They depend on facts that pasted text does not show, such as which nodes have the keys now. If no node runs, \
                        follow the runbook.";

/// The warning not to start a failed primary. A primary that comes back empty makes its replicas delete their keys.
const START_NOTHING: &str = ", and start no failed primary before that";

/// Returns the steps for a finding with their metadata. The commands are written for programs, as in the JSON API.
pub fn find_marked_steps(
    check_result: &CheckResult,
    finding: &Finding,
    view: &ClusterView,
) -> Vec<MarkedStep> {
    build_steps(check_result.check, finding, view, Reader::Program)
}

pub(super) fn build_steps(
    check: &Check,
    finding: &Finding,
    view: &ClusterView,
    reader: Reader,
) -> Vec<MarkedStep> {
    if finding.situation == situation::NO_SITUATION {
        return vec![build_live_check_step(finding, view)];
    }
    if let Some(roles) = find_group_roles(finding) {
        return build_steps(&NODE_FAILED, &roles, view, reader);
    }

    let mut list = StepList::new(check, finding, view, reader);
    list.add_all(&find_section(check, finding.situation).steps);
    list.offer_restore();

    let mut steps = list.steps;
    postpone_refused_resync(&mut steps, view);
    if view.is_pasted && (steps.is_empty() || list.first_dangerous.is_some()) {
        steps.retain(|step| list.first_dangerous.is_none_or(|first| step.operation < first));
        steps.push(build_live_check_step(finding, view));
    }
    steps
}

/// Ends a list before a `repair resync` that would be refused, because the primary cannot give a full sync now.
fn postpone_refused_resync(steps: &mut Vec<MarkedStep>, view: &ClusterView) {
    let is_refused = |call: &Repair| {
        let Operation::Resync(resync) = &call.operation else { return false };
        let Ok(node) = find_node(view, &resync.node) else { return false };
        view.primary_of(node).is_some_and(|primary| require_source(view, node, primary).is_err())
    };
    let Some(position) = steps.iter().position(|step| step.calls.iter().any(is_refused)) else { return };

    let wait = Step { text: RESYNC_LATER.to_owned(), commands: Vec::new() };
    let operation = steps[position].operation;
    steps.truncate(position);
    steps.push(MarkedStep::new(wait, operation));
}

/// Builds the last resort of the runbook. If the runbook has none that applies, a list of steps that brings back a missing node gets the
/// last resort that replaces that node.
pub(super) fn build_last_resort(
    check: &Check,
    finding: &Finding,
    view: &ClusterView,
    reader: Reader,
) -> Option<LastResort> {
    if view.is_pasted {
        return None;
    }

    if let Some(roles) = find_group_roles(finding) {
        let steps = build_steps(&NODE_FAILED, &roles, view, reader);
        let holds = steps.iter().filter(|step| step.effect.kind == EffectKind::Hold);
        let holding = holds.flat_map(|step| &step.effect.holders).filter_map(|id| view.member(*id));
        return build_last_resort(&NODE_FAILED, &roles.with_nodes(role::HOLDING, holding), view, reader);
    }

    let section = find_section(check, finding.situation);
    if let Some((condition, templates)) = &section.last_resort {
        let mut list = StepList::new(check, finding, view, reader);
        list.add_all(templates);
        list.offer_restore();
        if !list.steps.is_empty() {
            let text =
                placeholders::fill_in_text(condition, &placeholders::complete_roles(finding, view), view);
            return Some(LastResort { text, steps: list.steps });
        }
    }

    let mut list = StepList::new(check, finding, view, reader);
    list.add_all(&section.steps);
    let missing = list.start_again_without_missing_nodes();
    let roles = Roles::default().with_nodes(role::GONE, missing);
    list.call(REPLACE, &[role::GONE], &roles, "");
    list.offer_restore();

    let text = placeholders::fill_in_text(IF_NODE_STAYS_AWAY, &roles, view);
    (!list.steps.is_empty()).then_some(LastResort { text, steps: list.steps })
}

/// If a finding has the steps for its whole group, returns the roles that fill in these steps. Returns `None` if the finding uses the steps
/// of its own situation.
fn find_group_roles(finding: &Finding) -> Option<Finding> {
    let group = finding.group.clone().filter(|group| finding.carries_group && !group.roles.is_empty())?;
    Some(Finding {
        situation: situation::AWAY_TOGETHER,
        roles: group.roles.clone(),
        group: Some(group),
        ..Finding::default()
    })
}

fn find_section(check: &Check, situation: &str) -> Section<'static> {
    let own = templates::find_section(check.step_templates(), situation);
    match check.steps.shares_steps_of.and_then(find_check) {
        Some(other) if own.steps.is_empty() => find_section(other, situation),
        _ => own,
    }
}

/// Builds the last step for a finding from pasted text, which tells the reader to run `check` on the live cluster.
fn build_live_check_step(finding: &Finding, view: &ClusterView) -> MarkedStep {
    let member = view.members.iter().find(|member| member.is_up() && !member.is_failed);
    let seed = match finding.roles.get(role::SEED) {
        Some(Placeholder::Servers(servers)) => servers.first().map(ToString::to_string),
        _ => member.map(|member| member.label.to_string()),
    };
    let seed = seed.as_deref().unwrap_or("HOST:PORT");
    let line = format!("redis-cluster-exporter check {}", quote_for_shell(seed));
    let commands = vec![ShellCommand { line, comment: String::new() }];
    let warning = if view.owners().any(|owner| owner.is_failed) { START_NOTHING } else { "" };
    MarkedStep::new(Step { text: format!("{CHECK_LIVE}{warning}. {WHY_LIVE}"), commands }, usize::MAX)
}

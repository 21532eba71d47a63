//! Builds the steps of a finding, and its last resort: what to do if these steps do not help.
//!
//! Both come from the section of the runbook for the finding's situation. A finding that represents a group of failed nodes gets the steps
//! for the whole group instead.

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

/// Builds the steps that repair a finding, with the commands for `reader`.
pub(super) fn build_steps(
    check: &Check,
    finding: &Finding,
    view: &ClusterView,
    reader: Reader,
) -> Vec<MarkedStep> {
    if finding.situation == situation::NO_SITUATION {
        return vec![build_live_check_step(finding, view)];
    }
    if let Some(group_finding) = build_group_finding(finding) {
        return build_steps(&NODE_FAILED, &group_finding, view, reader);
    }

    let mut list = StepList::new(check, finding, view, reader);
    list.add_all(&find_section(check, finding.situation).steps);
    list.offer_restore();

    let mut steps = list.steps;
    postpone_refused_resync(&mut steps, view);
    if !view.is_pasted {
        return steps;
    }

    // Pasted text does not show enough for a step that can do harm, so the list ends before the first such step.
    if let Some(first_dangerous) = list.first_dangerous {
        steps.retain(|step| step.operation < first_dangerous);
    }
    if steps.is_empty() || list.first_dangerous.is_some() {
        steps.push(build_live_check_step(finding, view));
    }
    steps
}

/// Builds the last resort of a finding: that of its runbook if it applies, or else the replacement of the missing nodes.
pub(super) fn build_last_resort(
    check: &Check,
    finding: &Finding,
    view: &ClusterView,
    reader: Reader,
) -> Option<LastResort> {
    if view.is_pasted {
        return None;
    }
    if let Some(group_finding) = build_group_finding(finding) {
        return build_last_resort_of_group(group_finding, view, reader);
    }

    let section = find_section(check, finding.situation);
    if let Some((condition, templates)) = &section.last_resort {
        let mut list = StepList::new(check, finding, view, reader);
        list.add_all(templates);
        list.offer_restore();
        if !list.steps.is_empty() {
            let roles = placeholders::complete_roles(finding, view);
            let text = placeholders::fill_in_text(condition, &roles, view);
            return Some(LastResort { text, steps: list.steps });
        }
    }

    // The ordinary steps show which nodes they would bring back. The last resort replaces these nodes.
    let mut list = StepList::new(check, finding, view, reader);
    list.add_all(&section.steps);
    let missing = list.start_again_without_missing_nodes();

    let roles = Roles::default().with_nodes(role::GONE, missing);
    list.call(REPLACE, &[role::GONE], &roles, "");
    list.offer_restore();
    if list.steps.is_empty() {
        return None;
    }

    let text = placeholders::fill_in_text(IF_NODE_STAYS_AWAY, &roles, view);
    Some(LastResort { text, steps: list.steps })
}

/// Builds the last resort for a group of failed nodes. It must know which primaries hold back full syncs after the group's steps.
fn build_last_resort_of_group(
    group_finding: Finding,
    view: &ClusterView,
    reader: Reader,
) -> Option<LastResort> {
    let steps = build_steps(&NODE_FAILED, &group_finding, view, reader);
    let holds = steps.iter().filter(|step| step.effect.kind == EffectKind::Hold);
    let holding = holds.flat_map(|step| &step.effect.holders).filter_map(|id| view.member(*id));

    let group_finding = group_finding.with_nodes(role::HOLDING, holding);
    build_last_resort(&NODE_FAILED, &group_finding, view, reader)
}

/// Builds a finding of `node_failed` that has the roles of the whole group which `finding` represents. Returns `None` if `finding` uses the
/// steps of its own situation.
fn build_group_finding(finding: &Finding) -> Option<Finding> {
    let group = finding.group.as_ref()?;
    if !finding.carries_group || group.roles.is_empty() {
        return None;
    }

    Some(Finding {
        situation: situation::AWAY_TOGETHER,
        roles: group.roles.clone(),
        group: finding.group.clone(),
        ..Finding::default()
    })
}

/// Finds the templates for a situation, in the check's runbook or else in the runbook whose steps the check shares.
fn find_section(check: &Check, situation: &str) -> Section<'static> {
    let own = templates::find_section(check.step_templates(), situation);
    match check.steps.shares_steps_of.and_then(find_check) {
        Some(other) if own.steps.is_empty() => find_section(other, situation),
        _ => own,
    }
}

/// Ends a list before a `repair resync` that would be refused, because the primary cannot give a full sync now.
fn postpone_refused_resync(steps: &mut Vec<MarkedStep>, view: &ClusterView) {
    let has_refused_resync = |step: &MarkedStep| step.calls.iter().any(|call| is_refused_resync(call, view));
    let Some(position) = steps.iter().position(has_refused_resync) else { return };

    let wait = Step { text: RESYNC_LATER.to_owned(), commands: Vec::new() };
    let operation = steps[position].operation;
    steps.truncate(position);
    steps.push(MarkedStep::new(wait, operation));
}

fn is_refused_resync(call: &Repair, view: &ClusterView) -> bool {
    let Operation::Resync(resync) = &call.operation else { return false };
    let Ok(node) = find_node(view, &resync.node) else { return false };
    let Some(primary) = view.primary_of(node) else { return false };
    require_source(view, node, primary).is_err()
}

/// Builds the last step for a finding from pasted text, which tells the reader to run `check` on the live cluster.
fn build_live_check_step(finding: &Finding, view: &ClusterView) -> MarkedStep {
    let seed = choose_seed(finding, view);
    let seed = seed.as_deref().unwrap_or("HOST:PORT");
    let line = format!("redis-cluster-exporter check {}", quote_for_shell(seed));
    let commands = vec![ShellCommand { line, comment: String::new() }];

    let has_failed_primary = view.owners().any(|owner| owner.is_failed);
    let warning = if has_failed_primary { START_NOTHING } else { "" };
    let text = format!("{CHECK_LIVE}{warning}. {WHY_LIVE}");
    MarkedStep::new(Step { text, commands }, usize::MAX)
}

/// Chooses the address for that `check`: the seed that the finding names, or else a node that runs.
fn choose_seed(finding: &Finding, view: &ClusterView) -> Option<String> {
    if let Some(Placeholder::Servers(seeds)) = finding.roles.get(role::SEED) {
        return seeds.first().map(ToString::to_string);
    }

    let running = view.members.iter().find(|member| member.is_up() && !member.is_failed)?;
    Some(running.label.to_string())
}

//! Merges the findings about nodes that failed or were cut off together into one problem, a group. The most urgent finding *carries* the
//! group: it gets the summary and the steps for all of them.
//!
//! Each check decides which of its findings these nodes explain. A shard keeps its own steps if it has another finding that reports the
//! last copy of some keys, or that explains its failed nodes in another way.

mod nodes;
mod roles;
mod summary;

use super::evaluation::CheckResult;
use super::replica_causes::{explain_by_lag, explain_by_loop};
use crate::checks::prelude::*;
use crate::checks::reachability::partitioned;
use crate::checks::{
    NODE_FAILED, NODE_SUSPECTED, NODE_UNREACHABLE, QUORUM_LOST, SLOTS_UNCOVERED, SPLIT_BRAIN,
};
use rce_cluster::model::impact::Impact;

/// The checks whose findings can provide the summary and the steps of a group, in order of preference. A finding of another check does so
/// only if it is more urgent.
static CARRIERS: [&Check; 7] = [
    &SPLIT_BRAIN,
    &QUORUM_LOST,
    &SLOTS_UNCOVERED,
    &partitioned::CHECK,
    &NODE_FAILED,
    &NODE_SUSPECTED,
    &NODE_UNREACHABLE,
];

/// Merges the findings of a poll that are one problem into groups. `impact` is what clients notice in the whole cluster.
pub fn group_findings(context: &Context<'_>, results: &mut [CheckResult], impact: Option<&[Impact]>) {
    if context.view.is_pasted {
        return;
    }

    for away in nodes::find_groups(context) {
        join_group(context, results, &away, impact);
    }

    explain_by_lag(results);
    explain_by_loop(context, results);
    for result in results {
        let CheckState::Firing(findings) = &mut result.state else { continue };
        if let Some(join) = result.check.causes.join_findings {
            join(context, findings);
        }
        findings.order_by_key(|finding| !finding.carries_group);
    }
}

fn join_group<'a>(
    context: &Context<'a>,
    results: &mut [CheckResult],
    away: &AwayNodes<'a>,
    impact: Option<&[Impact]>,
) {
    let view = context.view;
    let mut parts = Vec::new();
    let mut apart = BTreeMap::new();
    for CheckResult { check, severity, state, .. } in results {
        let CheckState::Firing(findings) = state else { continue };
        for finding in findings {
            if finding.group.is_none() && check.causes.is_explained_by.is_some_and(|test| test(finding, away))
            {
                parts.push((*severity, *check, finding));
            } else if needs_own_steps(check, finding) {
                let Some(shard) = finding.subject.shard_in(view) else { return };
                apart.entry(shard.to_owned()).or_insert(check.code);
            }
        }
    }

    apart.retain(|shard, _| away.list().any(|node| *node.shard == **shard));
    parts.retain(|(.., finding)| {
        finding.subject.shard_in(view).is_none_or(|shard| !apart.contains_key(shard))
    });

    let nodes = away.list().filter(|node| !apart.contains_key(&*node.shard)).collect_vec();
    let find_rank = |check: &Check| CARRIERS.iter().position(|other| other.is(check));
    if nodes.iter().map(|node| &node.shard).all_equal()
        || parts.iter().all(|part| find_rank(part.1).is_none())
    {
        return;
    }

    // The first finding will carry the group. Findings about fluctuating values come last, because they may be held back later.
    parts.order_by_key(|(severity, check, it)| {
        (it.fluctuation.is_some(), *severity, find_rank(check).unwrap_or(usize::MAX))
    });

    let findings = parts.iter().map(|(_, check, finding)| (*check, &**finding)).collect_vec();
    let (mut group, text) = summary::describe_group(context, away, &findings, impact);
    if !has_steps_for_all(findings[0].0, away) {
        group.roles = roles::assign_roles(context, &nodes, &findings, apart.into_values());
    }
    Finding::join(
        parts.into_iter().map(|(.., finding)| finding).collect(),
        group,
        &text.headline,
        &text.details,
        view,
    );
}

/// Whether a finding keeps its own steps. The steps for a group must then leave its shard alone, or the whole cluster if the finding
/// has no shard.
fn needs_own_steps(check: &Check, finding: &Finding) -> bool {
    let is_other_cause = check.explains.contains(&NODE_FAILED.code)
        && (!check.follows_absences() || !finding.subject.nodes.is_empty());
    let is_unreachable = check.explains.contains(&QUORUM_LOST.code);
    let has_rare_repair =
        finding.situation == situation::WRONG_BUS_PORT || !finding.nodes_with_role(role::WORKING).is_empty();
    finding.guards_last_copy
        || check.steps.ends_split_brain
        || is_other_cause
        || is_unreachable
        || has_rare_repair
}

/// Whether the ordinary steps of the check `carrier` repair the whole group. The steps for a lost quorum do, because they cover all
/// primaries. So do the steps for an unreachable node while no peer flags the nodes, because it is enough to test one of them.
fn has_steps_for_all(carrier: &Check, away: &AwayNodes<'_>) -> bool {
    let is_unnoticed = carrier.is(&NODE_UNREACHABLE) && away.list().all(|node| node.flagged_by == 0);
    is_unnoticed || (carrier.steps.restores_votes && away.view.coverage.conflicting.is_empty())
}

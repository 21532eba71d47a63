//! Decides which findings are consequences of other findings. It uses Alertmanager's inhibition rules, the cause that a finding names
//! itself, and the finding's group.
//!
//! A finding *guards* a copy if it reports that a node may have the last copy of some keys. Steps of other findings that can delete a
//! guarded copy are withheld.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::command_lines::Reader;
use super::step::{LastResort, MarkedStep, Step};
use super::steps::{build_last_resort, build_steps, find_marked_steps};
use crate::checks::{CheckResult, find_recovery_time};
use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::cluster_view::ClusterView;
use rce_cluster::model::finding::{Finding, role};
use rce_cluster::model::grouping::group_by;
use rce_cluster::model::time::MonotonicTime;

/// The firing checks of a poll, worst first. Tells which of their findings are root causes, and which steps are safe to show.
pub struct Causes<'a> {
    view: &'a ClusterView,
    firing: Vec<FiringCheck<'a>>,
    /// The one finding of each group that has the summary and the steps for the whole group, with its check.
    carriers: Vec<(&'a CheckResult, &'a Finding)>,
}

struct FiringCheck<'a> {
    check_result: &'a CheckResult,
    /// The findings of the check by shard. Findings that concern no single shard are under the empty name.
    by_shard: BTreeMap<&'a str, Vec<&'a Finding>>,
    /// The shards in which the check guards the last copy of the keys. An empty name stands for all shards.
    guarded_shards: BTreeSet<&'a str>,
    /// The nodes in `guarded_shards` that may have the last copy of the keys.
    guarded_nodes: BTreeSet<NodeId>,
}

/// A firing check that is not a consequence of another, with its consequences.
pub struct RootCause<'a> {
    /// The root cause.
    pub check_result: &'a CheckResult,
    /// The firing checks that the root cause explains, directly or through other checks.
    pub consequences: Vec<&'a CheckResult>,
}

impl FiringCheck<'_> {
    /// Whether this check explains `finding`, which belongs to the check `effect` and to `effect_shard`. A check never explains a more
    /// severe check.
    fn explains(
        &self,
        effect: &CheckResult,
        finding: &Finding,
        effect_shard: &str,
        now: MonotonicTime,
    ) -> bool {
        if self.check_result.severity > effect.severity {
            return false;
        }

        let check = self.check_result.check;
        if let Some(other) = &finding.repaired_by
            && other.check == check.code
            && self.check_result.state.findings().iter().any(|cause| other.matches(check.code, cause))
        {
            return true;
        }

        let is_named = finding.caused_by == Some(check.code);
        let is_listed = check.explains.contains(&effect.check.code)
            && !(effect.check.causes.has_own_cause)(finding, check);
        if !is_named && !is_listed {
            return false;
        }

        let fits = |cause: &Finding| {
            let is_elsewhere = check.explains_only_own_node(effect.check) && is_on_other_node(cause, finding);
            !is_elsewhere && !has_outlived(effect, finding, cause, now)
        };
        if is_listed && (effect_shard.is_empty() || check.explains_in_every_shard(effect.check)) {
            return self.check_result.state.findings().iter().any(fits);
        }
        self.by_shard.get(effect_shard).is_some_and(|causes| causes.iter().copied().any(fits))
    }

    /// Whether this check reports that a node of `shard` may have the last copy of some keys.
    fn guards(&self, shard: &str) -> bool {
        self.guarded_shards.contains("") || (!shard.is_empty() && self.guarded_shards.contains(shard))
    }
}

impl<'a> Causes<'a> {
    /// Collects the firing checks of a poll.
    pub fn new(results: &'a [CheckResult], view: &'a ClusterView) -> Self {
        let mut firing = Vec::new();
        let mut carriers = Vec::new();
        for check_result in results {
            let findings = check_result.state.findings();
            if findings.is_empty() {
                continue;
            }

            carriers.extend(findings.iter().filter(|it| it.carries_group).map(|it| (check_result, it)));
            let guarded = findings.iter().filter(|finding| finding.guards_last_copy);
            firing.push(FiringCheck {
                check_result,
                by_shard: group_by(findings, |finding| shard_of(finding, view)),
                guarded_shards: guarded.clone().flat_map(|finding| list_shards(finding, view)).collect(),
                guarded_nodes: guarded.flat_map(|finding| list_guarded_nodes(finding, view)).collect(),
            });
        }

        firing.sort_by_key(|check| check.check_result.position());
        Self { view, firing, carriers }
    }

    /// Returns the check whose steps must come before those of a finding. That is the check that explains the finding, or else a
    /// check that guards a copy of the keys which a step of the finding can delete.
    pub fn find(&self, check_result: &CheckResult, finding: &Finding) -> Option<&'a CheckResult> {
        self.find_explanation(check_result, finding).or_else(|| self.find_withholding(check_result, finding))
    }

    /// Returns the check whose steps are shown in place of those of a finding. That is the check that explains the finding, or
    /// else a check that guards a copy, if all steps of the finding are withheld.
    pub fn find_replacement(&self, check_result: &CheckResult, finding: &Finding) -> Option<&'a CheckResult> {
        self.find_explanation(check_result, finding).or_else(|| {
            let guard = self.find_withholding(check_result, finding)?;
            let steps = find_marked_steps(check_result, finding, self.view);
            let withheld = self.find_withheld_operations(&steps, check_result);
            steps.iter().all(|step| withheld.contains_key(&step.operation)).then_some(guard)
        })
    }

    /// Returns a check that guards a copy which a step of the finding can delete. Such steps are withheld.
    pub fn find_withholding(&self, check_result: &CheckResult, finding: &Finding) -> Option<&'a CheckResult> {
        if is_never_withheld(check_result, finding)
            || self.firing.iter().all(|check| check.guarded_nodes.is_empty())
        {
            return None;
        }
        let steps = find_marked_steps(check_result, finding, self.view);
        steps.iter().find_map(|step| self.find_guard_of(step, check_result))
    }

    /// Returns the steps for a finding with commands for a person. A warning replaces the steps that can delete a guarded copy.
    pub fn find_safe_steps(&self, check_result: &CheckResult, finding: &Finding) -> Vec<MarkedStep> {
        self.find_steps_for(Reader::Person, check_result, finding)
    }

    /// Returns the steps for a finding. A warning stands in place of those that can delete a copy which another check guards.
    pub fn find_steps_for(
        &self,
        reader: Reader,
        check_result: &CheckResult,
        finding: &Finding,
    ) -> Vec<MarkedStep> {
        let steps = build_steps(check_result.check, finding, self.view, reader);
        if is_never_withheld(check_result, finding) {
            return steps;
        }

        let withheld = self.find_withheld_operations(&steps, check_result);
        let mut safe = Vec::new();
        for marked in steps {
            let Some(code) = withheld.get(&marked.operation) else {
                safe.push(marked);
                continue;
            };

            let text = format!(
                "Follow [{code}]({code}.md) first. A step is left out here, because it can delete the last copy of some keys. \
                 The runbook has that step."
            );
            if safe.iter().all(|shown| shown.step.text != text) {
                safe.push(MarkedStep::new(Step { text, commands: Vec::new() }, marked.operation));
            }
        }

        safe
    }

    /// Returns the positions of the runbook's steps that can delete a guarded copy, each with the check that guards that copy.
    fn find_withheld_operations(
        &self,
        steps: &[MarkedStep],
        own: &CheckResult,
    ) -> BTreeMap<usize, &'static str> {
        steps
            .iter()
            .filter_map(|step| Some((step.operation, self.find_guard_of(step, own)?.check.code)))
            .collect()
    }

    /// Returns the last resort of a finding, which applies if its steps cannot be followed. The commands are written for a person.
    pub fn find_last_resort(&self, check_result: &CheckResult, finding: &Finding) -> Option<LastResort> {
        self.find_last_resort_for(Reader::Person, check_result, finding)
    }

    /// Returns the last resort of a finding, which applies if its steps cannot be followed. The commands are written for `reader`.
    pub fn find_last_resort_for(
        &self,
        reader: Reader,
        check_result: &CheckResult,
        finding: &Finding,
    ) -> Option<LastResort> {
        build_last_resort(check_result.check, finding, self.view, reader)
    }

    /// Returns the finding that has the summary and the steps for the whole group of `finding`. The result can be `finding` itself.
    pub(crate) fn find_carrier(&self, finding: &Finding) -> Option<(&'a CheckResult, &'a Finding)> {
        let group = finding.group.as_ref()?;
        self.carriers
            .iter()
            .copied()
            .find(|(_, it)| it.group.as_ref().is_some_and(|own| Arc::ptr_eq(own, group)))
    }

    /// Returns the finding whose steps repair a finding: itself, or its root cause.
    pub fn find_root(
        &self,
        check_result: &'a CheckResult,
        finding: &'a Finding,
    ) -> (&'a CheckResult, &'a Finding) {
        let mut root = (check_result, finding);
        // This loop ends, because no check explains itself through others, and only a guarding check can precede another one.
        while let Some(next) = self.find_replacement(root.0, root.1) {
            if let Some(carrier) = self.find_carrier(root.1) {
                return carrier;
            }

            let shard = root.1.subject.shard_in(self.view);
            let rank = |other: &&Finding| {
                let is_in_other_shard = other.subject.shard_in(self.view) != shard;
                let is_named =
                    root.1.repaired_by.as_ref().is_some_and(|it| it.matches(next.check.code, other));
                (!is_named, is_in_other_shard, !other.guards_last_copy, is_on_other_node(other, root.1))
            };
            let Some(closest) = next.state.findings().iter().min_by_key(rank) else { break };
            root = (next, closest);
        }
        root
    }

    /// The findings that no other one explains, worst first.
    pub fn list_problems(&self) -> Vec<(&'a CheckResult, &'a Finding)> {
        let results = self.firing.iter().map(|check| check.check_result);
        let all =
            results.flat_map(|result| result.state.findings().iter().map(move |finding| (result, finding)));
        all.filter(|(result, finding)| self.find_explanation(result, finding).is_none()).collect()
    }

    /// Splits the findings of a check into those that no other finding explains, and the consequences. Returns the indices of both.
    pub fn separate_consequences(&self, check_result: &CheckResult) -> (Vec<usize>, Vec<usize>) {
        let findings = check_result.state.findings();
        (0..findings.len())
            .partition(|index| self.find_explanation(check_result, &findings[*index]).is_none())
    }

    /// Returns the worst finding of a check that no other finding explains, and the number of further such findings.
    pub fn find_worst<'r>(&self, check_result: &'r CheckResult) -> Option<(&'r Finding, usize)> {
        let (unexplained, _) = self.separate_consequences(check_result);
        let (worst, others) = unexplained.split_first()?;
        Some((&check_result.state.findings()[*worst], others.len()))
    }

    /// Returns the check that explains a finding.
    pub fn find_explanation(&self, check_result: &CheckResult, finding: &Finding) -> Option<&'a CheckResult> {
        if let Some((carrier, _)) = self.find_carrier(finding) {
            return (!finding.carries_group).then_some(carrier);
        }

        let shard = shard_of(finding, self.view);
        for other in
            self.firing.iter().filter(|other| other.check_result.check.code != check_result.check.code)
        {
            // The steps of a cause that does not guard the last copy of the keys could delete that copy.
            let is_safe =
                !finding.guards_last_copy || (!shard.is_empty() && other.guarded_shards.contains(shard));
            if is_safe && other.explains(check_result, finding, shard, self.view.polled_at) {
                return Some(other.check_result);
            }
        }
        None
    }

    /// Returns a check other than `own` that guards a copy which the step can delete.
    fn find_guard_of(&self, step: &MarkedStep, own: &CheckResult) -> Option<&'a CheckResult> {
        let mut others = self.firing.iter().filter(|other| other.check_result.check.code != own.check.code);
        let guard = others.find(|other| step.endangered.iter().any(|id| other.guarded_nodes.contains(id)))?;
        Some(guard.check_result)
    }

    /// Returns the check that reports that a node of this shard may have the last copy of some keys.
    pub fn find_guard(&self, shard: &str) -> Option<&'a CheckResult> {
        self.firing.iter().find(|check| check.guards(shard)).map(|check| check.check_result)
    }

    /// Returns the root causes among the firing checks, worst first. A check counts as a consequence if all its findings are.
    pub fn group(&self) -> Vec<RootCause<'a>> {
        let (effects, causes): (Vec<_>, Vec<_>) =
            self.firing.iter().partition(|check| self.find_cause(check).is_some());
        let mut causes: Vec<RootCause<'a>> = causes
            .into_iter()
            .map(|cause| RootCause { check_result: cause.check_result, consequences: Vec::new() })
            .collect();

        for effect in effects {
            let code = self.find_root_cause(effect).check_result.check.code;
            let cause = causes.iter_mut().find(|cause| cause.check_result.check.code == code);
            if let Some(cause) = cause {
                cause.consequences.push(effect.check_result);
            }
        }
        causes
    }

    /// Returns the worst firing check that explains findings of `effect`; `None` if one of its findings has no cause.
    fn find_cause(&self, effect: &FiringCheck<'a>) -> Option<&FiringCheck<'a>> {
        let mut worst = self.firing.len();
        for finding in effect.check_result.state.findings() {
            let cause = self.find_explanation(effect.check_result, finding)?.check;
            worst = worst.min(self.firing.iter().position(|other| other.check_result.check.is(cause))?);
        }
        self.firing.get(worst)
    }

    /// Follows the chain of causes to its end. The chain has no cycle: a test ensures that no check explains itself through others.
    fn find_root_cause<'b>(&'b self, effect: &'b FiringCheck<'a>) -> &'b FiringCheck<'a> {
        let mut root = effect;
        while let Some(cause) = self.find_cause(root) {
            root = cause;
        }
        root
    }
}

/// Whether all steps of a finding are shown, even if another check reports that a node has the last copy of some keys.
///
/// Steps that restore the quorum are always shown, because the steps that protect a copy need a quorum, and because they first save each
/// copy that they endanger. So are the steps that end a split brain, without which no restore works. The steps of a group are always shown,
/// too, because they do not touch guarded shards.
fn is_never_withheld(check_result: &CheckResult, finding: &Finding) -> bool {
    let steps = &check_result.check.steps;
    finding.guards_last_copy || finding.carries_group || steps.restores_votes || steps.ends_split_brain
}

/// Whether `cause` names nodes, while `effect` names no node, or a node that `cause` does not name.
fn is_on_other_node(cause: &Finding, effect: &Finding) -> bool {
    let causing = &cause.subject.nodes;
    let affected = &effect.subject.nodes;
    if causing.is_empty() {
        return false;
    }

    affected.is_empty() || affected.iter().any(|node| !causing.contains(node))
}

/// Whether a finding of `effect` has lasted too long after the end of its `cause` to be explained by that cause. For example, a finding
/// with a hold of 30 s has outlived its cause if it is still open 60 s after the cause ended.
fn has_outlived(effect: &CheckResult, finding: &Finding, cause: &Finding, now: MonotonicTime) -> bool {
    let Some(cause_end) = cause.over_since else { return false };
    let effect_end = finding.over_since.unwrap_or(now);

    effect_end.duration_since(cause_end) >= find_recovery_time(effect.hold)
}

fn shard_of<'a>(finding: &'a Finding, view: &'a ClusterView) -> &'a str {
    finding.subject.shard_in(view).unwrap_or_default()
}

/// Lists the shard of a finding and the shards of its nodes. These can differ: on servers without shard ids, each side of a split brain
/// counts as a separate shard.
fn list_shards<'a>(finding: &'a Finding, view: &'a ClusterView) -> impl Iterator<Item = &'a str> {
    let nodes = finding.subject.nodes.iter().filter_map(|label| view.member_by_label(label));
    nodes.map(|node| &*node.shard).chain([shard_of(finding, view)])
}

/// The nodes that may have the copy which a finding guards.
fn list_guarded_nodes(finding: &Finding, view: &ClusterView) -> Vec<NodeId> {
    let shards = Vec::from_iter(list_shards(finding, view));
    let of_shards = view.members.iter().filter(|node| shards.contains(&&*node.shard)).map(|node| node.id);
    let nodes = of_shards.chain(finding.nodes_with_role(role::KEEPER).iter().copied());
    nodes.filter(|id| !finding.nodes_with_role(role::WITHOUT_COPY).contains(id)).collect()
}

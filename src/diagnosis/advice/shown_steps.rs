//! Decides whose steps are shown for a finding: its own, or those of its root cause. Steps that can delete a copy which another check
//! guards are withheld.
//!
//! These answers need the steps themselves, so they are computed on demand. Otherwise each poll of a large outage would write hundreds of
//! lists.

use std::collections::BTreeMap;

use super::command_lines::Reader;
use super::step::{LastResort, MarkedStep, Step};
use super::steps::{build_last_resort, build_steps, find_marked_steps};
use crate::checks::{Check, CheckResult};
use crate::problems::{OpenFinding, Problems, is_on_other_node};
use rce_cluster::model::cluster_view::ClusterView;

impl Problems {
    /// Finds the finding whose steps repair `open`: its root cause, or itself.
    pub fn find_root<'a>(&'a self, open: OpenFinding<'a>, view: &ClusterView) -> OpenFinding<'a> {
        let mut root = open;
        // This loop ends, because no check explains itself through others, and only a guarding check can precede another one.
        while let Some(cause) = self.find_replacement(root, view) {
            if let Some(carrier) = self.find_carrier(root) {
                return carrier;
            }

            let Some(closest) = self.find_closest(cause.check, root, view) else { break };
            root = closest;
        }
        root
    }

    /// Finds the finding of the check `cause` that has most in common with `effect`.
    fn find_closest(
        &self,
        cause: &Check,
        effect: OpenFinding<'_>,
        view: &ClusterView,
    ) -> Option<OpenFinding<'_>> {
        let effect = effect.finding;
        let shard = effect.subject.shard_in(view);

        self.list_findings_of(cause).min_by_key(|OpenFinding { finding, .. }| {
            let is_named = effect.repaired_by.as_ref().is_some_and(|it| it.matches(cause.code, finding));
            let is_in_other_shard = finding.subject.shard_in(view) != shard;
            (!is_named, is_in_other_shard, !finding.guards_last_copy, is_on_other_node(finding, effect))
        })
    }

    /// Finds the check whose steps are shown in place of those of a finding. That is the check that explains the finding, or else a check
    /// that guards a copy, if all steps of the finding are withheld.
    pub fn find_replacement<'a>(
        &'a self,
        open: OpenFinding<'a>,
        view: &ClusterView,
    ) -> Option<&'a CheckResult> {
        if open.is_consequence() {
            return open.explained_by;
        }

        let guard = self.find_withholding(open, view)?;
        let steps = find_marked_steps(open.result, open.finding, view);
        let withheld = self.find_withheld_operations(&steps, open.result.check);
        steps.iter().all(|step| withheld.contains_key(&step.operation)).then_some(guard)
    }

    /// Finds a check that guards a copy which a step of the finding can delete. Such steps are withheld.
    pub fn find_withholding(&self, open: OpenFinding<'_>, view: &ClusterView) -> Option<&CheckResult> {
        if is_never_withheld(open) || !self.has_guarded_nodes() {
            return None;
        }

        let steps = find_marked_steps(open.result, open.finding, view);
        steps.iter().find_map(|step| self.find_guard_of_nodes(&step.endangered, open.result.check))
    }

    /// Returns the steps for a finding. A warning stands in place of those that can delete a copy which another check guards.
    pub fn find_safe_steps(
        &self,
        open: OpenFinding<'_>,
        view: &ClusterView,
        reader: Reader,
    ) -> Vec<MarkedStep> {
        let steps = build_steps(open.result.check, open.finding, view, reader);
        if is_never_withheld(open) {
            return steps;
        }

        let withheld = self.find_withheld_operations(&steps, open.result.check);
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
    fn find_withheld_operations(&self, steps: &[MarkedStep], own: &Check) -> BTreeMap<usize, &'static str> {
        let mut withheld = BTreeMap::new();
        for step in steps {
            if let Some(guard) = self.find_guard_of_nodes(&step.endangered, own) {
                withheld.insert(step.operation, guard.check.code);
            }
        }
        withheld
    }
}

impl OpenFinding<'_> {
    /// Returns the last resort of the finding, which applies if its steps cannot be followed.
    pub fn find_last_resort(&self, view: &ClusterView, reader: Reader) -> Option<LastResort> {
        build_last_resort(self.result.check, self.finding, view, reader)
    }
}

/// Whether all steps of a finding are shown, even if another check reports that a node has the last copy of some keys.
///
/// Steps that restore the quorum are always shown, because the steps that protect a copy need a quorum, and because they first save each
/// copy that they endanger. So are the steps that end a split brain, without which no restore works. The steps of a group are always shown,
/// too, because they do not touch guarded shards.
fn is_never_withheld(OpenFinding { result, finding, .. }: OpenFinding<'_>) -> bool {
    let steps = &result.check.steps;
    finding.guards_last_copy || finding.carries_group || steps.restores_votes || steps.ends_split_brain
}

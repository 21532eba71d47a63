//! Decides which check explains a finding that no group explains. It uses the lists `explains` of the checks, and the fields `caused_by` and
//! `repaired_by` of the finding.

use std::collections::BTreeMap;

use super::FiringCheck;
use super::guards::Guard;
use super::inhibition::find_recovery_time;
use crate::checks::CheckResult;
use rce_cluster::model::cluster_view::ClusterView;
use rce_cluster::model::finding::Finding;
use rce_cluster::model::grouping::group_by;
use rce_cluster::model::time::MonotonicTime;

/// Searches the firing checks of a poll for the cause of a finding.
pub(super) struct Explainer<'a> {
    view: &'a ClusterView,
    /// The firing checks, the most urgent first.
    candidates: Vec<Candidate<'a>>,
}

/// A firing check, as a possible cause.
struct Candidate<'a> {
    index: usize,
    result: &'a CheckResult,
    guard: &'a Guard,
    /// The findings of the check by shard. Those that concern no single shard are under `None`.
    by_shard: BTreeMap<Option<&'a str>, Vec<&'a Finding>>,
}

impl<'a> Explainer<'a> {
    pub(super) fn new(results: &'a [CheckResult], firing: &'a [FiringCheck], view: &'a ClusterView) -> Self {
        let mut candidates = Vec::new();
        for FiringCheck { index, guard } in firing {
            let result = &results[*index];
            let by_shard = group_by(result.state.findings(), |finding| find_shard(finding, view));
            candidates.push(Candidate { index: *index, result, guard, by_shard });
        }
        Self { view, candidates }
    }

    /// Finds the most urgent check that explains a finding of `effect`. Returns the index of its result.
    pub(super) fn find_cause(&self, effect: &CheckResult, finding: &Finding) -> Option<usize> {
        let shard = find_shard(finding, self.view);
        for cause in self.candidates.iter().filter(|cause| !cause.result.check.is(effect.check)) {
            // The steps of a cause that does not guard the last copy of the keys could delete that copy.
            let is_safe =
                !finding.guards_last_copy || shard.is_some_and(|shard| cause.guard.names_shard(shard));
            if is_safe && cause.explains(effect, finding, shard, self.view.polled_at) {
                return Some(cause.index);
            }
        }
        None
    }
}

impl Candidate<'_> {
    /// Whether this check explains `finding`, which belongs to the check `effect` and to `shard`. A check never explains a more severe check.
    fn explains(
        &self,
        effect: &CheckResult,
        finding: &Finding,
        shard: Option<&str>,
        now: MonotonicTime,
    ) -> bool {
        if self.result.severity > effect.severity {
            return false;
        }

        let check = self.result.check;
        let causes = self.result.state.findings();
        if let Some(other) = &finding.repaired_by
            && other.check == check.code
            && causes.iter().any(|cause| other.matches(check.code, cause))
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
        if is_listed && (shard.is_none() || check.explains_in_every_shard(effect.check)) {
            return causes.iter().any(fits);
        }
        self.by_shard.get(&shard).is_some_and(|in_shard| in_shard.iter().copied().any(fits))
    }
}

/// Finds the one shard of a finding. A pasted node that is in no node table has a shard without a name, which counts as none.
fn find_shard<'a>(finding: &'a Finding, view: &'a ClusterView) -> Option<&'a str> {
    finding.subject.shard_in(view).filter(|shard| !shard.is_empty())
}

/// Whether `cause` names nodes, while `effect` names no node, or a node that `cause` does not name.
pub(crate) fn is_on_other_node(cause: &Finding, effect: &Finding) -> bool {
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

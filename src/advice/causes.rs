//! Finds out which findings are consequences of others: by the same rule by which Alertmanager inhibits their alerts, and by
//! the cause that a finding names itself.

use std::collections::BTreeSet;

use crate::checks::CheckResult;
use crate::model::cluster_view::ClusterView;
use crate::model::finding::Finding;

/// The firing checks of a poll, worst first.
pub struct Causes<'a> {
    view: &'a ClusterView,
    firing: Vec<FiringCheck<'a>>,
}

/// A firing check, with the shards of its findings. The shard is empty if a finding concerns no single one.
struct FiringCheck<'a> {
    check_result: &'a CheckResult,
    shards: BTreeSet<&'a str>,
    /// The shards whose last copy of the keys it guards; an empty name stands for all of them.
    guarded_shards: BTreeSet<&'a str>,
}

/// A firing check that is not a consequence of another, with its consequences.
pub struct RootCause<'a> {
    /// The root cause.
    pub check_result: &'a CheckResult,
    /// The firing checks that it explains, directly or through others.
    pub consequences: Vec<&'a CheckResult>,
}

impl FiringCheck<'_> {
    /// Whether it explains a finding of `effect` in this shard, and is at least as severe.
    fn explains(&self, effect: &CheckResult, finding: &Finding, effect_shard: &str) -> bool {
        let check = self.check_result.check;
        let is_named = finding.caused_by == Some(check.code) && self.shards.contains(effect_shard);
        self.check_result.severity <= effect.severity
            && (is_named
                || self.shards.iter().any(|shard| check.explains_finding(shard, effect.check, effect_shard)))
    }

    /// Whether a node of this shard may have the last copy of some keys.
    fn guards(&self, shard: &str) -> bool {
        self.guarded_shards.contains("") || (!shard.is_empty() && self.guarded_shards.contains(shard))
    }
}

impl<'a> Causes<'a> {
    /// Collects the firing checks of a poll.
    pub fn new(results: &'a [CheckResult], view: &'a ClusterView) -> Self {
        let mut firing = Vec::new();
        for check_result in results {
            let findings = check_result.state.findings();
            if findings.is_empty() {
                continue;
            }
            let guarded = findings.iter().filter(|finding| finding.guards_last_copy);
            firing.push(FiringCheck {
                check_result,
                shards: findings.iter().map(|finding| shard_of(finding, view)).collect(),
                guarded_shards: guarded.flat_map(|finding| list_shards(finding, view)).collect(),
            });
        }
        firing.sort_by_key(|check| check.check_result.severity);
        Self { view, firing }
    }

    /// Returns the check whose steps come first, if those of a finding must not be followed: the one that explains it, or that
    /// guards the last copy of the keys of its shard.
    pub fn find(&self, check_result: &CheckResult, finding: &Finding) -> Option<&'a CheckResult> {
        let shard = shard_of(finding, self.view);
        for other in &self.firing {
            let guards = !shard.is_empty() && other.guarded_shards.contains(shard);
            let explains = other.explains(check_result, finding, shard);
            // The steps of a cause that does not guard the keys could delete them.
            let comes_first = if finding.guards_last_copy { guards && explains } else { guards || explains };
            if comes_first && other.check_result.check.code != check_result.check.code {
                return Some(other.check_result);
            }
        }
        None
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
            cause.into_iter().for_each(|cause| cause.consequences.push(effect.check_result));
        }
        causes
    }

    /// Returns the worst firing check that explains findings of `effect`; `None` if one of its findings has no cause.
    fn find_cause(&self, effect: &FiringCheck<'a>) -> Option<&FiringCheck<'a>> {
        let mut worst = self.firing.len();
        for finding in effect.check_result.state.findings() {
            let (shard, mut causes) = (shard_of(finding, self.view), self.firing.iter());
            worst = worst.min(causes.position(|cause| cause.explains(effect.check_result, finding, shard))?);
        }
        self.firing.get(worst)
    }

    /// Follows the chain of causes to its end. It has one: a test ensures that no check explains itself through others.
    fn find_root_cause<'b>(&'b self, effect: &'b FiringCheck<'a>) -> &'b FiringCheck<'a> {
        let mut root = effect;
        while let Some(cause) = self.find_cause(root) {
            root = cause;
        }
        root
    }
}

fn shard_of<'a>(finding: &'a Finding, view: &'a ClusterView) -> &'a str {
    finding.subject.shard_in(view).unwrap_or_default()
}

/// The shard of a finding and those of its nodes. Without shard ids, each side of a split brain counts as a shard.
fn list_shards<'a>(finding: &'a Finding, view: &'a ClusterView) -> impl Iterator<Item = &'a str> {
    let nodes = finding.subject.nodes.iter().filter_map(|label| view.member_by_label(label));
    nodes.map(|node| &*node.shard).chain([shard_of(finding, view)])
}

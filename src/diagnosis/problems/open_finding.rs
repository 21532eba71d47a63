//! A finding as the readers of a poll get it: with its id, its check and its relations.

use crate::checks::{Check, CheckResult};
use rce_cluster::model::finding::Finding;
use rce_cluster::model::time::MonotonicTime;

/// Identifies a finding within one poll.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct FindingId {
    /// The index of the result of its check.
    pub(super) result: usize,
    /// The position of the finding among those of its check: 0 for the worst.
    pub position: usize,
}

/// Identifies a group of findings within one poll.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct GroupId(pub(super) usize);

/// A finding of one poll, with all that the poll has decided about it.
#[derive(Clone, Copy, Debug)]
pub struct OpenFinding<'a> {
    pub id: FindingId,
    /// The result of the check that reports the finding.
    pub result: &'a CheckResult,
    pub finding: &'a Finding,
    /// Since when the finding has been open.
    pub since: MonotonicTime,
    /// The larger problem that the finding is a part of.
    pub group: Option<GroupId>,
    /// The result of the check that reports the cause, if the finding is a consequence.
    pub explained_by: Option<&'a CheckResult>,
}

impl OpenFinding<'_> {
    /// Whether another finding explains this one.
    pub fn is_consequence(&self) -> bool {
        self.explained_by.is_some()
    }

    /// Whether both findings are parts of one group.
    pub fn shares_group(&self, other: &OpenFinding<'_>) -> bool {
        self.group.is_some() && self.group == other.group
    }

    /// Whether this finding can be the cause or the effect of a finding of `other`, in any poll. Incidents join such findings, even if they
    /// were never open at the same time.
    pub fn is_linked_to(&self, other: &Check) -> bool {
        let own = self.result.check;
        own.explains.contains(&other.code)
            || other.explains.contains(&own.code)
            || self.finding.caused_by == Some(other.code)
    }

    /// A sort key for a list in which causes come before the consequences of the same priority.
    pub fn rank_causes_first(&self) -> impl Ord + use<> {
        (self.result.severity, self.is_consequence(), self.result.rank())
    }
}

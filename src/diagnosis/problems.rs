//! The problems of one poll: the results of all checks, and how their findings relate to each other.
//!
//! [`Problems::new`] decides once which findings are consequences of others. Alerts, incidents, plans and all views ask that value. The
//! table of the relations is in `docs/development/architecture.md`.

mod explanations;
mod guards;
pub mod inhibition;
mod open_finding;
mod root_causes;

use std::collections::BTreeMap;
use std::sync::Arc;

use crate::checks::{Check, CheckResult};
use explanations::Explainer;
use guards::Guard;
use rce_cluster::model::cluster_view::ClusterView;
use rce_cluster::model::finding::{Finding, NodeGroup};
use rce_cluster::model::sorting::Order;
use rce_cluster::model::time::MonotonicTime;

pub(crate) use explanations::is_on_other_node;
pub use open_finding::{FindingId, GroupId, OpenFinding};
pub use root_causes::RootCause;

/// The results of all checks in one poll, with the relations between their findings.
///
/// The results are private, so that nobody can change a finding and keep its old relations. To change them, take them out with
/// [`Problems::into_check_results`], and build a new value.
#[derive(Clone, Debug, Default)]
pub struct Problems {
    results: Vec<CheckResult>,
    /// The checks with findings, the most urgent first.
    firing: Vec<FiringCheck>,
    findings: BTreeMap<FindingId, Relations>,
    /// The finding of each group that has the summary and the steps for the whole group.
    carriers: BTreeMap<GroupId, FindingId>,
}

#[derive(Clone, Debug)]
struct FiringCheck {
    /// The index of the check's result.
    index: usize,
    guard: Guard,
}

/// What a poll has decided about one finding.
#[derive(Clone, Copy, Debug)]
struct Relations {
    group: Option<GroupId>,
    /// The index of the result whose findings explain this finding.
    explained_by: Option<usize>,
    since: MonotonicTime,
}

impl Problems {
    /// Decides the relations between the findings of a poll. Each finding counts as new, until [`Problems::set_since`] gives its age.
    pub fn new(results: Vec<CheckResult>, view: &ClusterView) -> Self {
        let firing = list_firing_checks(&results, view);
        let groups = number_groups(&results);
        let mut carriers = BTreeMap::new();
        for (id, finding) in list_with_ids(&results) {
            if let Some(group) = groups.get(&id)
                && finding.carries_group
            {
                carriers.entry(*group).or_insert(id);
            }
        }

        let explainer = Explainer::new(&results, &firing, view);
        let mut findings = BTreeMap::new();
        for (id, finding) in list_with_ids(&results) {
            let group = groups.get(&id).copied();
            let explained_by = match group.and_then(|group| carriers.get(&group)) {
                Some(_) if finding.carries_group => None,
                Some(carrier) => Some(carrier.result),
                None => explainer.find_cause(&results[id.result], finding),
            };
            findings.insert(id, Relations { group, explained_by, since: view.polled_at });
        }

        Self { results, firing, findings, carriers }
    }

    /// The result of every enabled check, in the order of [`CHECKS`](crate::checks::CHECKS).
    pub fn check_results(&self) -> &[CheckResult] {
        &self.results
    }

    /// Gives up the relations, so that the results can be changed.
    pub fn into_check_results(self) -> Vec<CheckResult> {
        self.results
    }

    /// Finds the result of the check with this code; `None` if the check is disabled.
    pub fn find_result(&self, code: &str) -> Option<&CheckResult> {
        self.results.iter().find(|result| result.check.code == code)
    }

    /// Sets since when a finding has been open.
    pub fn set_since(&mut self, id: FindingId, since: MonotonicTime) {
        if let Some(relations) = self.findings.get_mut(&id) {
            relations.since = since;
        }
    }

    /// Lists all findings, in the order of the table of the checks.
    pub fn list_findings(&self) -> impl Iterator<Item = OpenFinding<'_>> {
        self.findings.iter().map(|(id, relations)| self.to_open_finding(*id, *relations))
    }

    /// Lists all findings, the most urgent first.
    pub fn list_by_urgency(&self) -> impl Iterator<Item = OpenFinding<'_>> {
        self.firing.iter().flat_map(|check| self.list_findings_at(check.index))
    }

    /// Lists the findings that no other finding explains, the most urgent first.
    pub fn list_unexplained(&self) -> impl Iterator<Item = OpenFinding<'_>> {
        self.list_by_urgency().filter(|open| !open.is_consequence())
    }

    /// Lists the findings of one check, the worst first.
    pub fn list_findings_of(&self, check: &Check) -> impl Iterator<Item = OpenFinding<'_>> + use<'_> {
        let firing = self.firing.iter().find(|firing| self.results[firing.index].check.is(check));
        firing.into_iter().flat_map(|firing| self.list_findings_at(firing.index))
    }

    /// Lists the findings of one check with the consequences at the end. Both parts have their worst finding first.
    pub fn list_consequences_last(&self, check: &Check) -> Vec<OpenFinding<'_>> {
        let mut findings = Vec::from_iter(self.list_findings_of(check));
        findings.order_by_key(OpenFinding::is_consequence);
        findings
    }

    /// Finds the finding that has the summary and the steps for the whole group of `part`. That can be `part` itself.
    pub fn find_carrier(&self, part: OpenFinding<'_>) -> Option<OpenFinding<'_>> {
        let id = self.carriers.get(&part.group?)?;
        Some(self.to_open_finding(*id, *self.findings.get(id)?))
    }

    fn list_findings_at(&self, result: usize) -> impl Iterator<Item = OpenFinding<'_>> {
        let ids = FindingId { result, position: 0 }..FindingId { result: result + 1, position: 0 };
        self.findings.range(ids).map(|(id, relations)| self.to_open_finding(*id, *relations))
    }

    fn to_open_finding(&self, id: FindingId, relations: Relations) -> OpenFinding<'_> {
        let result = &self.results[id.result];
        OpenFinding {
            id,
            result,
            finding: &result.state.findings()[id.position],
            since: relations.since,
            group: relations.group,
            explained_by: relations.explained_by.map(|index| &self.results[index]),
        }
    }
}

/// Lists the checks that have findings, the most urgent first.
fn list_firing_checks(results: &[CheckResult], view: &ClusterView) -> Vec<FiringCheck> {
    let mut firing = Vec::new();
    for (index, result) in results.iter().enumerate() {
        let findings = result.state.findings();
        if !findings.is_empty() {
            firing.push(FiringCheck { index, guard: Guard::new(findings, view) });
        }
    }

    firing.order_by_key(|check| results[check.index].position());
    firing
}

fn list_with_ids(results: &[CheckResult]) -> impl Iterator<Item = (FindingId, &Finding)> {
    results.iter().enumerate().flat_map(|(index, result)| {
        let findings = result.state.findings().iter().enumerate();
        findings.map(move |(position, finding)| (FindingId { result: index, position }, finding))
    })
}

/// Gives each group a number, and returns the group of each finding that has one.
///
/// The findings of a group share one `Arc`. Equal contents would not do: a finding that is repeated from an earlier poll keeps the group of
/// that poll, and is no part of a new group with the same nodes.
fn number_groups(results: &[CheckResult]) -> BTreeMap<FindingId, GroupId> {
    let mut known: Vec<&Arc<NodeGroup>> = Vec::new();
    let mut groups = BTreeMap::new();

    for (id, finding) in list_with_ids(results) {
        let Some(group) = &finding.group else { continue };
        let number = known.iter().position(|other| Arc::ptr_eq(other, group)).unwrap_or(known.len());
        if number == known.len() {
            known.push(group);
        }
        groups.insert(id, GroupId(number));
    }
    groups
}

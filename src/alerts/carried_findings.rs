//! Keeps a finding about a node open while that node does not reply, until a majority flags it as FAIL. Otherwise a problem
//! that also blocks its node would start its hold again and again. A carried finding is no observation: it expires, and no hold
//! ends while it is carried.

use super::lasting::MAX_GAP;
use crate::checks::{CheckResult, RequiredReplies};
use crate::model::cluster_nodes::NodeId;
use crate::model::cluster_view::ClusterView;
use crate::model::finding::{CheckState, Finding};
use crate::model::time::MonotonicTime;

/// The findings about single nodes, from the last poll in which these replied.
#[derive(Clone, Debug, Default)]
pub(crate) struct CarriedFindings(Vec<LastFinding>);

#[derive(Clone, Debug)]
struct LastFinding {
    check: &'static str,
    node: NodeId,
    finding: Finding,
    seen_at: MonotonicTime,
    /// Whether it was added to the results of this poll.
    is_carried: bool,
}

impl CarriedFindings {
    /// Adds the last findings about silent nodes to the results, and stores those about the others.
    pub(crate) fn complete(&mut self, results: &mut [CheckResult], view: &ClusterView) {
        self.0.retain(|last| {
            is_silent(view, last.node) && view.polled_at.duration_since(last.seen_at) <= MAX_GAP
        });
        // The other checks judge silent nodes themselves, by the replies of peers.
        for result in results.iter_mut().filter(|it| it.check.required_replies == RequiredReplies::AnyNode) {
            let missing = self.find_missing(result);
            self.store(result, view);
            match &mut result.state {
                CheckState::Firing(findings) => findings.extend(missing),
                CheckState::Clear => result.state = CheckState::from_findings(missing),
                CheckState::Unknown(_) | CheckState::NotApplicable(_) => {}
            }
        }
    }

    /// Whether a finding of this poll was carried, and not observed.
    pub(super) fn contains(&self, check: &str, finding: &Finding) -> bool {
        self.0
            .iter()
            .any(|last| last.is_carried && last.check == check && last.finding.subject == finding.subject)
    }

    fn find_missing(&mut self, result: &CheckResult) -> Vec<Finding> {
        let mut missing = Vec::new();
        for last in self.0.iter_mut().filter(|last| last.check == result.check.code) {
            let nodes = &last.finding.subject.nodes;
            last.is_carried = result.state.findings().iter().all(|finding| finding.subject.nodes != *nodes);
            if last.is_carried {
                let summary = format!("{} It has not replied since.", last.finding.summary);
                missing.push(Finding { summary, ..last.finding.clone() });
            }
        }
        missing
    }

    fn store(&mut self, result: &CheckResult, view: &ClusterView) {
        for finding in result.state.findings() {
            if let [label] = &finding.subject.nodes[..]
                && let Some(node) = view.member_by_label(label).filter(|node| node.info().is_some())
            {
                self.0.push(LastFinding {
                    check: result.check.code,
                    node: node.id,
                    finding: finding.clone(),
                    seen_at: view.polled_at,
                    is_carried: false,
                });
            }
        }
    }
}

fn is_silent(view: &ClusterView, id: NodeId) -> bool {
    view.member(id)
        .is_some_and(|node| node.query_error().is_some() && node.info().is_none() && !node.is_failed)
}

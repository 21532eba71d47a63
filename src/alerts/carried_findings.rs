//! Keeps a finding about a node open while that node does not reply, until a majority flags it as FAIL. Otherwise a problem
//! that also blocks its node would start its hold again and again.

use crate::checks::{CheckResult, RequiredReplies};
use crate::model::cluster_nodes::NodeId;
use crate::model::cluster_view::ClusterView;
use crate::model::finding::{CheckState, Finding};

/// The findings about single nodes, from the last poll in which these replied.
#[derive(Clone, Debug, Default)]
pub(crate) struct CarriedFindings(Vec<(&'static str, NodeId, Finding)>);

impl CarriedFindings {
    /// Adds the last findings about silent nodes to the results, and stores those about the others.
    pub(crate) fn complete(&mut self, results: &mut [CheckResult], view: &ClusterView) {
        self.0.retain(|(_, id, _)| {
            view.member(*id)
                .is_some_and(|node| node.query_error().is_some() && node.info().is_none() && !node.is_failed)
        });
        // The other checks judge silent nodes themselves, by the replies of peers.
        for result in
            results.iter_mut().filter(|result| result.check.required_replies == RequiredReplies::AnyNode)
        {
            let code = result.check.code;
            let mut missing = Vec::new();
            for (.., last) in self.0.iter().filter(|(check, ..)| *check == code) {
                if result.state.findings().iter().all(|finding| finding.subject.nodes != last.subject.nodes) {
                    missing.push(Finding {
                        summary: format!("{} It has not replied since.", last.summary),
                        ..last.clone()
                    });
                }
            }
            for finding in result.state.findings() {
                if let [label] = &finding.subject.nodes[..]
                    && let Some(node) = view.member_by_label(label).filter(|node| node.info().is_some())
                {
                    self.0.push((code, node.id, finding.clone()));
                }
            }
            match &mut result.state {
                CheckState::Firing(findings) => findings.extend(missing),
                CheckState::Clear => result.state = CheckState::from_findings(missing),
                CheckState::Unknown(_) | CheckState::NotApplicable(_) => {}
            }
        }
    }
}

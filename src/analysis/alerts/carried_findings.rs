//! Keeps a finding about a node open while that node does not reply, until a majority flags the node as FAIL. Such a finding is *carried*.
//! Otherwise a problem that also blocks its node would start its hold again and again. A carried finding was not observed in this poll, so
//! it expires after a while, and cannot complete the hold of an alert.
//!
//! A finding that also depends on the replies of the node's peers cannot be carried. Its check is reported as unknown instead of clear
//! while the node does not reply. The same applies to a node whose counters were reset a moment ago.

use std::cell::LazyCell;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::lasting::MAX_GAP;
use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::cluster_view::ClusterView;
use rce_cluster::model::finding::{CheckState, Finding, Subject};
use rce_cluster::model::grouping::group_by;
use rce_cluster::model::time::MonotonicTime;
use rce_diagnosis::checks::{CheckResult, RequiredReplies};

/// What the checks found about each node in the last poll in which it replied.
#[derive(Clone, Debug, Default)]
pub(crate) struct CarriedFindings {
    /// The findings about single nodes.
    findings: Vec<LastFinding>,
    /// The checks that had any finding about a node, with the time of that poll.
    reported: BTreeMap<(&'static str, NodeId), MonotonicTime>,
    polled_at: MonotonicTime,
}

#[derive(Clone, Debug)]
struct LastFinding {
    check: &'static str,
    node: NodeId,
    /// The finding is in an `Arc`, because each save of the state copies all alerts.
    finding: Arc<Finding>,
    seen_at: MonotonicTime,
    /// Whether the finding was added to the results of this poll.
    is_carried: bool,
}

impl CarriedFindings {
    /// Adds to the results the last findings about nodes that do not reply, and stores the findings about nodes that do. `reset` are the
    /// nodes whose counters were just reset, and which therefore have no rates yet.
    pub(crate) fn complete(
        &mut self,
        results: &mut [CheckResult],
        view: &ClusterView,
        reset: &BTreeSet<NodeId>,
    ) {
        self.remove_outdated(view, reset);

        // Only checks with `AnyNode` carry findings. The other checks judge a silent node themselves, by the replies of its peers.
        for result in results.iter_mut().filter(|it| it.check.required_replies == RequiredReplies::AnyNode) {
            let missing = self.find_missing(result);
            self.store(result, view);
            match &mut result.state {
                CheckState::Firing(findings) => findings.extend(missing),
                CheckState::Clear => result.state = CheckState::from_findings(missing),
                CheckState::Unknown(_) | CheckState::NotApplicable(_) => {}
            }
        }

        self.mark_checks_unknown(results, view, reset);
        self.store_reported(results, view);
    }

    /// Forgets the stored findings that are too old, and those about nodes that the checks can examine again.
    fn remove_outdated(&mut self, view: &ClusterView, reset: &BTreeSet<NodeId>) {
        let is_recent = |seen_at| view.polled_at.duration_since(seen_at) <= MAX_GAP;
        self.findings.retain(|last| is_silent(view, last.node) && is_recent(last.seen_at));

        // An entry of the last poll is kept whatever its age, because the poll interval can be longer than `MAX_GAP`.
        let last_poll = self.polled_at;
        self.reported.retain(|(_, node), at| {
            let lacks_data = is_silent(view, *node) || reset.contains(node);
            lacks_data && (is_recent(*at) || *at == last_poll)
        });
        self.polled_at = view.polled_at;
    }

    /// Makes a clear check unknown if it had a finding about a node that is now silent, or whose counters were reset.
    fn mark_checks_unknown(&self, results: &mut [CheckResult], view: &ClusterView, reset: &BTreeSet<NodeId>) {
        for (code, id) in self.reported.keys() {
            let clear = results.iter_mut().find(|it| it.check.code == *code && it.state == CheckState::Clear);
            let Some(result) = clear else { continue };
            let Some(member) = view.member(*id) else { continue };

            let what = if reset.contains(id) { "has reset its counters" } else { "has not replied" };
            result.state = CheckState::Unknown(format!("{member} {what} since it had this problem"));
        }
    }

    /// Records which checks have a finding about which of the replying nodes. A finding that names only a shard counts for the owners of
    /// that shard's slots.
    fn store_reported(&mut self, results: &[CheckResult], view: &ClusterView) {
        let owners = LazyCell::new(|| group_by(view.owners(), |owner| &owner.shard));
        for result in results {
            for Subject { nodes, shard, .. } in result.state.findings().iter().map(|finding| &finding.subject)
            {
                let mut members =
                    Vec::from_iter(nodes.iter().filter_map(|label| view.member_by_label(label)));
                if nodes.is_empty()
                    && let Some(shard) = shard
                {
                    members.extend(owners.get(shard).into_iter().flatten());
                }

                for member in members.into_iter().filter(|member| member.info().is_some()) {
                    self.reported.insert((result.check.code, member.id), view.polled_at);
                }
            }
        }
    }

    /// Whether a finding of this poll was carried, and not observed.
    pub(super) fn contains(&self, check: &str, finding: &Finding) -> bool {
        self.findings
            .iter()
            .any(|last| last.is_carried && last.check == check && last.finding.subject == finding.subject)
    }

    fn find_missing(&mut self, result: &CheckResult) -> Vec<Finding> {
        let mut missing = Vec::new();
        for last in self.findings.iter_mut().filter(|last| last.check == result.check.code) {
            let nodes = &last.finding.subject.nodes;
            last.is_carried = result.state.findings().iter().all(|finding| finding.subject.nodes != *nodes);
            if last.is_carried {
                missing.push(Finding::clone(&last.finding).with_details("It has not replied since."));
            }
        }
        missing
    }

    fn store(&mut self, result: &CheckResult, view: &ClusterView) {
        for finding in result.state.findings() {
            if let [label] = &finding.subject.nodes[..]
                && let Some(node) = view.member_by_label(label).filter(|node| node.info().is_some())
            {
                self.findings.push(LastFinding {
                    check: result.check.code,
                    node: node.id,
                    finding: Arc::new(finding.clone()),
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

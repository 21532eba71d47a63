//! The findings of each node, for the dashboards. A finding about several nodes, such as a split brain, is listed for each of them.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::steady_text::SteadyText;
use super::text_format::Parts;
use rce_cluster::model::cluster_view::{ClusterView, Member};
use rce_cluster::model::finding::{Finding, Severity};
use rce_cluster::model::sorting::Ordered;
use rce_cluster::model::time::MonotonicTime;
use rce_diagnosis::problems::{OpenFinding, Problems};

/// Maximum number of rows that show the headline of their finding. It is limited because each change of a headline makes a new series.
/// Beyond the limit, a node gets only one row, for its most urgent finding, with the fixed summary of the check.
const MAX_HEADLINES: usize = 200;

#[derive(Clone, Debug)]
pub struct NodeFinding {
    pub node: Arc<str>,
    pub check: &'static str,
    pub severity: Severity,
    /// The rank of the finding among those of its node: 1 for the most urgent.
    pub position: usize,
    pub since: MonotonicTime,
    pub headline: Arc<str>,
}

/// Caches the headlines by check and node, so that they change as rarely as the texts of the open problems.
#[derive(Clone, Debug, Default)]
pub(crate) struct NodeFindings(BTreeMap<(&'static str, Arc<str>), SteadyText>);

impl NodeFindings {
    /// Returns one row for each node and each check that fires for it.
    pub(crate) fn update(&mut self, problems: &Problems, view: &ClusterView) -> Vec<NodeFinding> {
        let mut rows = Vec::new();
        let mut listed_by_node: BTreeMap<&str, Vec<OpenFinding<'_>>> = BTreeMap::new();

        for open in problems.list_findings().ordered_by_key(OpenFinding::rank_causes_first) {
            let check = open.result.check;
            for node in list_nodes(open.finding, view) {
                let listed = listed_by_node.entry(&node.label).or_default();
                let is_full = rows.len() >= MAX_HEADLINES;
                if (is_full && !listed.is_empty()) || listed.iter().any(|other| is_covered_by(&open, other)) {
                    continue;
                }
                listed.push(open);

                let headline =
                    if is_full { check.summary.into() } else { self.renew(&open, node, view.polled_at) };
                rows.push(NodeFinding {
                    node: Arc::clone(&node.label),
                    check: check.code,
                    severity: open.result.severity,
                    position: listed.len(),
                    since: open.since,
                    headline,
                });
            }
        }

        self.0.retain(|_, headline| headline.is_recent(view.polled_at));
        rows
    }

    fn renew(&mut self, open: &OpenFinding<'_>, node: &Member, now: MonotonicTime) -> Arc<str> {
        let key = (open.result.check.code, Arc::clone(&node.label));
        let write = || Parts::new(&open.finding.headline, "", &[]);
        let text = SteadyText::renew(self.0.remove(&key), open.result.severity, open.since, now, write);

        let headline = Arc::from(text.message.headline.as_str());
        self.0.insert(key, text);
        headline
    }
}

/// Whether a node needs no row for `open` if it has a row for `other`. That is so if both findings are of the same check, or have the same
/// headline. Two checks of one value with different limits have the same headline.
fn is_covered_by(open: &OpenFinding<'_>, other: &OpenFinding<'_>) -> bool {
    open.result.check.is(other.result.check) || open.finding.headline == other.finding.headline
}

/// Lists the nodes that get a row for a finding: those that it names, or else those of its shard. The finding that represents a group is
/// also listed for all nodes of the group.
fn list_nodes<'a>(finding: &Finding, view: &'a ClusterView) -> Vec<&'a Member> {
    let mut nodes = Vec::from_iter(finding.list_members(view));
    if let Some(shard) = finding.subject.shard_in(view) {
        let members = view.members.iter();
        if finding.subject.nodes.is_empty() {
            nodes.extend(members.filter(|node| *node.shard == *shard));
        } else if finding.subject.slots.is_some() {
            // The finding about a dead shard names only the owner of its slots, so the shard's other dead nodes are added.
            nodes.extend(members.filter(|node| !node.is_up() && *node.shard == *shard));
        }
    }

    if let Some(group) = &finding.group
        && finding.carries_group
    {
        nodes.extend(group.nodes.iter().filter_map(|id| view.member(*id)));
    }

    nodes.retain(|node| node.owns_label);
    nodes
}

//! How the table of the shards names a node.

use std::collections::BTreeMap;

use rce_analysis::poll_result::PollResult;
use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::cluster_view::{ClusterView, Member};
use rce_cluster::model::finding::role;
use rce_diagnosis::checks::SPLIT_BRAIN;

/// A node without an address is shown as this many digits of its id.
const SHORT_ID: usize = 8;

pub(super) struct NodeNames<'a> {
    view: &'a ClusterView,
    /// For each short name, the number of nodes that have it.
    uses: BTreeMap<String, usize>,
}

impl<'a> NodeNames<'a> {
    pub(super) fn new(view: &'a ClusterView) -> Self {
        let mut uses = BTreeMap::new();
        for name in view.members.iter().filter_map(|member| shorten_name(view, member)) {
            *uses.entry(name).or_default() += 1;
        }
        Self { view, uses }
    }

    /// Returns the address of a node, followed by the name of its pod or host.
    pub(super) fn write_full(&self, member: &Member) -> String {
        let address = write_address(member);
        match self.view.host_name(member) {
            Some(name) => format!("{address} {name}"),
            None => address,
        }
    }

    /// Returns the name of a node's pod or host without the domain. If other nodes have the same name, returns the address instead.
    pub(super) fn write_short(&self, member: &Member) -> String {
        match shorten_name(self.view, member) {
            Some(name) if self.uses.get(&name) == Some(&1) => name,
            _ => write_address(member),
        }
    }
}

fn write_address(member: &Member) -> String {
    let id = member.id.to_string();
    if *member.label == id { format!("id {id:.SHORT_ID$}") } else { member.label.to_string() }
}

/// Returns the name of the pod or host of a node. For the label `cache-0.cache.svc:6379`, that is `cache-0:6379`.
fn shorten_name(view: &ClusterView, member: &Member) -> Option<String> {
    if let Some(name) = view.host_name(member) {
        return Some(name.to_owned());
    }

    let (host, port) = member.label.rsplit_once(':')?;
    let (name, _) = host.split_once('.')?;
    name.starts_with(|c: char| c.is_ascii_alphabetic()).then(|| format!("{name}:{port}"))
}

/// Returns `winner` or `loser` for each side of a split brain.
pub(super) fn find_sides(result: &PollResult) -> BTreeMap<NodeId, &'static str> {
    let splits = result.problems.check_results().iter().filter(|it| it.check.is(&SPLIT_BRAIN));

    let mut sides = BTreeMap::new();
    for finding in splits.flat_map(|it| it.state.findings()) {
        for id in finding.nodes_with_role(role::WINNER) {
            sides.entry(*id).or_insert("winner");
        }
        for id in finding.nodes_with_role(role::LOSER) {
            sides.insert(*id, "loser");
        }
    }
    sides
}

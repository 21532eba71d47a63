//! Recognises the steps that change the topology. Each running node then writes its `nodes.conf`, and exits if it cannot.

use super::placeholders::{ends_word, find_servers};
use super::templates::StepTemplate;
use rce_cluster::model::address::Target;
use rce_cluster::model::cluster_view::ClusterView;
use rce_cluster::model::finding::Finding;

/// The commands that change the topology, as the templates write them.
const COMMANDS: [&str; 15] = [
    "repair assign",
    "repair close-slots",
    "repair forget",
    "repair meet",
    "repair move-orphans",
    "repair promote",
    "repair resync",
    "--cluster add-node",
    "--cluster create",
    "CLUSTER BUMPEPOCH",
    "CLUSTER MEET",
    "CLUSTER MIGRATESLOTS",
    "CLUSTER MIGRATION IMPORT",
    "CLUSTER REPLICATE",
    "CLUSTER RESET",
];

pub(super) fn changes_topology(step: &StepTemplate<'_>) -> bool {
    step.moves_slots || step.commands.iter().any(|line| COMMANDS.iter().any(|command| line.contains(command)))
}

/// Lists the servers outside the cluster that the commands of a step name, and whose last save has failed.
pub(super) fn list_failing_outsiders(
    step: &StepTemplate<'_>,
    roles: &Finding,
    view: &ClusterView,
) -> Vec<Target> {
    let mut named = Vec::new();
    for word in step.commands.iter().flat_map(|line| line.split(ends_word)) {
        if let Some((role, _)) = word.split_once('_') {
            named.extend(find_servers(role, roles));
        }
    }

    let failing = view.non_members.iter().filter(|node| node.has_failed_to_save);
    failing.filter(|node| named.contains(&&node.target)).map(|node| node.target.clone()).collect()
}

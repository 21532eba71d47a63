//! Decides which primaries get the function libraries of another node.

use std::collections::BTreeMap;

use super::plan::{Decision, NodeCommand, Plan, Stop, find_replying, list_nodes};
use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::cluster_view::ClusterView;

/// The code of each library of a node, by its name.
pub type Libraries = BTreeMap<String, Vec<u8>>;

/// Decides how to copy the libraries `wanted` to nodes, each with the libraries that it has.
pub fn decide(
    view: &ClusterView,
    wanted: &Libraries,
    nodes: &[(NodeId, Libraries)],
    replaces: bool,
) -> Decision {
    if wanted.is_empty() {
        return Err(Stop::Refuse("The source has no function libraries.".to_owned()));
    }

    let mut commands = Vec::new();
    let mut cautions = Vec::new();
    for (id, present) in nodes {
        let (node, target) = find_replying(view, *id)?;
        if wanted.iter().all(|(name, code)| present.get(name) == Some(code)) {
            continue;
        }
        if !node.is_primary() {
            return Err(Stop::Refuse(format!(
                "{node} is a replica, and gets its libraries from its primary."
            )));
        }

        let differing =
            present.iter().filter(|(name, code)| wanted.get(*name).is_some_and(|new| new != *code));
        match list_nodes(differing.map(|(name, _)| name)) {
            names if names.is_empty() => {}
            names if replaces => cautions.push(format!("{node} loses its own code of {names}.")),
            names => {
                return Err(Stop::Refuse(format!(
                    "{node} has other code for {names}. To overwrite it, add --replace."
                )));
            }
        }

        // Without REPLACE, a library with the same code would be an error, too.
        commands.push(NodeCommand::new(target, "FUNCTION RESTORE PAYLOAD REPLACE"));
    }

    let names = list_nodes(wanted.keys());
    if commands.is_empty() {
        return Err(Stop::Done(format!("Each of the nodes has the libraries {names}.")));
    }
    let summary =
        format!("The libraries {names} are copied. PAYLOAD is the reply of the source to FUNCTION DUMP.");
    Ok(Plan { cautions, ..Plan::new(summary, commands, ()) })
}

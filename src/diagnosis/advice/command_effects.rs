//! Reads from a command of a template what it does to the cluster. So a plain `redis-cli` command gets its precautions without a mark.

use rce_cluster::model::finding::role;

/// The commands that change the topology. Each running node then writes its `nodes.conf`, and exits if it cannot.
const TOPOLOGY_CHANGES: [&str; 15] = [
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

/// The commands that delete the keys of a node, each with the word that precedes this node.
const DELETIONS: [(&str, &str); 4] = [
    ("CLUSTER REPLICATE", "-h"),
    ("CLUSTER RESET", "-h"),
    ("SHUTDOWN NOSAVE", "-h"),
    ("repair resync", "resync"),
];

/// The commands that give a primary a new replica, each with the word that precedes this primary.
const NEW_REPLICAS: [(&str, &str); 2] = [("CLUSTER REPLICATE", "REPLICATE"), ("--as-replica", "meet")];

pub(super) fn changes_topology(line: &str) -> bool {
    TOPOLOGY_CHANGES.iter().any(|command| line.contains(command))
}

/// The role of the nodes whose keys a command deletes.
pub(super) fn find_emptied_role(line: &str) -> Option<&str> {
    find_role(line, &DELETIONS)
}

/// The role of the primaries that must give a full sync after a command.
pub(super) fn find_copied_role(line: &str) -> Option<&str> {
    find_role(line, &NEW_REPLICAS)
}

/// The role of the replicas that change places with a working primary.
pub(super) fn find_swapped_role(line: &str) -> Option<&str> {
    find_role(line, &[("repair promote", "promote")]).filter(|_| !line.contains("--replaces"))
}

fn find_role<'a>(line: &'a str, commands: &[(&str, &str)]) -> Option<&'a str> {
    let (_, word_before) = commands.iter().find(|(command, _)| line.contains(command))?;
    let placeholder = line.split(' ').skip_while(|word| word != word_before).nth(1)?;
    Some(placeholder.split_once('_').map_or(role::NODE, |(role, _)| role))
}

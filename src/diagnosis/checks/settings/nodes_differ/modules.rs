//! Compares the modules of nodes, by name and version.
//!
//! Servers come with built-in modules, so a rolling upgrade adds and updates some. That is not reported while all nodes of each server
//! version agree. A module that is missing after the upgrade is reported, unless it was built into the old server.

use super::{list_members, start_finding};
use crate::checks::prelude::*;
use crate::checks::settings::config_drift::describe_values;
use rce_cluster::model::control_characters::replace_control_characters;
use rce_cluster::model::replying_node::modules::BUILT_IN_MODULES;
use rce_cluster::model::server_version::ServerVersion;

const NOT_LOADED: &str = "not loaded";

/// A node, with the version of each of its modules by name.
type NodeModules<'a> = (Node<'a>, BTreeMap<&'a str, &'a str>);

/// The finding about the modules of `sources` that are not the same on all `nodes`.
pub(super) fn compare(sources: &[Node<'_>], nodes: &[Node<'_>]) -> Option<Finding> {
    let all = nodes.iter().filter_map(|node| read_modules(*node)).collect_vec();
    if all.iter().map(|(_, modules)| modules).all_equal() {
        return None;
    }

    let sources = sources.iter().filter_map(|node| read_modules(*node));
    let names: BTreeSet<&str> = sources.flat_map(|(_, modules)| modules.into_keys()).collect();
    let mut differences = Vec::new();
    let mut evidence = Vec::new();
    let mut lacking = Vec::new();
    for name in names {
        let mut values: BTreeMap<String, Vec<Node<'_>>> = BTreeMap::new();
        for (node, modules) in &all {
            let version =
                modules.get(name).map(|version| format!("version {}", replace_control_characters(version)));
            values.entry(version.unwrap_or_else(|| NOT_LOADED.to_owned())).or_default().push(*node);
        }
        if values.len() < 2 || is_part_of_upgrade(name, &all) {
            continue;
        }

        let number = |(_, modules): &NodeModules<'_>| {
            modules.get(name).map(|version| (version.len(), version.to_string()))
        };
        let newest = all.iter().map(number).max()?;
        lacking.extend(all.iter().filter(|loaded| number(loaded) != newest).map(|(node, _)| *node));

        let name = replace_control_characters(name);
        let (text, nodes) = describe_values("modules", &values);
        differences.push(format!("{name} ({text})"));
        evidence.push((name, nodes));
    }
    if differences.is_empty() {
        return None;
    }

    let lacking = list_members(lacking);
    let finding = start_finding(&lacking, "module", differences.len(), &differences)
        .in_situation("modules_differ")
        .with_map("modules", evidence)
        .with_nodes("LACKING", lacking);
    Some(finding)
}

fn read_modules(node: Node<'_>) -> Option<NodeModules<'_>> {
    Some((node, node.read_modules()?))
}

/// Whether a module differs only because the versions of the servers do.
fn is_part_of_upgrade(name: &str, all: &[NodeModules<'_>]) -> bool {
    let by_server = group_by(all, |(node, _)| node.version());
    if !by_server.values().all(|same| same.iter().map(|(_, modules)| modules.get(name)).all_equal()) {
        return false;
    }
    let server = |(node, _): &NodeModules<'_>| node.snapshot.server_version()?.parse::<ServerVersion>().ok();
    let (with, without): (Vec<_>, Vec<_>) = all.iter().partition(|(_, modules)| modules.contains_key(name));
    BUILT_IN_MODULES.contains(&name)
        || without.into_iter().map(server).max() < with.into_iter().map(server).min()
}

//! Decides on which nodes a setting is changed.

use super::plan::{Decision, NodeCommand, Plan, Stop, find_replying, list_nodes};
use rce_cluster::model::cluster_nodes::{FailureFlag, NodeId};
use rce_cluster::model::cluster_view::{ClusterView, Member};
use rce_cluster::model::plural::format_count;
use rce_cluster::model::sorting::Order;
use rce_cluster::shard::find_harm;

/// The setting with which a node refuses all keys while any slot is not served.
pub const FULL_COVERAGE: &str = "cluster-require-full-coverage";

/// Whether the value of a setting is a password. `name` is in lower case.
pub fn is_secret(name: &str) -> bool {
    name.ends_with("pass") || name.ends_with("auth") || name.contains("password")
}

/// Decides how to change a setting on the named nodes, in their order, or else on all that reply. `name` is in lower case.
pub fn decide(view: &ClusterView, name: &str, value: &str, named: &[NodeId]) -> Decision {
    let mut ids = named.to_vec();
    let mut cautions = Vec::new();
    if named.is_empty() {
        let (mut replying, silent): (Vec<_>, Vec<_>) = view.members.iter().partition(|member| member.is_up());
        // A higher limit must reach the replicas before their primary uses it.
        replying.order_by_key(|member| member.is_primary());
        ids = replying.iter().map(|member| member.id).collect();
        if !silent.is_empty() {
            cautions.push(format!("These nodes do not reply, and keep their value: {}.", list_nodes(silent)));
        }
    }

    if name == FULL_COVERAGE && value.eq_ignore_ascii_case("yes") {
        require_full_coverage(view)?;
    }

    let mut commands = Vec::new();
    let mut harmed_owners = Vec::new();
    let mut harmed_others = Vec::new();
    for id in ids {
        let (node, target) = match view.member(id).filter(|node| node.is_up()) {
            // A node that loads its data accepts settings.
            Some(node) => (node, node.replies_at()),
            None => find_replying(view, id).map(|(node, target)| (node, Some(target)))?,
        };
        if name.starts_with("repl-diskless-sync") && node.has_hold() {
            return Err(Stop::Refuse(format!(
                "{node} holds back full syncs, which may protect keys. Run `repair release {node}` first."
            )));
        }

        if let Some(harm) = find_harm(view, node, name, value) {
            let harmed = if node.owns_slots() { &mut harmed_owners } else { &mut harmed_others };
            harmed.push((node, harm));
        }
        commands.extend(target.map(|target| NodeCommand::new(target, "CONFIG SET").with(name).with(value)));
    }

    let summary = format!("{name} becomes \"{value}\" on {}.", format_count(commands.len(), "node"));
    cautions.extend(describe_harm(name, value, &harmed_others));
    Ok(Plan {
        cautions,
        risks: Vec::from_iter(describe_harm(name, value, &harmed_owners)),
        ..Plan::new(summary, commands, ())
    })
}

/// Names the harm to the node with most keys, and counts the other nodes.
fn describe_harm(name: &str, value: &str, harmed: &[(&Member, String)]) -> Option<String> {
    let (node, harm) = harmed.iter().max_by_key(|(node, _)| node.keys())?;
    let when = if node.owns_slots() { "" } else { ", as a primary," };
    let more = match harmed.len() - 1 {
        0 => String::new(),
        others => format!(" It would harm {} in the same way.", format_count(others, "more node")),
    };
    Some(format!("`{name}` {value} would make {node}{when} {harm}.{more}"))
}

/// Checks that turning on `cluster-require-full-coverage` stops no node. A node would stop if a slot is uncovered, or if its own node table
/// flags any slot owner as FAIL.
fn require_full_coverage(view: &ClusterView) -> Result<(), Stop> {
    let rows = view.node_tables.iter().flat_map(|reported| &reported.table.rows);
    let flagged = rows.filter(|row| row.failure_flag == FailureFlag::Fail).map(|row| row.slots.len()).max();
    match view.coverage.count_uncovered().max(flagged.unwrap_or(0)) {
        0 => Ok(()),
        slots => Err(Stop::Wait(format!(
            "No working primary serves {}, so this value would stop the healthy shards, too. Repair that first.",
            format_count(slots, "slot")
        ))),
    }
}

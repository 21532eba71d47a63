//! Nodes whose `repl-diskless-sync-delay` is many minutes. Repairs set such a value to hold back full syncs, and it may have been left
//! on.
//!
//! Replicas count, because a failover makes them primaries.

use crate::checks::prelude::*;

const SETTING: &str = "repl-diskless-sync-delay";

/// Describes the long delay of a node; `None` if it has none.
pub fn find_long_sync_delay(node: &Member) -> Option<Finding> {
    let delay = node.hold_seconds()?;
    let headline = format!("Full syncs are held back: {SETTING} is {delay} on {node}.");
    let details = "A new or restarted replica of this node gets no keys until that delay has passed.";
    Some(
        Finding::new(Subject::node(node), headline)
            .with_details(details)
            .with_evidence("sync_delay", Seconds(delay as f64)),
    )
}

pub(super) fn find_held_syncs(context: &Context<'_>) -> Vec<Finding> {
    let mut findings = Vec::new();
    for Node { member, .. } in context.replying_nodes() {
        let Some(finding) = find_long_sync_delay(member) else { continue };
        let waiting = list_protected_nodes(context, member);
        let situation = if waiting.is_empty() { "syncs_held_back" } else { "syncs_held_for_a_node" };
        findings.push(finding.in_situation(situation).with_nodes(role::WAITING, waiting));
    }
    findings
}

/// Lists the nodes whose keys the hold of a node may protect; empty if it has no hold.
pub(in crate::checks) fn list_protected_nodes<'a>(
    context: &Context<'a>,
    holding: &Member,
) -> Vec<&'a Member> {
    if !holding.has_hold() {
        return Vec::new();
    }
    context.view.members.iter().filter(|node| may_wait_for(context, node, holding)).collect()
}

/// Whether a node may lose keys in a full sync from the `holding` node. A replaced primary counts in any shard, because its shard is
/// unknown without shard ids.
fn may_wait_for(context: &Context<'_>, node: &Member, holding: &Member) -> bool {
    if node.id == holding.id {
        return false;
    }

    let is_same_shard = node.shard == holding.shard;
    if !node.is_primary() {
        return is_same_shard && !node.is_link_up();
    }
    if !node.owns_slots() {
        return !node.is_up();
    }
    !node.slots.is_disjoint(&holding.slots) || (is_same_shard && context.view.is_flagged(node))
}

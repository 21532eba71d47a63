//! Nodes whose `repl-diskless-sync-delay` is many minutes. Repairs set such a value to hold back full syncs, and it may have been left
//! on.
//!
//! Replicas count, because a failover makes them primaries.

use crate::checks::node_states::list_protected_nodes;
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

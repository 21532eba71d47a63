//! Says what cannot be told from the pasted replies.

use std::collections::BTreeMap;

use super::MAX_SKIPPED;
use super::completeness::{Certainty, Completeness};
use super::nodes::PastedNode;
use super::parts::{ReplyKind, Skipped};
use crate::poll_result::PollResult;
use rce_cluster::model::cluster_view::ClusterView;
use rce_cluster::model::formats::join_first;
use rce_cluster::model::plural::format_count;
use rce_cluster::model::slots::SlotSet;

/// Maximum number of open migrations that are named. The JSON report lists all of them.
const MAX_MIGRATIONS: usize = 10;

/// Maximum number of slots that are named for one migration.
const MAX_SLOTS: usize = 10;

/// Returns one entry for each limit, in whole sentences.
pub(super) fn describe_limits(
    result: &PollResult,
    nodes: &[PastedNode],
    completeness: &Completeness,
    has_cluster_check: bool,
    skipped: &[Skipped],
) -> Vec<String> {
    let kinds: Vec<ReplyKind> = nodes.iter().flat_map(|node| &node.parts).map(|part| part.kind).collect();
    let mut limits = vec![
        "The text shows one moment. It does not show rates, how long a problem has lasted, or the state now.",
    ];
    limits.push(match kinds.iter().filter(|kind| kind.is_table()).count() {
        0 => "The text has no node table. CLUSTER NODES shows which nodes have failed, and which node owns each slot.",
        1 => "This is one node's view, and that node may be cut off. A split brain shows only in the node tables of several nodes.",
        _ => "The node tables may be from different moments. If a failover happened between them, it looks like a split brain.",
    });

    if has_cluster_check {
        limits.push(
            "redis-cli --cluster check lists only the nodes that it has reached and that are not flagged as FAIL. It does not show \
             whether a replica is in sync, or whether a node refuses commands.",
        );
    }
    if skipped.len() >= MAX_SKIPPED {
        limits.push("More lines were skipped than this report lists.");
    }
    if kinds.contains(&ReplyKind::NodesConf) {
        limits.push(
            "A nodes.conf shows what its node knew when it last saved the file, not which nodes run. The file of a primary that stopped \
             before its failover still claims the old slots.",
        );
    }
    if completeness.rows == Certainty::Unconfirmed {
        limits.push("Lines of a node table may be cut off or filtered out. CLUSTER INFO from the same node shows whether it is complete.");
    }

    limits.push(if kinds.contains(&ReplyKind::Info) {
        "Memory, persistence and replication are judged only for nodes whose INFO is in the text."
    } else {
        "The text has no INFO, so nothing is known about memory, persistence, replication and keys."
    });

    let mut limits: Vec<String> = limits.into_iter().map(str::to_owned).collect();
    if let Certainty::Incomplete(why) = &completeness.rows {
        limits.push(format!(
            "The text is cut off or filtered, so nodes and slots that it lacks do not count as lost: {why}."
        ));
    }

    limits.extend(describe_migrations(&result.view));
    limits
}

/// Returns one entry for each pair of nodes with open slots.
fn describe_migrations(view: &ClusterView) -> Vec<String> {
    let mut slots_by_ends: BTreeMap<_, SlotSet> = BTreeMap::new();
    for open in view.open_migrations() {
        let ends = [open.source, open.target]
            .map(|id| id.and_then(|id| view.member(id)).map_or("an unknown node", |member| &*member.label));
        slots_by_ends.entry(ends).or_default().insert_all(&open.slots);
    }

    let mut entries = Vec::new();
    for ([source, target], slots) in slots_by_ends.iter().take(MAX_MIGRATIONS) {
        let count = format_count(slots.len(), "slot");
        let numbers = join_first(slots.iter(), MAX_SLOTS);
        entries.push(format!(
            "A migration of {count} from {source} to {target} is open: {numbers}. It is stuck if a later CLUSTER NODES shows the same \
             slots in brackets."
        ));
    }

    let others = SlotSet::union_of(slots_by_ends.values().skip(MAX_MIGRATIONS));
    if !others.is_empty() {
        entries.push(format!(
            "Migrations between other nodes have {} open.",
            format_count(others.len(), "further slot")
        ));
    }
    entries
}

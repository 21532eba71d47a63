//! The parts of the memory that nodes use on their host, other than buffers: keys, what a replica needs beyond its primary,
//! fragmentation, and the pages that exist twice because they were changed while a child process runs.

use super::large_buffers::{LARGE_SHARE, NAMED_SHARE};
use crate::checks::prelude::*;
use rce_cluster::model::child_process::ChildProcess;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum PartKind {
    Keys,
    ExcessOfReplica,
    Fragmentation,
    CopiedPages,
}

impl PartKind {
    /// Measures the bytes of this part on one node. The resident memory does not contain the copied pages.
    pub(super) fn measure(self, context: &Context<'_>, node: Node<'_>) -> u64 {
        match self {
            Self::Keys => measure_dataset(node) - measure_excess(context, node),
            Self::ExcessOfReplica => measure_excess(context, node),
            Self::Fragmentation => {
                let used = node.amount("used_memory").saturating_add(node.script_engine_memory().1);
                node.amount("used_memory_rss").saturating_sub(used)
            }
            Self::CopiedPages => node.amount("current_cow_size"),
        }
    }
}

fn measure_dataset(node: Node<'_>) -> u64 {
    node.snapshot.dataset_memory().unwrap_or(0).min(node.amount("used_memory_rss"))
}

/// The bytes that the dataset of a replica takes beyond that of its primary. It is 0 unless the replica is in sync, and needs more than
/// twice as much.
fn measure_excess(context: &Context<'_>, node: Node<'_>) -> u64 {
    let Some(primary) = context.view.primary_of(node.member) else { return 0 };
    if !node.member.is_link_up() {
        return 0;
    }

    let usual = context.replying_node(primary.id).and_then(|primary| primary.snapshot.dataset_memory());
    let own = measure_dataset(node);
    usual.filter(|usual| own / 2 > *usual).map_or(0, |usual| own - usual)
}

/// One kind of memory use, summed over all nodes of a host.
pub(super) struct HostPart<'a> {
    pub(super) kind: PartKind,
    pub(super) bytes: u64,
    /// The node on which this part is largest.
    pub(super) node: Node<'a>,
}

/// Lists the kinds of memory use that take more than `NAMED_SHARE` of a host's `memory`, the largest first.
pub(super) fn find_host_parts<'a>(
    context: &Context<'_>,
    nodes: &[Node<'a>],
    memory: u64,
) -> Vec<HostPart<'a>> {
    let mut parts = Vec::new();
    for kind in [PartKind::Keys, PartKind::ExcessOfReplica, PartKind::Fragmentation, PartKind::CopiedPages] {
        let bytes = nodes.iter().map(|node| kind.measure(context, *node)).fold(0, u64::saturating_add);
        if bytes as f64 > memory as f64 * NAMED_SHARE
            && let Some(largest) = nodes.iter().max_by_key(|node| kind.measure(context, **node))
        {
            parts.push(HostPart { kind, bytes, node: *largest });
        }
    }
    parts.order_by_key(|part| std::cmp::Reverse(part.bytes));
    parts
}

/// Finds the largest part that can be freed without deleting keys, and its situation in the runbook. `excess` are the bytes above the
/// limit of the check.
///
/// A part counts if it is large. Copied pages and the excess of a replica also count if the host would have room without them.
/// Fragmentation also counts if the resident memory `is_growing` without the used memory.
pub(super) fn find_avoidable_part<'a, 'b>(
    parts: &'b [HostPart<'a>],
    memory: u64,
    excess: u64,
    is_growing: bool,
) -> Option<(&'b HostPart<'a>, &'static str)> {
    parts.iter().find_map(|part| {
        let is_large = part.bytes as f64 > memory as f64 * LARGE_SHARE;
        match part.kind {
            PartKind::CopiedPages if is_large || part.bytes >= excess => Some((part, "copied_pages")),
            PartKind::Fragmentation if is_large || is_growing => Some((part, "fragmentation")),
            PartKind::ExcessOfReplica if is_large || part.bytes >= excess => {
                Some((part, "replica_needs_more"))
            }
            _ => None,
        }
    })
}

/// Returns a sentence with the size of each part of a host's memory, with a space before it. It is empty if there are no parts.
pub(super) fn describe_host_parts(context: &Context<'_>, parts: &[HostPart<'_>]) -> String {
    let mut texts = Vec::new();
    for HostPart { kind, bytes, node } in parts {
        let what = match kind {
            PartKind::Keys => "keys".to_owned(),
            PartKind::ExcessOfReplica => {
                format!("used by replica {node} beyond what its primary needs for the same keys")
            }
            PartKind::Fragmentation => "wasted by fragmentation".to_owned(),
            PartKind::CopiedPages => {
                let child = ChildProcess::find(context.view, *node, &context.history.migrations);
                format!(
                    "pages that were copied while {node} is {}",
                    child.unwrap_or(ChildProcess::Save).describe()
                )
            }
        };
        texts.push(format!("{} are {what}", format_bytes(*bytes)));
    }
    if texts.is_empty() { String::new() } else { format!("{}.", texts.join(", ")) }
}

//! The replication backlog, and the output buffers of replicas: their limits, and larger ones that fit into memory.

use crate::checks::framework::remembered::enlarged_buffers;
use crate::checks::framework::setting_change::{SettingChange, read_size};
use crate::checks::prelude::*;

const BACKLOG: &str = "repl-backlog-size";
const OUTPUT_BUFFER: &str = "client-output-buffer-limit";

/// Sizes that the exporter recommends are multiples of this.
const MIB: u64 = 1 << 20;

/// Seconds after an enlargement of the buffers in which the steps do not ask for another one.
const ENLARGED_SECONDS: f64 = 3600.0;

/// Returns the changes that let the backlog and the output buffers of a shard hold twice these `bytes`. The backlog counts towards
/// `maxmemory`, so that limit is raised by as much where it has no room. The list is empty if the memory of a host does not suffice.
pub(super) fn enlarge_replication_buffers<'a>(
    context: &Context<'a>,
    primary: &Member,
    bytes: u64,
) -> Vec<SettingChange<'a>> {
    enlarge_buffers_for_sync(context, primary, bytes, 0)
}

/// Like [`enlarge_replication_buffers`], and the output buffers also hold twice the bytes that are written during a full sync.
pub(in crate::checks) fn enlarge_buffers_for_sync<'a>(
    context: &Context<'a>,
    primary: &Member,
    bytes: u64,
    during_sync: u64,
) -> Vec<SettingChange<'a>> {
    let nodes = context.nodes_of_shard(primary);
    let wanted = (bytes * 2).next_multiple_of(MIB);
    let sizes = nodes.iter().map(|node| node.snapshot.unsigned_setting(BACKLOG).unwrap_or(wanted));
    let backlog = sizes.clone().fold(wanted, u64::max);
    let growths = nodes.iter().zip(sizes.map(|size| backlog - size));

    // Redis 6.2 keeps what a replica has not received yet in addition to the backlog.
    let buffer = (backlog + backlog / 2).max(during_sync.min(u64::MAX / 4) * 2).next_multiple_of(MIB);
    if !nodes.iter().all(|node| context.free_memory(node.member).is_some_and(|free| free > buffer)) {
        return Vec::new();
    }

    let missing =
        growths.clone().filter_map(|(node, growth)| missing_maxmemory(context, *node, growth)).max();
    let mut changes = Vec::new();
    for (node, growth) in growths {
        let mut change = |setting, value| changes.push(SettingChange { node: node.member, setting, value });
        if let (Some(missing), Some(limit)) = (missing, node.maxmemory()) {
            change("maxmemory", (limit + missing).next_multiple_of(MIB).to_string());
        }
        if growth > 0 {
            change(BACKLOG, backlog.to_string());
        }
        if node.replica_buffer_limit().is_some_and(|limit| limit < buffer) {
            // A hard limit that is higher already stays, and 0 means that there is none.
            let hard = node
                .replica_buffer_limits()
                .and_then(|limits| limits.hard)
                .map_or(0, |hard| hard.max(buffer));
            change(OUTPUT_BUFFER, format!("'replica {hard} {buffer} 60'"));
        }
    }
    changes
}

/// Whether the backlog or the output buffer of a primary has been enlarged within the last hour.
pub(super) fn has_enlarged_buffers(context: &Context<'_>, primary: Node<'_>) -> bool {
    let sizes = primary.snapshot.unsigned_setting(BACKLOG).zip(read_size(primary, BACKLOG));
    sizes.is_some_and(|(queried, newest)| queried < newest)
        || matches!(enlarged_buffers(context, primary.member.id), Seen { age, .. } if age < ENLARGED_SECONDS)
}

/// Bytes by which `maxmemory` must be raised before buffers that count towards it grow; `None` if there is room.
fn missing_maxmemory(context: &Context<'_>, node: Node<'_>, growth: u64) -> Option<u64> {
    let allowed = node.maxmemory()? as f64 * context.limits.memory_used_ratio;
    (growth > 0 && (node.counted_memory()?.saturating_add(growth)) as f64 > allowed).then_some(growth)
}

//! Follows servers that load their data. A load can take any time, so it counts towards no time limit while it makes progress.

use std::cell::Cell;
use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use super::Session;
use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::info::Info;
use rce_operations::nodes::find_node;

/// How many loads of one server are waited for: that of its own file, and that of a full sync. More are a loop, which need not end.
const MAX_LOADS: u32 = 2;

/// How far one server has come with loading.
#[derive(Default)]
pub(crate) struct Load {
    /// The number of loads that were seen.
    count: u32,
    /// `loading_start_time` of the newest load.
    started_at: Option<u64>,
    bytes: u64,
}

impl Load {
    /// Records the `INFO` of the server, and returns whether it shows progress.
    pub(crate) fn advance(&mut self, info: &Info) -> bool {
        let Some(bytes) = info.unsigned("loading_loaded_bytes") else { return false };
        let started_at = info.unsigned("loading_start_time");
        if self.count == 0 || (started_at != self.started_at && self.count < MAX_LOADS) {
            *self = Self { count: self.count + 1, started_at, bytes };
            return true;
        }

        let has_grown = bytes > self.bytes;
        self.bytes = self.bytes.max(bytes);
        has_grown
    }
}

/// The loads that a run may depend on.
#[derive(Default)]
pub(super) struct Loads {
    by_node: BTreeMap<NodeId, Load>,
    /// When one of these loads last made progress.
    advanced_at: Cell<Option<Instant>>,
}

impl Loads {
    pub(super) fn record_progress(&self) {
        self.advanced_at.set(Some(Instant::now()));
    }
}

impl Session {
    /// When a wait that began at `start` ends. Its `limit` begins again whenever a load makes progress.
    pub(crate) fn find_deadline(&self, start: Instant, limit: Duration) -> Instant {
        self.loads.advanced_at.get().map_or(start, |at| at.max(start)) + limit
    }

    /// Records the loads in the newest poll: those of the owners of slots, and those in the shards that the call names. The load of another
    /// replica must not delay a refusal.
    pub(super) fn follow_loads(&mut self) {
        let names = self.command.operation.list_nodes();
        for node in self.view.members.iter().filter(|node| node.is_loading()) {
            let mut named = names.iter().filter_map(|name| find_node(&self.view, name).ok());
            let is_awaited = node.owns_slots() || named.any(|named| named.shard == node.shard);
            if !is_awaited {
                continue;
            }

            let Some(info) = node.info() else { continue };
            let has_advanced = self.loads.by_node.entry(node.id).or_default().advance(info);
            if has_advanced {
                self.loads.record_progress();
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn second_load_is_progress_and_a_loop_of_loads_is_not() {
        let mut load = Load::default();
        let replies = [(100, 0), (100, 900), (100, 900), (200, 10), (200, 500), (300, 10), (300, 500)];

        let progress = replies.map(|(start, bytes)| {
            load.advance(&Info::parse(&format!(
                "loading_start_time:{start}\r\nloading_loaded_bytes:{bytes}\r\n"
            )))
        });

        assert_eq!(progress, [true, true, false, true, true, false, false]);
    }
}

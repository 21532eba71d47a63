//! Detects FLUSHALL and FLUSHDB that removed keys. Each is an event, and `keys_flushed` reports those that emptied a primary.
//!
//! INFO commandstats counts the flush commands, but is not read in every poll. So what a flush has removed is derived from the numbers of
//! keys in the polls between two readings: see `removed_keys`. Only flushes of primaries are reported. Replicas are tracked in case they
//! are promoted: they count the flushes of their primary, but a full sync empties them without a command. If a flush blocks a primary
//! until a replica takes over, the flush is forgotten, because that replica never received it and still has the keys.

mod aof;
pub(super) mod facts;
mod removed_keys;

use std::collections::BTreeMap;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::counters::{Process, Span, Totals, as_run_id};
use crate::per_node::PerNode;
use aof::AofState;
use facts::{Flush, Flushes};
use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::cluster_view::{ClusterView, Member};
use rce_cluster::model::event_log::Event;
use rce_cluster::model::event_log::flush_command::FlushCommand;
use rce_cluster::model::node_snapshot::NodeSnapshot;
use rce_cluster::model::node_snapshot::command_counts::{CallField, CommandCounts};
use rce_cluster::model::time::MonotonicTime;
use rce_cluster::shard::is_most_lost;
use removed_keys::{KeyspaceReading, Removal};

/// The counters of one command in INFO commandstats.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
struct Calls {
    succeeded: u64,
    failed: u64,
    usec: u64,
}

impl Calls {
    fn from_counts(all: &CommandCounts, command: &str) -> Self {
        let counts = all.find(command).unwrap_or_default();
        let calls = counts.count(CallField::Calls);
        let failed = counts.count(CallField::Failed);
        let usec = counts.count(CallField::Micros);
        Self { succeeded: calls.saturating_sub(failed), failed, usec }
    }

    /// Counts the successful calls since an earlier reading. If the numbers of calls are the same and their total time differs, the
    /// counters were reset between two polls, and all calls are new.
    fn count_since(self, before: Self, span: Span) -> u64 {
        if self == before {
            return 0;
        }
        let has_same_numbers = (self.succeeded, self.failed) == (before.succeeded, before.failed);
        Span { was_reset: span.was_reset || has_same_numbers, ..span }.count(self.succeeded, before.succeeded)
    }
}

/// What the polls have shown since INFO commandstats of a node was last read.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
struct FlushWindow {
    /// The interval between two polls in which a flush is most likely to have happened.
    removal: Option<Removal>,
    was_primary: bool,
    was_replica: bool,
    /// Whether the counters were reset.
    was_reset: bool,
}

/// The keys and the flush counters of one node since its last restart.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct NodeState {
    #[serde(rename = "run_id", default, with = "as_run_id")]
    process: Process,
    last: KeyspaceReading,
    /// The counters of FLUSHALL and of FLUSHDB at their last reading, and the time of that reading.
    calls: Option<([Calls; 2], MonotonicTime)>,
    window: FlushWindow,
    /// The time of the last reading of INFO commandstats that showed a new flush.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    flushed_at: Option<MonotonicTime>,
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct FlushTracker {
    nodes: PerNode<NodeState>,
    aofs: PerNode<AofState>,
    recent: Vec<Flush>,
    /// New events, until they are taken.
    #[serde(skip)]
    pub(crate) events: Vec<Event>,
}

impl FlushTracker {
    /// Adds a view. `seconds` is the time for which a flush is kept.
    pub(crate) fn update(&mut self, view: &ClusterView, seconds: f64) -> Flushes {
        self.nodes.forget_departed(view);
        self.aofs.forget_departed(view);
        self.recent.retain(|flush| view.polled_at.seconds_since(flush.seen_at) < seconds);
        // A node that is loading is skipped, because it has only a part of its keys.
        for node in view.replying_nodes().filter(|node| !node.snapshot.is_loading()) {
            aof::update(&mut self.aofs, node, view.polled_at);
            self.update_node(view, node.member, node.snapshot);
        }
        self.recent.retain(|flush| !is_undone(flush, &self.nodes, view));
        let begun = self.aofs.iter().filter_map(|(id, aof)| Some((*id, aof.begun_at?)));
        let aof_begun_at = if self.recent.is_empty() { BTreeMap::new() } else { begun.collect() };
        Flushes { recent: self.recent.clone(), aof_begun_at }
    }

    /// Forgets how many keys the nodes had.
    pub(crate) fn forget_keys(&mut self) {
        self.nodes.clear();
    }

    fn update_node(&mut self, view: &ClusterView, member: &Member, snapshot: &NodeSnapshot) {
        let now = KeyspaceReading::new(view, member, snapshot);
        let mut known = self.nodes.remove(&member.id);
        let is_same_process = match &mut known {
            Some(known) => known.process.follow(snapshot),
            None => false,
        };
        let mut state = match known {
            Some(known) if is_same_process => known.with_reading(now, view),
            _ => NodeState {
                process: Process::from_snapshot(snapshot),
                last: now,
                calls: None,
                window: FlushWindow::default(),
                flushed_at: None,
            },
        };

        if let (Some(counts), Some(read_at)) = (&snapshot.command_counts, snapshot.command_stats_at)
            && state.calls.is_none_or(|(_, before)| before != read_at)
        {
            let calls = ["flushall", "flushdb"].map(|command| Calls::from_counts(counts, command));
            let window = std::mem::take(&mut state.window);
            if let Some(before) = state.calls.replace((calls, read_at)) {
                if before.0 != calls {
                    state.flushed_at = Some(read_at);
                }
                self.add_calls(member, before, calls, &window, view.polled_at);
            }
        }
        self.nodes.insert(member.id, state);
    }

    /// Compares two readings of a node's flush counters, and records a flush if one has removed keys in between.
    fn add_calls(
        &mut self,
        member: &Member,
        ([flushall_before, flushdb_before], since): ([Calls; 2], MonotonicTime),
        [flushall, flushdb]: [Calls; 2],
        window: &FlushWindow,
        now: MonotonicTime,
    ) {
        if !window.was_primary {
            return;
        }
        let Some(removal) = &window.removal else { return };

        let span = Span { seconds: now.seconds_since(since), was_reset: window.was_reset };
        let all = flushall.count_since(flushall_before, span);
        let database = flushdb.count_since(flushdb_before, span);
        let command = match (all, database) {
            (1.., _) => FlushCommand::FlushAll,
            (0, 1..) => FlushCommand::FlushDb,
            (0, 0) if window.was_reset && !window.was_replica && removal.is_unexplained => {
                FlushCommand::Unknown
            }
            (0, 0) => return,
        };

        // After a failover, the old and the new primary have both counted the same flush. It is recorded only once.
        let is_known = |flush: &Flush| {
            flush.shard == member.shard && flush.node != member.id && flush.emptied_at >= since
        };
        if window.was_replica && self.recent.iter().any(is_known) {
            return;
        }

        let calls = all.saturating_add(database).max(1);
        for earlier in self.recent.iter_mut().filter(|flush| flush.shard == member.shard) {
            earlier.calls = earlier.calls.saturating_add(calls);
        }

        let (keys, is_loss) = removal.count_keys(command);
        let (held_until, emptied_at) = removal.fall_times().unwrap_or((since, now));
        let node = member.id;
        let shard = Arc::clone(&member.shard);
        if keys > 0 {
            self.events.push(Event::KeysFlushed { node: Arc::clone(&member.label), id: node, command, keys });
            self.recent.retain(|earlier| {
                earlier.shard != shard || earlier.is_loss != is_loss || earlier.keys > keys
            });
            self.recent.push(Flush {
                node,
                shard,
                command,
                keys,
                is_loss,
                held_until,
                emptied_at,
                seen_at: now,
                calls,
            });
        }
    }
}

/// Whether a failover has undone a flush: the new primary still has the keys, and has run no flush since.
fn is_undone(flush: &Flush, nodes: &BTreeMap<NodeId, NodeState>, view: &ClusterView) -> bool {
    let Some(old) = view.member(flush.node) else { return false };
    let has_won =
        |owner: &&Member| owner.config_epoch > old.config_epoch && !owner.slots.is_disjoint(&old.slots);
    let Some(new) = view.primary_of(old).or_else(|| view.owners().find(has_won)) else { return false };
    new.keys().is_some_and(|keys| !is_most_lost(flush.keys, keys))
        && nodes.get(&new.id).is_some_and(|state| state.flushed_at.is_none_or(|at| at < flush.held_until))
}

impl NodeState {
    fn with_reading(mut self, now: KeyspaceReading, view: &ClusterView) -> Self {
        let before = &self.last;
        let window = &mut self.window;
        window.was_primary |= before.is_primary || now.is_primary;
        window.was_replica |= !before.is_primary || !now.is_primary;

        let is_reset =
            Totals::from_commands(now.commands).were_reset_since(Totals::from_commands(before.commands));
        window.was_reset |= is_reset && self.process.has_run_id();

        window.removal = if now.has_left_shard(before) && view.coverage.unassigned.is_empty() {
            // A flush here is not a loss, because the node's keys are now on other nodes. Scripts flush such a node before they remove
            // it.
            None
        } else {
            Some(Removal::new(before, &now).or_better(window.removal.take()))
        };
        Self { last: now, ..self }
    }
}

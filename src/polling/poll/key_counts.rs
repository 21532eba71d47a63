//! Counts all keys of the primaries, in the background between polls. The number of orphaned keys is the difference
//! between DBSIZE and the keys in the node's own slots, so all of these slots have to be counted: rarely, one node at a
//! time. The next poll includes the count.
//!
//! A count that stops early continues later at the same slot. The part that was counted is kept in the history, so it survives a reload. If
//! a count finds orphaned keys, a second count of all 16384 slots follows, to find out which slots hold them.
//!
//! A replica is counted only if the history asks for that, and then in all slots.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use tokio::sync::mpsc::error::TryRecvError;
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel};
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout_at};

use super::nodes::Nodes;
use crate::query::{AdmittedRead, KeyCountError, ReadKind};
use crate::schedule::Schedule;
use crate::system_clock::now;
use rce_analysis::poll_result::PollResult;
use rce_cluster::commands::Replies;
use rce_cluster::model::address::Target;
use rce_cluster::model::cluster_nodes::{ClusterNodes, NodeId};
use rce_cluster::model::cluster_view::{ClusterView, Member};
use rce_cluster::model::errors::{CommandError, QueryError};
use rce_cluster::model::node_snapshot::KeyCount;
use rce_cluster::model::slots::SlotSet;
use rce_cluster::model::sorting::Order;
use rce_cluster::model::time::MonotonicTime;

/// Slots that are counted in one pipeline: some 60 µs of server time.
const SLOTS_PER_PIPELINE: usize = 256;

/// Round-trip time from which a node counts as distant.
const DISTANT: Duration = Duration::from_millis(5);

/// The pipelines to a distant node grow up to this many slots, because each pipeline costs a round trip.
const MAX_SLOTS_PER_PIPELINE: usize = 4096;

/// The bytes of the reply for one slot.
const COUNT_BYTES: u64 = 12;

/// Ratio of the pause after a pipeline to the time that the server has worked on the pipeline.
const PAUSE_FACTOR: u32 = 4;

/// Maximum number of migrating slots whose keys one poll counts on one node. Each takes 0.2 µs of server time.
const MAX_MIGRATING_SLOTS: usize = 1024;

/// Longest time for which one node is counted before the next.
const MAX_TIME_PER_NODE: Duration = Duration::from_secs(10);

/// Time until a node is tried again after an error.
const RETRY_AFTER_ERROR: Duration = Duration::from_secs(60);

/// Counts that are not complete yet, by node address. `total_keys` is the smallest DBSIZE so far.
type PartialKeyCounts = BTreeMap<Target, KeyCount>;

/// The result of one pipeline, or why its keys could not be counted.
type PartResult = Result<CountedPart, KeyCountError>;

/// The keys in some slots of a node.
struct CountedPart {
    count: KeyCount,
    /// Number of commands that the node has run for this part.
    commands: u64,
}

/// The count that is running.
struct RunningCount {
    target: Target,
    started_at: MonotonicTime,
    parts: UnboundedReceiver<PartResult>,
    /// The task that counts. It is aborted when this is dropped.
    _task: JoinSet<()>,
}

/// Runs the key counts of one cluster, and keeps their results until the next poll.
pub(super) struct KeyCounter {
    interval: Duration,
    /// Before this time, keys are counted between the polls only if the history requests that.
    first_count_at: MonotonicTime,
    timeout: Duration,
    running: Option<RunningCount>,
    pub(super) partial: PartialKeyCounts,
    nodes: BTreeMap<Target, CountedNode>,
    to_retry: Vec<Target>,
    /// The nodes for which the history has requested a key count as soon as possible. These can be replicas.
    requested: BTreeSet<NodeId>,
}

/// The results of the key counts of one node, which the next poll adds to the node's replies.
#[derive(Default)]
struct CountedNode {
    complete: Option<KeyCount>,
    /// Why the last attempt failed.
    error: Option<KeyCountError>,
    /// Number of commands that the node has run for the counts.
    commands: u64,
}

impl CountedNode {
    fn has_refused(&self) -> bool {
        self.error.as_ref().is_some_and(|error| !error.refusals.is_empty())
    }
}

impl KeyCounter {
    /// Counts each primary once per `interval` from `first_count_at` on, and continues the `partial` counts.
    pub(super) fn new(
        interval: Duration,
        first_count_at: MonotonicTime,
        timeout: Duration,
        partial: PartialKeyCounts,
    ) -> Self {
        Self {
            interval,
            first_count_at,
            timeout,
            running: None,
            partial,
            nodes: BTreeMap::new(),
            to_retry: Vec::new(),
            requested: BTreeSet::new(),
        }
    }

    /// Counts the keys of the primaries that are due, one after the other, until none is due or the future is dropped. With only one count
    /// per poll, the last of 500 primaries would wait for most of an hour, and lost keys are only detected in slots that were counted
    /// before.
    pub(super) async fn count_due(&mut self, view: &ClusterView, nodes: &Nodes, schedule: &mut Schedule) {
        let due_at = now();
        if due_at < self.first_count_at && self.requested.is_empty() {
            return;
        }

        loop {
            self.start_next(view, nodes, schedule, due_at, MAX_TIME_PER_NODE);
            let Some(running) = &mut self.running else { return };
            let part = running.parts.recv().await;
            self.add_part(part, schedule);
        }
    }

    /// Starts the key count of the node that is most overdue at `due_at`, unless a count is running. The count stops after `max_time`.
    fn start_next(
        &mut self,
        view: &ClusterView,
        nodes: &Nodes,
        schedule: &mut Schedule,
        due_at: MonotonicTime,
        max_time: Duration,
    ) {
        if self.running.is_some() {
            return;
        }

        let mut due = Vec::new();
        for (target, node_table) in list_counted_nodes(view, &self.requested) {
            let next_count = schedule.node(target).next_key_count;
            if next_count <= due_at {
                due.push((next_count, target, node_table));
            }
        }
        due.order_by_key(|(next_count, ..)| *next_count);

        let admitted = due.into_iter().find_map(|(_, target, node_table)| {
            Some((target, node_table, nodes.admit(view, node_table.myself, ReadKind::KeyCount).ok()?))
        });
        let Some((target, node_table, read)) = admitted else { return };

        let known = view.snapshots_by_target();
        self.partial.retain(|target, _| known.contains_key(target));
        self.nodes.retain(|target, _| known.contains_key(target));

        let is_replica = node_table.own_row().is_some_and(|row| row.primary.is_some());
        let slots = if is_replica { SlotSet::all() } else { node_table.owned_or_importing_slots() };
        let target = target.clone();
        let count = self.partial.entry(target.clone()).or_default();
        if count.slots != slots && count.slots != SlotSet::all() {
            *count = start_count(slots);
        }

        let slots = count.slots.iter().skip(count.keys_by_slot.len()).collect();
        let (sender, parts) = unbounded_channel();
        let mut task = JoinSet::new();
        task.spawn(count_slots(read, slots, max_time, self.timeout, sender));
        self.running = Some(RunningCount { target, started_at: now(), parts, _task: task });
    }

    /// Updates the schedule after a poll. Key counts that the history requests become due now. The next poll counts the keys of migrating
    /// slots, except on nodes that refuse the command. If the seeds now lead to another cluster, unfinished counts are dropped.
    pub(super) fn prepare_next_poll(&mut self, result: &PollResult, schedule: &mut Schedule) {
        if result.view.is_other_cluster {
            self.running = None;
            self.partial.clear();
        }

        self.requested.clone_from(&result.history.nodes_to_count);
        for target in
            result.history.nodes_to_count.iter().filter_map(|id| result.view.member(*id)?.replies_at())
        {
            if self.nodes.get(target).is_none_or(|node| node.error.is_none()) {
                let node = schedule.node(target);
                node.next_key_count = node.next_key_count.min(now());
            }
        }

        schedule.count_slots.clear();
        for member in &result.view.members {
            let slots = result.view.slots_to_count(&result.history.migrations, member, MAX_MIGRATING_SLOTS);
            if slots.is_empty() {
                continue;
            }
            let Some(target) = &member.target else { continue };
            if !self.nodes.get(target).is_some_and(CountedNode::has_refused) {
                schedule.count_slots.insert(target.clone(), slots);
            }
        }
    }

    /// Collects what was counted since the last call.
    pub(super) fn collect_results(&mut self, schedule: &mut Schedule) {
        while let Some(running) = &mut self.running {
            match running.parts.try_recv() {
                Err(TryRecvError::Empty) => return,
                part => self.add_part(part.ok(), schedule),
            }
        }
    }

    /// Counts all primaries now. Those that are not counted within `limit` get a timeout as the reason.
    pub(super) async fn count_all(
        &mut self,
        view: &ClusterView,
        nodes: &Nodes,
        schedule: &mut Schedule,
        limit: Duration,
    ) {
        let max_time = limit / (1 + list_counted_nodes(view, &self.requested).count() as u32);
        let deadline = Instant::now() + limit;
        loop {
            self.start_next(view, nodes, schedule, now(), max_time);
            let Some(running) = &mut self.running else { break };
            let Ok(part) = timeout_at(deadline.into(), running.parts.recv()).await else { break };
            self.add_part(part, schedule);
        }

        self.running = None;
        let overdue = QueryError::Timeout { during: "counting keys", after_ms: limit.as_millis() as u64 };
        for (target, _) in list_counted_nodes(view, &self.requested) {
            let node = self.nodes.entry(target.clone()).or_default();
            if schedule.node(target).next_key_count <= now() && !node.has_refused() {
                node.error = Some(overdue.clone().into());
            }
        }
    }

    /// Adds the complete count of a node to its replies, or the reason why there is none.
    pub(super) fn add_to_replies(&mut self, replies: &mut Replies) {
        let Some(node) = self.nodes.get_mut(&replies.target) else { return };
        if replies.lacks_required_right() {
            // The user lacks a required permission, so its rules have to be changed anyway. That change may allow counting, too,
            // so the count is tried again at once.
            node.error = None;
            self.to_retry.push(replies.target.clone());
        }

        replies.exporter_commands += node.commands;
        if replies.error.is_some() {
            return;
        }

        if let Some(count) = node.complete.take() {
            replies.full_key_count = Ok(count);
        } else if let Some(uncounted) = &node.error {
            replies.full_key_count = Err(CommandError::Failed(uncounted.error.clone()));
            replies.command_replies.extend(uncounted.refusals.iter().cloned());
        }
    }

    /// Makes the key count due at once on the nodes that [`Self::add_to_replies`] has marked for a retry.
    pub(super) fn schedule_retries(&mut self, nodes: &Nodes, schedule: &mut Schedule) {
        for target in self.to_retry.drain(..) {
            nodes.forget_refusal(&target, ReadKind::KeyCount);
            schedule.node(&target).next_key_count = MonotonicTime::default();
        }
    }

    /// Adds the result of one pipeline to the running count; `None` means that its task has ended. If the count is complete, has failed or
    /// is out of time, this ends it and schedules the node's next count.
    fn add_part(&mut self, part: Option<PartResult>, schedule: &mut Schedule) {
        let Some(RunningCount { target, started_at, .. }) = &self.running else { return };
        let node = self.nodes.entry(target.clone()).or_default();

        let next_count_at = match part {
            // The time for this node is over. Its count continues after those of the other nodes that are due.
            None => now(),
            Some(Err(error)) => {
                node.error = Some(error);
                now().plus(RETRY_AFTER_ERROR.min(self.interval))
            }
            Some(Ok(part)) => {
                node.commands += part.commands;
                node.error = None;

                let count = self.partial.entry(target.clone()).or_default();
                count.total_keys = count.total_keys.min(part.count.total_keys);
                count.keys_by_slot.extend(part.count.keys_by_slot);
                if count.keys_by_slot.len() < count.slots.len() as usize {
                    return;
                }

                if has_keys_in_other_slots(count) {
                    *count = start_count(SlotSet::all());
                    now()
                } else {
                    node.complete = self.partial.remove(target);
                    started_at.plus(self.interval).max(now())
                }
            }
        };

        schedule.node(target).next_key_count = next_count_at;
        self.running = None;
    }
}

/// Whether DBSIZE shows keys outside the slots that were counted.
fn has_keys_in_other_slots(count: &KeyCount) -> bool {
    let in_slots = count.keys_by_slot.iter().map(|(_, keys)| *keys).fold(0, u64::saturating_add);
    count.total_keys > in_slots && count.slots != SlotSet::all()
}

/// A count of these slots that has not begun.
fn start_count(slots: SlotSet) -> KeyCount {
    KeyCount { total_keys: u64::MAX, slots, keys_by_slot: Vec::new() }
}

/// Counts the keys in these slots for at most `max_time`, and sends the result of each pipeline.
async fn count_slots(
    mut read: AdmittedRead,
    slots: Vec<u16>,
    max_time: Duration,
    timeout: Duration,
    parts: UnboundedSender<PartResult>,
) {
    let started = Instant::now();
    let mut left = &slots[..];
    // The first pipeline has a single slot, because the server logs every refused command if the user lacks the permission.
    let mut size = 1;
    let mut fastest = Duration::MAX;

    loop {
        let slots = left.split_off(..size.min(left.len())).unwrap_or_default();
        let sent = Instant::now();
        let counted = read.count_keys(slots).await;
        let commands = read.take_commands();
        let part = counted.map(|count| CountedPart { count, commands });

        let is_over = part.is_err() || left.is_empty() || started.elapsed() > max_time;
        let delivery = parts.send(part);
        if is_over || delivery.is_err() {
            return;
        }

        let took = sent.elapsed();
        fastest = fastest.min(took);
        // On a distant node, up to two round trips count as network time and not as work of the server, because a large pipeline can need a
        // second round trip.
        let network_time = if fastest >= DISTANT { fastest * 2 } else { Duration::ZERO };
        let may_grow = took < network_time.min(timeout / 4);
        size = if may_grow { size * 2 } else { size / 2 };
        size = read.count_fitting(COUNT_BYTES, size.clamp(SLOTS_PER_PIPELINE, MAX_SLOTS_PER_PIPELINE));

        let server_time = took.saturating_sub(network_time);
        sleep(server_time * PAUSE_FACTOR).await;
    }
}

/// The reachable primaries that own slots, and the reachable replicas that are `requested`, each with its node table.
fn list_counted_nodes<'a>(
    view: &'a ClusterView,
    requested: &BTreeSet<NodeId>,
) -> impl Iterator<Item = (&'a Target, &'a ClusterNodes)> {
    let is_counted = |member: &&Member| match member.claimed_slots() {
        Some(slots) => !slots.is_empty(),
        None => requested.contains(&member.id),
    };
    let counted = view.members.iter().filter(|member| member.is_up()).filter(is_counted);
    counted.filter_map(|member| Some((&member.snapshot.as_ref()?.target, member.cluster_nodes()?)))
}

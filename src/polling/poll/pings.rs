//! Sends PING to the owners of slots between the polls, to measure stalls that a poll would rarely meet.
//!
//! Waking the process costs more than a PING. So all clusters send at the same ticks, and replies are read together.

use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};
use std::time::Duration;

use tokio::sync::watch;
use tokio::task::{JoinSet, unconstrained};
use tokio::time::sleep;

use crate::model::node_snapshot::pings::Delivery;
use crate::model::time::MonotonicTime;
use crate::query::{LOOK_INTERVAL, SharedConnection, SocketState, SocketTable};
use crate::system_clock::now;

/// Microseconds between two ticks. They do not divide a second, so that a scheduled job does not always fall between two PINGs.
const TICK: u64 = 230_000;
/// The most ticks between two PINGs to a node.
const MAX_SPACING: usize = 7;
/// Time after a long wait in which a node gets a PING at each tick, and the most nodes of a cluster that do.
const WATCH_TIME: Duration = Duration::from_secs(300);
const MAX_WATCHED: usize = 32;

/// Time after which nearby nodes have replied. Reading then saves the next tick, and the caches of the processor are still warm.
const FIRST_LOOK: Duration = Duration::from_millis(1);

/// Number of nodes that get PINGs, in all clusters.
static ALL_NODES: AtomicUsize = AtomicUsize::new(0);

/// Sends the PINGs of one cluster until it is dropped.
pub(super) struct Pinger {
    nodes: watch::Sender<Vec<SharedConnection>>,
    _task: JoinSet<()>,
}

impl Pinger {
    /// `may_have_proxy` is whether the exporter connects to other addresses than clients do.
    pub(super) fn start(may_have_proxy: bool) -> Self {
        let ((nodes, receiver), mut task) = (watch::channel(Vec::new()), JoinSet::new());
        // Otherwise the runtime pretends after some sockets that no further one is ready.
        task.spawn(unconstrained(run(receiver, may_have_proxy)));
        Self { nodes, _task: task }
    }

    pub(super) fn set_nodes(&self, nodes: Vec<SharedConnection>) {
        ALL_NODES.fetch_add(nodes.len(), Relaxed);
        ALL_NODES.fetch_sub(self.nodes.send_replace(nodes).len(), Relaxed);
    }

    /// Whether requests to nearly all nodes were lost since this time, so that the exporter's own link was broken.
    pub(super) fn was_link_broken(&self, since: MonotonicTime) -> bool {
        let (nodes, since) = (self.nodes.borrow(), since.minus(Duration::from_micros(TICK)));
        are_nearly_all(nodes.iter().filter(|node| node.lock().lost_at >= since).count(), nodes.len())
    }
}

impl Drop for Pinger {
    fn drop(&mut self) {
        self.set_nodes(Vec::new());
    }
}

fn are_nearly_all(count: usize, nodes: usize) -> bool {
    count >= (nodes * 3 / 4 + 1).clamp(2, MAX_WATCHED)
}

async fn run(nodes: watch::Receiver<Vec<SharedConnection>>, may_have_proxy: bool) {
    let mut last_tick = 0;
    loop {
        let time = now();
        let late = nodes.borrow().iter().filter(|node| node.lock().look_for_reply(time)).count();
        let spacing = choose_spacing(ALL_NODES.load(Relaxed));
        let tick = time.0 / TICK;
        let are_all_due = tick / spacing > last_tick / spacing;
        if tick > std::mem::replace(&mut last_tick, tick) {
            send_pings(&nodes.borrow(), are_all_due, time);
            if late > 0 {
                let table = SocketTable::read_since(MonotonicTime(tick * TICK)).await;
                add_states(&nodes.borrow(), &table, may_have_proxy);
            }
        }
        let is_calm = |node: &SharedConnection| !is_watched(node, time) && !node.lock().is_waiting();
        let pause = if late > 0 {
            LOOK_INTERVAL
        } else if are_all_due && spacing > 1 {
            FIRST_LOOK
        } else {
            let step = if nodes.borrow().iter().all(is_calm) { spacing } else { 1 };
            MonotonicTime((tick + 1).next_multiple_of(step) * TICK).duration_since(now())
        };
        // Only a real pause lets the runtime ask the kernel for replies.
        sleep(pause.max(FIRST_LOOK)).await;
    }
}

/// The ticks between two PINGs to a node without recent waits. In a large fleet, the PINGs then cost far less than the polls.
fn choose_spacing(all_nodes: usize) -> u64 {
    (all_nodes.saturating_sub(1) / 2).clamp(1, MAX_SPACING) as u64
}

fn is_watched(node: &SharedConnection, now: MonotonicTime) -> bool {
    now.duration_since(node.lock().waited_at) < WATCH_TIME
}

/// Sends PING to all nodes, or only to those that were late recently.
fn send_pings(nodes: &[SharedConnection], are_all_due: bool, now: MonotonicTime) {
    let due = nodes.iter().filter(|node| are_all_due || is_watched(node, now));
    due.take(if are_all_due { nodes.len() } else { MAX_WATCHED }).for_each(|node| node.lock().send_ping());
}

fn add_states(nodes: &[SharedConnection], table: &SocketTable, may_have_proxy: bool) {
    let silent = nodes.iter().filter(|node| node.lock().find_state(table) == Some(SocketState::Delivered));
    let is_doubtful = may_have_proxy || are_nearly_all(silent.count(), nodes.len());
    for node in nodes {
        node.lock().add_state(table, if is_doubtful { Delivery::ToHostOrProxy } else { Delivery::ToHost });
    }
}

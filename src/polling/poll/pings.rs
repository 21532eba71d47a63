//! Sends PING to the nodes that serve clients between the polls, to measure stalls that a poll would rarely meet.
//!
//! Waking the process costs more than a PING. So all clusters send at the same ticks, and replies are read together.

use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};
use std::time::Duration;

use itertools::Itertools;
use tokio::sync::{Notify, watch};
use tokio::task::{JoinSet, unconstrained};
use tokio::time::{sleep, timeout};

use super::further_pings::{FurtherPings, WATCH_TIME};
use crate::query::{Connector, SharedConnection};
use crate::system_clock::now;
use rce_cluster::model::address::Target;
use rce_cluster::model::time::MonotonicTime;

/// Microseconds between two ticks. They do not divide a second, so that a scheduled job does not always fall between two PINGs.
const TICK: u64 = 230_000;
/// The most ticks between two PINGs to a node.
const MAX_SPACING: usize = 7;
/// The most nodes of a cluster that get a PING at each tick because they were late.
const MAX_WATCHED: usize = 32;
/// Number of nodes that get a PING while another one is late, and whose newest replies are compared with its wait.
const COMPARED_NODES: usize = 6;
/// Time after which the replies that a poll still lacks are watched. Most polls are over by then.
const LONG_POLL: Duration = Duration::from_millis(40);

/// Time after which nearby nodes have replied. Reading then saves the next tick, and the caches of the processor are still warm.
const FIRST_LOOK: Duration = Duration::from_millis(1);

/// Number of nodes that get PINGs, in all clusters.
static ALL_NODES: AtomicUsize = AtomicUsize::new(0);

/// A node whose late replies are examined.
pub(super) struct PingedNode {
    pub(super) target: Target,
    pub(super) connection: SharedConnection,
    /// Whether it gets PINGs between the polls.
    pub(super) is_measured: bool,
}

/// Sends the PINGs of one cluster until it is dropped.
pub(super) struct Pinger {
    nodes: watch::Sender<Vec<PingedNode>>,
    long_poll: Arc<Notify>,
    _task: JoinSet<()>,
}

impl Pinger {
    pub(super) fn start(connector: Arc<Connector>) -> Self {
        let ((nodes, receiver), mut task) = (watch::channel(Vec::new()), JoinSet::new());
        let long_poll = Arc::new(Notify::new());
        // Otherwise the runtime pretends after some sockets that no further one is ready.
        task.spawn(unconstrained(run(receiver, Arc::clone(&long_poll), connector)));
        Self { nodes, long_poll, _task: task }
    }

    pub(super) fn set_nodes(&self, nodes: Vec<PingedNode>) {
        let count = |nodes: &[PingedNode]| nodes.iter().filter(|node| node.is_measured).count();
        ALL_NODES.fetch_add(count(&nodes), Relaxed);
        ALL_NODES.fetch_sub(count(&self.nodes.send_replace(nodes)), Relaxed);
    }

    /// Runs the queries of a poll, and has their late replies examined.
    pub(super) async fn watch_poll<T>(&self, queries: impl Future<Output = T>) -> T {
        let mut queries = pin!(queries);
        loop {
            match timeout(LONG_POLL, &mut queries).await {
                Ok(output) => return output,
                Err(_) => self.long_poll.notify_waiters(),
            }
        }
    }
}

impl Drop for Pinger {
    fn drop(&mut self) {
        self.set_nodes(Vec::new());
    }
}

async fn run(nodes: watch::Receiver<Vec<PingedNode>>, long_poll: Arc<Notify>, connector: Arc<Connector>) {
    // Each mapped address may be a proxy of its own, which clients do not use.
    let is_path_shared = connector.cluster.address_map.is_empty();
    let mut last_tick = 0;
    let mut may_wait = false;
    let mut further = FurtherPings::new(connector);
    loop {
        let time = now();
        further.collect_connections(time);
        let next_look =
            may_wait.then(|| examine_waits(&nodes.borrow(), &mut further, is_path_shared, time)).flatten();
        let spacing = choose_spacing(ALL_NODES.load(Relaxed));
        let tick = time.0 / TICK;
        let are_all_due = tick / spacing > last_tick / spacing;
        if tick > std::mem::replace(&mut last_tick, tick) && send_pings(&nodes.borrow(), are_all_due, time) {
            may_wait = true;
            sleep(FIRST_LOOK).await;
            continue;
        }
        let step = if nodes.borrow().iter().any(|node| is_watched(node, time)) { 1 } else { spacing };
        let next_tick = MonotonicTime((tick + 1).next_multiple_of(step) * TICK).duration_since(now());
        match next_look {
            // Only a real pause lets the runtime ask the kernel for replies.
            Some(pause) => sleep(pause.min(next_tick).max(FIRST_LOOK)).await,
            None => may_wait = timeout(next_tick.max(FIRST_LOOK), long_poll.notified()).await.is_ok(),
        }
    }
}

/// Reads the replies, and sends further PINGs where one is late. Returns the time until the next look, if a reply is missing.
fn examine_waits(
    nodes: &[PingedNode],
    further: &mut FurtherPings,
    is_path_shared: bool,
    now: MonotonicTime,
) -> Option<Duration> {
    let mut waiting = Vec::new();
    let mut pause = Duration::MAX;
    for node in nodes {
        let mut connection = node.connection.lock();
        connection.look_for_reply(now);
        if let Some(wait) = &connection.wait {
            pause = pause.min(wait.choose_pause(now));
            waiting.push(node);
        }
    }
    if waiting.is_empty() {
        return None;
    }
    let mut needs_other_nodes = false;
    for node in &waiting {
        needs_other_nodes |= further.send_if_due(&node.target, &node.connection);
    }
    if is_path_shared {
        compare_with_other_nodes(&waiting, nodes);
    }
    if is_path_shared && needs_other_nodes {
        nodes.iter().filter(|node| node.connection.lock().send_ping()).take(COMPARED_NODES).for_each(drop);
    }
    Some(pause)
}

/// Gives each wait the newest round trips to other nodes. A pause of a proxy or of a link would have held them up, too.
fn compare_with_other_nodes(waiting: &[&PingedNode], nodes: &[PingedNode]) {
    let trips = nodes.iter().map(|node| node.connection.lock().last_round_trip);
    let newest = trips.k_largest_by_key(COMPARED_NODES, |trip| trip.sent_at).collect_vec();
    for node in waiting {
        if let Some(wait) = &mut node.connection.lock().wait {
            newest.iter().for_each(|trip| wait.add_other_node(*trip));
        }
    }
}

/// The ticks between two PINGs to a node without recent waits. In a large fleet, the PINGs then cost far less than the polls.
fn choose_spacing(all_nodes: usize) -> u64 {
    match all_nodes {
        0 => MAX_SPACING as u64,
        _ => ((all_nodes - 1) / 2).clamp(1, MAX_SPACING) as u64,
    }
}

fn is_watched(node: &PingedNode, now: MonotonicTime) -> bool {
    node.is_measured && now.duration_since(node.connection.lock().waited_at) < WATCH_TIME
}

/// Sends PING to all measured nodes, or only to those that were late recently. Returns whether any was sent.
fn send_pings(nodes: &[PingedNode], are_all_due: bool, now: MonotonicTime) -> bool {
    let due = nodes.iter().filter(|node| (are_all_due && node.is_measured) || is_watched(node, now));
    let due = due.take(if are_all_due { nodes.len() } else { MAX_WATCHED });
    due.filter(|node| node.connection.lock().send_ping()).count() > 0
}

//! Sends PING between the polls to the nodes that serve clients, to measure stalls and the wait of a client. Polls alone would miss most
//! short stalls.

use std::future::poll_fn;
use std::panic::AssertUnwindSafe;
use std::pin::pin;
use std::sync::Arc;
use std::task::{Poll, ready};
use std::time::Duration;

use futures_util::FutureExt;
use itertools::Itertools;
use tokio::sync::{Notify, watch};
use tokio::task::{JoinSet, unconstrained};
use tokio::time::{sleep, timeout};

use super::alarm::Alarm;
use super::further_pings::{FurtherPings, WATCH_TIME};
use super::ping_ticks::{self, Tick};
use crate::panics::{choose_restart_pause, panic_message};
use crate::query::{Connector, IdleConnection, LOOK_INTERVAL, SharedConnection};
use crate::system_clock::now;
use rce_cluster::model::address::Target;
use rce_cluster::model::log_message;
use rce_cluster::model::time::MonotonicTime;

/// The most nodes of a cluster that get a PING at each tick because they were late.
const MAX_WATCHED: usize = 32;
/// Number of other nodes with which a late node is compared. If they reply to PING meanwhile, the exporter's own network works.
const COMPARED_NODES: usize = 6;
/// Once a poll has taken this long, the PING task starts to examine its missing replies. Most polls are over sooner.
const LONG_POLL: Duration = Duration::from_millis(40);

/// The shortest pause of the task. It must really pause, because only then the runtime asks the kernel for replies.
const SHORTEST_PAUSE: Duration = Duration::from_millis(1);

/// If the task has run for this long without a panic, its next panic counts as the first in a row.
const RECOVERY_TIME: Duration = Duration::from_secs(60);

/// A node whose late replies are examined.
pub(super) struct PingedNode {
    pub(super) target: Target,
    pub(super) connection: SharedConnection,
    /// Whether the node gets PINGs between the polls.
    pub(super) is_measured: bool,
}

/// Sends the PINGs of one cluster until it is dropped.
pub(super) struct Pinger {
    nodes: watch::Sender<Vec<PingedNode>>,
    long_poll: Arc<Notify>,
    _task: JoinSet<()>,
}

impl Pinger {
    pub(super) fn start(connector: Arc<Connector>, poll_interval: Duration) -> Self {
        let (nodes, receiver) = watch::channel(Vec::new());
        let long_poll = Arc::new(Notify::new());

        let pings = run_with_restarts(receiver, Arc::clone(&long_poll), connector, poll_interval);
        let mut task = JoinSet::new();
        // Without `unconstrained`, tokio reports sockets as not ready once the task has read many, and their replies would seem late.
        task.spawn(unconstrained(pings));
        Self { nodes, long_poll, _task: task }
    }

    pub(super) fn set_nodes(&self, nodes: Vec<PingedNode>) {
        let count = |nodes: &[PingedNode]| nodes.iter().filter(|node| node.is_measured).count();
        let measured = count(&nodes);
        let previous = self.nodes.send_replace(nodes);
        ping_ticks::replace_node_count(count(&previous), measured);
    }

    /// Runs the queries of a poll. If they take longer than `LONG_POLL`, it wakes the PING task, which examines the late replies.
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

/// Runs the PINGs, and restarts them after a panic, with the same pauses as a poll loop. The polls continue meanwhile.
async fn run_with_restarts(
    nodes: watch::Receiver<Vec<PingedNode>>,
    long_poll: Arc<Notify>,
    connector: Arc<Connector>,
    poll_interval: Duration,
) {
    let mut panics_in_a_row = 0;
    loop {
        let started_at = now();
        let pings = AssertUnwindSafe(run(&nodes, &long_poll, &connector));
        let Err(panic) = pings.catch_unwind().await else { return };

        // The open waits are dropped: their further PINGs ended with the panic, and one of the waits may have caused it.
        for node in nodes.borrow().iter() {
            node.connection.lock().wait = None;
        }

        let had_recovered = now().duration_since(started_at) >= RECOVERY_TIME;
        panics_in_a_row = if had_recovered { 1 } else { panics_in_a_row + 1 };
        let pause = choose_restart_pause(panics_in_a_row, poll_interval);

        connector.counters.panics.inc();
        let cluster = &*connector.cluster.name;
        let panic = panic_message(&*panic);
        tracing::error!(event = log_message::POLL_LOOP_PANICKED, cluster, panic, again_in = ?pause, "the task of the PINGs panicked");
        sleep(pause).await;
    }
}

/// Sends the PINGs at each tick, and looks for replies while any is missing. Never returns.
async fn run(nodes: &watch::Receiver<Vec<PingedNode>>, long_poll: &Notify, connector: &Arc<Connector>) {
    // With an `address_map`, each node may be behind a proxy of its own. A reply from one node then shows nothing about the network path to
    // another.
    let is_path_shared = connector.cluster.address_map.is_empty();
    let mut further = FurtherPings::new(Arc::clone(connector));
    let mut alarm = Alarm::new();
    let mut last_tick = Tick::default();
    let mut may_lack_replies = false;

    loop {
        let time = now();
        further.collect_connections(time);
        let until_next_look = if may_lack_replies {
            examine_waits(&nodes.borrow(), &mut further, is_path_shared, time)
        } else {
            None
        };

        let tick = ping_ticks::advance_to(time);
        #[cfg(debug_assertions)]
        if tick != last_tick {
            crate::fault_injection::panic_if_listed(&connector.cluster.name, " in pings");
        }
        let sent = if tick.round != last_tick.round {
            ping_measured_nodes(&nodes.borrow())
        } else if tick != last_tick {
            ping_watched_nodes(&nodes.borrow(), time)
        } else {
            0
        };
        last_tick = tick;
        if sent > 0 {
            may_lack_replies = true;
            tokio::select! {
                biased;
                () = read_pongs(nodes) => {}
                () = alarm.sleep(LOOK_INTERVAL) => {}
            }
            continue;
        }

        let has_watched_node = nodes.borrow().iter().any(|node| is_watched(node, time));
        let next_tick = if has_watched_node { tick.end } else { tick.round.end() };
        let until_next_tick = next_tick.duration_since(now());

        if let Some(until_next_look) = until_next_look {
            alarm.sleep(until_next_look.min(until_next_tick).max(SHORTEST_PAUSE)).await;
        } else {
            may_lack_replies = tokio::select! {
                biased;
                () = long_poll.notified() => true,
                () = alarm.sleep(until_next_tick.max(SHORTEST_PAUSE)) => false,
            };
        }
    }
}

/// Reads the replies to the PINGs that were just sent, as they arrive. The last node comes first, because the others have mostly replied
/// before it.
async fn read_pongs(nodes: &watch::Receiver<Vec<PingedNode>>) {
    let mut done = 0;
    poll_fn(|context| {
        for node in nodes.borrow().iter().rev().skip(done) {
            ready!(node.connection.lock().poll_pong(context));
            done += 1;
        }
        Poll::Ready(())
    })
    .await;
}

/// Reads the replies that have arrived, and sends further PINGs to nodes that are late. Returns the time until the next check for replies,
/// or `None` if no reply is missing.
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
        if needs_other_nodes {
            ping_nodes_for_comparison(nodes);
        }
    }
    Some(pause)
}

/// Tells each open wait about the newest replies of other nodes. If other nodes have replied during the wait, a shared proxy or link was
/// not the cause, because it would have delayed them, too.
fn compare_with_other_nodes(waiting: &[&PingedNode], nodes: &[PingedNode]) {
    let trips = nodes.iter().map(|node| node.connection.lock().last_round_trip);
    let newest = trips.k_largest_by_key(COMPARED_NODES, |trip| trip.sent_at).collect_vec();
    for node in waiting {
        if let Some(wait) = &mut node.connection.lock().wait {
            for trip in &newest {
                wait.add_other_node(*trip);
            }
        }
    }
}

/// Whether a node was late recently, and so gets a PING at each tick.
fn is_watched(node: &PingedNode, now: MonotonicTime) -> bool {
    node.is_measured && now.duration_since(node.connection.lock().waited_at) < WATCH_TIME
}

/// Sends the regular PING to all measured nodes, and returns the number of PINGs sent.
fn ping_measured_nodes(nodes: &[PingedNode]) -> usize {
    send_pings(nodes.iter().filter(|node| node.is_measured), IdleConnection::send_timed_ping)
}

/// Sends PING to the nodes that were late recently, and returns the number of PINGs sent.
fn ping_watched_nodes(nodes: &[PingedNode], now: MonotonicTime) -> usize {
    send_pings(nodes.iter().filter(|node| is_watched(node, now)).take(MAX_WATCHED), IdleConnection::send_ping)
}

/// Sends PING to each node whose connection is free, and returns the number of PINGs sent.
fn send_pings<'a>(
    nodes: impl Iterator<Item = &'a PingedNode>,
    send: fn(&mut IdleConnection) -> bool,
) -> usize {
    let mut sent = 0;
    for node in nodes {
        let is_sent = send(&mut node.connection.lock());
        if is_sent {
            sent += 1;
        }
    }
    sent
}

/// Sends PING to a few nodes whose connections are free. Their replies show that the exporter's own network path works.
fn ping_nodes_for_comparison(nodes: &[PingedNode]) {
    let mut sent = 0;
    for node in nodes {
        let is_sent = node.connection.lock().send_ping();
        if is_sent {
            sent += 1;
        }
        if sent == COMPARED_NODES {
            break;
        }
    }
}

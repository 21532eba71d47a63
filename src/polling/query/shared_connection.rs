//! The connection of a node between its queries. The PINGs use it then, so they need no connection of their own.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use super::connection::{Connection, PingState};
use super::socket_table::{SocketId, SocketState, SocketTable};
use crate::model::node_snapshot::pings::{Delivery, Pings, Wait};
use crate::model::time::MonotonicTime;
use crate::system_clock::now;

/// Time after which a reply is late. A host acknowledges a request sooner.
const LATE: Duration = Duration::from_millis(200);

/// Time between two looks for a late reply.
pub(crate) const LOOK_INTERVAL: Duration = Duration::from_millis(20);

#[derive(Clone, Default)]
pub(crate) struct SharedConnection(Arc<Mutex<IdleConnection>>);

impl SharedConnection {
    pub(crate) fn lock(&self) -> MutexGuard<'_, IdleConnection> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[derive(Default)]
pub(crate) struct IdleConnection {
    /// `None` during a query, too. Boxed because it is large, and moves through the futures of each query.
    pub(super) connection: Option<Box<Connection>>,
    /// The oldest PING or query without a reply. Its end is the last time at which the reply was certainly missing.
    wait: Option<Wait>,
    socket: Option<SocketId>,
    looked_at: MonotonicTime,
    replied_at: MonotonicTime,
    pings: Pings,
    /// When the last long wait ended.
    pub(crate) waited_at: MonotonicTime,
    /// When the network was last seen to lose a request.
    pub(crate) lost_at: MonotonicTime,
}

impl IdleConnection {
    /// Sends PING, unless a reply is still missing.
    pub(crate) fn send_ping(&mut self) {
        if self.connection.as_mut().is_some_and(|connection| connection.send_ping()) {
            self.pings.sent += 1;
            self.start_wait();
        }
    }

    /// Reads the reply to the last PING if it has arrived, and returns whether a reply is late.
    pub(crate) fn look_for_reply(&mut self, now: MonotonicTime) -> bool {
        let Some(wait) = &mut self.wait else { return false };
        if self.connection.as_mut().is_some_and(|connection| connection.read_pong() != PingState::Sent) {
            self.end_wait(now);
            return false;
        }
        // The exporter may have paused since the runtime last asked the kernel for replies. That was after the previous look.
        wait.end = wait.end.max(std::mem::replace(&mut self.looked_at, now));
        now.duration_since(wait.start) >= LATE
    }

    pub(crate) fn is_waiting(&self) -> bool {
        self.wait.is_some()
    }

    /// The state of a late request.
    pub(crate) fn find_state(&self, table: &SocketTable) -> Option<SocketState> {
        self.wait.filter(|wait| table.read_at.duration_since(wait.start) >= LATE)?;
        table.states.get(&self.socket?).copied()
    }

    /// Adds what the kernel knows about a late request. `delivery` is what an acknowledgement means.
    pub(crate) fn add_state(&mut self, table: &SocketTable, delivery: Delivery) {
        let (Some(state), Some(wait)) = (self.find_state(table), &mut self.wait) else { return };
        match state {
            SocketState::Delivered => wait.delivery = wait.delivery.max(delivery),
            // The time so far was that of the network, or of the exporter.
            _ if wait.delivery == Delivery::Unknown => wait.start = table.read_at,
            _ => {}
        }
        if state == SocketState::Lost {
            self.lost_at = table.read_at;
        }
    }

    /// Whether the node has been late since its last poll.
    pub(crate) fn has_waited(&mut self) -> bool {
        self.look_for_reply(now()) || !self.pings.waits.is_empty()
    }

    /// The PINGs, with the waits since the last call.
    pub(super) fn take_pings(&mut self) -> Pings {
        Pings { sent: self.pings.sent, waits: std::mem::take(&mut self.pings.waits) }
    }

    /// Takes the connection for a query, which continues the wait for an unanswered PING.
    pub(super) fn take_for_query(&mut self, certificate_seconds: f64) -> Option<Box<Connection>> {
        self.look_for_reply(now());
        self.connection.take_if(|connection| !connection.is_reusable(certificate_seconds));
        self.start_wait();
        self.connection.take()
    }

    fn start_wait(&mut self) {
        let (start, replied_at) = (now(), self.replied_at);
        let wait = self.wait.unwrap_or(Wait { replied_at, start, end: start, delivery: Delivery::Unknown });
        self.wait = self.connection.is_some().then_some(wait);
        self.socket = self.connection.as_ref().and_then(|connection| connection.socket);
    }

    /// Ends the wait at this time, at the latest.
    pub(super) fn end_wait(&mut self, latest: MonotonicTime) {
        let Some(wait) = self.wait.take() else { return self.replied_at = latest };
        self.replied_at = wait.end;
        let end = wait.end.plus(LOOK_INTERVAL).min(latest);
        if end.duration_since(wait.start) >= LATE {
            self.pings.waits.push(Wait { end, ..wait });
            self.waited_at = end;
        }
    }
}

//! Holds the connection to a node between its queries, and records late replies. The PINGs between the polls use this connection, so they
//! need none of their own.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::task::{Context, Poll, Waker, ready};
use std::time::Duration;

use super::connection::{Connection, PingState};
use super::open_wait::{LONGEST_WAIT, OpenWait, RoundTrip};
use super::ping_timer::{PingTimer, SendTimes};
use super::read_kind::ReadPauses;
use crate::system_clock::{now, wall_time};
use rce_cluster::model::node_snapshot::pings::{Scope, Wait};
use rce_cluster::model::time::MonotonicTime;

/// From this delay on, a late reply may be due to a stall, or to the retransmission of a lost packet.
const LONG_DELAY: Duration = Duration::from_millis(180);

#[derive(Clone, Default)]
pub(crate) struct SharedConnection(Arc<SharedState>);

#[derive(Default)]
struct SharedState {
    idle: Mutex<IdleConnection>,
    turn: tokio::sync::Mutex<()>,
}

impl SharedConnection {
    pub(crate) fn lock(&self) -> MutexGuard<'_, IdleConnection> {
        self.0.idle.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Waits until no other request uses the connection. Polls and the reads that share their connection take turns, in the order in which
    /// they have asked.
    pub(super) async fn await_turn(&self) -> tokio::sync::MutexGuard<'_, ()> {
        self.0.turn.lock().await
    }
}

#[derive(Default)]
pub(crate) struct IdleConnection {
    /// The idle connection; `None` if there is none, or while a query uses it. It is boxed because it is large, and moves through the
    /// futures of each query.
    pub(super) connection: Option<Box<Connection>>,
    /// The wait for the oldest unanswered PING or query; `None` if no reply is missing.
    pub(crate) wait: Option<OpenWait>,
    /// The connection of a request that has timed out, if the node gets no further PINGs. Its first byte shows when the stall has ended. A
    /// stalled server would not notice its closing, so keeping it takes no client's place.
    unanswered: Option<Box<Connection>>,
    /// The usual time of a round trip.
    pub(crate) path: Duration,
    /// Whether the node has refused the last PING.
    pub(crate) refuses_pings: bool,
    /// Whether the node was so near to `maxclients` at its last reply that it gets no further connections.
    pub(crate) is_short_of_places: bool,
    /// The keys that the node, or its primary, has evicted in about the last minute.
    pub(super) recent_evictions: u64,
    pub(super) read_pauses: ReadPauses,
    /// The last request with a reply, and when that was read.
    pub(crate) last_round_trip: RoundTrip,
    replied_at: MonotonicTime,
    pub(super) sent_pings: u64,
    /// The waits for late replies that no poll has collected yet.
    waits: Vec<Wait>,
    /// When the last late reply came.
    pub(crate) waited_at: MonotonicTime,
    /// When the unanswered request was sent, if a later PING on a further connection has already got its reply. The request has then
    /// probably lost a packet.
    overtaken_since: Option<MonotonicTime>,
    /// Number of requests that have probably lost a packet, since the last poll. They were late by `LONG_DELAY` or more, while a later PING
    /// on a further connection got its reply.
    pub(crate) lost_requests: u64,
    timer: PingTimer,
}

impl IdleConnection {
    /// Sends PING unless a reply is still missing. Returns whether the PING was sent.
    pub(crate) fn send_ping(&mut self) -> bool {
        let is_sent = self.wait.is_none() && self.connection.as_mut().is_some_and(|it| it.send_ping());
        if is_sent {
            self.sent_pings += 1;
            self.start_wait();
        }
        is_sent
    }

    /// Sends one of the regular PINGs, whose times are exported. Returns whether the PING was sent. Other PINGs are not timed, because they
    /// are more frequent while a node is slow.
    pub(crate) fn send_timed_ping(&mut self) -> bool {
        let started_at = now();
        if self.wait.is_some() {
            self.timer.add_held_up(started_at);
            return false;
        }

        let wall_time = wall_time();
        let is_sent = self.send_ping();
        if is_sent {
            self.timer.start(SendTimes { started_at, wall_time, ended_at: now() });
        }
        is_sent
    }

    /// Takes the times of the regular PINGs.
    pub(crate) fn take_ping_times(&mut self) -> Vec<Duration> {
        self.timer.take_times()
    }

    /// Reads a reply that has arrived. The runtime must have asked the kernel for replies since the last call.
    pub(crate) fn look_for_reply(&mut self, now: MonotonicTime) {
        self.read_pong();
        self.read_unanswered();
        if let Some(wait) = &mut self.wait {
            wait.add_look(now);
            self.close_decided_wait();
        }
    }

    /// Reads the reply to the last PING if it has arrived.
    pub(crate) fn read_pong(&mut self) {
        let _is_missing = self.poll_pong(&mut Context::from_waker(Waker::noop())).is_pending();
    }

    /// Reads the reply to the last PING. Is ready at once if none is missing.
    pub(crate) fn poll_pong(&mut self, context: &mut Context<'_>) -> Poll<()> {
        let Some(connection) = self.connection.as_mut().filter(|it| it.ping == PingState::Sent) else {
            return Poll::Ready(());
        };

        if self.timer.is_running()
            && let Some(arrived_at) = connection.peek_arrival()
        {
            self.timer.add_arrival(arrived_at, now());
        }
        ready!(connection.poll_pong(context));

        let replied_at = (!connection.is_broken).then(now);
        self.timer.give_up_timestamp();
        self.end_request(replied_at);
        Poll::Ready(())
    }

    /// Tries to read from the idle connection. Returns whether there is one that the server has not closed.
    pub(crate) fn probe_connection(&mut self) -> bool {
        self.connection.as_mut().is_some_and(|connection| connection.probe_for_reuse(0.0))
    }

    /// Whether the node may have stalled since its last poll.
    pub(crate) fn has_waited(&self) -> bool {
        self.wait.as_ref().is_some_and(|wait| wait.measure_delay() >= LONG_DELAY)
            || self.waits.iter().any(|wait| wait.scope != Scope::OneConnection)
    }

    /// Takes the waits that have begun up to this time.
    pub(crate) fn take_waits(&mut self, until: MonotonicTime) -> Vec<Wait> {
        self.waits.extract_if(.., |wait| wait.start <= until).collect()
    }

    /// Takes the connection for a query; `None` if there is none that can be reused. If a PING is still unanswered, its wait continues for
    /// the query.
    pub(super) fn take_for_query(&mut self, certificate_seconds: f64) -> Option<Box<Connection>> {
        self.read_pong();
        self.timer.give_up_timestamp();
        self.connection.take_if(|connection| !connection.probe_for_reuse(certificate_seconds));
        match self.connection {
            Some(_) => self.start_wait(),
            None => self.end_request(None),
        }
        self.connection.take()
    }

    fn start_wait(&mut self) {
        self.refuses_pings = self.connection.as_ref().is_some_and(|it| it.ping == PingState::Refused);
        self.wait.get_or_insert_with(|| OpenWait::new(self.replied_at, now(), self.path));
    }

    /// Ends a request that has timed out before any reply. On a node without further PINGs, its wait stays open.
    pub(super) fn time_out_request(&mut self, connection: Box<Connection>) {
        if self.is_short_of_places && self.wait.is_some() {
            self.unanswered.get_or_insert(connection);
        }
        self.end_request(None);
    }

    /// Ends the wait of a request that has timed out, if its reply has begun or its connection was closed.
    fn read_unanswered(&mut self) {
        let Some(has_reply) = self.unanswered.as_mut().and_then(|it| it.read_first_byte()) else { return };
        self.unanswered = None;
        self.end_first_request(has_reply.then(now));
    }

    /// Adds the time of the reply to the last PING or query; `None` if the connection was lost.
    pub(super) fn end_request(&mut self, replied_at: Option<MonotonicTime>) {
        self.read_unanswered();
        let (Some(_), Some(wait)) = (&self.unanswered, &mut self.wait) else {
            self.unanswered = None;
            return self.end_first_request(replied_at);
        };

        if replied_at.is_some() {
            wait.mark_as_overtaken();
        } else if wait.measure_delay() < LONGEST_WAIT {
            return;
        }
        self.unanswered = None;
        self.end_first_request(None);
    }

    fn end_first_request(&mut self, replied_at: Option<MonotonicTime>) {
        let overtaken_since = self.overtaken_since.take();
        if let Some(sent_at) = overtaken_since
            && replied_at.unwrap_or_else(now).duration_since(sent_at) >= self.path + LONG_DELAY
        {
            self.lost_requests += 1;
        }

        match &mut self.wait {
            Some(wait) => wait.end_first(replied_at),
            None => self.replied_at = replied_at.unwrap_or(self.replied_at),
        }
        if let Some((wait, replied_at)) = self.close_decided_wait().zip(replied_at) {
            self.last_round_trip = RoundTrip { sent_at: wait.start, replied_at };
        }
    }

    fn close_decided_wait(&mut self) -> Option<Wait> {
        let wait = self.wait.as_ref()?.decide()?;
        let open = self.wait.take()?;
        self.replied_at = wait.end;
        self.timer.end_wait(wait, open.missing_until(), self.path);
        if wait.scope == Scope::OneConnection || open.measure_delay() >= LONG_DELAY {
            self.waits.push(wait);
            self.waited_at = wait.end;
        }
        // If the request is still unanswered, a new wait begins, because the node can stall while TCP retransmits the lost packet.
        if open.is_first_pending() {
            if wait.scope == Scope::OneConnection {
                self.overtaken_since.get_or_insert(wait.start);
            }
            self.start_wait();
        }
        Some(wait)
    }
}

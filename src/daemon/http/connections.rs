//! Open HTTP connections: closes those that take too long or hold too much memory, and chooses which one to close when the
//! connection limit is reached.
//!
//! hyper has a single timeout for the silence between two requests and for the header of the next one, none for a silent
//! HTTP/2 connection, and none for a response that the client does not read. So all timeouts are here.

use std::collections::BTreeMap;
use std::net::{IpAddr, Ipv6Addr};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use bytes::Bytes;
use tokio::sync::Notify;
use tokio::task::{AbortHandle, JoinSet};
use tokio::time::{Instant, timeout};

use super::unread_responses::{BodyMemory, UnreadResponse, choose_connections};
use rce_cluster::model::log_message;
use rce_cluster::model::sorting::Order;
use rce_config::Web;

/// At the connection limit, a client with at least this many connections loses its oldest ones, even if they have open requests. It loses
/// one for each 16 that it has: with 48 connections, it loses 3.
const MANY_CONNECTIONS: usize = 16;

/// How many connections there may be, and how long each may take.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ConnectionLimits {
    /// The most open connections. At this limit, the server closes a connection before it serves a new one.
    pub max_connections: usize,
    /// The most bytes of the responses that clients have not read yet, without the largest one.
    pub max_unread_bytes: usize,
    /// Time from connecting to the end of the first request's header, TLS handshake included.
    pub header_timeout: Duration,
    /// Time from the end of a response to the end of the next request's header.
    pub idle_timeout: Duration,
    /// Time from a request's header until the client has taken the response.
    pub request_timeout: Duration,
    /// Time for open requests after a shutdown.
    pub shutdown_timeout: Duration,
}

impl From<&Web> for ConnectionLimits {
    fn from(web: &Web) -> Self {
        Self {
            max_connections: web.max_connections,
            max_unread_bytes: 32 << 20,
            header_timeout: web.header_timeout,
            // Prometheus closes an idle connection after 5 minutes. The server waits longer, because its own close could coincide with the
            // next scrape.
            idle_timeout: Duration::from_secs(6 * 60),
            request_timeout: Duration::from_secs(60),
            shutdown_timeout: Duration::from_secs(5),
        }
    }
}

pub(super) struct ConnectionTable {
    limits: ConnectionLimits,
    connections: Vec<ClientConnection>,
    tasks: JoinSet<()>,
    /// Is notified of each new response.
    pub(super) responded: Arc<Notify>,
}

struct ClientConnection {
    client: IpAddr,
    requests: Arc<Requests>,
    task: AbortHandle,
}

pub(super) struct Requests {
    times: Mutex<RequestTimes>,
    /// Tells the connection to close when the open requests have ended.
    pub(super) finish: Notify,
    responded: Arc<Notify>,
}

struct RequestTimes {
    connected: Instant,
    /// When each open request arrived, the oldest first.
    open: Vec<Instant>,
    /// When the last request ended; `None` before the first one.
    last_end: Option<Instant>,
    /// The bodies that the client has not read yet, each with the time at which it was made.
    unread: Vec<(BodyMemory, Instant)>,
}

/// What a connection is doing. At the connection limit, a `New` connection is closed before an `Idle` one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Phase {
    /// The connection has had no request yet.
    New,
    /// The connection has had a request, and has no open request.
    Idle,
    /// The connection has an open request.
    Busy,
}

/// An open request. It ends when this value and all its [`ResponseData`] are dropped.
pub(super) struct OpenRequest {
    requests: Arc<Requests>,
    arrived: Instant,
}

/// Bytes of a response. They are dropped when the client has taken them.
struct ResponseData {
    bytes: Bytes,
    made: Instant,
    request: Arc<OpenRequest>,
}

impl ConnectionTable {
    pub(super) fn new(limits: ConnectionLimits) -> Self {
        Self { limits, connections: Vec::new(), tasks: JoinSet::new(), responded: Arc::default() }
    }

    /// Runs `serve` in a task of its own, as a connection of `client`.
    pub(super) fn open<F: Future<Output = ()> + Send + 'static>(
        &mut self,
        client: IpAddr,
        serve: impl FnOnce(Arc<Requests>) -> F,
    ) {
        let times =
            RequestTimes { connected: Instant::now(), open: Vec::new(), last_end: None, unread: Vec::new() };
        let responded = Arc::clone(&self.responded);
        let requests = Arc::new(Requests { times: Mutex::new(times), finish: Notify::new(), responded });
        let task = self.tasks.spawn(serve(Arc::clone(&requests)));
        self.connections.push(ClientConnection { client: network(client), requests, task });
    }

    /// Waits until a connection has closed; `None` if there is none.
    pub(super) async fn next_closed(&mut self) -> Option<()> {
        self.tasks.join_next().await.map(|_| ())
    }

    pub(super) fn remove_closed(&mut self) {
        self.connections.retain(|connection| !connection.task.is_finished());
    }

    /// Whether the connection limit is reached. A closed connection counts until it is removed.
    pub(super) fn is_full(&self) -> bool {
        self.connections.len() >= self.limits.max_connections
    }

    /// Closes connections to make room for new ones.
    ///
    /// If the client with the most connections has many, it loses its oldest ones, so that no client can keep others out.
    /// Otherwise one connection without an open request is closed: one that never had a request, or else the one that is idle for
    /// longest.
    pub(super) fn make_room(&self) {
        let mut counts = BTreeMap::new();
        for connection in &self.connections {
            *counts.entry(connection.client).or_insert(0) += 1;
        }
        let Some((client, count)) = counts.into_iter().max_by_key(|(_, count)| *count) else { return };

        let mut candidates: Vec<_> = self.connections.iter().map(|it| (it.requests.phase(), it)).collect();
        if count >= MANY_CONNECTIONS {
            candidates.retain(|(_, connection)| connection.client == client);
            candidates.order_by_key(|((_, since), _)| *since);
        } else {
            candidates.retain(|((phase, _), _)| *phase != Phase::Busy);
            candidates.order_by_key(|(phase_and_since, _)| *phase_and_since);
        }

        // A client with many connections loses several at once, because it may connect again and again while others wait.
        for (_, connection) in candidates.iter().take((count / MANY_CONNECTIONS).max(1)) {
            tracing::debug!(client = %connection.client, "connection limit reached, closing an HTTP connection");
            connection.task.abort();
        }
    }

    /// Closes the connections that have timed out. Returns the time in which no other one can time out, also none that is opened later.
    pub(super) fn close_timed_out(&self) -> Duration {
        let mut calm =
            self.limits.header_timeout.min(self.limits.idle_timeout).min(self.limits.request_timeout);
        for connection in &self.connections {
            let (phase, since) = connection.requests.phase();
            let limit = match phase {
                Phase::New => self.limits.header_timeout,
                Phase::Idle => self.limits.idle_timeout,
                Phase::Busy => self.limits.request_timeout,
            };
            if let Some(left) = limit.checked_sub(since.elapsed()) {
                calm = calm.min(left);
            } else {
                tracing::debug!(client = %connection.client, ?phase, "closing an HTTP connection: timeout");
                connection.task.abort();
            }
        }
        calm
    }

    /// Closes connections until the responses that clients have not read fit into their limit.
    pub(super) fn limit_unread_responses(&self) {
        let now = Instant::now();
        let mut responses = Vec::new();
        for (index, connection) in self.connections.iter().enumerate() {
            for &(body, made) in &connection.requests.lock().unread {
                responses.push(UnreadResponse { connection: index, body, age: now.duration_since(made) });
            }
        }

        for index in choose_connections(responses, self.limits.max_unread_bytes) {
            let connection = &self.connections[index];
            tracing::debug!(client = %connection.client, "closing an HTTP connection: too many bytes of unread responses");
            connection.task.abort();
        }
    }

    /// Closes all connections. Those that never had a request are closed at once, and the others when their open requests have ended, or
    /// after `shutdown_timeout`.
    pub(super) async fn shut_down(mut self) {
        for connection in &self.connections {
            match connection.requests.phase() {
                (Phase::New, _) => connection.task.abort(),
                _ => connection.requests.finish.notify_one(),
            }
        }

        let all = async { while self.tasks.join_next().await.is_some() {} };
        if timeout(self.limits.shutdown_timeout, all).await.is_err() {
            tracing::warn!(
                event = log_message::HTTP_CONNECTIONS_CLOSED,
                connections = self.tasks.len(),
                "closing HTTP connections that did not end in time"
            );
        }
        self.tasks.shutdown().await;
    }
}

/// Returns what counts as one client: an IPv4 address, or a whole IPv6 network, because one host can use all addresses of its network.
fn network(client: IpAddr) -> IpAddr {
    match client.to_canonical() {
        IpAddr::V6(address) => Ipv6Addr::from_bits(address.to_bits() >> 64 << 64).into(),
        address => address,
    }
}

impl Requests {
    /// Begins a request, whose header has arrived.
    pub(super) fn begin(self: &Arc<Self>) -> Arc<OpenRequest> {
        let arrived = Instant::now();
        self.lock().open.push(arrived);
        Arc::new(OpenRequest { requests: Arc::clone(self), arrived })
    }

    /// What the connection is doing, and since when.
    fn phase(&self) -> (Phase, Instant) {
        let times = self.lock();
        match (times.open.first(), times.last_end) {
            (Some(arrived), _) => (Phase::Busy, *arrived),
            (None, Some(ended)) => (Phase::Idle, ended),
            (None, None) => (Phase::New, times.connected),
        }
    }

    fn lock(&self) -> MutexGuard<'_, RequestTimes> {
        self.times.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl OpenRequest {
    /// Wraps bytes of the response, so that the request stays open until the client has taken them.
    pub(super) fn response_data(self: &Arc<Self>, bytes: Bytes) -> Bytes {
        let made = Instant::now();
        self.requests.lock().unread.push((BodyMemory::from(&bytes), made));
        self.requests.responded.notify_one();
        Bytes::from_owner(ResponseData { bytes, made, request: Arc::clone(self) })
    }
}

impl Drop for OpenRequest {
    fn drop(&mut self) {
        let mut times = self.requests.lock();
        if let Some(index) = times.open.iter().position(|arrived| *arrived == self.arrived) {
            times.open.remove(index);
        }
        times.last_end = Some(Instant::now());
    }
}

impl Drop for ResponseData {
    fn drop(&mut self) {
        let own = (BodyMemory::from(&self.bytes), self.made);
        let unread = &mut self.request.requests.lock().unread;
        if let Some(index) = unread.iter().position(|entry| *entry == own) {
            unread.remove(index);
        }
    }
}

impl AsRef<[u8]> for ResponseData {
    fn as_ref(&self) -> &[u8] {
        &self.bytes
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn client_is_an_ipv4_address_or_an_ipv6_network() {
        for (address, expected) in [
            ("192.0.2.7", "192.0.2.7"),
            ("::ffff:192.0.2.7", "192.0.2.7"),
            ("2001:db8:1:2:3:4:5:6", "2001:db8:1:2::"),
        ] {
            assert_eq!(network(address.parse().unwrap()), expected.parse::<IpAddr>().unwrap());
        }
    }
}

//! An open connection to a node.

use std::pin::pin;
use std::task::{Context, Poll, ready};
use std::time::{Duration, Instant};

use futures_util::FutureExt;
use tokio::io::{AsyncReadExt, AsyncWriteExt};

use super::arrival_time::TimedSocket;
use super::deadline::{Deadline, QueryStep};
use super::disconnect_reason::disconnect_reason;
use super::last_replies::LastReplies;
use super::reply_reader::{ByteStream, ReplyReader};
use super::request::{Request, Timing};
use crate::schedule::QueryOptions;
use crate::system_clock;
use rce_cluster::commands::{CommandId, ReplySize};
use rce_cluster::model::errors::{ClassifiedError, QueryError};
use rce_cluster::model::node_snapshot::CertificateExpiry;
use rce_cluster::model::reply::Reply;
use rce_cluster::model::time::WallTime;
use rce_cluster::model::watched_keys::key_commands::KeyCall;
use rce_config::Cluster;

/// Without probes, a connection whose certificate expires soon is replaced after this long.
const CERTIFICATE_CHECK: Duration = Duration::from_secs(3600);

/// Memory that the replies to one request for watched keys may need, in bytes. It holds a thousand consumer groups with long names.
const KEY_MEMORY_LIMIT: usize = 2 << 20;

/// A stream to a node on which nothing was sent yet.
pub(super) struct OpenStream {
    pub(super) stream: Box<dyn ByteStream>,
    /// The socket of `stream`, if the kernel times the arrival of its replies.
    pub(super) socket: Option<TimedSocket>,
    pub(super) certificate_expiry: CertificateExpiry,
}

impl OpenStream {
    /// Wraps a stream without timestamps and certificates.
    pub(super) fn new(stream: impl ByteStream + 'static) -> Self {
        Self { stream: Box::new(stream), socket: None, certificate_expiry: CertificateExpiry::default() }
    }
}

/// An open connection to a node. It is only read while a reply is expected. So bytes that a node sends without a request stay in the
/// socket, and use none of the exporter's memory.
pub(super) struct Connection {
    stream: Box<dyn ByteStream>,
    socket: Option<TimedSocket>,
    /// The commands that begin the next request: AUTH and CLIENT SETNAME on a new connection, and none afterwards.
    greeting: Request,
    requests: u64,
    /// Whether the connection was closed, or its later replies may not belong to their commands.
    pub(super) is_broken: bool,
    pub(super) ping: PingState,
    pub(super) last_replies: LastReplies,
    /// Whether requests leave out the optional commands whose replies can have any length.
    pub(super) skips_unbounded_replies: bool,
    /// Whether the server accepts only one name per CONFIG GET, as Redis 6.2 does.
    has_single_settings: bool,
    /// When the certificates of the TLS handshake expire.
    pub(super) certificate_expiry: CertificateExpiry,
    opened: Instant,
}

/// The state of the PINGs between two requests.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum PingState {
    Ready,
    Sent,
    /// The server has replied to PING with an error. It counts each error, so no further PING is sent until the PING of a request has
    /// succeeded.
    Refused,
}

/// The commands of a request.
#[derive(Clone, Copy)]
pub(super) enum Commands<'a> {
    /// All commands that are due.
    Due(QueryOptions<'a>, &'a Cluster),
    /// Only the listed commands.
    Only(&'a [CommandId]),
    /// CLUSTER COUNTKEYSINSLOT of these slots, with DBSIZE before and after them.
    KeyCount(&'a [u16]),
    /// CLUSTER SLOT-STATS from the first slot to the last.
    SlotStatistics(u16, u16),
    /// Calls of one command, each with arguments of its own.
    Calls(CommandId, &'a [redis::Cmd]),
    /// Commands for watched keys.
    Keys(&'a [KeyCall]),
}

/// A query without a complete set of replies.
#[derive(Debug)]
pub(super) struct QueryFailure {
    pub(super) reason: ClassifiedError,
    /// Time from the request to the first byte, if one came.
    pub(super) response_time: Option<Duration>,
}

impl QueryFailure {
    /// Whether the connection was lost before the first byte of a reply.
    pub(super) fn is_closed_before_reply(&self) -> bool {
        self.response_time.is_none() && !matches!(self.reason.error, QueryError::Timeout { .. })
    }

    /// Whether the time ran out before the first byte of a reply.
    pub(super) fn is_unanswered(&self) -> bool {
        self.response_time.is_none() && !self.is_closed_before_reply()
    }
}

impl From<ClassifiedError> for QueryFailure {
    fn from(reason: ClassifiedError) -> Self {
        Self { reason, response_time: None }
    }
}

impl Connection {
    /// Wraps an open stream. `greeting` is sent with the first request.
    pub(super) fn new(
        OpenStream { stream, socket, certificate_expiry }: OpenStream,
        greeting: Request,
    ) -> Self {
        Self {
            stream,
            socket,
            greeting,
            requests: 0,
            is_broken: false,
            ping: PingState::Ready,
            last_replies: LastReplies::default(),
            skips_unbounded_replies: false,
            has_single_settings: false,
            certificate_expiry,
            opened: Instant::now(),
        }
    }

    /// Returns whether the connection can take another request, by trying to read a byte. It cannot if the server has closed it, or has
    /// sent unrequested bytes that would be taken for the next reply. A connection older than `CERTIFICATE_CHECK` is also given up if a
    /// certificate expires within `certificate_seconds`.
    pub(super) fn probe_for_reuse(&mut self, certificate_seconds: f64) -> bool {
        !self.is_broken
            && (self.ping == PingState::Sent || self.read_first_byte().is_none())
            && !self.needs_certificate_check(Instant::now(), system_clock::wall_time(), certificate_seconds)
    }

    /// Whether to reconnect in order to see a renewed certificate, which a server presents only to new connections. That is the case if the
    /// connection is older than `CERTIFICATE_CHECK` and a certificate expires within `seconds`. Once a certificate has expired, the
    /// connection is kept, because a new one would be refused.
    fn needs_certificate_check(&self, now: Instant, wall: WallTime, seconds: f64) -> bool {
        let ends = [self.certificate_expiry.server, self.certificate_expiry.exporter].into_iter().flatten();
        let remaining = ends.map(|end| end.seconds_since(wall)).reduce(f64::min);
        now.saturating_duration_since(self.opened) > CERTIFICATE_CHECK
            && remaining.is_some_and(|remaining| (0.0..seconds).contains(&remaining))
    }

    /// Tries to read a byte, and returns whether it has got one; `None` if the connection is open and has none yet.
    pub(super) fn read_first_byte(&mut self) -> Option<bool> {
        let size = self.stream.read(&mut [0]).now_or_never()?;
        Some(size.is_ok_and(|size| size > 0))
    }

    /// Sends PING without waiting for the reply. Returns whether the PING was sent.
    pub(super) fn send_ping(&mut self) -> bool {
        if self.is_broken || self.ping != PingState::Ready {
            return false;
        }
        let write = async {
            self.stream.write_all(b"*1\r\n$4\r\nPING\r\n").await?;
            self.stream.flush().await
        };
        match write.now_or_never() {
            Some(Ok(())) => self.ping = PingState::Sent,
            _ => self.is_broken = true,
        }
        !self.is_broken
    }

    /// When the kernel has received the next unread byte; `None` if there is none, or if it has no timestamp.
    pub(super) fn peek_arrival(&self) -> Option<WallTime> {
        self.socket?.peek_arrival()
    }

    /// Reads the reply to a PING that was sent. If only a part has arrived, the caller is not woken for the rest, and must look again.
    pub(super) fn poll_pong(&mut self, context: &mut Context<'_>) -> Poll<()> {
        let mut buffer = [0; 512];
        let size = ready!(pin!(self.stream.read(&mut buffer)).poll(context));
        match &buffer[..size.unwrap_or(0)] {
            b"+PONG\r\n" => self.ping = PingState::Ready,
            // Any other single line, such as an error, leaves the connection usable.
            [line @ .., b'\n'] if !line.contains(&b'\n') => self.ping = PingState::Refused,
            // The end of the line has not arrived yet.
            part @ [_, ..] if part.is_ascii() && !part.contains(&b'\n') => return Poll::Pending,
            // The connection was closed, or the bytes are no reply to one PING.
            _ => {
                self.ping = PingState::Refused;
                self.is_broken = true;
            }
        }
        Poll::Ready(())
    }

    pub(super) fn next_request(&mut self, commands: Commands<'_>) -> Request {
        let mut request = std::mem::take(&mut self.greeting);
        request.reserve();
        match commands {
            Commands::Due(options, cluster) => self.add_due(&mut request, options, cluster),
            Commands::Only(commands) => {
                for &id in commands {
                    if !self.last_replies.is_denied(id) && !self.is_skipped(id) {
                        request.add(id);
                    }
                }
            }
            Commands::KeyCount(slots) => {
                request.add(CommandId::DbSize);
                request.add_slot_keys(slots);
                request.add(CommandId::DbSize);
            }
            Commands::SlotStatistics(first, last) => request.add_slot_statistics(first, last),
            Commands::Calls(id, calls) => request.add_calls(id, calls),
            Commands::Keys(calls) => request.add_key_calls(calls),
        }

        self.requests += 1;
        if !self.last_replies.is_denied(CommandId::Ping) {
            request.add_marker(self.requests);
        }
        request
    }

    fn is_skipped(&self, id: CommandId) -> bool {
        self.skips_unbounded_replies && id.definition().is_skipped_after_long_replies()
    }

    fn add_due(&mut self, request: &mut Request, options: QueryOptions<'_>, cluster: &Cluster) {
        if options.slow {
            self.last_replies.expire_denials(system_clock::now());
        }
        if !options.tables {
            // The replies that grow with the cluster are queried by separate requests.
            for id in CommandId::ALL {
                if id.definition().reply_size == ReplySize::GrowsWithCluster
                    && !self.last_replies.is_denied(id)
                {
                    self.last_replies.remove(id);
                }
            }
        }

        if !self.has_single_settings
            && let Some(Reply::Error { code, text }) = self.last_replies.get(CommandId::ConfigGet)
            && code == "ERR"
            && text.contains("wrong number of arguments")
        {
            self.has_single_settings = true;
            self.last_replies.remove(CommandId::ConfigGet);
        }

        for id in CommandId::ALL {
            if self.is_skipped(id) || !options.is_due(id, self.last_replies.get(id), cluster) {
                continue;
            }
            if id == CommandId::ConfigGet && self.has_single_settings {
                request.add_single_settings();
            } else {
                request.add(id);
            }
        }
        request.add_slot_keys(options.count_slots);
    }

    /// Sends the request in one write and reads the replies, one for each command.
    pub(super) async fn exchange(
        &mut self,
        request: &Request,
        deadline: Deadline,
    ) -> Result<(Vec<Reply>, Timing), QueryFailure> {
        let mut reader = ReplyReader::new(&mut *self.stream);
        reader.skips_line = self.ping == PingState::Sent;
        if request.has_key_calls() {
            reader.memory_limit = KEY_MEMORY_LIMIT;
        }

        let sent_at = system_clock::now();
        let sent = Instant::now();
        let replies =
            deadline.run(QueryStep::FirstReply, reader.exchange(&request.bytes, request.len())).await;
        let response_time = reader.first_byte_at.map(|at| at.saturating_duration_since(sent));

        let reason = match replies {
            Ok(Some(replies)) => {
                self.is_broken = replies.len() > request.len();
                let is_refused = self.last_replies.is_denied(CommandId::Ping)
                    || matches!(replies.last(), Some(Reply::Error { .. }));
                self.ping = if is_refused { PingState::Refused } else { PingState::Ready };
                return Ok((replies, Timing { sent_at, response_time, duration: sent.elapsed() }));
            }
            Ok(None) => disconnect_reason(&reader.received, request.has_password()),
            Err(_) if response_time.is_some() => deadline.missed(QueryStep::FurtherReplies),
            Err(error) => error,
        };
        Err(QueryFailure { reason, response_time })
    }
}

#[cfg(test)]
mod tests {
    use tokio::io::AsyncWriteExt;

    use super::*;

    fn connection(server: Option<f64>, exporter: Option<f64>) -> Connection {
        let [server, exporter] = [server, exporter].map(|end| Some(WallTime::from_seconds(1000.0 + end?)));
        let (stream, _) = tokio::io::duplex(64);
        let certificate_expiry = CertificateExpiry { server, exporter };
        Connection::new(OpenStream { certificate_expiry, ..OpenStream::new(stream) }, Request::default())
    }

    #[test]
    fn replaces_connection_whose_certificate_expires_soon() {
        let needs_check = |server, exporter, age| {
            let connection = connection(server, exporter);
            connection.needs_certificate_check(connection.opened + age, WallTime::from_seconds(1000.0), 60.0)
        };
        let later = CERTIFICATE_CHECK + Duration::from_secs(1);

        assert!(needs_check(Some(59.0), None, later));
        assert!(needs_check(Some(3600.0), Some(1.0), later), "that of the exporter");
        assert!(!needs_check(Some(59.0), None, Duration::ZERO), "it was presented a moment ago");
        assert!(!needs_check(Some(61.0), Some(3600.0), later));
        assert!(!needs_check(None, None, later), "no TLS");
        assert!(!needs_check(Some(-1.0), Some(30.0), later), "a new connection would be refused");
    }

    #[tokio::test]
    async fn reuses_connection_only_if_there_is_nothing_to_read() {
        let (client, mut server) = tokio::io::duplex(64);
        let new = |stream| Connection::new(OpenStream::new(stream), Request::default());
        let mut connection = new(client);
        assert!(connection.probe_for_reuse(0.0));

        server.write_all(b":1\r\n").await.unwrap();
        assert!(!connection.probe_for_reuse(0.0));

        let (client, server) = tokio::io::duplex(64);
        let mut connection = new(client);
        drop(server);
        assert!(!connection.probe_for_reuse(0.0));
    }

    #[tokio::test]
    async fn request_skips_the_rest_of_the_reply_to_an_earlier_ping() {
        let (client, mut server) = tokio::io::duplex(256);
        let mut connection = Connection::new(OpenStream::new(client), Request::default());

        assert!(connection.send_ping());
        assert!(!connection.send_ping());

        server.write_all(b"+PO").await.unwrap();
        assert!(connection.poll_pong(&mut Context::from_waker(std::task::Waker::noop())).is_pending());

        server.write_all(b"NG\r\n:1\r\n").await.unwrap();
        assert!(connection.probe_for_reuse(0.0));

        let request = connection.next_request(Commands::Only(&[]));
        let deadline = Deadline::after(Instant::now(), Duration::from_secs(10));
        assert_eq!(connection.exchange(&request, deadline).await.unwrap().0, [Reply::Int(1)]);
    }

    #[tokio::test]
    async fn does_not_reuse_connection_after_excess_reply() {
        let (client, mut server) = tokio::io::duplex(64);
        let mut connection = Connection::new(OpenStream::new(client), Request::default());
        let request = connection.next_request(Commands::Only(&[]));
        server.write_all(b"+PONG\r\n:1\r\n").await.unwrap();

        let deadline = Deadline::after(Instant::now(), Duration::from_secs(10));
        let (replies, _) = connection.exchange(&request, deadline).await.unwrap();

        assert_eq!(replies[0], Reply::Status("PONG".into()));
        assert!(!connection.probe_for_reuse(0.0));
    }
}

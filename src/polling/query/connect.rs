//! Connects to a node: resolves its host name, tries each of its addresses, sets socket options and performs the TLS
//! handshake.

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::time::Duration;

use secrecy::SecretString;
use socket2::{SockRef, TcpKeepalive};
use tokio::net::TcpStream;

use super::arrival_time::TimedSocket;
use super::auth::{Login, list_logins};
use super::connection::{Connection, OpenStream};
use super::connection_totals::ConnectionTotals;
use super::deadline::{Deadline, QueryStep};
use super::open_files::{classify_out_of_files, create_tcp_socket, create_unix_socket};
use super::password_command::PasswordCommand;
use super::protocol_detection::{
    plain_port_error, probe_for_resp, probe_for_tls, probe_with_ping, tls_port_error,
};
use super::request::Request;
use super::tls::{HandshakeError, TlsClient};
use super::tls_fallback::TlsFallback;
use crate::dns::Resolver;
use crate::exporter_metrics::ClusterCounters;
use rce_cluster::model::address::{Address, Target};
use rce_cluster::model::errors::{ClassifiedError, ErrorCause, QueryError};
use rce_config::Cluster;

/// An idle connection sends a TCP keepalive after this long, so that firewalls do not drop it, and a dead connection is detected.
const KEEPALIVE: Duration = Duration::from_secs(30);

/// Connects to the nodes of one cluster: holds what all their clients share.
#[derive(Debug)]
pub struct Connector {
    pub(crate) cluster: Arc<Cluster>,
    pub(crate) timeout: Duration,
    /// Counts the connections that were opened, TLS handshake included.
    pub counters: Arc<ClusterCounters>,
    resolver: Arc<Resolver>,
    tls: Option<TlsClient>,
    fallback: TlsFallback,
    pub(super) password_command: Option<PasswordCommand>,
    /// Whether any node has replied so far.
    pub(super) has_reply: AtomicBool,
    /// Whether the last accepted password included its trailing line break.
    keeps_line_ends: AtomicBool,
    pub(crate) totals: ConnectionTotals,
}

impl Connector {
    /// Creates the connector of a cluster. One query may take `timeout`, from connecting to the last reply.
    pub fn new(cluster: Arc<Cluster>, timeout: Duration, resolver: Arc<Resolver>) -> Self {
        let tls = cluster.tls.clone().map(|tls| TlsClient::new(tls, &cluster.seeds));
        let program = cluster.credentials.password_command.clone();
        let password_command =
            program.map(|program| PasswordCommand::new(program, Arc::clone(&cluster.name)));

        Self {
            cluster,
            timeout,
            counters: Arc::default(),
            resolver,
            tls,
            fallback: TlsFallback::default(),
            password_command,
            has_reply: AtomicBool::new(false),
            keeps_line_ends: AtomicBool::new(false),
            totals: ConnectionTotals::default(),
        }
    }

    /// Whether the nodes are probed with new connections.
    pub(crate) fn has_probes(&self) -> bool {
        self.cluster.connection_probes
    }

    /// Lists the logins to try. If the password ends in a line break, the form that was last accepted, with or without it, comes first.
    /// `printed` is the output of the password command.
    pub(super) fn list_logins(&self, printed: Option<SecretString>) -> Result<Vec<Login>, ClassifiedError> {
        let mut logins = list_logins(&self.cluster.credentials, printed)
            .map_err(|error| error.with_cause(ErrorCause::UnreadableSecret))?;
        if self.keeps_line_ends.load(Relaxed) {
            logins.reverse();
        }
        Ok(logins)
    }

    /// Remembers whether this accepted login has a line break after its password, so that later connections try the same form first.
    pub(super) fn prefer_login(&self, login: &Login) {
        self.keeps_line_ends.store(login.has_line_ends(), Relaxed);
    }

    /// If a node has refused a login with this error, counts that and adds the probable mistake to the error.
    pub(super) fn record_failed_login(
        &self,
        target: &Target,
        login: Option<&Login>,
        reason: &mut ClassifiedError,
    ) {
        let QueryError::Auth(text) = &mut reason.error else { return };
        self.totals.update(target, |totals| totals.failed_logins += 1);
        if let Some(mistake) = login.and_then(Login::find_mistake) {
            *text = format!("{}; {mistake}", text.trim_end_matches('.'));
            reason.cause = ErrorCause::MistypedSecret;
        }
    }

    /// Whether new connections use TLS.
    pub(crate) fn uses_tls(&self) -> bool {
        self.current_tls().is_some()
    }

    fn current_tls(&self) -> Option<&TlsClient> {
        if self.fallback.is_plain() { None } else { self.tls.as_ref() }
    }

    /// Ends the fallback to plain text if a plain connection has failed with `cause`, and a test handshake shows that the server speaks
    /// TLS.
    pub(super) async fn review_fallback(
        &self,
        cause: ErrorCause,
        addresses: &[SocketAddr],
        deadline: Deadline,
    ) {
        let test = async { Some(probe_for_tls(connect_any(addresses, deadline).await.ok()?).await) };
        if self.fallback.is_plain()
            && matches!(cause, ErrorCause::TlsPort | ErrorCause::ConnectionClosed)
            && deadline.run(QueryStep::Connect, test).await == Ok(Some(true))
        {
            self.fallback.switch_to_tls();
        }
    }

    /// Whether a target may be a seed with a wrong port or scheme: no node has replied yet, and a seed has the same port. Hosts are not
    /// compared, because the target may be an address to which the seed's name resolves.
    pub(super) fn may_be_wrong_seed(&self, target: &Target) -> bool {
        let mut seeds = self.cluster.seeds.iter();
        !self.has_reply.load(Relaxed) && seeds.any(|seed| matches!((seed, target), (Target::Tcp(seed), Target::Tcp(own)) if seed.port == own.port))
    }

    /// Tests whether a seed that closes connections without replying is a proxy or a TLS port. If so, returns the matching error.
    pub(super) async fn identify_seed(
        &self,
        target: &Target,
        addresses: &[SocketAddr],
        deadline: Deadline,
    ) -> Option<ClassifiedError> {
        let stream = connect_any(addresses, deadline).await.ok()?;
        let is_proxy = match self.current_tls() {
            Some(tls) => probe_with_ping(tls.handshake(stream, target.host()?).await.ok()?.0).await,
            None => probe_with_ping(stream).await,
        };
        if is_proxy {
            let text =
                "this looks like a proxy: it replies to PING, and closes the connection at other commands";
            return Some(QueryError::Unsupported(text.to_owned()).with_cause(ErrorCause::Proxy));
        }

        let is_tls = !self.uses_tls() && probe_for_tls(connect_any(addresses, deadline).await.ok()?).await;
        is_tls.then(tls_port_error)
    }

    /// Opens a connection for queries. Nothing is sent yet: AUTH is part of the first request, so that only one round trip is needed.
    pub(super) async fn connect(
        &self,
        target: &Target,
        login: Option<&Login>,
        addresses: &mut Vec<SocketAddr>,
        deadline: Deadline,
    ) -> Result<Connection, ClassifiedError> {
        let opened = self.open_stream(target, addresses, deadline).await?;
        Ok(Connection::new(opened, Request::greeting(login)))
    }

    /// Opens a stream. TLS is used for TCP targets if the cluster has it, never for unix sockets. `addresses` are those
    /// to which the target's host name resolved before; they are updated.
    pub(super) async fn open_stream(
        &self,
        target: &Target,
        addresses: &mut Vec<SocketAddr>,
        deadline: Deadline,
    ) -> Result<OpenStream, ClassifiedError> {
        let opened = match (target, self.current_tls()) {
            // Port 0 means that the node has no port for this kind of connection: no plain port, or no TLS port.
            (Target::Tcp(Address { port: 0, .. }), None) => {
                return Err(QueryError::Tls("the node accepts only connections with TLS".to_owned()).into());
            }
            (Target::Tcp(Address { port: 0, .. }), Some(_)) => {
                return Err(QueryError::Tls("the node has no port for TLS".to_owned()).into());
            }
            (Target::Unix(path), _) => {
                let connect = async { create_unix_socket()?.connect(path).await };
                let stream = deadline.run(QueryStep::Connect, connect).await?.map_err(|error| {
                    let cause = ErrorCause::from_io_error(&error);
                    classify_out_of_files(&error)
                        .unwrap_or_else(|| QueryError::Connect(error.to_string()).with_cause(cause))
                })?;
                self.totals.update(target, |totals| totals.connections += 1);
                OpenStream::new(stream)
            }
            (Target::Tcp(address), None) => {
                without_tls(self.connect_tcp(address, addresses, deadline).await?)
            }
            (Target::Tcp(address), Some(tls)) => self.connect_tls(tls, address, addresses, deadline).await?,
        };

        self.totals.update(target, |totals| totals.certificate_expiry = opened.certificate_expiry);
        Ok(opened)
    }

    /// Connects with TLS; or without, if `tls` has no value and the server speaks none.
    async fn connect_tls(
        &self,
        tls: &TlsClient,
        address: &Address,
        addresses: &mut Vec<SocketAddr>,
        deadline: Deadline,
    ) -> Result<OpenStream, ClassifiedError> {
        let stream = self.connect_tcp(address, addresses, deadline).await?;
        let socket = TimedSocket::from_stream(&stream);
        let is_ambiguous = self.cluster.tls.as_ref().is_some_and(|tls| tls.is_ambiguous);
        let target = Target::Tcp(address.clone());
        let may_be_plain = is_ambiguous || self.may_be_wrong_seed(&target);

        // A plain port does not reply to a TLS handshake, because the server waits for the end of a line. That looks like a server that
        // hangs, so after half of the time a plain PING is tried, too.
        let test_late = async {
            tokio::time::sleep(deadline.remaining() / 2).await;
            probe_plain_port(addresses, deadline).await
        };
        let handshake = async {
            tokio::select! {
                result = tls.handshake(stream, &address.host) => result,
                true = test_late, if may_be_plain => Err(plain_port_error().into()),
            }
        };

        let error = match deadline.run(QueryStep::Handshake, handshake).await? {
            Ok((stream, certificate_expiry)) => {
                return Ok(OpenStream { socket, certificate_expiry, ..OpenStream::new(stream) });
            }
            Err(HandshakeError { reason, expired_at }) => {
                if expired_at.is_some() {
                    self.totals.update(&target, |totals| totals.certificate_expiry.server = expired_at);
                }
                reason
            }
        };

        // With any other cause, such as a certificate, the server has shown that it speaks TLS.
        let may_lack_tls =
            matches!(error.cause, ErrorCause::PlainPort | ErrorCause::UnusableTlsFile | ErrorCause::Other);
        if !is_ambiguous || !may_lack_tls {
            return Err(error);
        }

        let is_plain = probe_plain_port(addresses, deadline).await;
        if !is_plain {
            return Err(error);
        }

        self.fallback.switch_to_plain(&self.cluster)?;
        Ok(without_tls(connect_any(addresses, deadline).await?))
    }

    /// Resolves the host name and connects. If the lookup fails, the `known` addresses of an earlier lookup are used. If there are any, the
    /// lookup gets only half of the remaining time.
    async fn connect_tcp(
        &self,
        address: &Address,
        known: &mut Vec<SocketAddr>,
        deadline: Deadline,
    ) -> Result<TcpStream, ClassifiedError> {
        let timeout = if known.is_empty() { deadline.remaining() } else { deadline.remaining() / 2 };
        let resolved = tokio::time::timeout(timeout, self.resolver.resolve(address)).await;
        match resolved {
            Ok(Ok(resolved)) => *known = resolved,
            _ if !known.is_empty() => {}
            Ok(Err(error)) => return Err(error.into()),
            Err(_) => return Err(deadline.missed(QueryStep::Resolve)),
        }

        let stream = connect_any(known, deadline).await?;
        self.totals.update(&Target::Tcp(address.clone()), |totals| totals.connections += 1);
        Ok(stream)
    }
}

fn without_tls(stream: TcpStream) -> OpenStream {
    OpenStream { socket: TimedSocket::from_stream(&stream), ..OpenStream::new(stream) }
}

/// Sends a PING without TLS on a new connection. Returns whether a server replies before the deadline.
async fn probe_plain_port(addresses: &[SocketAddr], deadline: Deadline) -> bool {
    let Ok(stream) = connect_any(addresses, deadline).await else { return false };
    deadline.run(QueryStep::FirstReply, probe_for_resp(stream)).await == Ok(true)
}

/// Connects to the first address that accepts. Each has an equal part of the remaining time, so that one that drops packets
/// leaves time for the others.
async fn connect_any(addresses: &[SocketAddr], deadline: Deadline) -> Result<TcpStream, ClassifiedError> {
    let mut errors = Vec::new();
    let mut cause = ErrorCause::Other;
    for (tried, address) in addresses.iter().enumerate() {
        let timeout = deadline.remaining() / (addresses.len() - tried) as u32;
        let connect = async { create_tcp_socket(address)?.connect(*address).await };
        match tokio::time::timeout(timeout, connect).await {
            Ok(Ok(stream)) => {
                set_options(&stream, deadline.timeout)
                    .map_err(|error| QueryError::Connect(format!("socket options: {error}")))?;
                return Ok(stream);
            }
            Ok(Err(error)) => {
                if let Some(out_of_files) = classify_out_of_files(&error) {
                    return Err(out_of_files);
                }
                errors.push(format!("{address}: {error}"));
                // A refused connection stays the cause. The other addresses of a host, such as those of IPv6, are often just unreachable.
                if cause != ErrorCause::ConnectionRefused {
                    cause = ErrorCause::from_io_error(&error);
                }
            }
            Err(_) => errors.push(format!("{address}: no reply")),
        }
    }

    if deadline.remaining().is_zero() {
        return Err(deadline.missed(QueryStep::Connect));
    }
    Err(QueryError::Connect(errors.join("; ")).with_cause(cause))
}

fn set_options(stream: &TcpStream, timeout: Duration) -> io::Result<()> {
    stream.set_nodelay(true)?;
    let socket = SockRef::from(stream);
    socket.set_tcp_keepalive(&TcpKeepalive::new().with_time(KEEPALIVE))?;
    // The kernel closes the connection if sent data is not acknowledged within the timeout of one query.
    #[cfg(target_os = "linux")]
    socket.set_tcp_user_timeout(Some(timeout))?;
    Ok(())
}

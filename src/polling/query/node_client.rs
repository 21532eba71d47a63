//! The client of one node. It keeps its connection open between polls.

use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::time::{Duration, Instant};

use secrecy::SecretString;

use super::auth::Login;
use super::connect::Connector;
use super::connection::{Commands, Connection, QueryFailure};
use super::deadline::{Deadline, QueryStep};
use super::long_replies::find_end_of_pause;
use super::open_wait::RoundTrip;
use super::refused_users::RefusedUsers;
use super::request::{Responses, Timing};
use super::shared_connection::SharedConnection;
use crate::schedule::QueryOptions;
use crate::system_clock;
use rce_cluster::commands::{CommandId, CommandReply, Replies};
use rce_cluster::model::address::Target;
use rce_cluster::model::errors::{ClassifiedError, ErrorCause, QueryError};
use rce_cluster::model::reply::Reply;

type QueryResult = Result<Responses, QueryFailure>;

/// Queries one node over a persistent connection, which is opened with the first query and again after it was lost.
pub struct NodeClient {
    target: Target,
    pub(super) connector: Arc<Connector>,
    pub(crate) idle: SharedConnection,
    /// Number of PINGs that were sent between the polls, as of the last poll.
    pub(crate) sent_pings: u64,
    /// The addresses to which the target's host name last resolved.
    addresses: Vec<SocketAddr>,
    commands: u64,
    /// Until when the optional commands with long replies are left out.
    long_replies_paused_until: Option<Instant>,
    /// Whether this client only examines late replies, or reads keys. Its connections and commands then count as those of a probe.
    is_probe: bool,
    /// Whether this client sends the requests of a read over the connection of the polls.
    pub(super) shares_connection: bool,
    refused_users: RefusedUsers,
}

impl NodeClient {
    /// Creates the client of a node. It does not connect yet.
    pub fn new(target: Target, connector: Arc<Connector>) -> Self {
        Self {
            target,
            connector,
            idle: SharedConnection::default(),
            sent_pings: 0,
            addresses: Vec::new(),
            commands: 0,
            long_replies_paused_until: None,
            is_probe: false,
            shares_connection: false,
            refused_users: RefusedUsers::default(),
        }
    }

    /// Creates a client whose connections do not count as those of the polls.
    pub(crate) fn for_probes(target: Target, connector: Arc<Connector>) -> Self {
        Self { is_probe: true, ..Self::new(target, connector) }
    }

    /// Creates a client that sends its requests over the connection of this one.
    pub(super) fn share_connection(&self) -> Self {
        let client = Self::new(self.target.clone(), Arc::clone(&self.connector));
        Self { idle: self.idle.clone(), shares_connection: true, ..client }
    }

    /// The address or socket to which the client connects.
    pub fn target(&self) -> &Target {
        &self.target
    }

    /// Whether the client has an open connection.
    pub fn is_connected(&self) -> bool {
        self.idle.lock().connection.is_some()
    }

    fn disconnect(&mut self) {
        self.idle.lock().connection = None;
    }

    /// Makes the next query send a command that is otherwise left to slow polls. Does nothing if the node's last reply to it was an error.
    pub(crate) fn make_due(&mut self, id: CommandId) {
        if let Some(connection) = &mut self.idle.lock().connection
            && !matches!(connection.last_replies.get(id), Some(Reply::Error { .. }))
        {
            connection.last_replies.remove(id);
        }
    }

    /// Sends all commands that are due, and returns within the timeout. Each call tries to connect if no connection is open, so an error
    /// always shows the present state of the node.
    pub async fn query(&mut self, options: QueryOptions<'_>) -> Replies {
        let mut replies = Replies::new(self.target.clone(), system_clock::now());
        let started = Instant::now();
        let cluster = Arc::clone(&self.connector.cluster);
        let deadline = Deadline::after(started, self.connector.timeout);

        // A read that still waits for its reply holds up the poll no longer than the node itself would.
        let shared = self.idle.clone();
        let turn = deadline.run(QueryStep::FirstReply, shared.await_turn()).await;
        let result = match &turn {
            Ok(_) => self.send_for_poll(Commands::Due(options, &cluster), deadline).await,
            Err(timeout) => Err(timeout.clone().into()),
        };

        self.sent_pings = self.idle.lock().sent_pings;
        let responses = match result {
            Ok(responses) => responses,
            Err(QueryFailure { reason, response_time }) => {
                return Replies { response_time, duration: started.elapsed(), ..replies }.with_error(reason);
            }
        };

        replies.queried_at = responses.timing.sent_at;
        replies.response_time = responses.timing.response_time;
        replies.duration = responses.timing.duration;
        replies.slot_key_counts = responses.slot_keys;
        if let Some(connection) = &mut self.idle.lock().connection {
            replies.command_replies = connection.last_replies.record(responses.command_replies);
            self.refused_users.update(&replies);
            if connection.skips_unbounded_replies {
                replies.command_replies.extend(list_skipped_replies(responses.timing));
            }
            replies.certificate_expiry = connection.certificate_expiry;
        }
        replies.exporter_commands = self.commands + self.sent_pings;
        replies
    }

    /// Sends only these commands, and adds their replies to those of the same poll.
    pub(crate) async fn query_more(&mut self, commands: &[CommandId], mut replies: Replies) -> Replies {
        let deadline = Deadline::after(Instant::now(), self.connector.timeout);
        let shared = self.idle.clone();
        let _turn = match deadline.run(QueryStep::FirstReply, shared.await_turn()).await {
            Ok(turn) => turn,
            Err(timeout) => return replies.with_error(timeout),
        };

        match self.send_for_poll(Commands::Only(commands), deadline).await {
            Ok(responses) => {
                if let Some(connection) = &mut self.idle.lock().connection {
                    connection.last_replies.record_denials(&responses.command_replies);
                }
                replies.command_replies.extend(responses.command_replies);
            }
            Err(failure) => return replies.with_error(failure.reason),
        }
        replies
    }

    /// Returns the number of commands that the node has replied to since the last call.
    pub(super) fn take_commands(&mut self) -> u64 {
        std::mem::take(&mut self.commands)
    }

    /// Adds the commands since the last call to those of the exporter, for a client that is not that of the polls.
    pub(super) fn report_probe_commands(&mut self) {
        let commands = self.take_commands();
        self.connector.totals.update(&self.target, |totals| totals.probe_commands += commands);
    }

    /// Sends only the PING that ends each request; `None` if there is no reply within `timeout`.
    pub(crate) async fn ping(&mut self, timeout: Duration) -> Option<RoundTrip> {
        let deadline = Deadline::after(Instant::now(), timeout);
        let timing = self.send_before(Commands::Only(&[]), deadline).await.ok()?.timing;
        self.report_probe_commands();
        Some(RoundTrip { sent_at: timing.sent_at, replied_at: timing.sent_at.plus(timing.response_time?) })
    }

    /// Sends a request of a read between the polls. A client that shares the connection of the polls waits for its turn, and never connects.
    pub(super) async fn send(&mut self, commands: Commands<'_>) -> QueryResult {
        let shared = self.idle.clone();
        let _turn = shared.await_turn().await;

        let deadline = Deadline::after(Instant::now(), self.connector.timeout);
        if !self.shares_connection {
            return self.send_before(commands, deadline).await;
        }

        // Only a connection that was open until this request shows that the server has closed it because of the request.
        let was_open = shared.lock().probe_connection();
        let cause = if was_open { ErrorCause::ConnectionClosed } else { ErrorCause::Other };
        let result = self.send_over_open_connection(commands, deadline).await;
        result.unwrap_or_else(|| {
            let error = QueryError::Connect("the connection of the polls is closed".to_owned());
            Err(error.with_cause(cause).into())
        })
    }

    /// Sends a request over the open connection or a new one.
    async fn send_before(&mut self, commands: Commands<'_>, deadline: Deadline) -> QueryResult {
        match self.send_over_open_connection(commands, deadline).await {
            Some(result) => result,
            // The future is boxed, because connecting is rare. Otherwise the futures of all queries would reserve space for it.
            None => Box::pin(self.connect_and_send(commands, deadline)).await,
        }
    }

    /// Sends a request of a poll, whose result decides whether the node is up. If the replies are too long, the request is repeated without
    /// the optional commands that have long replies.
    async fn send_for_poll(&mut self, commands: Commands<'_>, deadline: Deadline) -> QueryResult {
        let result = self.send_before(commands, deadline).await;
        if has_too_long_replies(&result) {
            return Box::pin(self.send_without_long_replies(commands, deadline)).await.or(result);
        }
        result
    }

    /// Repeats a request without the optional commands that can have long replies. If that succeeds, these commands are left out for a
    /// while.
    async fn send_without_long_replies(&mut self, commands: Commands<'_>, deadline: Deadline) -> QueryResult {
        self.long_replies_paused_until =
            Some(find_end_of_pause(self.long_replies_paused_until, Instant::now()));
        let result = self.connect_and_send(commands, deadline).await;
        if result.is_err() {
            self.long_replies_paused_until = None;
        }
        result
    }

    /// Sends a request over the open connection. Returns `None` if there is none, or if it was closed before any reply.
    async fn send_over_open_connection(
        &mut self,
        commands: Commands<'_>,
        deadline: Deadline,
    ) -> Option<QueryResult> {
        // A renewed certificate shows only on a new connection, so this one is replaced while its certificate is about to expire. Probes
        // open new connections anyway, and make that unnecessary.
        let certificate_seconds = if self.connector.has_probes() {
            0.0
        } else {
            self.connector.cluster.limits.certificate_remaining_seconds
        };

        let connection = self.idle.lock().take_for_query(certificate_seconds)?;
        match self.send_over(connection, commands, deadline).await {
            // The connection was closed since the last poll: the server was restarted, has a `timeout` setting, or somebody sent CLIENT
            // KILL. Only a new connection shows whether the node is up now.
            Err(failure) if failure.is_closed_before_reply() => None,
            result => Some(result),
        }
    }

    /// Sends a request over a new connection; again if the password is refused and there is a newer one.
    async fn connect_and_send(&mut self, commands: Commands<'_>, deadline: Deadline) -> QueryResult {
        let connector = Arc::clone(&self.connector);
        let Some(password_command) = &connector.password_command else {
            return self.try_logins(None, commands, deadline).await;
        };
        loop {
            let (password, printed_at) = password_command.password(deadline).await?;
            let result = self.try_logins(Some(password), commands, deadline).await;
            if !is_login_refused(&result) || !password_command.refuse(printed_at) {
                return result;
            }
        }
    }

    /// Sends a request over a new connection. If the login is refused and the password ends in a line break, it tries the other form of the
    /// password, with or without the line break.
    async fn try_logins(
        &mut self,
        printed_password: Option<SecretString>,
        commands: Commands<'_>,
        deadline: Deadline,
    ) -> QueryResult {
        let logins = self.connector.list_logins(printed_password)?;
        let first = self.log_in_and_send(logins.first(), commands, deadline).await;
        if !is_login_refused(&first) {
            return first;
        }
        let Some(other) = logins.get(1) else { return first };

        let second = self.log_in_and_send(Some(other), commands, deadline).await;
        if second.is_ok() {
            self.connector.prefer_login(other);
        }
        if is_login_refused(&second) { first } else { second }
    }

    /// Sends a request over a new connection. If that fails, the error gets its probable cause.
    async fn log_in_and_send(
        &mut self,
        login: Option<&Login>,
        commands: Commands<'_>,
        deadline: Deadline,
    ) -> QueryResult {
        let mut connection = Box::new(self.connect(login, deadline).await?);
        self.refused_users.copy_to(&mut connection.last_replies, system_clock::now());
        let mut result = self.send_over(connection, commands, deadline).await;

        if matches!(commands, Commands::Due(..))
            && let Err(QueryFailure { reason, .. }) = &mut result
            && matches!(reason.error, QueryError::Connect(_))
            && self.probe_with_single_ping(login, deadline).await
        {
            let text = "the server replies to a single PING, and closes the connection for longer replies";
            *reason = QueryError::Connect(text.to_owned()).with_cause(ErrorCause::RepliesCutOff);
            return result;
        }

        match result.as_mut().map_err(|failure| &mut failure.reason) {
            Ok(_) => self.connector.has_reply.store(true, Relaxed),
            Err(reason @ ClassifiedError { error: QueryError::Connect(_), .. })
                if self.connector.may_be_wrong_seed(&self.target) =>
            {
                let test = self.connector.identify_seed(&self.target, &self.addresses, deadline);
                if let Ok(Some(found)) = deadline.run(QueryStep::Connect, test).await {
                    *reason = found;
                }
            }
            Err(reason) => self.connector.record_failed_login(&self.target, login, reason),
        }

        if let Err(failure) = &result {
            self.connector.review_fallback(failure.reason.cause, &self.addresses, deadline).await;
        }
        result
    }

    async fn connect(
        &mut self,
        login: Option<&Login>,
        deadline: Deadline,
    ) -> Result<Connection, ClassifiedError> {
        let connection = self.connector.connect(&self.target, login, &mut self.addresses, deadline).await?;
        if !self.is_probe {
            self.connector.counters.connects.inc();
        }
        Ok(connection)
    }

    /// Sends a single PING to a server that has closed a new connection, and returns whether the server runs. A running server
    /// closes connections whose replies exceed `client-output-buffer-limit`.
    async fn probe_with_single_ping(&mut self, login: Option<&Login>, deadline: Deadline) -> bool {
        let Ok(connection) = self.connect(login, deadline).await else {
            return false;
        };
        let has_replied =
            self.send_over(Box::new(connection), Commands::Only(&[CommandId::Ping]), deadline).await.is_ok();
        self.disconnect();
        has_replied
    }

    /// Sends a request, and keeps the connection if all replies came. If this future is dropped, the connection is closed, so that a late
    /// reply cannot be mistaken for the reply to a later command.
    async fn send_over(
        &mut self,
        mut connection: Box<Connection>,
        commands: Commands<'_>,
        deadline: Deadline,
    ) -> QueryResult {
        connection.skips_unbounded_replies =
            self.long_replies_paused_until.is_some_and(|until| Instant::now() < until);
        let request = connection.next_request(commands);
        let sent_at = system_clock::now();
        let result = match connection.exchange(&request, deadline).await {
            Err(failure) if failure.is_unanswered() => {
                self.idle.lock().time_out_request(connection);
                return Err(failure);
            }
            result => result,
        };
        let response_time =
            result.as_ref().map_or_else(|failure| failure.response_time, |(_, it)| it.response_time);
        self.idle.lock().end_request(response_time.map(|time| sent_at.plus(time)));

        let (replies, timing) = result?;
        self.commands += replies.len() as u64;
        // Denied reads of watched keys are not counted here, because `OwnReadCounter` already subtracts them from the node's counters.
        self.connector.totals.count_denials(&self.target, request.skip_key_replies(&replies));
        if matches!(commands, Commands::Keys(_))
            && let Some(refusal @ Reply::Error { .. }) = request.find_marker_reply(&replies)
        {
            connection.last_replies.record_denials(&[timing.command_reply(CommandId::Ping, refusal.clone())]);
        }

        let responses = request.assign(replies, timing);
        self.idle.lock().connection = responses.is_ok().then_some(connection);
        responses.map_err(|reason| QueryFailure { reason, response_time: timing.response_time })
    }
}

/// Makes up error replies for the commands that are left out for their long replies, and are kept in parsed form. Otherwise their last
/// results would count as current.
fn list_skipped_replies(timing: Timing) -> impl Iterator<Item = CommandReply> {
    let error = Reply::Error {
        code: "ERR".to_owned(),
        text: "not sent, because the replies were too long".to_owned(),
    };
    let skipped = CommandId::ALL.into_iter().filter(|id| id.definition().is_skipped_after_long_replies());
    skipped
        .filter(|id| id.definition().is_kept_parsed())
        .map(move |id| timing.command_reply(id, error.clone()))
}

/// Whether the replies were too long for the exporter, or for the output buffer of the server.
fn has_too_long_replies(result: &QueryResult) -> bool {
    let Err(QueryFailure { reason, .. }) = result else { return false };
    matches!(reason.error, QueryError::TooLarge { .. }) || reason.cause == ErrorCause::RepliesCutOff
}

fn is_login_refused(result: &QueryResult) -> bool {
    result.as_ref().is_err_and(|failure| matches!(failure.reason.error, QueryError::Auth(_)))
}

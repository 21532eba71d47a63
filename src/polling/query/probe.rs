//! A probe: connects to a node as a new client does, with TCP, a full TLS handshake, login and PING. It uses the connection of
//! the `redis` crate, so that it behaves like an application, and closes it at once.

use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use redis::aio::MultiplexedConnection;
use redis::{AsyncConnectionConfig, RedisConnectionInfo};
use secrecy::SecretString;

use super::auth::{Login, check_auth};
use super::connect::Connector;
use super::deadline::{Deadline, QueryStep};
use super::disconnect_reason::disconnect_reason;
use super::probe_stream::{ProbeStream, Recording};
use super::request::{command, shorten_error};
use rce_cluster::commands::CommandId;
use rce_cluster::model::address::Target;
use rce_cluster::model::errors::{ClassifiedError, QueryError};
use rce_cluster::model::reply::Reply;

/// The time from the start of the connection to the last reply, or why the node did not take it.
pub(crate) type ProbeResult = Result<Duration, ClassifiedError>;

pub(crate) struct Probe {
    pub(crate) target: Target,
    pub(crate) connector: Arc<Connector>,
    /// What is sent after the login.
    pub(crate) command: CommandId,
    /// Minimum age of a refused password for `password_command` to be run again. With `None`, a refused password is always renewed.
    pub(crate) renewal_age: Option<Duration>,
}

impl Probe {
    /// Runs the probe. If the node refuses a password from `password_command`, it tries once more with a new one. The time that the command
    /// takes does not count towards the timeout, because no poll waits for a probe.
    pub(crate) async fn run(self) -> ProbeResult {
        let Some(password_command) = &self.connector.password_command else {
            return self.try_logins(None).await;
        };
        let (password, printed_at) = password_command.await_password().await?;
        let result = self.try_logins(Some(password)).await;
        if !is_login_refused(&result) || self.renewal_age.is_some_and(|age| printed_at.elapsed() < age) {
            return result;
        }
        self.try_logins(Some(password_command.renew(printed_at).await?)).await
    }

    /// Connects and logs in. If the login is refused and the password ends in a line break, it tries the other form of the password, with
    /// or without the line break.
    async fn try_logins(&self, printed_password: Option<SecretString>) -> ProbeResult {
        let logins = self.connector.list_logins(printed_password)?;
        let first = self.connect(logins.first()).await;
        if !is_login_refused(&first) {
            return first;
        }
        let Some(other) = logins.get(1) else { return first };

        let second = self.connect(Some(other)).await;
        if second.is_ok() {
            self.connector.prefer_login(other);
        }
        if is_login_refused(&second) { first } else { second }
    }

    async fn connect(&self, login: Option<&Login>) -> ProbeResult {
        let started = Instant::now();
        let deadline = Deadline::after(started, self.connector.timeout);
        let stream = self.connector.open_stream(&self.target, &mut Vec::new(), deadline).await?.stream;
        let recording = Arc::new(Mutex::default());
        let stream = ProbeStream::new(stream, Arc::clone(&recording));
        let has_reply =
            deadline.run(QueryStep::FirstReply, log_in_and_send(stream, login, self.command)).await;
        let duration = started.elapsed();

        let recording = std::mem::take(&mut *recording.lock().unwrap_or_else(PoisonError::into_inner));
        // A probe sends one command, after AUTH if it has a login.
        let sent_commands = if login.is_some() { 2 } else { 1 };
        let commands = recording.replies.len().min(sent_commands) as u64;
        self.connector.totals.count_denials(&self.target, &recording.replies);
        let mut result = check_replies(recording, has_reply, login.is_some());
        if let Err(reason) = &mut result {
            self.connector.record_failed_login(&self.target, login, reason);
        }

        if !matches!(result, Err(ClassifiedError { error: QueryError::Rejected(_), .. })) {
            self.connector.totals.update(&self.target, |totals| totals.probe_commands += commands);
        }
        result.map(|()| duration)
    }
}

/// Logs in and sends one command. Returns whether the login succeeded and the command got any reply.
async fn log_in_and_send(stream: ProbeStream, login: Option<&Login>, id: CommandId) -> bool {
    // The exporter's user may not run CLIENT SETINFO, and the server would log each attempt.
    let mut settings = RedisConnectionInfo::default().set_skip_set_lib_name();
    if let Some(login) = login {
        settings = login.add_to(settings);
    }

    let config = AsyncConnectionConfig::new().set_response_timeout(None);
    let Ok((mut connection, driver)) =
        MultiplexedConnection::new_with_config(&settings, stream, config).await
    else {
        return false;
    };

    let command = command(id.definition().args);
    let mut reply = std::pin::pin!(connection.send_packed_command(&command));
    // The driver ends when the connection is closed. It may have delivered the reply just before, so the reply is still checked.
    tokio::select! {
        reply = &mut reply => reply.is_ok(),
        () = driver => reply.await.is_ok(),
    }
}

/// Decides whether the node took the connection. An error such as LOADING counts as a reply. One that refuses the connection or
/// demands a password does not.
fn check_replies(
    Recording { received, replies }: Recording,
    has_reply: Result<bool, ClassifiedError>,
    has_login: bool,
) -> Result<(), ClassifiedError> {
    let mut replies = replies.into_iter().map(shorten_error);
    if has_login && let Some(reply) = replies.next() {
        match check_auth(&reply) {
            Err(ClassifiedError { error: QueryError::Loading(_) | QueryError::Busy(_), .. }) => return Ok(()),
            result => result?,
        }
    }

    if let Some(Reply::Error { code, text }) = replies.next() {
        let reason = ClassifiedError::from_error_reply(&code, &text);
        if matches!(reason.error, QueryError::Rejected(_) | QueryError::Auth(_)) {
            return Err(reason);
        }
    }

    if has_reply? { Ok(()) } else { Err(disconnect_reason(&received, has_login)) }
}

fn is_login_refused(result: &ProbeResult) -> bool {
    matches!(result, Err(ClassifiedError { error: QueryError::Auth(_), .. }))
}

#[cfg(test)]
mod tests {
    use tokio::io::AsyncWriteExt;

    use super::*;

    /// The kind of error of a probe without login, to which a server sends these bytes before it closes.
    async fn probe(bytes: Vec<u8>) -> Option<&'static str> {
        let (client, mut server) = tokio::io::duplex(1024);
        let recording = Arc::new(Mutex::default());
        let stream = ProbeStream::new(Box::new(client), Arc::clone(&recording));
        tokio::spawn(async move {
            tokio::io::AsyncReadExt::read_u8(&mut server).await?;
            server.write_all(&bytes).await
        });

        let has_reply = log_in_and_send(stream, None, CommandId::Ping).await;

        let recording = std::mem::take(&mut *recording.lock().unwrap());
        check_replies(recording, Ok(has_reply), false).err().map(|reason| reason.error.kind())
    }

    #[tokio::test]
    async fn any_reply_counts_unless_it_refuses_the_connection() {
        for (reply, kind) in [
            ("+PONG\r\n", None),
            ("-LOADING Redis is loading the dataset in memory\r\n", None),
            ("-MISCONF Errors writing to the AOF file\r\n", None),
            ("-NOPERM no permissions to run the 'ping' command\r\n", None),
            ("-NOAUTH Authentication required.\r\n", Some("auth")),
            ("-ERR max number of clients reached\r\n", Some("rejected")),
            ("HTTP/1.1 400 Bad Request\r\n", Some("protocol")),
            ("", Some("connect")),
        ] {
            assert_eq!(probe(reply.into()).await, kind, "{reply}");
        }
    }

    #[tokio::test]
    async fn limits_what_reaches_the_parser_of_the_crate() {
        let endless = |start: &str, part: &str| (start.to_owned() + &part.repeat(100_000)).into_bytes();

        assert_eq!(probe(endless("+", "x")).await, Some("too_large"));
        assert_eq!(probe(endless("$250000000\r\n", "x")).await, Some("too_large"));
        assert_eq!(probe(endless("*1000000\r\n", ":1\r\n")).await, Some("too_large"));
        assert_eq!(probe(endless("", "*1\r\n")).await, Some("protocol"));
    }
}

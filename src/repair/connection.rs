//! A connection that sends any command to one server. Every wait has a time limit, and every reply has a size limit.
//!
//! The `redis` crate packs the commands. Its own connection is not used: it keeps several copies of a large value, and its time limit
//! cannot tell a long transfer from a server that hangs.

use std::borrow::Cow;
use std::cell::Cell;
use std::rc::Rc;
use std::time::Duration;

use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::time::timeout;

use super::error::{RepairError, Result};
use super::pipeline::{Pipeline, name_command};
use rce_cluster::model::address::Target;
use rce_cluster::model::cluster_nodes::ClusterNodes;
use rce_cluster::model::error_codes::NOPERM;
use rce_cluster::model::errors::QueryError;
use rce_cluster::model::formats::format_bytes;
use rce_cluster::model::info::Info;
use rce_cluster::model::reply::{DecodeError, Reply, ReplyDecoder};
use rce_cluster::parse::parse_single_table;
use rce_polling::query::{ByteStream, Connector};

/// How long a server may be silent, unless [`Connection::patience`] is changed.
const REPLY_TIMEOUT: Duration = Duration::from_secs(10);

/// How long a server may be silent while it works on a huge key.
pub(super) const LONG_REPLY_TIMEOUT: Duration = Duration::from_secs(120);

/// The most connections that an operation opens at once.
pub(super) const OPEN_CONNECTIONS: usize = 64;

/// Bytes that are read or written at once.
const CHUNK: usize = 64 << 10;

/// The most memory of one reply, in bytes. The largest ones list all keys of a slot.
const REPLY_LIMIT: usize = 256 << 20;

/// The default limit for the value of a key, in bytes: just above the 512 MiB that a server accepts by default. The limit is raised
/// only for a key that the server reports as larger.
pub(super) const VALUE_LIMIT: usize = 513 << 20;

/// Whether the person has agreed to changes. All connections of a call share this flag, and refuse to send a command that changes a
/// server until it is set. A dry run never sets it.
#[derive(Clone, Default)]
pub(super) struct Consent(Rc<Cell<bool>>);

impl Consent {
    pub(super) fn is_given(&self) -> bool {
        self.0.get()
    }

    pub(super) fn set(&self, is_given: bool) {
        self.0.set(is_given);
    }
}

/// An open connection. After [`RepairError::NoReply`] it cannot be used again.
pub(super) struct Connection {
    pub(super) target: Target,
    /// The idle timeout: how long the server may go without accepting or sending a byte.
    pub(super) patience: Duration,
    /// The most bytes of the value of a key.
    pub(super) value_limit: usize,
    stream: BufReader<Box<dyn ByteStream>>,
    consent: Consent,
    database: u32,
}

impl Connection {
    /// Connects and logs in. If the server refuses the login but needs none, the connection is used without one.
    pub(super) async fn open(connector: &Connector, target: &Target, consent: Consent) -> Result<Self> {
        let to_error = |reason| RepairError::from_query(target, reason);
        let stream = connector.open_bare_stream(target, LONG_REPLY_TIMEOUT).await.map_err(to_error)?;
        let stream = BufReader::with_capacity(CHUNK, stream);
        let mut this = Self {
            target: target.clone(),
            patience: REPLY_TIMEOUT,
            value_limit: VALUE_LIMIT,
            stream,
            consent,
            database: 0,
        };

        let mut refusal = None;
        for login in connector.list_login_commands().await.map_err(to_error)? {
            this.write(&login.get_packed_command()).await?;
            match Connector::check_login(&this.read().await?) {
                Ok(()) => return Ok(this),
                Err(reason) => refusal = refusal.or(Some(reason)),
            }
        }

        match (this.call(&["PING"]).await, refusal) {
            (Err(RepairError::Login { .. } | RepairError::Denied { .. }), Some(reason)) => {
                Err(to_error(reason))
            }
            (
                Err(
                    error
                    @ (RepairError::Login { .. } | RepairError::NoReply { .. } | RepairError::Failed(_)),
                ),
                _,
            ) => Err(error),
            _ => Ok(this),
        }
    }

    /// Sends a command, and returns its reply. An error reply is an error.
    pub(super) async fn call(&mut self, words: &[impl AsRef<[u8]>]) -> Result<Reply> {
        self.send(&Pipeline::from_command(words)).await?;
        let reply = self.read().await?;
        self.check(&name_command(words), reply)
    }

    /// Sends a command without checking the consent of the person. Use it only for a command that the server does not run.
    async fn call_unchecked(&mut self, words: &[impl AsRef<[u8]>]) -> Result<Reply> {
        self.write(&Pipeline::from_command(words).bytes).await?;
        let reply = self.read().await?;
        self.check(&name_command(words), reply)
    }

    /// Sends a command whose reply must be kept byte for byte.
    pub(super) async fn call_for_value(&mut self, words: &[impl AsRef<[u8]>]) -> Result<Reply> {
        self.send(&Pipeline::from_command(words)).await?;
        let reply = self.read_value().await?;
        self.check(&name_command(words), reply)
    }

    /// Sends a command whose reply is a text.
    pub(super) async fn call_for_text(&mut self, words: &[impl AsRef<[u8]>]) -> Result<String> {
        let reply = self.call(words).await?;
        let text = reply.bytes().map(|bytes| String::from_utf8_lossy(bytes).into_owned());
        text.ok_or_else(|| self.reject_reply(&name_command(words)))
    }

    /// Sends a command whose reply is a number of zero or more.
    pub(super) async fn call_for_count(&mut self, words: &[impl AsRef<[u8]>]) -> Result<u64> {
        self.call(words).await?.unsigned().ok_or_else(|| self.reject_reply(&name_command(words)))
    }

    /// Sends commands in one pipeline, and returns their replies or the first error. The server runs all of them in any case.
    pub(super) async fn call_all<W: AsRef<[u8]>>(
        &mut self,
        commands: &[impl AsRef<[W]>],
    ) -> Result<Vec<Reply>> {
        let mut pipeline = Pipeline::default();
        for words in commands {
            pipeline.push(words.as_ref());
        }
        self.send(&pipeline).await?;

        let mut replies = Vec::with_capacity(commands.len());
        for _ in commands {
            replies.push(self.read().await?);
        }

        let checked = commands.iter().zip(replies).map(|(words, reply)| match reply {
            Reply::Error { .. } => self.check(&name_command(words.as_ref()), reply),
            reply => Ok(reply),
        });
        checked.collect()
    }

    /// Selects a database, unless it is selected already. Never send `SELECT` in another way, because the connection remembers its
    /// database.
    pub(super) async fn select(&mut self, database: u32) -> Result<()> {
        if self.database != database {
            self.call(&["SELECT", &database.to_string()]).await?;
            self.database = database;
        }
        Ok(())
    }

    /// The default sections of INFO.
    pub(super) async fn read_info(&mut self) -> Result<Info> {
        Ok(Info::parse(&self.call_for_text(&["INFO"]).await?))
    }

    pub(super) async fn read_table(&mut self) -> Result<ClusterNodes> {
        parse_single_table(&self.call(&["CLUSTER", "NODES"]).await?)
            .ok_or_else(|| self.reject_reply("CLUSTER NODES"))
    }

    /// The value of a setting; `None` if the server has no such setting.
    pub(super) async fn read_setting(&mut self, name: &str) -> Result<Option<String>> {
        let reply = self.call(&["CONFIG", "GET", name]).await?;
        let value = reply.pairs().find(|(key, _)| key.eq_ignore_ascii_case(name));
        Ok(value.and_then(|(_, value)| value.text()).map(str::to_owned))
    }

    /// Fails if the login may not run this command, without running it. The command is queued after `MULTI`, which makes the server
    /// check the permission, and is then discarded. If `MULTI` itself is refused, the check passes.
    pub(super) async fn check_permission(&mut self, words: &[impl AsRef<[u8]>]) -> Result<()> {
        if self.call_unchecked(&["MULTI"]).await.is_err() {
            return Ok(());
        }
        let queued = self.call_unchecked(words).await;
        self.call_unchecked(&["DISCARD"]).await?;
        match queued {
            Ok(_) | Err(RepairError::ErrorReply { .. }) => Ok(()),
            Err(error) => Err(error),
        }
    }

    /// Tries to begin a transaction, and returns whether that is denied, as it is for a monitoring user. The connection cannot be
    /// used afterwards.
    pub(super) async fn probe_for_monitoring_login(mut self) -> bool {
        matches!(self.call_unchecked(&["MULTI"]).await, Err(RepairError::Denied { .. }))
    }

    /// Sends commands. Their replies must be taken with [`Self::read`].
    pub(super) async fn send(&mut self, pipeline: &Pipeline) -> Result<()> {
        if let Some(command) = &pipeline.first_change {
            self.require_consent(command)?;
        }
        self.write(&pipeline.bytes).await
    }

    /// Sends `RESTORE` commands that are packed already. Their replies must be taken with [`Self::read`].
    pub(super) async fn send_restores(&mut self, parts: &[Cow<'_, [u8]>]) -> Result<()> {
        self.require_consent("RESTORE")?;
        for part in parts {
            self.write(part).await?;
        }
        Ok(())
    }

    fn require_consent(&self, command: &str) -> Result<()> {
        if self.consent.is_given() {
            return Ok(());
        }
        Err(RepairError::Failed(format!(
            "{command} was not announced, so it is not sent to {}.",
            self.target
        )))
    }

    async fn write(&mut self, bytes: &[u8]) -> Result<()> {
        for chunk in bytes.chunks(CHUNK) {
            let stream = self.stream.get_mut();
            let written =
                timeout(self.patience, async { stream.write_all(chunk).await.and(stream.flush().await) })
                    .await;
            written.map_err(|_| self.time_out("sending"))?.map_err(|error| self.lose(error))?;
        }
        Ok(())
    }

    /// Reads the next reply. An error reply is returned as a reply, and not as `Err`.
    pub(super) async fn read(&mut self) -> Result<Reply> {
        self.decode(ReplyDecoder::new(REPLY_LIMIT), REPLY_LIMIT).await
    }

    /// Reads a reply that must be kept byte for byte, such as the reply to `DUMP`.
    pub(super) async fn read_value(&mut self) -> Result<Reply> {
        self.decode(ReplyDecoder::for_values(self.value_limit), self.value_limit).await
    }

    async fn decode(&mut self, mut decoder: ReplyDecoder, limit: usize) -> Result<Reply> {
        loop {
            let mut rest = self.stream.buffer();
            let decoded = decoder.decode(&mut rest);
            let used = self.stream.buffer().len() - rest.len();
            self.stream.consume(used);

            match decoded {
                Ok(Some(reply)) => return Ok(reply),
                Ok(None) => {}
                Err(DecodeError::Malformed) => {
                    return Err(self.lose("the reply is not in the Redis protocol"));
                }
                Err(DecodeError::TooLarge) => {
                    let limit = format_bytes(limit as u64);
                    return Err(RepairError::Failed(format!(
                        "A reply of {} is too large. The limit is {limit}.",
                        self.target
                    )));
                }
            }

            let arrived =
                timeout(self.patience, async { self.stream.fill_buf().await.map(<[u8]>::len) }).await;
            let bytes = arrived
                .map_err(|_| self.time_out("waiting for a reply"))?
                .map_err(|error| self.lose(error))?;
            if bytes == 0 {
                return Err(self.lose("the server has closed the connection"));
            }
        }
    }

    /// Converts an error reply to `command` into a `RepairError`. Any other reply is returned unchanged.
    pub(super) fn check(&self, command: &str, reply: Reply) -> Result<Reply> {
        let Reply::Error { code, text } = reply else { return Ok(reply) };
        let node = self.target.clone();
        let command = command.to_owned();
        // The error for an unknown command repeats its arguments. They are cut off, because the arguments of MIGRATE contain a
        // password.
        let text = text.split(", with args beginning with").next().unwrap_or_default().to_owned();
        Err(match &*code {
            NOPERM => RepairError::Denied { node, command, text },
            "NOAUTH" => RepairError::Login { node, text: "the server requires a password".to_owned() },
            _ => RepairError::ErrorReply { node, command, code, text },
        })
    }

    /// The error for a reply that does not fit its command.
    pub(super) fn reject_reply(&self, command: &str) -> RepairError {
        RepairError::Failed(format!("{} has sent an unexpected reply to {command}.", self.target))
    }

    fn time_out(&self, during: &'static str) -> RepairError {
        RepairError::from_query(
            &self.target,
            QueryError::Timeout { during, after_ms: self.patience.as_millis() as u64 },
        )
    }

    fn lose(&self, reason: impl ToString) -> RepairError {
        RepairError::from_query(&self.target, QueryError::Connect(reason.to_string()))
    }
}

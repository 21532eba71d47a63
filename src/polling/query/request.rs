//! A request: the commands of one pipeline, and which reply belongs to which command.

use std::sync::{Arc, LazyLock};
use std::time::Duration;

use super::auth::{Login, check_auth};
use super::excerpt::describe;
use rce_cluster::commands::{CommandId, CommandReply, QUERIED_SETTINGS};
use rce_cluster::model::errors::{ClassifiedError, ErrorCause, QueryError};
use rce_cluster::model::reply::Reply;
use rce_cluster::model::time::MonotonicTime;
use rce_cluster::model::watched_keys::key_commands::KeyCall;

/// The name under which servers list the exporter's connections.
const CLIENT_NAME: &str = "redis-cluster-exporter";

/// Characters that are kept of an error reply.
const LONGEST_ERROR: usize = 512;

/// The commands that are sent at once. Holds the password on a new connection, and so has no `Debug`.
#[derive(Default)]
pub(super) struct Request {
    pub(super) bytes: Vec<u8>,
    /// What each reply is for.
    expected: Vec<ExpectedReply>,
}

enum ExpectedReply {
    Auth,
    ClientName,
    Command(CommandId),
    /// CONFIG GET of one setting.
    Setting,
    /// CLUSTER COUNTKEYSINSLOT of this slot.
    SlotKeys(u16),
    /// A command for a watched key.
    Key,
    /// The PING that ends a request, with its unique argument, which the server echoes. If the server has sent a reply too many, another
    /// reply arrives in this position, and the mismatch is detected.
    Marker(String),
}

pub(super) struct Responses {
    pub(super) timing: Timing,
    pub(super) command_replies: Vec<CommandReply>,
    /// Replies to CLUSTER COUNTKEYSINSLOT, by slot.
    pub(super) slot_keys: Vec<(u16, Reply)>,
    /// Replies to the commands for watched keys, in their order.
    pub(super) key_replies: Vec<Reply>,
}

/// When a request was sent, and how long its replies took.
#[derive(Clone, Copy, Debug)]
pub(super) struct Timing {
    pub(super) sent_at: MonotonicTime,
    /// Time from sending the request to the first byte of the first reply.
    pub(super) response_time: Option<Duration>,
    /// Time from sending the request to the end of the last reply.
    pub(super) duration: Duration,
}

impl Timing {
    pub(super) fn command_reply(self, command: CommandId, reply: Reply) -> CommandReply {
        CommandReply { command, sent_at: self.sent_at, duration: self.duration, reply: Arc::new(reply) }
    }
}

impl Request {
    /// The beginning of the first request on a connection, with AUTH if there is a password.
    pub(super) fn greeting(login: Option<&Login>) -> Self {
        let mut request = Self::default();
        if let Some(login) = login {
            request.push(&login.to_command(), ExpectedReply::Auth);
        }
        request.push(&command(&["CLIENT", "SETNAME", CLIENT_NAME]), ExpectedReply::ClientName);
        request
    }

    /// Makes room for the commands of an ordinary poll.
    pub(super) fn reserve(&mut self) {
        self.bytes.reserve(256);
        self.expected.reserve(8);
    }

    pub(super) fn has_password(&self) -> bool {
        matches!(self.expected.first(), Some(ExpectedReply::Auth))
    }

    pub(super) fn add(&mut self, id: CommandId) {
        static PACKED: LazyLock<[Vec<u8>; CommandId::ALL.len()]> =
            LazyLock::new(|| CommandId::ALL.map(|id| command(id.definition().args).get_packed_command()));
        self.bytes.extend_from_slice(&PACKED[id as usize]);
        self.expected.push(ExpectedReply::Command(id));
    }

    /// Adds one CONFIG GET for each setting.
    pub(super) fn add_single_settings(&mut self) {
        for name in QUERIED_SETTINGS {
            self.push(&command(&["CONFIG", "GET", name]), ExpectedReply::Setting);
        }
    }

    /// Adds CLUSTER SLOT-STATS of the slots from `first` to `last`.
    pub(super) fn add_slot_statistics(&mut self, first: u16, last: u16) {
        let first = first.to_string();
        let last = last.to_string();
        let words = ["CLUSTER", "SLOT-STATS", "SLOTSRANGE", &first, &last];
        self.push(&command(&words), ExpectedReply::Command(CommandId::SlotStats));
    }

    pub(super) fn add_slot_keys(&mut self, slots: &[u16]) {
        let words = CommandId::CountKeysInSlot.definition().args;
        let mut count = redis::Cmd::new();
        for slot in slots {
            count.clear();
            self.push(count.arg(words).arg(slot), ExpectedReply::SlotKeys(*slot));
        }
    }

    pub(super) fn add_calls(&mut self, id: CommandId, calls: &[redis::Cmd]) {
        for call in calls {
            self.push(call, ExpectedReply::Command(id));
        }
    }

    pub(super) fn add_key_calls(&mut self, calls: &[KeyCall]) {
        let mut command = redis::Cmd::new();
        for call in calls {
            command.clear();
            call.write_words(|words| {
                command.arg(words);
            });
            self.push(&command, ExpectedReply::Key);
        }
    }

    /// Whether the request reads watched keys.
    pub(super) fn has_key_calls(&self) -> bool {
        self.expected.iter().any(|expected| matches!(expected, ExpectedReply::Key))
    }

    /// The replies to all commands but those for watched keys.
    pub(super) fn skip_key_replies<'a>(&'a self, replies: &'a [Reply]) -> impl Iterator<Item = &'a Reply> {
        let pairs = self.expected.iter().zip(replies);
        pairs.filter(|(expected, _)| !matches!(expected, ExpectedReply::Key)).map(|(_, reply)| reply)
    }

    /// The reply to the PING that ends the request.
    pub(super) fn find_marker_reply<'a>(&self, replies: &'a [Reply]) -> Option<&'a Reply> {
        let position =
            self.expected.iter().rposition(|expected| matches!(expected, ExpectedReply::Marker(_)));
        replies.get(position?)
    }

    pub(super) fn add_marker(&mut self, number: u64) {
        let marker = format!("{CLIENT_NAME}-{number}");
        self.push(&command(&["PING", &marker]), ExpectedReply::Marker(marker));
    }

    pub(super) fn len(&self) -> usize {
        self.expected.len()
    }

    fn push(&mut self, command: &redis::Cmd, expected: ExpectedReply) {
        command.write_packed_command(&mut self.bytes);
        self.expected.push(expected);
    }

    /// Assigns the replies to the commands.
    ///
    /// # Errors
    /// Authentication failed, or a reply cannot be one to its command.
    pub(super) fn assign(self, replies: Vec<Reply>, timing: Timing) -> Result<Responses, ClassifiedError> {
        let mut command_replies = Vec::with_capacity(CommandId::ALL.len());
        let mut settings = Vec::new();
        let mut slot_keys = Vec::new();
        let mut key_replies = Vec::new();

        for (expected, reply) in self.expected.into_iter().zip(replies) {
            let reply = shorten_error(reply);
            match expected {
                ExpectedReply::Auth => check_auth(&reply)?,
                // The connection works without a name, too.
                ExpectedReply::ClientName => {}
                ExpectedReply::Command(id) => {
                    check_reply(id, &reply)?;
                    command_replies.push(timing.command_reply(id, reply));
                }
                ExpectedReply::Setting => {
                    check_reply(CommandId::ConfigGet, &reply)?;
                    settings.push(reply);
                }
                ExpectedReply::SlotKeys(slot) => {
                    check_reply(CommandId::CountKeysInSlot, &reply)?;
                    slot_keys.push((slot, reply));
                }
                ExpectedReply::Key => key_replies.push(reply),
                ExpectedReply::Marker(marker) => check_marker(&marker, &reply)?,
            }
        }

        if !settings.is_empty() {
            command_replies.push(timing.command_reply(CommandId::ConfigGet, merge_settings(settings)));
        }
        Ok(Responses { timing, command_replies, slot_keys, key_replies })
    }
}

/// A command of the table, followed by these arguments.
pub(crate) fn call(id: CommandId, arguments: impl redis::ToRedisArgs) -> redis::Cmd {
    let mut call = command(id.definition().args);
    call.arg(arguments);
    call
}

pub(super) fn command(words: &[&str]) -> redis::Cmd {
    let mut command = redis::Cmd::with_capacity(words.len(), words.iter().map(|word| word.len()).sum());
    command.arg(words);
    command
}

/// Merges the replies to CONFIG GET of single settings into one reply. The result is an error only if no setting could be read.
fn merge_settings(replies: Vec<Reply>) -> Reply {
    let mut settings = Vec::new();
    let mut error = None;
    for reply in replies {
        match reply {
            Reply::Array(setting) => settings.extend(setting),
            other => error = Some(other),
        }
    }

    match error {
        Some(error) if settings.is_empty() => error,
        _ => Reply::Array(settings),
    }
}

fn check_reply(id: CommandId, reply: &Reply) -> Result<(), ClassifiedError> {
    let row = id.definition();
    match reply {
        Reply::Error { code, text } if code == "NOAUTH" => Err(ClassifiedError::from_error_reply(code, text)),
        _ if row.reply_format.matches(reply) => Ok(()),
        _ => {
            let command = row.file_stem().replace('_', " ");
            Err(QueryError::Protocol(format!("the reply to {command} is {}", describe(reply))).into())
        }
    }
}

fn check_marker(marker: &str, reply: &Reply) -> Result<(), ClassifiedError> {
    if matches!(reply, Reply::Error { .. }) || reply.bytes() == Some(marker.as_bytes()) {
        return Ok(());
    }
    if matches!(reply, Reply::Status(text) if text == "PONG") {
        let text = "this looks like a proxy: it ignores the argument of PING";
        return Err(QueryError::Unsupported(text.to_owned()).with_cause(ErrorCause::Proxy));
    }
    let last = describe(reply);
    Err(QueryError::Protocol(format!("the replies are not one to one with the commands: last came {last}"))
        .into())
}

pub(super) fn shorten_error(mut reply: Reply) -> Reply {
    if let Reply::Error { code, text } = &mut reply {
        for part in [code, text] {
            if let Some((end, _)) = part.char_indices().nth(LONGEST_ERROR) {
                part.truncate(end);
            }
        }
    }
    reply
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn shortens_long_error() {
        let line = format!("ERR {}", "x".repeat(100_000));

        let Reply::Error { code, text } = shorten_error(Reply::error(&line)) else { panic!("no error") };

        assert_eq!(code.as_str(), "ERR");
        assert_eq!(text.len(), LONGEST_ERROR);
    }
}

//! Sends commands for many keys in one pipeline, and reads the names and values of keys.

use itertools::Itertools;

use crate::connection::{Connection, VALUE_LIMIT};
use crate::error::Result;
use crate::key_file::batch::SavedKey;
use crate::pipeline::{Pipeline, name_command};
use rce_cluster::model::info::Info;
use rce_cluster::model::reply::Reply;
use rce_cluster::model::server_version::Feature;
use rce_cluster::model::slots::{SlotSet, compute_slot};

/// The place of the key in a command for [`call_for_keys`].
pub(crate) const KEY: &str = "KEY";

/// Commands that are sent for each key.
pub(crate) type KeyCommands = &'static [&'static [&'static str]];

/// The name of a key, and its bytes of memory; 0 if it was not found.
pub(crate) type MeasuredKey = (Vec<u8>, u64);

/// The largest value that is read, whatever the server reports.
const MAX_VALUE_BYTES: u64 = 8 << 30;

/// The reply to one SCAN.
pub(crate) struct ScanPage {
    /// The next cursor; `None` at the end.
    pub(crate) next: Option<u64>,
    pub(crate) names: Vec<Vec<u8>>,
}

impl ScanPage {
    pub(crate) fn write_command(cursor: u64, count: usize) -> [String; 4] {
        ["SCAN".to_owned(), cursor.to_string(), "COUNT".to_owned(), count.to_string()]
    }

    pub(crate) fn parse(server: &Connection, reply: &Reply) -> Result<Self> {
        let Some([next, Reply::Array(names)]) = reply.array() else {
            return Err(server.reject_reply("SCAN"));
        };

        let next: u64 =
            next.text().and_then(|text| text.parse().ok()).ok_or_else(|| server.reject_reply("SCAN"))?;
        let names = names.iter().filter_map(Reply::bytes).map(<[u8]>::to_vec).collect();
        Ok(Self { next: (next != 0).then_some(next), names })
    }

    pub(crate) async fn read(server: &mut Connection, cursor: u64, count: usize) -> Result<Self> {
        let reply = server.call(&Self::write_command(cursor, count)).await?;
        Self::parse(server, &reply)
    }
}

/// Reads the values and expiry times of these keys in the selected database, and skips the keys that no longer exist. `importing` are
/// the slots that need `ASKING`. `info` is the server's `INFO`.
pub(crate) async fn read_keys(
    server: &mut Connection,
    info: &Info,
    keys: &[MeasuredKey],
    importing: &SlotSet,
) -> Result<Vec<SavedKey>> {
    let (commands, start) = choose_reading_commands(server, info).await?;
    let replies = call_for_keys(server, commands, &list_names(keys), importing).await?;
    collect_keys(server, keys, replies, start)
}

pub(super) fn list_names(keys: &[MeasuredKey]) -> Vec<&[u8]> {
    keys.iter().map(|(name, _)| &name[..]).collect()
}

/// The commands that read the value and the expiry of a key, and the milliseconds to add to that expiry.
pub(super) async fn choose_reading_commands(
    server: &mut Connection,
    info: &Info,
) -> Result<(KeyCommands, u64)> {
    // Without PEXPIRETIME, the expiry is the server's time plus PTTL. The time is read before PTTL, so a restored key may expire
    // slightly early, but never late.
    match Feature::ExpiryTimes.is_in(info) {
        Some(false) => Ok((&[&["DUMP", KEY], &["PTTL", KEY]], read_milliseconds(server).await?)),
        _ => Ok((&[&["DUMP", KEY], &["PEXPIRETIME", KEY]], 0)),
    }
}

/// Pairs each key with its two replies: the value, and the expiry in milliseconds after `start`.
pub(super) fn collect_keys(
    server: &Connection,
    measured: &[MeasuredKey],
    replies: Vec<Reply>,
    start: u64,
) -> Result<Vec<SavedKey>> {
    let mut replies = replies.into_iter();
    let mut keys = Vec::with_capacity(measured.len());
    for (name, bytes) in measured {
        match (replies.next(), replies.next()) {
            (Some(Reply::Nil), _) | (_, Some(Reply::Nil | Reply::Int(-2))) => {}
            (Some(Reply::Bulk(value)), Some(Reply::Int(time))) => {
                let expires_at = u64::try_from(time).map_or(0, |time| start + time);
                let memory = (*bytes > 0).then_some(*bytes);
                keys.push(SavedKey { name: name.clone(), expires_at, value, memory });
            }
            _ => return Err(server.reject_reply("DUMP")),
        }
    }
    Ok(keys)
}

async fn read_milliseconds(server: &mut Connection) -> Result<u64> {
    let reply = server.call(&["TIME"]).await?;
    let parts = reply.array().into_iter().flatten().filter_map(|part| part.text()?.parse::<u64>().ok());
    let (seconds, micros) = parts.collect_tuple().ok_or_else(|| server.reject_reply("TIME"))?;
    Ok(seconds * 1000 + micros / 1000)
}

/// Sets the size limit for values on a connection, so that it can read a key that takes `size` bytes of memory.
pub(crate) fn expect_size(server: &mut Connection, size: u64) {
    server.value_limit =
        size.saturating_mul(2).clamp(VALUE_LIMIT as u64, MAX_VALUE_BYTES).try_into().unwrap_or(usize::MAX);
}

/// Sends each of the commands for each key in one pipeline, and returns the replies. The reply for a key that has migrated is nil.
pub(crate) async fn call_for_keys(
    server: &mut Connection,
    commands: KeyCommands,
    names: &[&[u8]],
    importing: &SlotSet,
) -> Result<Vec<Reply>> {
    let mut pipeline = Pipeline::default();
    let calls = KeyCalls::push(&mut pipeline, commands, names, importing);
    server.send(&pipeline).await?;
    calls.read(server).await?
}

/// The commands for keys in a pipeline, in their order. `None` stands for `ASKING`.
pub(super) struct KeyCalls(Vec<Option<&'static [&'static str]>>);

impl KeyCalls {
    pub(super) fn push(
        pipeline: &mut Pipeline,
        commands: KeyCommands,
        names: &[&[u8]],
        importing: &SlotSet,
    ) -> Self {
        let mut words = Vec::new();
        let mut sent = Vec::new();
        let imports = !importing.is_empty();

        for name in names {
            let needs_asking = imports && importing.contains(compute_slot(name));
            for command in commands {
                if needs_asking {
                    pipeline.push(&["ASKING"]);
                    sent.push(None);
                }
                words.clear();
                words.extend(command.iter().map(|word| if *word == KEY { *name } else { word.as_bytes() }));
                pipeline.push(&words);
                sent.push(Some(*command));
            }
        }
        Self(sent)
    }

    /// Reads all replies. The inner error is the first error reply, after which the connection can still be used.
    pub(super) async fn read(self, server: &mut Connection) -> Result<Result<Vec<Reply>>> {
        let mut replies = Vec::with_capacity(self.0.len());
        let mut failure = None;
        for command in self.0 {
            match (server.read_value().await?, command) {
                (Reply::Error { code, .. }, Some(_)) if code == "ASK" => replies.push(Reply::Nil),
                (error @ Reply::Error { .. }, _) if failure.is_none() => {
                    let name = command.map_or("ASKING".to_owned(), name_command);
                    failure = server.check(&name, error).err();
                }
                (reply, Some(_)) => replies.push(reply),
                (_, None) => {}
            }
        }
        Ok(failure.map_or(Ok(replies), Err))
    }
}

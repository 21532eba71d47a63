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
use rce_diagnosis::operations::reply_room::ReplyRoom;

/// The place of the key in a command for [`call_for_keys`].
pub(crate) const KEY: &str = "KEY";

/// The largest value that is read, whatever the server reports.
const MAX_VALUE_BYTES: u64 = 8 << 30;

/// Sends one SCAN. Returns the next cursor, which is `None` at the end, and the names of the keys.
pub(crate) async fn scan_names(
    server: &mut Connection,
    cursor: u64,
    room: ReplyRoom,
) -> Result<(Option<u64>, Vec<Vec<u8>>)> {
    // The count depends on the size of a batch, because the names and the replies about their sizes take memory, too.
    let count = (room.choose_batch_bytes() / 512).to_string();
    let reply = server.call(&["SCAN", &cursor.to_string(), "COUNT", &count]).await?;
    let Some([next, Reply::Array(names)]) = reply.array() else {
        return Err(server.reject_reply("SCAN"));
    };

    let next: u64 =
        next.text().and_then(|text| text.parse().ok()).ok_or_else(|| server.reject_reply("SCAN"))?;
    let names = names.iter().filter_map(Reply::bytes).map(<[u8]>::to_vec).collect();
    Ok(((next != 0).then_some(next), names))
}

/// Reads the values and expiry times of these keys in the selected database, and skips the keys that no longer exist. `importing` are
/// the slots that need `ASKING`. `info` is the server's `INFO`.
pub(crate) async fn read_keys(
    server: &mut Connection,
    info: &Info,
    names: &[&[u8]],
    importing: &SlotSet,
) -> Result<Vec<SavedKey>> {
    let (command, start) = choose_expiry_command(server, info).await?;
    let replies = call_for_keys(server, &[&["DUMP", KEY], &[command, KEY]], names, importing).await?;
    collect_keys(server, names, replies, start)
}

/// The command that reads the expiry of a key, and the milliseconds to add to its reply.
async fn choose_expiry_command(server: &mut Connection, info: &Info) -> Result<(&'static str, u64)> {
    // Without PEXPIRETIME, the expiry is the server's time plus PTTL. The time is read before PTTL, so a restored key may expire
    // slightly early, but never late.
    match Feature::ExpiryTimes.is_in(info) {
        Some(false) => Ok(("PTTL", read_milliseconds(server).await?)),
        _ => Ok(("PEXPIRETIME", 0)),
    }
}

/// Pairs each name with its two replies: the value, and the expiry in milliseconds after `start`.
fn collect_keys(
    server: &Connection,
    names: &[&[u8]],
    replies: Vec<Reply>,
    start: u64,
) -> Result<Vec<SavedKey>> {
    let mut replies = replies.into_iter();
    let mut keys = Vec::with_capacity(names.len());
    for name in names {
        match (replies.next(), replies.next()) {
            (Some(Reply::Nil), _) | (_, Some(Reply::Nil | Reply::Int(-2))) => {}
            (Some(Reply::Bulk(value)), Some(Reply::Int(time))) => {
                let expires_at = u64::try_from(time).map_or(0, |time| start + time);
                keys.push(SavedKey { name: name.to_vec(), expires_at, value });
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
    commands: &[&[&str]],
    names: &[&[u8]],
    importing: &SlotSet,
) -> Result<Vec<Reply>> {
    let mut pipeline = Pipeline::default();
    let mut words = Vec::new();
    let mut sent = Vec::new();
    let imports = !importing.is_empty();

    for name in names {
        for command in commands {
            if imports && importing.contains(compute_slot(name)) {
                pipeline.push(&["ASKING"]);
                sent.push(None);
            }
            words.clear();
            words.extend(command.iter().map(|word| if *word == KEY { *name } else { word.as_bytes() }));
            pipeline.push(&words);
            sent.push(Some(command));
        }
    }
    server.send(&pipeline).await?;

    let mut replies = Vec::with_capacity(sent.len());
    let mut failure = None;
    for command in sent {
        match (server.read_value().await?, command) {
            (Reply::Error { code, .. }, Some(_)) if code == "ASK" => replies.push(Reply::Nil),
            (error @ Reply::Error { .. }, _) if failure.is_none() => {
                let name = command.map_or("ASKING".to_owned(), |words| name_command(words));
                failure = server.check(&name, error).err();
            }
            (reply, Some(_)) => replies.push(reply),
            (_, None) => {}
        }
    }
    failure.map_or(Ok(replies), Err)
}

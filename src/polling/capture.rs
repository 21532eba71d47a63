//! Captures: the replies of all nodes, stored in files. They serve as test data, and checks can be run on the state of
//! a cluster that is attached to a bug report.
//!
//! A capture is a directory with one folder per node. A folder contains `_meta.json` and one file per command, named
//! after its words. `CLUSTER_NODES.resp` contains the reply in RESP2, and is preferred. `CLUSTER_NODES.txt` contains
//! the text of a bulk reply, or `PONG`, `(integer) 5` or `(error) ERR …`; arrays exist only as `.resp`. A folder with
//! nothing but `_meta.json` is a node that did not reply. Other files are ignored.

mod anonymise;
mod key_count;
mod meta;

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;
use std::{fs, io};

pub use anonymise::Anonymiser;
use meta::{ClientError, CommandTimes, Meta, time_from_millis};
use rce_cluster::commands::{CommandId, CommandReply, Need, QUERIED_SETTINGS, Replies, ReplyFormat};
use rce_cluster::model::reply::Reply;
use rce_cluster::model::slots::SLOT_COUNT;
use rce_cluster::model::sorting::Order;
use rce_cluster::model::text_encoding::convert_to_utf8;
use rce_cluster::model::time::MonotonicTime;
use rce_config::bounded_read::{self, MIB};

/// Maximum size of a file. 64 MiB is `CLUSTER NODES` of about 400,000 nodes.
const MAX_FILE_BYTES: u64 = 64 * MIB;
const SLOT_KEY_COUNT_STEM: &str = "CLUSTER_COUNTKEYSINSLOT_";

const NO_RESP: &str = "not a complete reply in RESP2, the Redis protocol: it was cut off, or its line ends or encoding \
    were converted. Copy captures as a tar or zip archive";

/// Why a capture could not be read or written.
#[derive(Debug, thiserror::Error)]
#[error("{}: {reason}", path.display())]
pub struct CaptureError {
    path: PathBuf,
    reason: String,
}

impl CaptureError {
    fn new(path: &Path, reason: impl ToString) -> Self {
        Self { path: path.to_owned(), reason: reason.to_string() }
    }

    /// The error for a file of a capture that was lost or damaged when the capture was copied. If the file were skipped instead, its node
    /// would seem to be down.
    fn incomplete(path: &Path, reason: &str) -> Self {
        Self::new(path, format!("incomplete capture: {reason}"))
    }

    fn missing(dir: &Path, name: &str) -> Self {
        let files = list_directory(dir).unwrap_or_default();
        let reason =
            match files.iter().map(|path| file_name(path)).find(|other| other.eq_ignore_ascii_case(name)) {
                Some(other) if other == name => format!("{name} is empty"),
                Some(other) => {
                    format!("{name} is missing: restore the letter case of {other} and the other names")
                }
                None => format!("{name} is missing"),
            };
        Self::incomplete(dir, &reason)
    }
}

/// Reads a capture. Returns the folder name and the replies of each node, in order of the names.
pub fn read(dir: &Path) -> Result<Vec<(String, Replies)>, CaptureError> {
    let mut nodes = Vec::new();
    for path in list_directory(dir)? {
        if path.join("_meta.json").is_file() {
            nodes.push((file_name(&path), read_node(&path)?));
        } else if list_directory(&path).unwrap_or_default().iter().any(|file| is_file_of_node(file)) {
            return Err(CaptureError::missing(&path, "_meta.json"));
        }
    }

    if nodes.is_empty() {
        return Err(CaptureError::new(
            dir,
            "no nodes found: expected one folder per node, each with _meta.json",
        ));
    }
    Ok(nodes)
}

fn is_file_of_node(path: &Path) -> bool {
    ["_meta.json", "cluster_nodes.resp", "cluster_nodes.txt"].contains(&&*file_name(path).to_lowercase())
}

fn read_node(dir: &Path) -> Result<Replies, CaptureError> {
    let path = dir.join("_meta.json");
    let meta: Meta = serde_json::from_slice(&read_file(&path)?.unwrap_or_default()).map_err(|error| {
        CaptureError::incomplete(&path, &format!("not the JSON that was recorded: {error}"))
    })?;
    let target = meta::parse_target(meta.addr.as_ref().unwrap_or(&file_name(dir)));
    let mut replies = Replies::new(target, find_query_time(&meta));

    for command in CommandId::ALL {
        if !command.definition().is_on_demand() {
            replies.command_replies.extend(read_command(dir, command, &meta)?);
        }
    }
    if replies.command_replies.is_empty() && meta.client_error.is_none() {
        return Err(CaptureError::missing(dir, "INFO.resp"));
    }

    let ping = replies.reply_to(CommandId::Ping).map(|reply| reply.duration);
    replies.response_time = meta.response_us.map(Duration::from_micros).or(ping);
    replies.duration = find_duration(&meta, replies.queried_at);
    replies.error_cause = meta.client_error.as_ref().and_then(ClientError::cause);
    replies.error = meta.client_error.map(|error| error.to_query_error(replies.duration));
    replies.slot_key_counts = read_slot_key_counts(dir)?;
    replies.full_key_count = key_count::read(dir)?;
    Ok(replies)
}

fn find_query_time(meta: &Meta) -> MonotonicTime {
    let first = meta.commands.values().map(|call| call.at_ms).min_by(f64::total_cmp);
    time_from_millis(meta.asked_at_ms.or(first).or(meta.connect_at_ms).unwrap_or(0.0))
}

fn find_duration(meta: &Meta, queried_at: MonotonicTime) -> Duration {
    let ends = meta.commands.values().map(|it| time_from_millis(it.at_ms).plus(Duration::from_micros(it.us)));
    let last = ends.max().unwrap_or(queried_at);
    meta.took_us.map_or(last.duration_since(queried_at), Duration::from_micros)
}

/// File names that the reply to a command can have, the preferred one first.
fn possible_file_stems(command: CommandId) -> Vec<String> {
    let row = command.definition();
    let mut stems = vec![row.file_stem()];
    stems.extend(row.other_file_stem.map(str::to_owned));
    stems
}

/// The recorded reply to a command.
fn read_command(dir: &Path, command: CommandId, meta: &Meta) -> Result<Option<CommandReply>, CaptureError> {
    for stem in possible_file_stems(command) {
        let Some(reply) = read_reply(dir, &stem, command.definition().reply_format)? else { continue };
        let reply = if command == CommandId::ConfigGet { keep_queried_settings(reply) } else { reply };
        let times = meta.commands.get(&stem).copied().unwrap_or_default();
        let sent_at = time_from_millis(times.at_ms);
        let duration = Duration::from_micros(times.us);
        return Ok(Some(CommandReply { command, sent_at, duration, reply: Arc::new(reply) }));
    }

    // A command that `_meta.json` lists must have a file. Captures of other tools, which have no `asked_at_ms`, need only the files of the
    // required commands, because these tools also list commands whose replies they do not keep.
    let is_required = command.definition().need == Need::Required && meta.client_error.is_none();
    let stem = command.definition().file_stem();
    if meta.commands.contains_key(&stem) && (is_required || meta.asked_at_ms.is_some()) {
        return Err(CaptureError::missing(dir, &format!("{stem}.resp")));
    }
    Ok(None)
}

/// Keeps only the settings that the exporter queries: captures from other tools can contain `CONFIG GET *`.
fn keep_queried_settings(reply: Reply) -> Reply {
    let Reply::Array(items) = reply else { return reply };
    let pairs = items.chunks_exact(2);
    let queried = pairs.filter(|pair| pair[0].text().is_some_and(|name| QUERIED_SETTINGS.contains(&name)));
    Reply::Array(queried.flatten().cloned().collect())
}

fn read_slot_key_counts(dir: &Path) -> Result<Vec<(u16, Reply)>, CaptureError> {
    let mut counts = Vec::new();
    for path in list_directory(dir)? {
        let stem = path.file_stem().unwrap_or_default().to_string_lossy().into_owned();
        let slot = stem.strip_prefix(SLOT_KEY_COUNT_STEM).and_then(|slot| slot.parse().ok());
        let Some(slot) = slot.filter(|slot| *slot < SLOT_COUNT) else { continue };
        if let Some(reply) = read_reply(dir, &stem, ReplyFormat::Integer)? {
            counts.push((slot, reply));
        }
    }
    counts.order_by_key(|(slot, _)| *slot);
    counts.dedup_by_key(|(slot, _)| *slot);
    Ok(counts)
}

fn read_reply(dir: &Path, stem: &str, shape: ReplyFormat) -> Result<Option<Reply>, CaptureError> {
    let path = dir.join(format!("{stem}.resp"));
    match read_file(&path)? {
        // The recorder writes an empty file if the server closed the connection instead of replying.
        Some(bytes) if bytes.is_empty() => Ok(None),
        Some(bytes) => {
            Reply::from_resp(&bytes).map(Some).ok_or_else(|| CaptureError::incomplete(&path, NO_RESP))
        }
        None => Ok(read_file(&path.with_extension("txt"))?.and_then(|bytes| parse_text_file(bytes, shape))),
    }
}

/// Parses the reply in a `.txt` file; `None` if it has another format, such as an array printed for people.
fn parse_text_file(bytes: Vec<u8>, shape: ReplyFormat) -> Option<Reply> {
    if let Some(error) = bytes.strip_prefix(b"(error) ") {
        return Some(Reply::error(String::from_utf8_lossy(error).trim_end()));
    }
    let text = String::from_utf8_lossy(&bytes);
    match shape {
        ReplyFormat::Pong => Some(Reply::Status(text.trim_end().to_owned())),
        ReplyFormat::Integer | ReplyFormat::IntegerOrNil => {
            text.trim_end().strip_prefix("(integer) ")?.parse().ok().map(Reply::Int)
        }
        ReplyFormat::Array | ReplyFormat::ArrayOrNil => None,
        ReplyFormat::InfoSections
        | ReplyFormat::ClusterInfo
        | ReplyFormat::NodeRows
        | ReplyFormat::ClientRows
        | ReplyFormat::Id => Some(Reply::Bulk(bytes)),
    }
}

/// Writes a capture with a folder for each node into `dir`, which is created if necessary. Returns the number of nodes.
///
/// # Errors
/// A folder already exists, or something cannot be written.
pub fn write(dir: &Path, nodes: &[Replies]) -> Result<usize, CaptureError> {
    fs::create_dir_all(dir).map_err(io_error(dir))?;
    for replies in nodes {
        let name = replies.target.to_string().replace(['/', ':', '[', ']'], "_");
        write_node(&dir.join(name), replies)?;
    }
    Ok(nodes.len())
}

/// Writes the replies of a node into `dir`, a new folder.
fn write_node(dir: &Path, replies: &Replies) -> Result<(), CaptureError> {
    fs::create_dir(dir).map_err(io_error(dir))?;

    let mut meta = Meta {
        addr: Some(replies.target.to_string()),
        asked_at_ms: Some(replies.queried_at.0 as f64 / 1000.0),
        took_us: Some(replies.duration.as_micros() as u64),
        response_us: replies.response_time.map(|response| response.as_micros() as u64),
        client_error: replies
            .error
            .as_ref()
            .map(|error| ClientError::from_query_error(error, replies.error_cause)),
        ..Meta::default()
    };

    for reply in &replies.command_replies {
        let stem = reply.command.definition().file_stem();
        let bytes = write_reply(dir, &stem, &reply.reply)?;
        let at_ms = reply.sent_at.0 as f64 / 1000.0;
        meta.commands.insert(stem, CommandTimes { at_ms, us: reply.duration.as_micros() as u64, bytes });
    }
    for (slot, reply) in &replies.slot_key_counts {
        write_reply(dir, &format!("{SLOT_KEY_COUNT_STEM}{slot}"), reply)?;
    }
    if let Ok(count) = &replies.full_key_count {
        key_count::write(dir, count)?;
    }

    let path = dir.join("_meta.json");
    let text = serde_json::to_vec_pretty(&meta).map_err(|error| CaptureError::new(&path, error))?;
    fs::write(&path, text).map_err(io_error(&path))
}

fn write_reply(dir: &Path, stem: &str, reply: &Reply) -> Result<usize, CaptureError> {
    let mut bytes = Vec::new();
    reply.write_resp(&mut bytes);
    let path = dir.join(format!("{stem}.resp"));
    fs::write(&path, &bytes).map_err(io_error(&path))?;
    Ok(bytes.len())
}

fn read_file(path: &Path) -> Result<Option<Vec<u8>>, CaptureError> {
    match bounded_read::read_file(path, MAX_FILE_BYTES) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        read => read.map(convert_to_utf8).map(Some).map_err(io_error(path)),
    }
}

fn list_directory(dir: &Path) -> Result<Vec<PathBuf>, CaptureError> {
    let list = fs::read_dir(dir).map_err(io_error(dir))?;
    let mut paths: Vec<_> =
        list.map(|entry| entry.map(|entry| entry.path())).collect::<Result<_, _>>().map_err(io_error(dir))?;
    paths.order();
    Ok(paths)
}

fn file_name(path: &Path) -> String {
    path.file_name().unwrap_or_default().to_string_lossy().into_owned()
}

fn io_error(path: &Path) -> impl FnOnce(io::Error) -> CaptureError {
    |error| CaptureError::new(path, error)
}

#[cfg(test)]
mod tests;

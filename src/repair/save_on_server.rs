//! The operation `save` without a file: lets a node write its RDB file or rewrite its AOF, and proves that it has.

use std::path::Path;
use std::time::{Duration, Instant};

use super::connection::Connection;
use super::error::{RepairError, Result};
use super::session::{PAUSE, Session, read_state};
use super::terminal::Progress;
use rce_cluster::model::address::Target;
use rce_cluster::model::formats::format_keys;
use rce_cluster::model::info::Info;
use rce_cluster::shard::find_key_shortage;
use rce_operations::arguments::Save;
use rce_operations::decision::Announcement;
use rce_operations::server_state::{Reliance, ServerState, count_keys};

/// How long a child process of the server may report no further keys.
const STALL_LIMIT: Duration = Duration::from_secs(60);

/// A kind of file that a server writes in the background.
struct ServerFile {
    command: &'static str,
    title: &'static str,
    /// The setting that has the name of the file in the data directory.
    name_setting: &'static str,
    /// The field of INFO with the result.
    status_field: &'static str,
}

const RDB: ServerFile = ServerFile {
    command: "BGSAVE",
    title: "RDB file",
    name_setting: "dbfilename",
    status_field: "rdb_last_bgsave_status",
};
const AOF: ServerFile = ServerFile {
    command: "BGREWRITEAOF",
    title: "AOF",
    name_setting: "appenddirname",
    status_field: "aof_last_bgrewrite_status",
};

pub(super) async fn run(session: &mut Session, arguments: &Save) -> Result<()> {
    let file = if arguments.aof { AOF } else { RDB };
    let mut server = session.wait_for_named_server(&arguments.node, true).await?;
    let target = server.target.clone();
    let state = read_state(&mut server).await?;
    session.watch(&target, Reliance::RoleAndKeys).await?;

    let refuses_commands = state.info.text("master_link_status") == Some("down")
        && server.read_setting("replica-serve-stale-data").await?.as_deref() == Some("no");
    let mut announcement = Announcement::new(format!("Let {target} write its {}.", file.title));
    if refuses_commands {
        announcement = announcement.send(&target, "CONFIG SET replica-serve-stale-data yes");
    }
    let announcement =
        announcement.send(&target, file.command).note(format!("This replaces its old {}.", file.title));

    let risk = find_lost_file(session, &target, &state).map(|why| {
        format!(
            "{target} has no keys, and {why}. Its old {} may have the only copy of them: copy that first.",
            file.title
        )
    });
    session.confirm(&announcement.risk(risk)).await?;

    let written = write_file(session, &target, &file, refuses_commands).await?;
    let keys = format_keys(written.keys);
    let path = written.path;
    session
        .conclude(format!("{target} has written its {}: {path}, on its host. It has {keys}.", file.title))
        .await
}

struct WrittenFile {
    path: String,
    keys: u64,
}

/// Lets a server write a file, and proves that it has. With `refuses_commands`, the server is a replica that first needs
/// `replica-serve-stale-data yes`.
async fn write_file(
    session: &mut Session,
    target: &Target,
    file: &ServerFile,
    refuses_commands: bool,
) -> Result<WrittenFile> {
    // This opens a new connection, because the server may have closed the idle one. It also waits for a running save to end, because
    // that save lacks the newest writes.
    let mut server = session.connect(target).await?;
    let before = wait_until_idle(session, &mut server, "an earlier save or rewrite").await?;
    if refuses_commands {
        session.set_temporarily(&mut server, "replica-serve-stale-data", "yes").await?;
    }
    server.call(&[file.command]).await?;
    session.has_changed = true;
    session.undo().await?;

    let after = wait_until_idle(session, &mut server, file.command).await?;
    // If the server kills its own child process, the status keeps its old value. So an RDB save must also have a newer time.
    let is_new = file.command == AOF.command
        || after.unsigned("rdb_last_save_time") > before.unsigned("rdb_last_save_time");
    if !is_new || after.text(file.status_field) != Some("ok") {
        let text = format!(
            "{target} has not written its {}. Its log has the reason, such as a full disk.",
            file.title
        );
        return Err(RepairError::Failed(text));
    }

    Ok(WrittenFile { path: find_path(&mut server, file).await, keys: count_keys(&before) })
}

/// Returns why the old RDB file or AOF of an empty server probably still has keys: a replica has many more keys, or the server was
/// flushed. Returns `None` if the server has keys, or if there is no such sign.
fn find_lost_file(session: &Session, target: &Target, state: &ServerState) -> Option<String> {
    if count_keys(&state.info) > 0 {
        return None;
    }
    let node = session.view.members.iter().find(|node| node.replies_at() == Some(target));
    let mut replicas =
        node.into_iter().flat_map(|node| session.view.followers(node.id).map(move |replica| (node, replica)));
    match replicas.find(|(node, replica)| find_key_shortage(node, replica).is_some()) {
        Some((_, replica)) => Some(format!("its replica {replica} has {}", format_keys(replica.keys()?))),
        None => state.was_flushed().then(|| "it was flushed".to_owned()),
    }
}

/// Waits until the server writes no file, and until a new save would get a later time than the last one. Returns its INFO.
async fn wait_until_idle(session: &Session, server: &mut Connection, what: &str) -> Result<Info> {
    let mut end = Instant::now() + STALL_LIMIT;
    let mut written = None;
    let mut progress = Progress::new(session.terminal);
    loop {
        let info = server.read_info().await?;
        let is_busy = ["rdb_bgsave_in_progress", "aof_rewrite_in_progress"]
            .iter()
            .any(|field| info.text(field) == Some("1"));
        let second = info.unsigned("server_time_usec").map(|time| time / 1_000_000);
        if !is_busy && (second.is_none() || second != info.unsigned("rdb_last_save_time")) {
            return Ok(info);
        }

        let keys = info.unsigned("current_save_keys_processed");
        if keys != written {
            end = Instant::now() + STALL_LIMIT;
            written = keys;
        }
        if Instant::now() >= end {
            return Err(RepairError::Failed(format!(
                "On {}, {what} makes no progress. Look at its disk.",
                server.target
            )));
        }

        let total = info.unsigned("current_save_keys_total").unwrap_or(0);
        progress.advance(keys.unwrap_or(0), total, || format!("Waiting for {what}"));
        tokio::time::sleep(PAUSE).await;
    }
}

async fn find_path(server: &mut Connection, file: &ServerFile) -> String {
    let directory = server.read_setting("dir").await;
    match (directory, server.read_setting(file.name_setting).await) {
        (Ok(Some(directory)), Ok(Some(name))) => Path::new(&directory).join(name).display().to_string(),
        _ => "in its data directory".to_owned(),
    }
}

//! The operation `restore`: adds the keys that the cluster lacks, from a file or from a temporary server.

use std::io::{self, IsTerminal};
use std::os::fd::AsFd;
use std::os::unix::fs::FileTypeExt;
use std::path::Path;

use super::connection::{Connection, Consent};
use super::error::{RepairError, Result};
use super::key_file::batch::Batch;
use super::key_file::file_reader::KeyReader;
use super::keys::foreign_keys::count_slots;
use super::keys::restorer::{Restorer, Tally};
use super::keys::scanner::KeyScanner;
use super::session::{Session, read_state};
use crate::model::address::Target;
use crate::model::cluster_view::ClusterView;
use crate::model::formats::format_keys;
use crate::model::formats::format_seconds;
use crate::operations::arguments::Restore;
use crate::operations::decision::Announcement;
use crate::operations::key_access::{BATCH_BYTES, list_databases};
use crate::operations::nodes::parse_target;
use crate::operations::routes::list_owners_awaiting_coverage;
use crate::operations::server_state::{Reliance, count_keys};
use crate::operations::topology::set::FULL_COVERAGE;
use crate::shard::is_most_lost;
use crate::system_clock::wall_time;

/// Where the keys come from.
enum Source<'a> {
    File(Box<KeyReader>),
    Server(&'a mut KeyScanner),
}

impl Source<'_> {
    async fn read_batch(&mut self) -> Result<Option<Batch>> {
        match self {
            Self::File(reader) => reader.read_batch().await,
            Self::Server(scanner) => scanner.read_batch().await,
        }
    }
}

pub(super) async fn run(session: &mut Session, arguments: &Restore) -> Result<()> {
    let (source, path) = (&*arguments.source, Path::new(&arguments.source));
    let kind = path.metadata().ok().map(|metadata| metadata.file_type());
    let is_server = |target: &Target| match kind {
        Some(kind) => kind.is_socket(),
        None => matches!(target, Target::Tcp(_)) || source.starts_with("unix://"),
    };
    let result = match parse_target(source).filter(is_server) {
        Some(target) => restore_server(session, &target, source.starts_with("redis://")).await?,
        None if source == "-" => restore_stream(session, open_standard_input().await?).await?,
        None if kind.is_some_and(|kind| kind.is_fifo()) => {
            restore_stream(session, KeyReader::open(path).await?).await?
        }
        None => {
            let mut reader = KeyReader::open(path).await?;
            let keys = reader.verify(session.terminal).await?;
            if arguments.if_lost
                && let Some(text) = describe_needless_restore(session, &reader, keys).await?
            {
                return session.conclude(text).await;
            }
            confirm_file(session, source, &reader, Some(keys)).await?;
            restore_file(session, path, keys).await?.to_string()
        }
    };
    session.conclude(result).await
}

/// Adds the commands of a restore, and what it cannot do. `keys` names them, as in "the 5 keys of NODE".
pub(super) fn announce(mut announcement: Announcement, view: &ClusterView, keys: &str) -> Announcement {
    for owner in list_owners_awaiting_coverage(view) {
        announcement = announcement.send(&owner, format!("CONFIG SET {FULL_COVERAGE} no, until the end"));
    }
    for owner in view.owners() {
        announcement =
            announcement.send(owner, "EXISTS for each key of its slots, and RESTORE if it is missing");
    }
    announcement
        .note("A key that the cluster has keeps its value.")
        .caution(format!("Keys that clients have deleted since come back, out of {keys}."))
}

/// Restores a file that is known to be complete, and to have so many keys. It does not ask.
pub(super) async fn restore_file(session: &mut Session, path: &Path, keys: u64) -> Result<Tally> {
    let tally =
        transfer(session, Batch::default(), Source::File(Box::new(KeyReader::open(path).await?))).await?;
    if tally.count() != keys {
        return Err(RepairError::Failed(format!(
            "{} had {}, and has changed meanwhile. So far: {tally}",
            path.display(),
            format_keys(keys)
        )));
    }
    Ok(tally)
}

/// Why a verified file with so many keys has none that the cluster has lost; `None` unless the servers show that.
async fn describe_needless_restore(
    session: &Session,
    reader: &KeyReader,
    keys: u64,
) -> Result<Option<String>> {
    let successor =
        reader.origin.as_ref().and_then(|origin| origin.find_successor(&session.view, &reader.slots));
    let Some(owner) = successor.filter(|owner| !is_most_lost(keys, owner.keys().unwrap_or(0))) else {
        return Ok(None);
    };
    // A slot that has left and returned meanwhile has lost its keys.
    let (counts, _) = count_slots(&mut session.connect_to(owner.id).await?, &reader.slots).await?;
    Ok(counts.iter().all(|(_, keys)| *keys > 0).then(|| {
        format!(
            "No key is restored: {owner} has got all writes before this save, and has lost nothing since. To bring back keys that clients \
             have deleted, leave out --if-lost."
        )
    }))
}

/// Shows where the keys of a file are from, and asks. Their number is known once the file is verified.
async fn confirm_file(
    session: &mut Session,
    name: &str,
    reader: &KeyReader,
    keys: Option<u64>,
) -> Result<()> {
    let (summary, subject) = match keys.map(format_keys) {
        Some(keys) => (
            format!("{name} is complete, and has {keys}. Restore those that the cluster lacks."),
            format!("the {keys}"),
        ),
        None => ("Restore the keys of the input that the cluster lacks.".to_owned(), "the keys".to_owned()),
    };
    let Some(origin) = &reader.origin else {
        return confirm(session, Announcement::new(summary), &subject).await;
    };
    let age = format_seconds(wall_time().seconds_since(origin.saved_at()).max(0.0).round());
    let mut announcement = Announcement::new(format!("{summary} They were saved from {origin}, {age} ago."));
    if origin.is_foreign_to(&session.view, session.access.find_configured_name()) {
        let merge = origin.describe_merge(&session.view);
        if merge.is_none() {
            announcement = announcement.note("They are from another cluster, and this one is empty.");
            // A second run no longer finds it empty.
            session.add_flag_to_way_forward("--accept-risk");
        }
        announcement = announcement.risk(merge);
    }
    confirm(session, announcement, &format!("{subject} of {}", origin.server)).await
}

async fn confirm(session: &mut Session, announcement: Announcement, keys: &str) -> Result<()> {
    if session.confirm(&announce(announcement, &session.view, keys)).await? {
        session.reach_cluster().await?;
    }
    Ok(())
}

async fn open_standard_input() -> Result<KeyReader> {
    if io::stdin().is_terminal() {
        let text = "A terminal would damage the keys. Redirect the input from a file, and use kubectl exec with -i and without -t.";
        return Err(RepairError::Invalid(text.to_owned()));
    }
    let input = io::stdin().as_fd().try_clone_to_owned();
    let input =
        input.map_err(|error| RepairError::Invalid(format!("Cannot read standard input: {error}")))?;
    KeyReader::from_file(input.into(), "The input".to_owned()).await
}

/// Restores input that can be read only once. Damage shows only when the keys before it are restored.
async fn restore_stream(session: &mut Session, mut reader: KeyReader) -> Result<String> {
    session.has_changed = true;
    let keys = if session.terminal.is_dry_run { Some(reader.verify(session.terminal).await?) } else { None };
    confirm_file(session, "The input", &reader, keys).await?;
    Ok(transfer(session, Batch::default(), Source::File(Box::new(reader))).await?.to_string())
}

async fn restore_server(session: &mut Session, target: &Target, is_plain: bool) -> Result<String> {
    let connect = async |session: &Session| connect_to_source(session, target, is_plain).await;
    let mut server = session.wait_for_connection(target, true, connect).await?;
    let before = read_state(&mut server).await?;
    let info = &before.info;
    if info.text("cluster_enabled") == Some("1") {
        return Err(RepairError::refuse(format!(
            "{target} is in cluster mode. Start the temporary server with `cluster-enabled no`. For a node of a cluster, use `repair \
             save` first."
        )));
    }
    if list_databases(info).is_empty() {
        return Err(RepairError::refuse(format!(
            "{target} has no keys. Start it in the directory of the copy, with `appendonly yes` for an AOF and `appendonly no` for an \
             RDB file."
        )));
    }
    let keys = count_keys(info);
    let summary = format!("Restore the keys of {target} that the cluster lacks.");
    confirm(session, Announcement::new(summary), &format!("the {} of {target}", format_keys(keys))).await?;
    let mut scanner = KeyScanner::new(server, info, session.terminal);
    let libraries = scanner.read_libraries(info).await?;
    let tally = transfer(session, libraries, Source::Server(&mut scanner)).await?;
    if let Some(change) =
        read_state(&mut scanner.server).await?.find_change_since(&before, Reliance::RoleAndKeys)
    {
        return Err(RepairError::Failed(format!(
            "{target} {change} meanwhile, so keys can be missing. So far: {tally}"
        )));
    }
    Ok(format!("{tally}{}", tally.describe_rest(keys)))
}

/// A temporary server often lacks the TLS of its cluster. It gets the password in plain text only if its URL asks for that.
async fn connect_to_source(session: &Session, target: &Target, is_plain: bool) -> Result<Connection> {
    if is_plain || session.access.cluster().tls.is_none() {
        return Connection::open(&session.access.create_connector(target, false), target, Consent::default())
            .await;
    }
    match Connection::open(&session.access.create_anonymous_connector(), target, Consent::default()).await {
        Err(RepairError::Login { node, .. }) => {
            let text = format!(
                "it requires a password and has no TLS. To send the password in plain text, write redis://{node}"
            );
            Err(RepairError::Login { node, text })
        }
        Err(_) => session.connect(target).await,
        plain => plain,
    }
}

/// Restores `first` and all batches of the source. It reads the next batch while the cluster takes the previous one.
async fn transfer(session: &mut Session, first: Batch, mut source: Source<'_>) -> Result<Tally> {
    let (mut restorer, mut next) = (Restorer::start(session).await?, Some(first));
    while let Some(batch) = next.take() {
        if batch.count_bytes() > 4 * BATCH_BYTES {
            // Two huge keys are never in memory together.
            restorer.restore(session, &batch).await?;
            drop(batch);
            next = source.read_batch().await?;
        } else {
            // A damaged source must not end a restore whose outcome is not counted yet.
            let read = async { Ok(source.read_batch().await) };
            next = tokio::try_join!(restorer.restore(session, &batch), read)?.1?;
        }
    }
    restorer.finish(session).await
}

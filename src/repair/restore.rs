//! The operation `restore`: adds the keys that the cluster lacks, from a file or from a temporary server.

mod if_lost;
mod merge;

use std::cmp::Reverse;
use std::io::{self, IsTerminal};
use std::os::fd::AsFd;
use std::os::unix::fs::FileTypeExt;
use std::path::Path;

use super::connection::{Connection, Consent};
use super::earlier_file::{find_predecessor, record_restore};
use super::error::{RepairError, Result};
use super::key_file::batch::{Batch, HugeKey, quote_key};
use super::key_file::file_reader::{Contents, KeyReader};
use super::keys::missing::{count_missing_in_file, count_missing_on_server, describe_missing};
use super::keys::owner::list_full_caches;
use super::keys::restorer::{Restorer, Tally};
use super::keys::scanner::KeyScanner;
use super::session::{Session, read_state};
use if_lost::{Selection, is_kept_by_all_owners, require_no_doubt, select_empty_owners, select_lost_slots};
use merge::{describe_merge, find_foreign_origin};
use rce_cluster::model::address::Target;
use rce_cluster::model::cluster_view::ClusterView;
use rce_cluster::model::formats::{format_keys, format_seconds};
use rce_cluster::model::slots::{SlotSet, compute_slot};
use rce_cluster::model::sorting::Ordered;
use rce_operations::arguments::Restore;
use rce_operations::decision::{Announcement, Harm};
use rce_operations::huge_keys::find_pause;
use rce_operations::key_access::list_databases;
use rce_operations::nodes::parse_target;
use rce_operations::reply_room::{BATCH_BYTES, BATCH_KEYS};
use rce_operations::routes::list_owners_awaiting_coverage;
use rce_operations::server_state::{Reliance, count_keys};
use rce_operations::topology::set::FULL_COVERAGE;
use rce_polling::system_clock::wall_time;

/// The message for a person who wants to restore a file that no step has written.
const NO_FILE: &str = "there is no such file. To restore from a copied data directory, load it into a temporary server, and give the \
    HOST:PORT of that server in place of the file.";

/// The caution for a file whose shard has lost nothing. The restore is not refused, because it may undo an unwanted delete.
const NOTHING_LOST: &str = "The cluster has got all writes up to this save, and has not lost its keys in a restart or a flush since. \
    Restore only to undo deletes or evictions.";

/// The most huge keys that an announcement names.
const NAMED_KEYS: usize = 5;

enum Source<'a> {
    File(&'a mut KeyReader),
    /// A stream from another cluster, and the slots that were already checked to have no keys in this cluster.
    ForeignStream(&'a mut KeyReader, SlotSet),
    Server(&'a mut KeyScanner),
}

impl Source<'_> {
    async fn read_batch(&mut self) -> Result<Option<Batch>> {
        match self {
            Self::File(reader) | Self::ForeignStream(reader, _) => reader.read_batch().await,
            Self::Server(scanner) => scanner.read_batch().await,
        }
    }

    /// Refuses keys from another cluster if the last batch has brought new slots in which this cluster has keys. The check is repeated
    /// for each batch, because a stream of version 0.7.0 does not list its slots at the start.
    async fn check_new_slots(&mut self, session: &mut Session) -> Result<()> {
        let Self::ForeignStream(reader, checked) = self else { return Ok(()) };
        let new = reader.contents.slots.difference(checked);
        checked.insert_all(&new);
        let Some(origin) = &reader.contents.origin else { return Ok(()) };
        let Some(merge) = describe_merge(session, origin, &new).await else { return Ok(()) };
        session.set_way_forward([]);
        session.check_risks(&[merge])
    }
}

pub(super) async fn run(session: &mut Session, arguments: &Restore) -> Result<()> {
    let source = &*arguments.source;
    let path = Path::new(&arguments.source);
    let kind = path.metadata().ok().map(|metadata| metadata.file_type());
    let is_server = |target: &Target| match kind {
        Some(kind) => kind.is_socket(),
        None => matches!(target, Target::Tcp(_)) || source.starts_with("unix://"),
    };

    let result = match parse_target(source).filter(is_server) {
        Some(target) => restore_server(session, &target, arguments).await?,
        None if source == "-" => restore_stream(session, open_standard_input().await?, arguments).await?,
        None if kind.is_some_and(|kind| kind.is_fifo()) => {
            restore_stream(session, KeyReader::open(path).await?, arguments).await?
        }
        None if matches!(path.try_exists(), Ok(false)) => {
            return Err(RepairError::Invalid(format!("Cannot read {source}: {NO_FILE}")));
        }
        None => verify_and_restore(session, path, arguments).await?,
    };
    session.conclude(result).await
}

/// Adds to the announcement the commands of a restore, and what a restore cannot do. `keys` describes the keys, as in "the 5 keys of NODE".
pub(super) fn announce(mut announcement: Announcement, view: &ClusterView, keys: &str) -> Announcement {
    for owner in list_owners_awaiting_coverage(view) {
        announcement = announcement.send(&owner, format!("CONFIG SET {FULL_COVERAGE} no, until the end"));
    }
    for owner in view.owners() {
        announcement =
            announcement.send(owner, "EXISTS for each key of its slots, and RESTORE if it is missing");
    }
    for cache in list_full_caches(view) {
        announcement = announcement
            .caution(format!("{cache} is a full cache, and evicts other keys for those that it gets."));
    }
    announcement
        .note("A key that the cluster has keeps its value.")
        .caution(format!("Keys that clients have deleted since come back, out of {keys}."))
}

/// Restores the keys in `slots` from a file that is known to be complete, and whose number of keys is known. It does not ask the person.
pub(super) async fn restore_file(
    session: &mut Session,
    path: &Path,
    keys: u64,
    slots: &SlotSet,
) -> Result<Tally> {
    let restorer = Restorer::start(session, keys).await?;
    let _permit = session.reserve_transfer().await;
    let mut reader = KeyReader::open(path).await?;
    let tally = transfer(session, restorer, Batch::default(), Source::File(&mut reader), slots).await?;

    if tally.count() != keys {
        return Err(RepairError::Failed(format!(
            "{} had {}, and has changed meanwhile. So far: {tally}",
            path.display(),
            format_keys(keys)
        )));
    }
    Ok(tally)
}

async fn verify_and_restore(session: &mut Session, path: &Path, arguments: &Restore) -> Result<String> {
    let contents = {
        let _permit = session.reserve_transfer().await;
        let mut reader = KeyReader::open(path).await?;
        reader.verify(session.terminal).await?;
        reader.contents
    };

    if contents.is_empty() {
        let earlier = find_predecessor(path)
            .map(|file| format!(" The file that had this name before is {}.", file.display()));
        return Ok(describe_empty(&arguments.source) + &earlier.unwrap_or_default());
    }

    let Selection { restored: slots, doubtful } = select_slots(session, &contents, arguments).await?;
    let count_missing = async |session: &Session, slots: &SlotSet| {
        count_missing_in_file(session, path, |key| slots.contains(compute_slot(&key.name))).await
    };
    let mut result = None;
    if !slots.is_empty() {
        if is_worth_counting(session, contents.keys) {
            let missing = count_missing(session, &slots).await;
            let scope = if contents.slots.is_subset(&slots) {
                ""
            } else {
                " Only the owners that get keys are counted."
            };
            session.print(format!("{}.{scope}", describe_missing(missing, contents.keys)));
        }

        confirm_file(session, &arguments.source, &contents).await?;
        let tally = restore_file(session, path, contents.keys, &slots).await?;
        result = Some(tally.to_string());
        record_restore(path, contents.slots.is_subset(&slots));
    }

    require_no_doubt(session, &doubtful, count_missing, result).await
}

/// Whether the missing keys are counted before a restore. If nobody decides by that number, only a single batch is counted.
fn is_worth_counting(session: &Session, keys: u64) -> bool {
    session.terminal.can_stop_at_announcement() || keys <= BATCH_KEYS as u64
}

fn describe_empty(name: &str) -> String {
    format!("{name} is empty, so there is nothing to restore: 0 keys restored.")
}

/// The slots whose keys the call restores.
async fn select_slots(session: &mut Session, contents: &Contents, arguments: &Restore) -> Result<Selection> {
    if arguments.if_lost { select_lost_slots(session, contents).await } else { Ok(Selection::all()) }
}

/// Shows where the keys of a file are from, and asks.
async fn confirm_file(session: &mut Session, name: &str, contents: &Contents) -> Result<()> {
    let (summary, subject) = match contents.is_complete.then(|| format_keys(contents.keys)) {
        Some(keys) => (
            format!("{name} is complete, and has {keys}. Restore those that the cluster lacks."),
            format!("the {keys}"),
        ),
        None => ("Restore the keys of the input that the cluster lacks.".to_owned(), "the keys".to_owned()),
    };
    let Some(origin) = &contents.origin else {
        return confirm(session, Announcement::new(summary), &subject, &contents.huge_keys).await;
    };

    let age = format_seconds(wall_time().seconds_since(origin.saved_at()).max(0.0).round());
    let mut announcement = Announcement::new(format!("{summary} They were saved from {origin}, {age} ago."));
    if is_kept_by_all_owners(session, contents) {
        announcement = announcement.caution(NOTHING_LOST);
    }
    if find_foreign_origin(session, contents).is_some() {
        let merge = describe_merge(session, origin, &contents.list_own_slots()).await;
        if merge.is_none() {
            announcement =
                announcement.note("They are from another cluster, and this one is empty in their slots.");
            // A second run would find the keys of this run in these slots, and refuse the merge.
            session.add_flag_to_way_forward("--accept-risk");
        }
        announcement = announcement.risk(merge);
    }
    confirm(session, announcement, &format!("{subject} of {}", origin.server), &contents.huge_keys).await
}

async fn confirm(
    session: &mut Session,
    announcement: Announcement,
    keys: &str,
    huge: &[HugeKey],
) -> Result<()> {
    let mut announcement = announce(announcement, &session.view, keys);
    let longest_first = huge.iter().ordered_by_key(|key| Reverse(key.size.estimate_seconds()));
    announcement
        .cautions
        .extend(longest_first.filter_map(|key| describe_pause(session, key)).take(NAMED_KEYS));

    if session.confirm(&announcement).await? {
        session.reach_cluster().await?;
    }
    Ok(())
}

/// Describes what a huge key does to the owner of its slot. A risk refuses only that key, so that the other keys are restored.
fn describe_pause(session: &Session, key: &HugeKey) -> Option<String> {
    let slot = compute_slot(&key.name);
    let owner = session.view.owners().find(|owner| owner.slots.contains(slot))?;
    match find_pause(&session.view, owner.replies_at()?, &quote_key(&key.name), key.size)? {
        Harm::Risk(text) if !session.terminal.accepts_risk => {
            Some(format!("{text} So it is left out, and the way forward shows how to restore it."))
        }
        Harm::Risk(text) | Harm::Caution(text) => Some(text),
    }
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

/// Restores input that can be read only once, such as a pipe. It cannot be verified in advance, so damage is found only after the keys
/// before it were restored.
async fn restore_stream(session: &mut Session, mut reader: KeyReader, arguments: &Restore) -> Result<String> {
    session.has_changed = true;
    let may_merge =
        find_foreign_origin(session, &reader.contents).is_some() && !session.terminal.accepts_risk;
    let mut first = Batch::default();
    if session.terminal.is_dry_run {
        reader.verify(session.terminal).await?;
    } else if may_merge || arguments.if_lost {
        first = reader.read_batch().await?.unwrap_or_default();
    }

    let Selection { restored: slots, doubtful } = select_slots(session, &reader.contents, arguments).await?;
    let mut result = None;
    if slots.is_empty() {
        // Nothing is restored, but the input is read to its end, because the writer of a pipe fails otherwise.
        reader.verify(session.terminal).await?;
    } else if !reader.contents.is_empty() {
        confirm_file(session, "The input", &reader.contents).await?;
        let checked = reader.contents.list_own_slots();
        let source =
            if may_merge { Source::ForeignStream(&mut reader, checked) } else { Source::File(&mut reader) };
        let restorer = Restorer::start(session, 0).await?;
        let _permit = session.reserve_transfer().await;
        let tally = transfer(session, restorer, first, source, &slots).await?;
        result = Some(tally.to_string());
    }

    if reader.contents.is_empty() {
        return Ok(describe_empty("The input"));
    }

    // The stream is consumed, so the keys that the cluster lacks in the doubtful slots cannot be counted.
    require_no_doubt(session, &doubtful.intersection(&reader.contents.slots), async |_, _| None, result).await
}

async fn restore_server(session: &mut Session, target: &Target, arguments: &Restore) -> Result<String> {
    let is_plain = arguments.source.starts_with("redis://");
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

    // A count that fails can leave replies unread, so it has a connection of its own.
    let count_missing = async |session: &Session, slots: &SlotSet| {
        count_missing_on_server(session, connect(session).await.ok()?, info, slots).await
    };
    let Selection { restored: slots, doubtful } =
        if arguments.if_lost { select_empty_owners(session, &SlotSet::all()) } else { Selection::all() };
    if slots.is_empty() {
        return require_no_doubt(session, &doubtful, count_missing, None).await;
    }

    let keys = count_keys(info);
    if is_worth_counting(session, keys) {
        let missing = count_missing(session, &slots).await;
        session.print(format!("{}.", describe_missing(missing, keys)));
    }

    let summary = format!("Restore the keys of {target} that the cluster lacks.");
    let subject = format!("the {} of {target}", format_keys(keys));
    let mut scanner = KeyScanner::open(session, server, info).await?;
    let huge_keys = if session.terminal.can_stop_at_announcement() {
        scanner.list_huge_keys().await?
    } else {
        Vec::new()
    };
    confirm(session, Announcement::new(summary), &subject, &huge_keys).await?;

    let libraries = scanner.read_libraries(info).await?;
    let restorer = Restorer::start(session, keys).await?;
    let permit = session.reserve_transfer().await;
    let tally = transfer(session, restorer, libraries, Source::Server(&mut scanner), &slots).await?;
    drop(permit);

    if let Some(change) =
        read_state(&mut scanner.server).await?.find_change_since(&before, Reliance::RoleAndKeys)
    {
        return Err(RepairError::Failed(format!(
            "{target} {change} meanwhile, so keys can be missing. So far: {tally}"
        )));
    }
    let result = format!("{tally}{}", tally.describe_rest(keys));
    require_no_doubt(session, &doubtful, count_missing, Some(result)).await
}

/// Connects to the temporary server that has the keys. It often lacks the TLS of the cluster, so a plain connection without a login is
/// tried first. If the cluster uses TLS, the password is sent in plain text only with `is_plain`, which a `redis://` URL sets.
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

/// Restores the batch `first` and then all batches of `source`, without the keys outside `slots`. It reads the next batch while the
/// previous one is being restored.
async fn transfer(
    session: &mut Session,
    mut restorer: Restorer,
    first: Batch,
    mut source: Source<'_>,
    slots: &SlotSet,
) -> Result<Tally> {
    let mut next = Some(first);
    while let Some(mut batch) = next.take() {
        source.check_new_slots(session).await?;

        let read_keys = batch.keys.len();
        batch.keys.retain(|key| slots.contains(compute_slot(&key.name)));
        restorer.tally.skipped += (read_keys - batch.keys.len()) as u64;

        if batch.count_bytes() > 2 * BATCH_BYTES {
            // A huge batch is dropped before the next one is read, so that two huge keys are never in memory together.
            restorer.restore(session, &batch).await?;
            drop(batch);
            next = source.read_batch().await?;
        } else {
            // A read error is wrapped in `Ok`, so that it does not cancel the running restore before its keys are counted.
            let read = async { Ok(source.read_batch().await) };
            next = tokio::try_join!(restorer.restore(session, &batch), read)?.1?;
        }
    }
    restorer.finish(session).await
}

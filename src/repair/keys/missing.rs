//! Counts the keys of a copy that the cluster lacks, so that a person can decide on a restore.
//!
//! A count changes nothing and never fails a run. It is `None` after any error, and if the slot of a key is open or not served.

use std::collections::BTreeMap;
use std::path::Path;

use futures_util::future::join_all;

use super::reads::{KEY, ScanPage, call_for_keys};
use crate::connection::Connection;
use crate::key_file::batch::SavedKey;
use crate::key_file::file_reader::KeyReader;
use crate::session::Session;
use crate::terminal::Progress;
use rce_cluster::model::address::Target;
use rce_cluster::model::formats::{format_keys, format_with_commas};
use rce_cluster::model::info::Info;
use rce_cluster::model::slots::{SlotSet, compute_slot};
use rce_operations::key_access::list_databases;
use rce_operations::reply_room::{ReplyRoom, SCANNED_KEYS};
use rce_operations::routes::{Route, Routes};
use rce_operations::server_state::count_keys;
use rce_polling::system_clock::wall_time;

const COUNTING: &str = "Counting the keys that the cluster lacks";

/// Formats "The cluster lacks 3 of the 10 keys", without a full stop. `keys` is the number of all keys in the copy.
pub(crate) fn describe_missing(missing: Option<u64>, keys: u64) -> String {
    let missing = missing.map_or_else(|| "an unknown number".to_owned(), format_with_commas);
    format!("The cluster lacks {missing} of the {}", format_keys(keys))
}

/// Counts the keys of a file of `save` that the cluster lacks. Only keys for which `counts` holds and that have not expired are counted.
pub(crate) async fn count_missing_in_file(
    session: &Session,
    path: &Path,
    counts: impl Fn(&SavedKey) -> bool,
) -> Option<u64> {
    let _permit = session.reserve_transfer().await;
    let mut reader = KeyReader::open(path).await.ok()?;
    let mut counter = MissingKeys::new(session);
    let mut progress = Progress::new(session.terminal);

    while let Some(batch) = reader.read_batch().await.ok()? {
        let now_ms = wall_time().0 / 1000;
        let mut names = Vec::new();
        for key in &batch.keys {
            let has_expired = (1..=now_ms).contains(&key.expires_at);
            if !has_expired && counts(key) {
                names.push(&key.name[..]);
            }
        }
        counter.look_up(batch.database, &names).await?;
        reader.report(&mut progress, || COUNTING.to_owned());
    }
    Some(counter.count)
}

/// Counts the keys in `slots` that the standalone server `source` has and the cluster lacks. `info` is the `INFO` of that server.
pub(crate) async fn count_missing_on_server(
    session: &Session,
    mut source: Connection,
    info: &Info,
    slots: &SlotSet,
) -> Option<u64> {
    let _permit = session.reserve_transfer().await;
    let mut counter = MissingKeys::new(session);
    let mut progress = Progress::new(session.terminal);

    let mut listed = 0;
    for database in list_databases(info) {
        source.select(database).await.ok()?;
        let mut next = Some(0);
        while let Some(cursor) = next {
            let page = ScanPage::read(&mut source, cursor, SCANNED_KEYS).await.ok()?;
            let names =
                page.names.iter().map(Vec::as_slice).filter(|name| slots.contains(compute_slot(name)));
            counter.look_up(database, &Vec::from_iter(names)).await?;

            next = page.next;
            listed += page.names.len() as u64;
            progress.advance(listed, count_keys(info), || COUNTING.to_owned());
        }
    }
    Some(counter.count)
}

/// A count in progress, with its connections to the owners.
struct MissingKeys<'a> {
    session: &'a Session,
    routes: Routes,
    owners: BTreeMap<Target, (Connection, Info)>,
    count: u64,
}

impl<'a> MissingKeys<'a> {
    fn new(session: &'a Session) -> Self {
        Self { session, routes: Routes::from_view(&session.view), owners: BTreeMap::new(), count: 0 }
    }

    /// Looks for each key on the owner of its slot, on all owners at the same time, and adds the missing keys to the count.
    async fn look_up(&mut self, database: u32, names: &[&[u8]]) -> Option<()> {
        let mut by_owner: BTreeMap<&Target, Vec<&[u8]>> = BTreeMap::new();
        for name in names {
            let Route::Owner(target) = self.routes.find(compute_slot(name)) else { return None };
            by_owner.entry(target).or_default().push(name);
        }

        for &target in by_owner.keys() {
            if !self.owners.contains_key(target) {
                let mut owner = self.session.connect(target).await.ok()?;
                let info = owner.read_info().await.ok()?;
                self.owners.insert(target.clone(), (owner, info));
            }
        }

        let counts = self.owners.iter_mut().filter_map(|(target, (owner, info))| {
            let lookups = ReplyRoom::from_poll(info, self.session.find_snapshot(target)).choose_lookups();
            Some(count_missing(owner, info, lookups, database, by_owner.get(target)?))
        });
        self.count += join_all(counts).await.into_iter().sum::<Option<u64>>()?;
        Some(())
    }
}

/// Counts the keys that a server lacks, `lookups` at a time. `info` is its `INFO` from the beginning of the count.
async fn count_missing(
    server: &mut Connection,
    info: &Info,
    lookups: usize,
    database: u32,
    names: &[&[u8]],
) -> Option<u64> {
    server.select(database).await.ok()?;
    if count_keys(info) == 0 {
        return Some(names.len() as u64);
    }

    let mut missing = 0;
    for part in names.chunks(lookups) {
        for reply in call_for_keys(server, &[&["EXISTS", KEY]], part, &SlotSet::new()).await.ok()? {
            missing += u64::from(reply.unsigned()? == 0);
        }
    }
    Some(missing)
}

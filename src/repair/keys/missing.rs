//! Counts the keys of a copy that the cluster lacks, so that a person can decide on a restore.
//!
//! A count changes nothing and never fails a run. It is `None` after any error, and if the slot of a key is open or not served.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::path::Path;

use crate::connection::Connection;
use crate::key_file::file_reader::KeyReader;
use crate::session::Session;
use crate::terminal::Progress;
use rce_cluster::model::address::Target;
use rce_cluster::model::formats::{format_keys, format_with_commas};
use rce_cluster::model::info::Info;
use rce_cluster::model::reply::Reply;
use rce_cluster::model::slots::{SlotSet, compute_slot};
use rce_diagnosis::operations::key_access::list_databases;
use rce_diagnosis::operations::routes::{Route, Routes};
use rce_polling::system_clock::wall_time;

/// The most keys that are looked up at once. Larger buffers could make a full node evict keys.
const LOOKUPS: usize = 256;

/// Formats "The cluster lacks 3 of the 10 keys", without a full stop. `keys` is the number of all keys in the copy.
pub(crate) fn describe_missing(missing: Option<u64>, keys: u64) -> String {
    let missing = missing.map_or_else(|| "an unknown number".to_owned(), format_with_commas);
    format!("The cluster lacks {missing} of the {}", format_keys(keys))
}

/// Counts the keys of a file of `save` that the cluster lacks. Only keys in `slots` that have not expired are counted.
pub(crate) async fn count_missing_in_file(session: &Session, path: &Path, slots: &SlotSet) -> Option<u64> {
    let _permit = session.reserve_transfer().await;
    let mut reader = KeyReader::open(path).await.ok()?;
    let mut counter = MissingKeys::new(session);

    while let Some(batch) = reader.read_batch().await.ok()? {
        let now_ms = wall_time().0 / 1000;
        let mut names = Vec::new();
        for key in &batch.keys {
            let has_expired = (1..=now_ms).contains(&key.expires_at);
            if !has_expired && slots.contains(compute_slot(&key.name)) {
                names.push(&key.name[..]);
            }
        }
        counter.look_up(batch.database, &names).await?;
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

    for database in list_databases(info) {
        source.select(database).await.ok()?;
        let mut cursor = 0_u64;
        loop {
            let reply = source.call(&["SCAN", &cursor.to_string(), "COUNT", "1000"]).await.ok()?;
            let [next, Reply::Array(names)] = reply.array()? else { return None };
            let mut names = Vec::from_iter(names.iter().filter_map(Reply::bytes));
            names.retain(|name| slots.contains(compute_slot(name)));
            counter.look_up(database, &names).await?;

            cursor = next.text()?.parse().ok()?;
            if cursor == 0 {
                break;
            }
        }
    }
    Some(counter.count)
}

/// A count in progress, with its connections to the owners.
struct MissingKeys<'a> {
    session: &'a Session,
    routes: Routes,
    owners: BTreeMap<Target, Connection>,
    progress: Progress,
    count: u64,
}

impl<'a> MissingKeys<'a> {
    fn new(session: &'a Session) -> Self {
        Self {
            session,
            routes: Routes::from_view(&session.view),
            owners: BTreeMap::new(),
            progress: Progress::new(session.terminal),
            count: 0,
        }
    }

    /// Sends `EXISTS` for each key to the owner of its slot, and adds the missing keys to the count.
    async fn look_up(&mut self, database: u32, names: &[&[u8]]) -> Option<()> {
        let mut by_owner: BTreeMap<&Target, Vec<_>> = BTreeMap::new();
        for name in names {
            let Route::Owner(target) = self.routes.find(compute_slot(name)) else { return None };
            by_owner.entry(target).or_default().push([&b"EXISTS"[..], *name]);
        }

        for (target, commands) in by_owner {
            let owner = match self.owners.entry(target.clone()) {
                Entry::Occupied(open) => open.into_mut(),
                Entry::Vacant(place) => place.insert(self.session.connect(target).await.ok()?),
            };
            owner.select(database).await.ok()?;
            for part in commands.chunks(LOOKUPS) {
                let replies = owner.call_all(part).await.ok()?;
                self.count += replies.iter().filter(|reply| matches!(reply, Reply::Int(0))).count() as u64;
            }
        }

        self.progress.report(|| "Counting the keys that the cluster lacks.".to_owned());
        Some(())
    }
}

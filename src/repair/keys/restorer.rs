//! Restores batches of keys, each key to the primary that has its slot, and counts the outcomes.

mod receipts;
mod tally;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Instant;

use futures_util::future::join_all;
use itertools::Itertools;

use super::owner::{Outcome, Owner};
use crate::error::{RepairError, Result};
use crate::key_file::batch::{Batch, SavedKey};
use crate::session::{PAUSE, Session};
use crate::terminal::Progress;
use rce_cluster::model::address::Target;
use rce_cluster::model::formats::format_keys;
use rce_cluster::model::reply::Reply;
use rce_cluster::model::slots::compute_slot;
use rce_operations::huge_keys::choose_node_timeout;
use rce_operations::routes::{Route, Routes, list_owners_awaiting_coverage};
use rce_operations::topology::set::FULL_COVERAGE;
use receipts::Receipts;
pub(crate) use tally::Tally;

/// Restores keys to a cluster. It follows slot migrations, and waits for slots that are not served at the moment.
pub(crate) struct Restorer {
    routes: Routes,
    owners: BTreeMap<Target, Owner>,
    /// The keys that the source of a migrating slot still had, by database and slot. They are listed with `CLUSTER GETKEYSINSLOT`,
    /// because `EXISTS` would get an `ASK` error for every other key.
    unmoved: BTreeMap<(u32, u16), BTreeSet<Vec<u8>>>,
    receipts: Receipts,
    progress: Progress,
    /// The number of all keys; 0 if it is unknown.
    total: u64,
    pub(crate) tally: Tally,
}

impl Restorer {
    /// Creates a restorer with the slot owners of the newest poll. If primaries refuse all keys only because another shard is down, it
    /// turns off their `cluster-require-full-coverage` until the run ends. `total` is the number of all keys, or 0 if that is unknown.
    pub(crate) async fn start(session: &mut Session, total: u64) -> Result<Self> {
        if session.view.coverage.count_uncovered() > 0
            || !list_owners_awaiting_coverage(&session.view).is_empty()
        {
            session.reserve_settings().await;
        }
        for target in list_owners_awaiting_coverage(&session.view) {
            let mut owner = session.connect(&target).await?;
            session.set_temporarily(&mut owner, FULL_COVERAGE, "no").await?;
        }

        Ok(Self {
            routes: Routes::from_view(&session.view),
            owners: BTreeMap::new(),
            unmoved: BTreeMap::new(),
            receipts: Receipts::default(),
            progress: Progress::new(session.terminal),
            total,
            tally: Tally::default(),
        })
    }

    /// Restores the keys and libraries of a batch that the cluster lacks, and returns the keys that the cluster had already. It waits
    /// for slots that are not served.
    pub(crate) async fn restore<'a>(
        &mut self,
        session: &mut Session,
        batch: &'a Batch,
    ) -> Result<Vec<&'a SavedKey>> {
        // SCAN can list a key twice.
        #[allow(clippy::disallowed_types, reason = "its order is not used, and a tree takes much longer")]
        let mut names = std::collections::HashSet::with_capacity(batch.keys.len());
        let mut keys = batch.keys.iter().filter(|key| names.insert(&key.name)).collect_vec();
        self.tally.existing += (batch.keys.len() - keys.len()) as u64;

        let start = Instant::now();
        let mut existing = Vec::new();
        let mut has_waited = false;
        loop {
            let outcomes = self.try_keys(session, batch.database, &keys).await;
            let counted = self.tally.add(&mut keys, &mut existing, outcomes);
            session.has_changed |= self.tally.restored > 0;
            session.set_failure_note("tally", Some(format!("So far: {}", self.tally)));

            let Some(obstacle) = counted? else { break };
            let end = session.find_deadline(start, session.topology_wait());
            if Instant::now() >= end {
                return Err(RepairError::Failed(format!("Keys cannot be restored now: {obstacle}.")));
            }

            self.progress.wait_until(end, || format!("Waiting: {obstacle}"));
            tokio::time::sleep(PAUSE).await;
            self.routes = Routes::from_view(&*session.look().await);
            self.owners.clear();
            self.unmoved.clear();
            has_waited = true;
        }

        if has_waited {
            session.check_watched().await?;
        }
        for code in &batch.libraries {
            self.restore_library(session, code).await?;
        }
        self.progress.advance(self.tally.count(), self.total, || {
            format!("So far: {} restored", format_keys(self.tally.restored))
        });
        Ok(existing)
    }

    /// Waits until the replicas of the primaries have all keys that were restored so far. Fails if they do not catch up in time.
    pub(crate) async fn require_copies(&mut self, session: &Session) -> Result<()> {
        for replicas in self.receipts.replicas.values_mut() {
            replicas.require_copies(session).await?;
        }
        Ok(())
    }

    /// Fails if a server has rejected keys, or if the keys are not with the owners of their slots. The caller concludes the run.
    pub(crate) async fn finish(self, session: &mut Session) -> Result<Tally> {
        self.tally.check()?;
        self.receipts.verify(session).await?;
        session.set_failure_note("tally", None);
        Ok(self.tally)
    }

    /// Sends the keys to all their primaries at the same time, and returns the result for each group of keys, by their indices.
    async fn try_keys(
        &mut self,
        session: &mut Session,
        database: u32,
        keys: &[&SavedKey],
    ) -> Vec<(Vec<usize>, Result<Vec<Outcome>>)> {
        let mut results = Vec::new();
        let slots = keys.iter().map(|key| compute_slot(&key.name)).collect_vec();
        let open = slots.iter().filter(|slot| matches!(self.routes.find(**slot), Route::Moving { .. }));
        for slot in BTreeSet::from_iter(open) {
            if let Err(error) = self.list_unmoved_keys(session, database, *slot).await {
                return vec![((0..keys.len()).collect(), Err(error))];
            }
        }

        let mut shares: BTreeMap<&Target, (Vec<usize>, Vec<_>)> = BTreeMap::new();
        for (index, (key, slot)) in keys.iter().zip(slots).enumerate() {
            let is_unmoved =
                || self.unmoved.get(&(database, slot)).is_some_and(|names| names.contains(&key.name));
            let destination = match self.routes.find(slot) {
                Route::Owner(owner) => Ok((owner, false)),
                Route::Moving { .. } if is_unmoved() => Err(Outcome::Existing),
                Route::Moving { target, .. } => Ok((target, true)),
                Route::Blocked(reason) => Err(Outcome::Postponed(reason.clone())),
            };
            match destination {
                Ok((target, needs_asking)) => {
                    let (indices, share) = shares.entry(target).or_default();
                    indices.push(index);
                    share.push((*key, needs_asking));
                    self.receipts.record(slot, target, database, key);
                    let timeout = choose_node_timeout(&session.view, target, key.classify());
                    session.raise_timeout_in_way_forward(timeout);
                }
                Err(outcome) => results.push((vec![index], Ok(vec![outcome]))),
            }
        }

        for target in shares.keys().copied().collect_vec() {
            if let Err(error) = self.receipts.watch(session, target).await {
                let (indices, _) = shares.remove(target).unwrap_or_default();
                results.push((indices, Err(error)));
            }
        }

        let session = &*session;
        let transfers = self.receipts.replicas.iter_mut().filter_map(|(target, replicas)| {
            let (indices, share) = shares.remove(target)?;
            let known = self.owners.remove(target);
            Some(async move {
                let mut owner = match connect(session, target, known).await {
                    Ok(owner) => owner,
                    Err(error) => return (None, (indices, Err(error))),
                };
                let outcomes = owner.restore(session, replicas, database, &share).await;
                (Some(owner), (indices, outcomes))
            })
        });

        for (owner, result) in join_all(transfers).await {
            self.owners.extend(owner.map(|owner| (owner.server.target.clone(), owner)));
            results.push(result);
        }
        results
    }

    async fn list_unmoved_keys(&mut self, session: &Session, database: u32, slot: u16) -> Result<()> {
        let Route::Moving { owner: target, .. } = self.routes.find(slot) else { return Ok(()) };
        if self.unmoved.contains_key(&(database, slot)) {
            return Ok(());
        }

        let mut owner = connect(session, target, self.owners.remove(target)).await?;
        owner.server.select(database).await?;
        let count = owner.server.call_for_count(&["CLUSTER", "COUNTKEYSINSLOT", &slot.to_string()]).await?;
        // One command lists them all, and blocks the source meanwhile.
        let most = 2 * owner.room.choose_listed_keys();
        if count > most {
            return Err(RepairError::Failed(format!(
                "Slot {slot} is migrating, and {target} still has {} in it. A restore works with at most {}. Finish the migration first.",
                format_keys(count),
                format_keys(most)
            )));
        }
        let reply = owner
            .server
            .call(&["CLUSTER", "GETKEYSINSLOT", &slot.to_string(), &count.max(1).to_string()])
            .await?;

        let names = reply.array().unwrap_or_default().iter().filter_map(Reply::bytes).map(<[u8]>::to_vec);
        self.unmoved.insert((database, slot), names.collect());
        self.owners.insert(target.clone(), owner);
        Ok(())
    }

    /// Loads a function library on each primary that replies and has no library of that name.
    async fn restore_library(&mut self, session: &mut Session, code: &[u8]) -> Result<()> {
        let first_line =
            String::from_utf8_lossy(code.split(|byte| *byte == b'\n').next().unwrap_or_default());
        let name =
            first_line.split_whitespace().find_map(|word| word.strip_prefix("name=")).unwrap_or_default();

        let mut is_loaded = false;
        for id in session.view.owners().filter(|owner| owner.is_up()).map(|owner| owner.id).collect_vec() {
            let mut server = session.connect_to(id).await?;
            if server.call(&["FUNCTION", "LIST", "LIBRARYNAME", name]).await? != Reply::Array(Vec::new()) {
                continue;
            }
            match server.call(&[&b"FUNCTION"[..], b"LOAD", code]).await {
                Ok(_) => {
                    is_loaded = true;
                    session.has_changed = true;
                }
                Err(RepairError::ErrorReply { node, text, .. }) => {
                    self.tally.reject(format!("the library {name}: {node}: {text}"));
                }
                Err(error) => return Err(error),
            }
        }

        if is_loaded {
            self.tally.libraries += 1;
        }
        Ok(())
    }
}

async fn connect(session: &Session, target: &Target, known: Option<Owner>) -> Result<Owner> {
    match known {
        Some(owner) => Ok(owner),
        None => Owner::connect(session, target).await,
    }
}

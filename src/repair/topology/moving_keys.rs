//! Measures the keys that a migration has to move, before the person agrees to it.

use super::migrate::{Migration, count_keys};
use crate::error::Result;
use crate::key_file::batch::quote_key;
use crate::keys::reads::{MeasuredKey, ScanPage};
use crate::keys::sizes::classify_key;
use crate::session::Session;
use crate::terminal::Progress;
use rce_cluster::model::formats::{format_bytes, format_keys};
use rce_cluster::model::slots::{SlotSet, compute_slot};
use rce_operations::decision::Harm;
use rce_operations::huge_keys::find_pause;
use rce_operations::key_access::list_databases;

/// The keys that the owner has in some slots, in all databases.
#[derive(Default)]
pub(super) struct MovingKeys {
    pub(super) count: u64,
    /// Their memory. It can be too high, because `SCAN` can list a key twice.
    pub(super) bytes: u64,
    /// The pauses that huge keys cause on both nodes, and what reading a key for the backup does to an owner with little room.
    pub(super) harms: Vec<Harm>,
}

impl MovingKeys {
    /// Measures every key of these slots, because a single huge key can cause a failover.
    pub(super) async fn measure(
        session: &Session,
        migration: &mut Migration,
        slots: &SlotSet,
    ) -> Result<Self> {
        let mut this = Self::default();
        for database in list_databases(&migration.info) {
            migration.select(database).await?;

            let mut large_slots = SlotSet::new();
            for slot in slots.iter() {
                let count = count_keys(&mut migration.owner, slot).await?;
                this.count += count;
                if count > migration.room.choose_listed_keys() {
                    large_slots.insert(slot);
                } else {
                    let keys = migration.list_keys(slot, count).await?;
                    this.add_keys(session, migration, keys).await?;
                }
            }

            if !large_slots.is_empty() {
                this.scan_slots(session, migration, &large_slots).await?;
            }
        }
        Ok(this)
    }

    /// Finds the keys of large slots among all keys of the selected database. `CLUSTER GETKEYSINSLOT` has no cursor, so it could list
    /// them only in one reply, which blocks the owner.
    async fn scan_slots(
        &mut self,
        session: &Session,
        migration: &mut Migration,
        slots: &SlotSet,
    ) -> Result<()> {
        let room = migration.room;
        let mut progress = Progress::new(session.terminal);
        let mut measured = 0;
        let mut next = Some(0);
        while let Some(cursor) = next {
            let ScanPage { next: later, mut names } =
                ScanPage::read(&mut migration.owner, cursor, room.choose_scanned_keys(None)).await?;
            next = later;
            names.retain(|name| slots.contains(compute_slot(name)));
            measured += names.len() as u64;

            let keys = migration.add_sizes(names).await?;
            self.add_keys(session, migration, keys).await?;
            progress.advance(measured, self.count, || format!("Measuring {}", format_keys(self.count)));
        }
        Ok(())
    }

    async fn add_keys(
        &mut self,
        session: &Session,
        migration: &mut Migration,
        keys: Vec<MeasuredKey>,
    ) -> Result<()> {
        for (name, bytes) in keys {
            self.bytes += bytes;
            if session.has_backup() && migration.room.limit_key().is_some_and(|limit| bytes > limit) {
                let subject = format!("The key {} has {}", quote_key(&name), format_bytes(bytes));
                let text = migration.room.describe_excess(&subject, &migration.owner.target);
                self.harms.push(if migration.room.tolerates_excess() {
                    Harm::Caution(text)
                } else {
                    Harm::Risk(text)
                });
                // One such key is enough to decide.
                migration.room.allows_excess = true;
            }

            let size = classify_key(&mut migration.owner, &name, bytes, &SlotSet::new()).await?;
            if !size.is_huge() {
                continue;
            }

            for node in [&migration.owner.target, &migration.target.target] {
                self.harms.extend(find_pause(&session.view, node, &quote_key(&name), size));
            }
        }
        Ok(())
    }
}

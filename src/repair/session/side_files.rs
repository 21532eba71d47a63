//! The files that an operation writes before it deletes or overwrites keys.
//!
//! The *backup* has all keys that move, because their new node can fail before the end. It is removed when the run succeeds. The other
//! file has the values that are dropped in favour of those of another node, and stays.

use super::Session;
use crate::error::Result;
use crate::key_file::batch::SavedKey;
use crate::key_file::file_writer::KeyWriter;
use rce_cluster::model::formats::format_keys;
use rce_operations::arguments::{Operation, Restore};
use rce_operations::origin::Origin;

#[derive(Default)]
pub(super) struct SideFiles {
    backup: Option<KeyWriter>,
    dropped: Option<KeyWriter>,
}

impl Session {
    /// Begins the backup of the keys of a node, and returns the name of its file; `None` if no file can be written here.
    pub(crate) fn open_backup(&mut self, node: &str, origin: &Origin) -> Option<String> {
        self.files.backup = KeyWriter::create(&KeyWriter::choose_path(node, ""), "")
            .ok()
            .map(|file| file.with_origin(origin));
        self.files.backup.as_ref().map(|file| file.name.clone())
    }

    pub(crate) fn has_backup(&self) -> bool {
        self.files.backup.is_some()
    }

    /// Adds keys to the backup. If the write fails, as on a full disk, the run goes on without a backup, because it also waits until
    /// the replicas have the keys.
    pub(crate) async fn back_up(&mut self, database: u32, keys: &[SavedKey]) {
        let Some(file) = &mut self.files.backup else { return };
        if let Err(error) = file.write_and_flush(database, keys).await {
            self.give_up_backup(&error.to_string());
        }
    }

    /// Goes on without a backup, for this reason.
    pub(crate) fn give_up_backup(&mut self, reason: &str) {
        let Some(file) = self.files.backup.take() else { return };
        self.print(format!(
            "{reason}\nCaution: {} gets no more keys, so only replicas protect those that move from now on.",
            file.name
        ));
    }

    /// Saves values of a node that are about to be dropped, and waits until they are on the disk.
    pub(crate) async fn save_dropped<'a>(
        &mut self,
        node: &str,
        origin: &Origin,
        database: u32,
        keys: impl IntoIterator<Item = &'a SavedKey>,
    ) -> Result<()> {
        let way_out = "Both nodes have some keys, which must be saved. Run the command in a directory that can be written.";
        let file = match &mut self.files.dropped {
            Some(file) => file,
            none => none.insert(
                KeyWriter::create(&KeyWriter::choose_path(node, "-dropped"), way_out)?.with_origin(origin),
            ),
        };
        file.write_and_flush(database, keys).await?;
        file.sync().await
    }

    /// Finishes the files, and removes the backup if the run has succeeded. If the run has failed because a watched server failed or
    /// changed, the restore of the backup is added to the way forward.
    pub(super) async fn close_files(&mut self, has_succeeded: bool) -> Result<()> {
        if let Some(mut file) = self.files.dropped.take().filter(KeyWriter::can_finish) {
            file.finish().await?;
            let keys = format_keys(file.keys);
            self.print(format!("Both nodes had {keys}. The values that were dropped are in {}.", file.name));
        }

        let Some(mut file) = self.files.backup.take() else { return Ok(()) };
        if has_succeeded {
            file.discard();
        } else if file.can_finish() {
            file.finish().await?;
            self.print(format!(
                "{} has a copy of the {} that were to move so far.",
                file.name,
                format_keys(file.keys)
            ));

            let seed = self.view.any_replying_member().and_then(|node| self.write_address(node));
            if self.is_disturbed
                && let Some(seed) = seed
            {
                self.way_forward.push(Operation::Restore(Restore {
                    source: file.name.clone(),
                    seed,
                    if_lost: false,
                }));
            }
        }
        Ok(())
    }
}

//! Writes a file of `save`.

use std::io::{self, IsTerminal, Read};
use std::os::fd::AsFd;
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};

use flate2::Crc;
use itertools::Itertools;
use tokio::fs::File;
use tokio::io::AsyncWriteExt;

use super::batch::{Batch, FILE_HEAD, FILE_VERSION, MEMORY_LIST, SavedKey, format_file_end, pack_restores};
use super::free_space::{check_space, measure_state};
use crate::error::{RepairError, Result};
use crate::pipeline::pack_command;
use rce_cluster::model::formats::format_keys;
use rce_daemon::run::output::print_error;
use rce_operations::origin::Origin;
use rce_polling::system_clock::wall_time;

/// The most bytes that are written between two checks of the free disk space.
const CHUNK_BYTES: usize = 512 << 10;

/// Writes keys into a new file. The file is called `NAME.incomplete-TIME` until [`Self::finish`], so that a killed run leaves nothing that
/// looks whole. If the writer is dropped before that, a file without keys is removed.
pub(crate) struct KeyWriter {
    output: File,
    /// The path of the file while it is unfinished; `None` afterwards, and for standard output.
    unfinished: Option<PathBuf>,
    /// The path of the finished file.
    path: PathBuf,
    /// The name of the file in messages.
    pub(crate) name: String,
    /// Commands that are written with the next keys.
    pending: Vec<u8>,
    database: u32,
    checksum: Crc,
    pub(crate) keys: u64,
    /// Whether a write of keys is in progress or was interrupted, so that the file may end in the middle of a command.
    is_within_keys: bool,
    /// What to do if the file cannot be written.
    way_out: String,
    /// The bytes that must stay free for the exporter's state files in the same directory.
    state_bytes: u64,
}

impl KeyWriter {
    /// A name in the current directory that no other run uses, for the keys of the node with this id. `kind` ends the name.
    pub(crate) fn choose_path(node: &str, kind: &str) -> PathBuf {
        PathBuf::from(format!("{}{}{kind}.resp", Self::write_name_start(node), wall_time().0 / 1000))
    }

    /// The beginning of all names that [`Self::choose_path`] gives to the files of a node.
    pub(crate) fn write_name_start(node: &str) -> String {
        format!("keys-{node:.8}-")
    }

    /// Creates a file that only its owner can read. `way_out` explains what to do if no file can be written here.
    pub(crate) fn create(path: &Path, way_out: &str) -> Result<Self> {
        let name = path.display().to_string();
        if path.symlink_metadata().is_ok() {
            return Err(RepairError::refuse(format!("{name} exists already. Choose another name.")));
        }

        let unfinished = name_with_time(path, "incomplete");
        let file = std::fs::File::options().write(true).create_new(true).mode(0o600).open(&unfinished);
        let file =
            file.map_err(|error| RepairError::refuse(format!("Cannot create {name}: {error}.\n{way_out}")))?;
        Ok(Self::new(file, Some(unfinished), path, way_out))
    }

    pub(crate) fn for_standard_output() -> Result<Self> {
        Ok(Self::new(open_standard_output()?, None, Path::new("standard output"), ""))
    }

    fn new(file: std::fs::File, unfinished: Option<PathBuf>, path: &Path, way_out: &str) -> Self {
        let state_bytes = unfinished.as_deref().map_or(0, measure_state);
        Self {
            output: File::from_std(file),
            unfinished,
            path: path.to_owned(),
            name: path.display().to_string(),
            pending: Vec::new(),
            database: 0,
            checksum: Crc::new(),
            keys: 0,
            is_within_keys: false,
            way_out: way_out.to_owned(),
            state_bytes,
        }
    }

    /// Adds the first command of the file, which has the version and the origin. Call it before any key is written.
    ///
    /// The command is `EXISTS` with two arguments, so it changes no server that loads the file.
    pub(crate) fn with_origin(mut self, origin: &Origin) -> Self {
        let origin = serde_json::to_string(origin).unwrap_or_default();
        pack_command(&mut self.pending, &["EXISTS", &format!("{FILE_HEAD}{FILE_VERSION}"), &origin]);
        self
    }

    pub(crate) async fn write_batch(&mut self, batch: &Batch) -> Result<()> {
        for code in &batch.libraries {
            pack_command(&mut self.pending, &[&b"FUNCTION"[..], b"LOAD", code]);
        }
        self.write_keys(batch.database, &batch.keys).await
    }

    /// Writes keys and flushes them to the operating system, so that they survive if this process is killed.
    pub(crate) async fn write_and_flush<'a>(
        &mut self,
        database: u32,
        keys: impl IntoIterator<Item = &'a SavedKey>,
    ) -> Result<()> {
        self.write_keys(database, keys).await?;
        self.output.flush().await.map_err(|error| self.fail(&error))
    }

    async fn write_keys<'a>(
        &mut self,
        database: u32,
        keys: impl IntoIterator<Item = &'a SavedKey>,
    ) -> Result<()> {
        if self.database != database {
            self.database = database;
            pack_command(&mut self.pending, &["SELECT", &database.to_string()]);
        }

        let keys = Vec::from_iter(keys.into_iter().map(|key| (key, false)));
        if !keys.is_empty() {
            let memory = keys.iter().map(|(key, _)| key.memory.unwrap_or(0)).join(",");
            pack_command(&mut self.pending, &["ECHO", &format!("{MEMORY_LIST}{memory}")]);
        }

        self.is_within_keys = true;
        self.write_pending().await?;
        for part in pack_restores(keys.iter().copied()) {
            self.write(&part).await?;
        }
        self.keys += keys.len() as u64;
        self.is_within_keys = false;
        Ok(())
    }

    /// Waits until what was written is on the disk.
    pub(crate) async fn sync(&mut self) -> Result<()> {
        self.output.sync_all().await.map_err(|error| self.fail(&error))
    }

    /// Whether the file has keys, and no write was interrupted.
    pub(crate) fn can_finish(&self) -> bool {
        self.keys > 0 && !self.is_within_keys
    }

    pub(crate) fn discard(mut self) {
        if let Some(path) = self.unfinished.take() {
            std::fs::remove_file(path).unwrap_or_default();
        }
    }

    /// Writes the last command, waits until a file is on the disk, and gives it its name.
    pub(crate) async fn finish(&mut self) -> Result<()> {
        self.write_pending().await?;
        pack_command(&mut self.pending, &["ECHO", &format_file_end(self.keys, self.checksum.sum())]);
        self.write_pending().await?;
        self.output.flush().await.map_err(|error| self.fail(&error))?;

        let Some(unfinished) = self.unfinished.clone() else { return Ok(()) };
        self.sync().await?;
        self.unfinished = None;

        let is_taken = self.path.symlink_metadata().is_ok();
        let path = if is_taken { name_with_time(&self.path, "newer") } else { self.path.clone() };
        std::fs::rename(unfinished, &path).map_err(|error| self.fail(&error))?;
        // The directory is synced, so that the name of the file survives a crash, too. Not all file systems can do that.
        let directory =
            std::path::absolute(&path).and_then(|path| std::fs::File::open(path.with_file_name(".")));
        directory.and_then(|directory| directory.sync_all()).unwrap_or_default();

        if is_taken {
            let text = format!(
                "Another program has created {} meanwhile. The keys are in {}.",
                self.name,
                path.display()
            );
            return Err(RepairError::Failed(text));
        }
        Ok(())
    }

    async fn write_pending(&mut self) -> Result<()> {
        let pending = std::mem::take(&mut self.pending);
        if pending.is_empty() { Ok(()) } else { self.write(&pending).await }
    }

    async fn write(&mut self, bytes: &[u8]) -> Result<()> {
        self.checksum.update(bytes);
        for chunk in bytes.chunks(CHUNK_BYTES) {
            if self.unfinished.is_some() {
                check_space(&self.output, chunk.len(), self.state_bytes)
                    .map_err(|error| self.fail(&error))?;
            }
            self.output.write_all(chunk).await.map_err(|error| self.fail(&error))?;
        }
        Ok(())
    }

    fn fail(&self, error: &io::Error) -> RepairError {
        RepairError::Failed(
            format!("Cannot write to {}: {error}.\n{}", self.name, self.way_out).trim_end().to_owned(),
        )
    }
}

/// Opens standard output for writing keys. Fails if it is a terminal, which would alter the bytes.
pub(crate) fn open_standard_output() -> Result<std::fs::File> {
    if io::stdout().is_terminal() {
        let text = "A terminal would damage the keys. Redirect the output into a file, and use kubectl exec without -t.";
        return Err(RepairError::Invalid(text.to_owned()));
    }
    let output = io::stdout().as_fd().try_clone_to_owned();
    let output =
        output.map_err(|error| RepairError::Failed(format!("Cannot write to standard output: {error}")))?;
    Ok(output.into())
}

/// Returns `PATH.WORD-TIME`, with the Unix time in milliseconds. The number is increased until no file has that name.
pub(crate) fn name_with_time(path: &Path, word: &str) -> PathBuf {
    let mut time = wall_time().0 / 1000;
    loop {
        let mut name = path.as_os_str().to_owned();
        name.push(format!(".{word}-{time}"));
        if !Path::new(&name).exists() {
            return name.into();
        }
        time += 1;
    }
}

/// Whether a file exists, and begins like those of `save`.
pub(crate) fn is_file_of_save(path: &Path) -> bool {
    let mut start = Vec::new();
    path != Path::new("-")
        && path.is_file()
        && std::fs::File::open(path).and_then(|file| file.take(100).read_to_end(&mut start)).is_ok()
        && String::from_utf8_lossy(&start).contains(FILE_HEAD)
}

impl Drop for KeyWriter {
    /// An unfinished file with keys is kept: the node may have lost these keys by now.
    fn drop(&mut self) {
        let Some(path) = &self.unfinished else { return };
        if self.keys == 0 {
            return std::fs::remove_file(path).unwrap_or_default();
        }
        print_error(&format!(
            "The save is incomplete. {} has its first {}.",
            path.display(),
            format_keys(self.keys)
        ));
    }
}

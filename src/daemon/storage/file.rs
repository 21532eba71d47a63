//! The files of one cluster in the storage directory. All functions block.
//!
//! | file | content |
//! |---|---|
//! | `NAME.state.json` | the last complete state |
//! | `.NAME.state.tmp` | the next state, until it is complete |
//! | `.NAME.state.lock` | nothing: only the exporter that has locked it changes the other files |
//! | `NAME.state.damaged`, `NAME.state.newer` | the last file of each kind that was set aside |

use std::fs::{self, DirBuilder, File, TryLockError};
use std::io::{self, ErrorKind, Read};
use std::os::unix::fs::{DirBuilderExt, MetadataExt, OpenOptionsExt};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::UNIX_EPOCH;

use super::file_name::to_file_stem;
use rce_analysis::history::{SavedState, StateError};
use rce_cluster::model::log_message;
use rce_cluster::model::time::WallTime;
use rce_polling::system_clock;

/// Largest file that is read or written, in bytes.
const MAX_SIZE: u64 = 64 << 20;

/// Why a state file was not read or not saved.
#[derive(Debug, thiserror::Error)]
pub enum FileError {
    /// An operation of the file system has failed.
    #[error("cannot {action} {}: {error}", path.display())]
    System {
        /// What was tried, as a verb.
        action: &'static str,
        /// The file or directory.
        path: PathBuf,
        /// The reason.
        error: io::Error,
    },
    /// Another process holds the lock of the cluster.
    #[error("another exporter saves this cluster in the same directory")]
    Locked,
    /// The file is a directory, a link, a pipe or a device.
    #[error("it is no regular file")]
    NotRegular,
    /// The file or the state exceeds the size limit.
    #[error("it is larger than {} MiB", MAX_SIZE >> 20)]
    TooLarge,
    /// The content cannot be used.
    #[error(transparent)]
    Content(#[from] StateError),
    /// Reading or writing has not ended in time.
    #[error("the disk does not respond")]
    Hangs,
    /// Reading, saving or using the state has caused a panic.
    #[error("it makes the exporter panic")]
    Panicked,
}

/// Returns a function that adds the failed action and its path to an error of the system.
fn cannot(action: &'static str, path: &Path) -> impl FnOnce(io::Error) -> FileError {
    move |error| FileError::System { action, path: path.to_owned(), error }
}

/// The state file of one cluster. Dropping it releases the lock.
#[derive(Debug)]
pub struct StateFile {
    cluster: Arc<str>,
    directory: PathBuf,
    stem: String,
    lock: Option<File>,
    /// Whether a save may overwrite the file without checking it, because it was missing or usable while this lock was held.
    is_replaceable: bool,
}

impl StateFile {
    /// Names the file, and does not use the disk yet.
    pub fn new(directory: &Path, cluster: &Arc<str>) -> Self {
        let directory = directory.to_owned();
        let stem = to_file_stem(cluster);
        Self { cluster: Arc::clone(cluster), directory, stem, lock: None, is_replaceable: false }
    }

    /// Reads the state, and when it was saved. A file that cannot be used is reported, and set aside if that is possible.
    pub fn load(&mut self) -> Option<(SavedState, WallTime)> {
        // An error of the lock is ignored here. The first save reports it.
        let has_lock = self.lock().is_ok();
        let read = self.read().inspect_err(|error| self.reject(error)).ok()?;
        self.is_replaceable = has_lock;
        read
    }

    /// Reads the state of another process. It takes no lock, and changes no file. `None` if there is no usable state.
    pub(crate) fn peek(&self) -> Option<SavedState> {
        Some(self.read().ok()??.0)
    }

    /// Replaces the file atomically. Returns its size in bytes.
    ///
    /// # Errors
    /// Another exporter has the lock, or the disk refuses. The previous file is then unchanged.
    pub fn save(&mut self, state: &SavedState) -> Result<usize, FileError> {
        self.lock()?;
        // An unusable file is set aside and not overwritten, because a newer version may have written it while it held the lock.
        if !self.is_replaceable
            && let Err(error) = self.read()
        {
            self.set_aside(&error)?;
        }
        self.is_replaceable = true;

        let temporary = self.hidden_path("tmp");
        let path = self.path("json");
        let saved = match write_new(&temporary, state) {
            Ok(size) if size > MAX_SIZE => Err(FileError::TooLarge),
            Ok(size) => fs::rename(&temporary, &path).map(|()| size as usize).map_err(cannot("write", &path)),
            Err(error) => Err(cannot("write", &path)(error)),
        };
        if saved.is_err() {
            // The incomplete file is removed, because other programs need the space if the disk is full.
            drop(fs::remove_file(&temporary));
        }
        saved
    }

    /// Renames the file so that it is not read again. If that fails, only logs that it was not read.
    pub(super) fn reject(&mut self, error: &FileError) {
        if self.lock().and_then(|()| self.set_aside(error)).is_err() {
            let cluster = &*self.cluster;
            let path = self.path("json");
            tracing::warn!(event = log_message::STATE_NOT_READ, cluster, file = %path.display(), %error, "state file not read");
        }
    }

    fn path(&self, ending: &str) -> PathBuf {
        self.directory.join(format!("{}.state.{ending}", self.stem))
    }

    fn hidden_path(&self, ending: &str) -> PathBuf {
        self.directory.join(format!(".{}.state.{ending}", self.stem))
    }

    /// Takes the lock, unless it is held already. A lock whose file was deleted excludes nobody, and is taken again.
    fn lock(&mut self) -> Result<(), FileError> {
        let path = self.hidden_path("lock");
        if self.lock.as_ref().is_some_and(|lock| is_same_file(lock, &path)) {
            return Ok(());
        }

        self.lock = None;
        self.is_replaceable = false;
        let created = DirBuilder::new().recursive(true).mode(0o700).create(&self.directory);
        created.map_err(cannot("create the directory", &self.directory))?;

        // The file is also opened for reading, because opening a named pipe only for writing would block.
        let opened = File::options().read(true).append(true).create(true).mode(0o600).open(&path);
        let lock = opened.map_err(cannot("write", &path))?;
        lock.try_lock().map_err(|error| match error {
            TryLockError::WouldBlock => FileError::Locked,
            TryLockError::Error(error) => cannot("lock", &path)(error),
        })?;
        self.lock = Some(lock);
        Ok(())
    }

    /// Reads the state, and when it was saved; `None` if there is no file.
    fn read(&self) -> Result<Option<(SavedState, WallTime)>, FileError> {
        read_state(&self.path("json"))
    }

    /// Renames a file that cannot be used. The file of a newer version gets the ending `.newer`, so that no damaged file replaces
    /// it.
    fn set_aside(&self, error: &FileError) -> Result<(), FileError> {
        let is_newer = matches!(error, FileError::Content(StateError::Newer(_)));
        let path = self.path("json");
        let aside = self.path(if is_newer { "newer" } else { "damaged" });
        // A file cannot replace a directory, so an empty directory of that name is removed. A directory with content stays, and the error
        // of the rename names it.
        drop(fs::remove_dir(&aside));
        if fs::symlink_metadata(&path).is_ok_and(|found| found.is_dir()) {
            drop(fs::remove_file(&aside));
        }
        fs::rename(&path, &aside).map_err(cannot("set the state file aside as", &aside))?;
        let cluster = &*self.cluster;
        tracing::warn!(event = log_message::STATE_SET_ASIDE, cluster, file = %aside.display(), %error, "state file set aside");
        Ok(())
    }
}

/// Reads the state in a file, and when it was saved; `None` if there is no file.
pub(super) fn read_state(path: &Path) -> Result<Option<(SavedState, WallTime)>, FileError> {
    let Some((bytes, saved_at)) = read_bytes(path)? else { return Ok(None) };
    Ok(Some((SavedState::from_bytes(&bytes, system_clock::wall_clock())?, saved_at)))
}

/// Reads the content of a file, and when it was saved; `None` if there is no file.
pub(super) fn read_bytes(path: &Path) -> Result<Option<(Vec<u8>, WallTime)>, FileError> {
    let metadata = match fs::symlink_metadata(path) {
        Err(error) if matches!(error.kind(), ErrorKind::NotFound | ErrorKind::NotADirectory) => {
            return Ok(None);
        }
        found => found.map_err(cannot("read", path))?,
    };
    if !metadata.is_file() {
        return Err(FileError::NotRegular);
    }
    if metadata.len() > MAX_SIZE {
        return Err(FileError::TooLarge);
    }

    let mut bytes = Vec::with_capacity(metadata.len() as usize);
    let read = File::open(path).and_then(|file| file.take(MAX_SIZE).read_to_end(&mut bytes));
    read.map_err(cannot("read", path))?;

    let saved_at = metadata.modified().ok().and_then(|time| time.duration_since(UNIX_EPOCH).ok());
    let saved_at = WallTime(saved_at.unwrap_or_default().as_micros() as u64);
    Ok(Some((bytes, saved_at)))
}

fn is_same_file(file: &File, path: &Path) -> bool {
    let (Ok(open), Ok(named)) = (file.metadata(), fs::metadata(path)) else { return false };
    (open.dev(), open.ino()) == (named.dev(), named.ino())
}

/// Writes a file that only this user can read, and waits until the disk has it. What a killed process has left is removed first.
/// Returns the size.
fn write_new(path: &Path, state: &SavedState) -> io::Result<u64> {
    drop(fs::remove_file(path));
    let mut file = File::options().write(true).create_new(true).mode(0o600).open(path)?;
    state.write_to(&mut file)?;
    file.sync_all()?;
    Ok(file.metadata()?.len())
}

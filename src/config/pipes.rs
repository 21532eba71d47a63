//! Reads the files with passwords, user names, certificates and keys. Each connection needs them, but a pipe has its content only once, as
//! in `--cluster.password-file <(print-password)`. So the content of a pipe is kept until the process ends, also across reloads.

use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, MutexGuard, PoisonError};

use secrecy::{ExposeSecret, SecretSlice};

use crate::bounded_read::read_file;

/// What each pipe had. An error is kept too, because a second read would take the rest of the content for all of it.
type Contents = BTreeMap<PathBuf, io::Result<SecretSlice<u8>>>;

/// Whether a path is a pipe or a device, whose content is gone after a read.
pub fn is_stream(path: &Path) -> bool {
    path.metadata().is_ok_and(|file| !file.is_file() && !file.is_dir())
}

/// Reads a regular file at each call, and a pipe only at the first call.
pub(super) fn read_file_or_pipe(path: &Path, limit: u64) -> io::Result<Vec<u8>> {
    if path.is_file() {
        return read_file(path, limit);
    }

    let is_read = lock_contents().contains_key(path);
    if !is_read && is_stream(path) {
        // The lock is not held meanwhile, because the read waits for the writer of the pipe.
        let content = read_file(path, limit).map(SecretSlice::from);
        lock_contents().entry(path.to_owned()).or_insert(content);
    }

    let kept = lock_contents().get(path).map(|content| match content {
        Ok(bytes) => Ok(bytes.expose_secret().to_vec()),
        Err(error) => Err(io::Error::new(error.kind(), error.to_string())),
    });
    kept.unwrap_or_else(|| read_file(path, limit))
}

fn lock_contents() -> MutexGuard<'static, Contents> {
    static CONTENTS: Mutex<Contents> = Mutex::new(BTreeMap::new());
    CONTENTS.lock().unwrap_or_else(PoisonError::into_inner)
}

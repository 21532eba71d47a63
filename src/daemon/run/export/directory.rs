//! Writes the files of `export` into a directory that may have the files of an earlier version. A file is renewed only if the user has not
//! edited it. To detect edits, a record in the directory has the hash of each file.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{self, Read, Write};
use std::path::{Path, PathBuf};

use anyhow::{Context, bail, ensure};
use itertools::Itertools;
use ring::digest::{SHA256, digest};
use serde::{Deserialize, Serialize};

use super::options::Options;

const RECORD: &str = ".export.json";

/// The version of the format of the record.
const VERSION: u32 = 1;

/// Largest file that is compared, in bytes. `export` has written no larger file.
const MAX_SIZE: u64 = 16 << 20;

/// What the last `export` into a directory has done.
#[derive(Default, Serialize, Deserialize)]
pub(super) struct ExportRecord {
    version: u32,
    pub(super) options: Options,
    /// The hash of the content that `export` had for each file. It is recorded even if the user's version of the file was kept.
    hashes: BTreeMap<String, String>,
}

pub(super) struct ExportedFile<'a> {
    pub(super) name: &'a str,
    pub(super) text: String,
    /// Whether the file may replace one that an earlier `export` wrote.
    pub(super) may_replace: bool,
}

/// What an export has done with the files that already existed.
#[derive(Default)]
pub(super) struct Changes<'a> {
    pub(super) renewed: Vec<&'a str>,
    /// Files that the user has edited, and whose exported content has not changed since the last export.
    pub(super) kept: Vec<&'a str>,
    /// Edited files whose new version stands next to them, with the ending `.new`.
    pub(super) to_merge: Vec<&'a str>,
}

impl ExportRecord {
    /// Reads the record of a directory; an empty one if there is none.
    pub(super) fn read(directory: &Path) -> anyhow::Result<Self> {
        ensure!(!directory.is_file(), "{} is a file, wanted a directory", directory.display());
        let path = directory.join(RECORD);
        let Some(bytes) = read_file(&path)? else { return Ok(Self::default()) };

        let found = serde_json::from_slice::<serde_json::Value>(&bytes).unwrap_or_default();
        if found["version"].as_u64().is_some_and(|version| version > VERSION.into()) {
            bail!(
                "nothing written: {} is from a newer version; run that, or name another directory",
                path.display()
            );
        }
        serde_json::from_value(found).ok().with_context(|| {
            format!(
                "nothing written: {} is damaged; without it, every file that differs is kept",
                path.display()
            )
        })
    }

    /// Whether the directory had a record.
    pub(super) fn exists(&self) -> bool {
        self.version > 0
    }

    /// Writes the files and a new record. If the disk is full, every file stays as it was.
    pub(super) fn write_files<'a>(
        &self,
        directory: &Path,
        files: &[ExportedFile<'a>],
        options: Options,
    ) -> anyhow::Result<Changes<'a>> {
        let mut record = Self { version: VERSION, options, hashes: self.hashes.clone() };
        let mut changes = Changes::default();
        let mut writes = Vec::new();

        for &ExportedFile { name, ref text, may_replace } in files {
            let path = directory.join(name);
            let hash = hash_content(text.as_bytes());
            match read_file(&path)?.map(|bytes| hash_content(&bytes)) {
                None => writes.push((path, text.as_str())),
                Some(found) if found == hash => {}
                Some(found) if may_replace && self.hashes.get(name) == Some(&found) => {
                    changes.renewed.push(name);
                    writes.push((path, text));
                }
                Some(_) if self.hashes.get(name) == Some(&hash) => changes.kept.push(name),
                Some(_) => {
                    changes.to_merge.push(name);
                    writes.push((directory.join(format!("{name}.new")), text));
                }
            }
            record.hashes.insert(name.to_owned(), hash);
        }

        let text = serde_json::to_string_pretty(&record)? + "\n";
        writes.push((directory.join(RECORD), &text));
        replace_all(&writes)?;
        Ok(changes)
    }
}

fn hash_content(bytes: &[u8]) -> String {
    digest(&SHA256, bytes).as_ref().iter().take(16).map(|byte| format!("{byte:02x}")).join("")
}

/// The first [`MAX_SIZE`] bytes of a file; `None` if it does not exist.
fn read_file(path: &Path) -> anyhow::Result<Option<Vec<u8>>> {
    if !path.exists() {
        return Ok(None);
    }
    ensure!(path.is_file(), "nothing written: {} is not a file", path.display());
    let mut bytes = Vec::new();
    let read = File::open(path).and_then(|file| file.take(MAX_SIZE).read_to_end(&mut bytes));
    read.with_context(|| format!("nothing written: cannot read {}", path.display()))?;
    Ok(Some(bytes))
}

/// Writes all texts into temporary files, and renames them only when all are written, so that a failed write changes no file.
fn replace_all(writes: &[(PathBuf, &str)]) -> anyhow::Result<()> {
    let mut temporary = TemporaryFiles(Vec::new());
    for (path, text) in writes {
        // If the path is a symbolic link, its target is replaced, so that the link stays.
        let target = path.canonicalize().unwrap_or_else(|_| path.clone());
        temporary
            .write(target, text)
            .with_context(|| format!("nothing written: cannot write {}", path.display()))?;
    }
    for (from, to) in &temporary.0 {
        fs::rename(from, to).with_context(|| format!("cannot write {}", to.display()))?;
    }
    Ok(())
}

/// Pairs of a temporary file and its final path. Dropping this removes the temporary files that were not renamed.
struct TemporaryFiles(Vec<(PathBuf, PathBuf)>);

impl TemporaryFiles {
    fn write(&mut self, target: PathBuf, text: &str) -> io::Result<()> {
        let path =
            target.with_file_name(format!(".{}.tmp", target.file_name().unwrap_or_default().display()));
        path.parent().map_or(Ok(()), fs::create_dir_all)?;
        drop(fs::remove_file(&path));
        let mut file = File::create_new(&path)?;
        let old = fs::metadata(&target);
        self.0.push((path, target));
        if let Ok(old) = old {
            file.set_permissions(old.permissions())?;
        }
        file.write_all(text.as_bytes())?;
        file.sync_all()
    }
}

impl Drop for TemporaryFiles {
    fn drop(&mut self) {
        for (path, _) in &self.0 {
            drop(fs::remove_file(path));
        }
    }
}

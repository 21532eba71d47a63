//! The operation `cut-aof`: truncates a copy of an AOF before a `FLUSHALL` or `FLUSHDB`.

use std::fs::{self, File};
use std::io::{self, Read, Seek, SeekFrom};
use std::os::unix::fs::{FileExt, MetadataExt, OpenOptionsExt};
use std::path::{Path, PathBuf};

use super::error::{RepairError, Result};
use super::key_file::resp_reader::{ReadError, RespReader};
use super::terminal::{Progress, Terminal};
use rce_cluster::model::formats::format_bytes;
use rce_cluster::model::plural::format_count;
use rce_operations::arguments::CutAof;
use rce_operations::decision::Announcement;

/// The line that marks where a file was cut, so that a second run cuts nothing more. Servers skip such annotations.
const MARK: &[u8] = b"#cut by redis-cluster-exporter\r\n";

/// What a file of commands contains.
#[derive(Default)]
struct Contents {
    /// The offset of each flush command. For a flush within a transaction, it is the offset of `MULTI`.
    flushes: Vec<u64>,
    has_mark: bool,
    /// The offset of the last command that the reader has begun.
    last_start: u64,
    size: u64,
}

pub(super) async fn run(terminal: Terminal, arguments: &CutAof) -> Result<()> {
    let name = arguments.file.display();
    let paths = list_files(&arguments.file)
        .map_err(|error| RepairError::Invalid(format!("Cannot read {name}: {error}")))?;

    let mut flushes = Vec::new();
    let mut sizes = Vec::new();
    for (index, path) in paths.iter().enumerate() {
        let contents = read_contents(path, index + 1 == paths.len(), terminal).await?;
        if contents.has_mark {
            terminal.print(&format!("{name} was cut already. To cut at another place, make a new copy."));
            return Ok(());
        }

        flushes.extend(contents.flushes.into_iter().map(|offset| (index, offset)));
        sizes.push(contents.size);
    }

    let Some(&(first, offset)) = flushes.iter().rev().nth(arguments.flushes as usize - 1) else {
        return Err(RepairError::refuse(format!(
            "{name} has {}, not {}. If the server has rewritten its AOF since the flush, this file lacks the keys.",
            format_count(flushes.len(), "flush command"),
            arguments.flushes
        )));
    };
    check_is_copy(&paths, &sizes)?;

    let bytes = format_bytes(sizes[first..].iter().sum::<u64>() - offset);
    let announcement = Announcement::new(format!(
        "Cut the last {bytes} off {name}, from byte {offset} of {}.",
        paths[first].display()
    ))
    .note("Do this only to a copy.")
    .caution(format!("The {bytes} also have all writes after the flush."));
    terminal.print(&announcement.to_string());
    terminal.ask("Go on?").await?;

    check_is_copy(&paths, &sizes)?;
    for (index, path) in paths.iter().enumerate().skip(first) {
        let result = cut_file(path, if index == first { offset } else { 0 });
        result.map_err(|error| {
            RepairError::Failed(format!("Cannot cut {}: {error}. Make a new copy.", path.display()))
        })?;
    }

    terminal.print("Cut. The removed part is in a file that ends in .cut-off. Now start a standalone server with the copy and `appendonly yes`.");
    Ok(())
}

/// Lists the command files of an AOF in their order. `path` is one such file, a manifest, the AOF directory or the data directory.
fn list_files(path: &Path) -> io::Result<Vec<PathBuf>> {
    let manifest = if path.is_dir() {
        find_manifest(path)?
    } else if is_manifest(path) {
        path.to_owned()
    } else {
        return Ok(vec![path.to_owned()]);
    };

    let mut files = Vec::new();
    for line in fs::read_to_string(&manifest)?.lines() {
        let Some((name, rest)) = line.strip_prefix("file ").and_then(|rest| rest.rsplit_once(" seq ")) else {
            continue;
        };
        let file = manifest.with_file_name(Path::new(name.trim_matches('"')).file_name().unwrap_or_default());
        if rest.contains("type i") || (rest.contains("type b") && !is_rdb(&file)?) {
            files.push(file);
        }
    }
    Ok(files)
}

/// Finds the only manifest in an AOF directory, or in the `appendonlydir` of a data directory.
fn find_manifest(directory: &Path) -> io::Result<PathBuf> {
    let inner = directory.join("appendonlydir");
    let directory = if inner.is_dir() { inner.as_path() } else { directory };

    let paths = fs::read_dir(directory)?.flatten().map(|entry| entry.path());
    let manifests = Vec::from_iter(paths.filter(|path| is_manifest(path)));
    match &manifests[..] {
        [only] => Ok(only.clone()),
        _ => Err(io::Error::other("wanted a directory with one manifest")),
    }
}

fn is_manifest(path: &Path) -> bool {
    path.extension().is_some_and(|ending| ending == "manifest")
}

fn is_rdb(path: &Path) -> io::Result<bool> {
    let mut start = Vec::new();
    File::open(path)?.take(5).read_to_end(&mut start)?;
    Ok(start == b"REDIS" || start == b"VALKE")
}

/// Reads a file of commands. Only the last file of an AOF may end within a command.
async fn read_contents(path: &Path, is_last: bool, terminal: Terminal) -> Result<Contents> {
    let name = path.display();
    let reject = |error: io::Error| RepairError::Invalid(format!("{name} cannot be read: {error}."));
    if is_rdb(path).map_err(reject)? {
        return Err(reject(io::Error::other(
            "it is in the RDB format. Give the directory of the AOF, or its last .incr.aof file",
        )));
    }

    let mut input = File::open(path).and_then(RespReader::new).map_err(reject)?;
    let mut contents = Contents { size: input.size().unwrap_or(0), ..Contents::default() };
    let Err(error) = read_commands(&mut input, &mut contents, path, terminal).await else {
        return Ok(contents);
    };

    let problem = format!("{name} {error}, after {} bytes.", input.offset);
    if !is_last || !matches!(error, ReadError::CutOff | ReadError::BeyondEnd(_)) {
        return Err(RepairError::Invalid(problem));
    }

    // The copy of a file that a server writes can end within a command. A damaged length looks the same, but hides the later commands.
    if has_flush_after(path, contents.last_start).await.map_err(reject)? {
        return Err(RepairError::Invalid(format!(
            "{problem} A flush follows, so the flushes cannot be counted. Make a new copy."
        )));
    }
    terminal.print(&format!("{problem} No flush follows."));
    Ok(contents)
}

/// Adds the commands of the file at `path` to `contents`, up to the first one that cannot be read.
async fn read_commands(
    input: &mut RespReader,
    contents: &mut Contents,
    path: &Path,
    terminal: Terminal,
) -> std::result::Result<(), ReadError> {
    let mut progress = Progress::new(terminal);
    let mut transaction = None;
    loop {
        while let Some(line) = input.read_annotation().await? {
            contents.has_mark |= line == MARK;
        }

        let start = input.offset;
        contents.last_start = start;
        let Some(name) = input.read_command_name().await? else { return Ok(()) };
        if name.eq_ignore_ascii_case(b"MULTI") {
            transaction = Some(start);
        } else if name.eq_ignore_ascii_case(b"EXEC") {
            transaction = None;
        } else if is_flush(&name) {
            contents.flushes.push(transaction.unwrap_or(start));
        }
        progress.advance(start, contents.size, || format!("Reading {}", path.display()));
    }
}

fn is_flush(name: &[u8]) -> bool {
    name.eq_ignore_ascii_case(b"FLUSHALL") || name.eq_ignore_ascii_case(b"FLUSHDB")
}

/// Whether a line after `offset` is the name of a flush command. The search relies on no count and no length.
async fn has_flush_after(path: &Path, offset: u64) -> io::Result<bool> {
    let mut file = File::open(path)?;
    file.seek(SeekFrom::Start(offset))?;
    let mut input = RespReader::new(file)?;
    loop {
        let line = input.read_line().await?;
        if line.is_empty() {
            return Ok(false);
        }
        if is_flush(line.trim_ascii_end()) {
            return Ok(true);
        }
    }
}

/// Refuses files that have grown since they were read, or that a visible process has open for writing, as a server has its AOF.
fn check_is_copy(paths: &[PathBuf], sizes: &[u64]) -> Result<()> {
    for (path, size) in paths.iter().zip(sizes) {
        let metadata = path
            .metadata()
            .map_err(|error| RepairError::Invalid(format!("Cannot read {}: {error}", path.display())))?;

        let is_same = |link: &Path| {
            link.metadata().is_ok_and(|other| (other.dev(), other.ino()) == (metadata.dev(), metadata.ino()))
        };
        // A link in `/proc/PID/fd` has the owner's write permission if the file is open for writing.
        let is_written = |link: &Path| link.symlink_metadata().is_ok_and(|link| link.mode() & 0o200 != 0);
        let processes = fs::read_dir("/proc").into_iter().flatten().flatten();
        let mut links = processes
            .flat_map(|process| fs::read_dir(process.path().join("fd")).into_iter().flatten().flatten());
        if metadata.len() != *size || links.any(|link| is_written(&link.path()) && is_same(&link.path())) {
            return Err(RepairError::refuse(format!(
                "A running server writes {}. Copy its directory, and cut the copy.",
                path.display()
            )));
        }
    }
    Ok(())
}

/// Moves the end of a file into a new file next to it, and leaves the mark in its place.
fn cut_file(path: &Path, offset: u64) -> io::Result<()> {
    let mut file = File::options().read(true).write(true).open(path)?;
    let mut name = path.as_os_str().to_owned();
    name.push(".cut-off");
    let mut rest = File::options().write(true).create(true).truncate(true).mode(0o600).open(name)?;

    file.seek(SeekFrom::Start(offset))?;
    io::copy(&mut file, &mut rest)?;
    rest.sync_all()?;

    file.write_all_at(MARK, offset)?;
    file.set_len(offset + MARK.len() as u64)?;
    file.sync_all()
}

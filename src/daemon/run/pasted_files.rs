//! Reads the input of `check --from` that is not a capture: files with pasted text, folders of them, and standard input.

use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};

use anyhow::{Context, ensure};

use rce_analysis::paste::{
    MAX_BYTES, MAX_NODES, PasteError, PasteResult, PastedText, is_named_nodes_conf, judge_texts,
};
use rce_analysis::poll_result::AnalysisSettings;
use rce_cluster::model::control_characters::replace_control_characters;
use rce_cluster::model::sorting::Order;
use rce_cluster::model::text_encoding::convert_to_utf8;
use rce_config::bounded_read::{read_file, read_stream};

/// How many levels of folders are searched: enough for `node-1/var/lib/redis/6379/nodes.conf`.
const MAX_DEPTH: usize = 6;

/// Endings of the files in a data directory that contain no replies.
const OTHER_FILES: [&str; 6] = ["rdb", "aof", "manifest", "log", "acl", "pid"];

/// Whether these paths are captures. A folder is one if it has the files that only a capture has, or no file at all.
///
/// # Errors
/// Some are captures, and others are not.
pub fn are_captures(paths: &[PathBuf]) -> anyhow::Result<bool> {
    let mut captures = 0;
    for path in paths.iter().filter(|path| !is_standard_input(path) && path.is_dir()) {
        let files = list_files(path, MAX_DEPTH, &is_file_of_capture).unwrap_or_default();
        let is_empty = list_files(path, MAX_DEPTH, &|_| true).is_ok_and(|all| all.is_empty());
        if is_empty || !files.is_empty() {
            captures += 1;
        }
    }

    if let Some(absent) = paths.iter().find(|path| !is_standard_input(path) && !path.exists()) {
        absent.metadata().with_context(|| absent.display().to_string())?;
    }
    ensure!(
        captures == 0 || captures == paths.len(),
        "found captures and pasted text, wanted one kind: check them one after the other"
    );
    Ok(captures > 0)
}

/// Runs the checks on the texts at these paths. `-` is standard input.
///
/// # Errors
/// A file cannot be read, the texts contain no reply, or they exceed a limit.
pub fn check_pastes(settings: &AnalysisSettings, paths: &[PathBuf]) -> anyhow::Result<PasteResult> {
    let mut files = Files::default();
    for path in paths {
        if is_standard_input(path) {
            files.add(path, read_stream(io::stdin().lock(), MAX_BYTES))?;
        } else if path.is_dir() {
            files.add_folder(path)?;
        } else {
            files.add(path, read_file(path, MAX_BYTES))?;
        }
    }

    let names = paths.iter().map(|path| describe(path)).collect::<Vec<_>>().join(", ");
    let mut paste = judge_texts(settings, files.texts).context(names)?;
    paste.limits.extend(files.remarks.iter().map(|remark| replace_control_characters(remark).into_owned()));
    paste.is_inconclusive |= files.has_empty_table;
    Ok(paste)
}

#[derive(Default)]
struct Files {
    texts: Vec<PastedText>,
    /// Sentences for the report about the files that were skipped or empty.
    remarks: Vec<String>,
    /// Whether a `nodes.conf` is empty. A server accepts such a file, and starts as a new node.
    has_empty_table: bool,
}

impl Files {
    fn add(&mut self, path: &Path, read: io::Result<Vec<u8>>) -> anyhow::Result<()> {
        let bytes = read.with_context(|| describe(path))?;
        if bytes.is_empty() && is_named_nodes_conf(path) {
            self.has_empty_table = true;
            self.remarks
                .push(format!("{} is empty. Its node has lost its id and its slots.", describe(path)));
        }

        self.texts.push(PastedText { bytes, name: describe(path) });
        let size: u64 = self.texts.iter().map(|text| text.bytes.len() as u64).sum();
        ensure!(size <= MAX_BYTES, "{}: {}", describe(path), PasteError::TooLarge);
        Ok(())
    }

    fn add_folder(&mut self, folder: &Path) -> anyhow::Result<()> {
        let files = list_files(folder, MAX_DEPTH, &may_have_replies).with_context(|| describe(folder))?;
        ensure!(files.len() <= MAX_NODES, "{}: more than {MAX_NODES} files", describe(folder));

        for file in files {
            let why = match read_file(&file, MAX_BYTES) {
                _ if is_copy(&file) => "it is a copy of the file next to it",
                Err(error) if error.kind() == ErrorKind::FileTooLarge => "it is too large",
                // Zero bytes mark a file as binary, except in a `.conf` file, because a crash can leave them in a `nodes.conf`.
                Ok(bytes) if !has_ending(&file, "conf") && convert_to_utf8(bytes.clone()).contains(&0) => {
                    "it is no text"
                }
                read => {
                    self.add(&file, read)?;
                    continue;
                }
            };
            self.remarks.push(format!("{} was not judged: {why}.", describe(&file)));
        }
        Ok(())
    }
}

/// Whether a file is named like `nodes.conf.bak`, next to the original.
fn is_copy(file: &Path) -> bool {
    let name = file.file_name().unwrap_or_default().to_string_lossy();
    let original = name.split_once(".conf").filter(|(_, rest)| !rest.is_empty());
    original.is_some_and(|(stem, _)| file.with_file_name(format!("{stem}.conf")).is_file())
}

fn is_standard_input(path: &Path) -> bool {
    path.as_os_str() == "-"
}

fn describe(path: &Path) -> String {
    if is_standard_input(path) { "standard input".to_owned() } else { path.display().to_string() }
}

fn is_file_of_capture(file: &Path) -> bool {
    file.file_name().is_some_and(|name| name.eq_ignore_ascii_case("_meta.json")) || has_ending(file, "resp")
}

fn may_have_replies(file: &Path) -> bool {
    !OTHER_FILES.iter().any(|ending| has_ending(file, ending))
}

fn has_ending(file: &Path, ending: &str) -> bool {
    file.extension().is_some_and(|own| own.eq_ignore_ascii_case(ending))
}

/// Lists the wanted regular files below a folder, sorted by name and without hidden ones. It stops once it has more than [`MAX_NODES`].
fn list_files(folder: &Path, depth: usize, is_wanted: &dyn Fn(&Path) -> bool) -> io::Result<Vec<PathBuf>> {
    let mut paths = Vec::new();
    for entry in std::fs::read_dir(folder)? {
        paths.push(entry?.path());
    }
    paths.retain(|path| !path.file_name().is_some_and(|name| name.as_encoded_bytes().starts_with(b".")));
    paths.order();

    let mut files = Vec::new();
    for path in paths {
        if path.is_file() && is_wanted(&path) {
            files.push(path);
        } else if path.is_dir() && depth > 1 {
            match list_files(&path, depth - 1, is_wanted) {
                // Every volume has a folder `lost+found` that only root may read.
                Err(error) if error.kind() == ErrorKind::PermissionDenied && path.ends_with("lost+found") => {
                }
                found => files.extend(found?),
            }
        }
        if files.len() > MAX_NODES {
            break;
        }
    }
    Ok(files)
}

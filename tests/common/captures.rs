//! Reads the archives in `tests/data/captures/`: replies that were recorded from real servers, and from simulated ones.

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::LazyLock;

use rce_cluster::commands::Replies;
use rce_polling::capture;

use super::archives::unpack;

static RECORDED: LazyLock<PathBuf> = LazyLock::new(|| unpack("tests/data/captures/recorded.tar.xz"));

/// One recorded state of a cluster.
pub struct State {
    /// `redis-7.0.15`, `valkey-9.1.2`, …
    pub server: String,
    /// `healthy`, `split_brain_active`, …
    pub name: String,
    /// Facts about the state, from `_truth.json`: what a correct result has to contain.
    pub truth: serde_json::Value,
    /// The directory of the capture.
    pub dir: PathBuf,
}

impl State {
    /// Replies of every node, by its name: m1 m2 m3, r1 r2 r3, x1.
    pub fn nodes(&self) -> Vec<(String, Replies)> {
        capture::read(&self.dir).unwrap_or_else(|error| panic!("{self}: {error}"))
    }
}

impl std::fmt::Display for State {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{}/{}", self.server, self.name)
    }
}

/// All recorded states, by server and name.
pub fn states() -> Vec<State> {
    let mut states = Vec::new();
    for server in folders(&RECORDED) {
        for dir in folders(&server).into_iter().filter(|dir| name(dir) != "errors") {
            let truth = fs::read(dir.join("_truth.json")).unwrap();
            let truth = serde_json::from_slice(&truth).unwrap();
            states.push(State { server: name(&server), name: name(&dir), truth, dir });
        }
    }
    states
}

/// One recorded state.
pub fn state(server: &str, name: &str) -> State {
    let found = states().into_iter().find(|state| state.server == server && state.name == name);
    found.unwrap_or_else(|| panic!("no recorded state {server}/{name}"))
}

/// The directory of each simulated state, by its name, with the captures of its polls in order.
pub fn simulated_states() -> Vec<(String, PathBuf, Vec<PathBuf>)> {
    let states = folders(&unpack("tests/data/captures/simulated.tar.xz"));
    states.iter().map(|dir| (name(dir), dir.clone(), folders(dir))).collect()
}

/// Recorded error replies: server, situation, bytes.
pub fn errors() -> Vec<(String, String, Vec<u8>)> {
    let mut errors = Vec::new();
    for server in folders(&RECORDED) {
        let Ok(files) = fs::read_dir(server.join("errors")) else { continue };
        for path in files.map(|entry| entry.unwrap().path()) {
            if path.extension().is_some_and(|ending| ending == "resp") {
                let situation = path.file_stem().unwrap().to_string_lossy().into_owned();
                errors.push((name(&server), situation, fs::read(&path).unwrap()));
            }
        }
    }

    errors.sort();
    errors
}

fn folders(dir: &Path) -> Vec<PathBuf> {
    let entries = fs::read_dir(dir).unwrap().map(|entry| entry.unwrap().path());
    let mut folders: Vec<_> = entries.filter(|path| path.is_dir()).collect();
    folders.sort();
    folders
}

fn name(path: &Path) -> String {
    path.file_name().unwrap().to_string_lossy().into_owned()
}

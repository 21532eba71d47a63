//! The thread that reads and writes the state files of one directory, one job after the other.

use std::collections::BTreeMap;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::PathBuf;
use std::sync::{Arc, mpsc};
use std::thread;

use tokio::sync::oneshot;

use super::file::{FileError, StateFile, read_state};
use super::other_names::{KnownFiles, has_same_nodes};
use super::status::SaveStatus;
use rce_analysis::history::{History, SavedState};
use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::log_message;
use rce_cluster::model::time::WallTime;
use rce_config::Cluster;
use rce_polling::system_clock::now;

/// What the thread is to do. The queue stays short, because a poll loop hands over no state while its last one waits.
pub(super) enum StorageJob {
    /// Reads which cluster each file is about, for the loads that follow. The list has all configured clusters.
    ListFiles(Vec<Arc<Cluster>>),
    /// Reads the state of a cluster, and replies with it if there is one.
    Load(Arc<Cluster>, oneshot::Sender<Box<LoadedState>>),
    Save(Arc<SaveStatus>, Box<SavedState>),
    /// Sets aside the file of a cluster whose state makes polls panic.
    Reject(Arc<str>),
    /// Releases the lock of a cluster.
    Close(Arc<str>),
    /// Closes the channel when all earlier jobs are done.
    Flush(oneshot::Sender<()>),
}

/// The history that a state file has.
pub(super) struct LoadedState {
    pub(super) history: History,
    pub(super) saved_at: WallTime,
    /// The path of the file, if it was saved under an earlier name of the cluster.
    pub(super) former_file: Option<PathBuf>,
    node_ids: Vec<NodeId>,
}

impl LoadedState {
    fn new(
        cluster: &Cluster,
        (state, saved_at): (SavedState, WallTime),
        former_file: Option<PathBuf>,
    ) -> Self {
        let node_ids = state.list_node_ids();
        let restore =
            if former_file.is_some() { History::from_state_of_other_name } else { History::from_state };
        Self { history: restore(state, &cluster.seeds, now()), saved_at, former_file, node_ids }
    }
}

struct StorageWorker {
    directory: PathBuf,
    files: BTreeMap<Arc<str>, StateFile>,
    known_files: KnownFiles,
    /// The node ids in the loaded state of each cluster; empty if it had no state. The entry is removed once the cluster saves other nodes.
    loaded_ids: BTreeMap<Arc<str>, Vec<NodeId>>,
}

/// Starts the storage thread, and returns the sender for its jobs. If the thread cannot be started, every send fails.
pub(super) fn start(directory: PathBuf) -> mpsc::Sender<StorageJob> {
    let (sender, jobs) = mpsc::channel();
    let mut worker = StorageWorker {
        directory,
        files: BTreeMap::new(),
        known_files: KnownFiles::default(),
        loaded_ids: BTreeMap::new(),
    };

    let run = move || {
        for job in jobs {
            worker.run(job);
        }
    };
    if let Err(error) = thread::Builder::new().name("storage".to_owned()).spawn(run) {
        tracing::warn!(event = log_message::STATE_NOT_READ, %error, "cannot start the thread for state files");
    }
    sender
}

impl StorageWorker {
    fn run(&mut self, job: StorageJob) {
        match job {
            StorageJob::ListFiles(configured) => {
                self.known_files =
                    catch_panic(|| KnownFiles::read(&self.directory, &configured)).unwrap_or_default();
            }
            StorageJob::Load(cluster, reply) => {
                let own = self.load(&cluster);
                let loaded = self.load_from_former_name(&cluster).or(own);
                let ids = loaded.as_ref().map(|loaded| loaded.node_ids.clone()).unwrap_or_default();
                self.loaded_ids.insert(Arc::clone(&cluster.name), ids);
                if let Some(loaded) = loaded {
                    // The receiver may be gone, because the start does not wait for the disk beyond its timeout.
                    drop(reply.send(Box::new(loaded)));
                }
            }
            StorageJob::Save(status, state) => {
                self.report_unused_file(&status.cluster, &state);
                let file = self.file(&status.cluster);
                match catch_panic(|| file.save(&state)).flatten() {
                    Ok(_) => status.succeed(),
                    Err(error) => status.fail(error),
                }
            }
            StorageJob::Reject(cluster) => self.file(&cluster).reject(&FileError::Panicked),
            StorageJob::Close(cluster) => drop(self.files.remove(&cluster)),
            StorageJob::Flush(reply) => drop(reply),
        }
    }

    fn load(&mut self, cluster: &Cluster) -> Option<LoadedState> {
        let file = self.file(&cluster.name);
        let loaded = catch_panic(|| Some(LoadedState::new(cluster, file.load()?, None)));
        loaded.inspect_err(|error| file.reject(error)).ok()?
    }

    fn load_from_former_name(&self, cluster: &Cluster) -> Option<LoadedState> {
        let path = self.known_files.find_by_seeds(&cluster.name)?;
        catch_panic(|| Some(LoadedState::new(cluster, read_state(path).ok()??, Some(path.to_owned()))))
            .ok()?
    }

    /// Warns once if the state of these nodes was not loaded, although a file of another cluster name has it.
    fn report_unused_file(&mut self, cluster: &str, state: &SavedState) {
        let Some(loaded) = self.loaded_ids.get(cluster) else { return };
        let ids = state.list_node_ids();
        if ids.is_empty() || has_same_nodes(loaded, &ids) {
            return;
        }
        self.loaded_ids.remove(cluster);
        if let Some(file) = self.known_files.find_by_nodes(cluster, &ids) {
            let error = "it has the node ids of this cluster, and was saved under another name";
            tracing::warn!(event = log_message::STATE_NOT_READ, cluster, file = %file.display(), error, "state file not read");
        }
    }

    fn file(&mut self, cluster: &Arc<str>) -> &mut StateFile {
        self.files.entry(Arc::clone(cluster)).or_insert_with(|| StateFile::new(&self.directory, cluster))
    }
}

/// Turns a panic in `work` into an error. The state of one cluster must not end the thread that saves all others.
fn catch_panic<T>(work: impl FnOnce() -> T) -> Result<T, FileError> {
    catch_unwind(AssertUnwindSafe(work)).map_err(|_| FileError::Panicked)
}

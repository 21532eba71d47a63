//! The thread that reads and writes the state files of one directory, one job after the other.

use std::collections::BTreeMap;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::PathBuf;
use std::sync::{Arc, mpsc};
use std::thread;

use tokio::sync::oneshot;

use super::file::{FileError, StateFile};
use super::status::SaveStatus;
use crate::config::Cluster;
use crate::history::{History, SavedState};
use crate::model::log_message;
use crate::model::time::WallTime;
use crate::system_clock::now;

/// What the thread is to do. The queue stays short, because a poll loop hands over no state while its last one waits.
pub(super) enum Job {
    /// Reads a file. Replies with the history and the time of its save, if there is one.
    Load(Arc<Cluster>, oneshot::Sender<Box<(History, WallTime)>>),
    Save(Arc<SaveStatus>, Box<SavedState>),
    /// Sets aside the file of a cluster whose state makes polls panic.
    Reject(Arc<str>),
    /// Releases the lock of a cluster.
    Close(Arc<str>),
    /// Closes the channel when all earlier jobs are done.
    Flush(oneshot::Sender<()>),
}

struct Worker {
    directory: PathBuf,
    files: BTreeMap<Arc<str>, StateFile>,
}

/// Starts the thread. If the system refuses, no job can be sent.
pub(super) fn start(directory: PathBuf) -> mpsc::Sender<Job> {
    let (sender, jobs) = mpsc::channel();
    let mut worker = Worker { directory, files: BTreeMap::new() };
    let run = move || jobs.into_iter().for_each(|job| worker.run(job));
    if let Err(error) = thread::Builder::new().name("storage".to_owned()).spawn(run) {
        tracing::warn!(event = log_message::STATE_NOT_READ, %error, "cannot start the thread for state files");
    }
    sender
}

impl Worker {
    fn run(&mut self, job: Job) {
        match job {
            Job::Load(cluster, reply) => {
                if let Some(loaded) = self.load(&cluster) {
                    // The start may have gone on without it.
                    drop(reply.send(Box::new(loaded)));
                }
            }
            Job::Save(status, state) => {
                let file = self.file(&status.cluster);
                match catch_panic(|| file.save(&state)).flatten() {
                    Ok(_) => status.succeed(),
                    Err(error) => status.fail(error),
                }
            }
            Job::Reject(cluster) => self.file(&cluster).reject(&FileError::Panicked),
            Job::Close(cluster) => drop(self.files.remove(&cluster)),
            Job::Flush(reply) => drop(reply),
        }
    }

    fn load(&mut self, cluster: &Cluster) -> Option<(History, WallTime)> {
        let file = self.file(&cluster.name);
        let loaded = catch_panic(|| {
            let (state, saved_at) = file.load()?;
            Some((History::from_state(state, &cluster.seeds, now()), saved_at))
        });
        loaded.inspect_err(|error| file.reject(error)).ok()?
    }

    fn file(&mut self, cluster: &Arc<str>) -> &mut StateFile {
        self.files.entry(Arc::clone(cluster)).or_insert_with(|| StateFile::new(&self.directory, cluster))
    }
}

/// The state of one cluster must not end the thread that saves all others.
fn catch_panic<T>(work: impl FnOnce() -> T) -> Result<T, FileError> {
    catch_unwind(AssertUnwindSafe(work)).map_err(|_| FileError::Panicked)
}

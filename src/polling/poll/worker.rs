//! The thread on which a large cluster is parsed, joined and checked, so that scrapes are not delayed.
//!
//! A cluster always uses the same thread. The allocator keeps free memory for each thread, so with changing threads each of them would keep
//! the memory of a whole poll.

use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::sync::OnceLock;
use std::sync::atomic::AtomicUsize;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::mpsc::{SendError, Sender, channel};
use std::thread::Builder;

use tokio::sync::oneshot;

/// Up to this number of nodes, work runs in the caller and not on the worker thread, because it takes only a millisecond or two.
pub(super) const MAX_NODES_INLINE: usize = 50;

type Job = Box<dyn FnOnce() + Send>;

/// The threads that all large clusters share. Each is started with its first work.
static THREADS: [OnceLock<Sender<Job>>; 4] = [const { OnceLock::new() }; 4];

/// The thread of one cluster, chosen with its first large work.
#[derive(Default)]
pub struct Worker(OnceLock<&'static Sender<Job>>);

impl Worker {
    /// The one thread for all pages and JSON replies, so that readers delay no poll and no scrape.
    pub fn for_pages() -> Self {
        static THREAD: OnceLock<Sender<Job>> = OnceLock::new();
        Self(THREAD.get_or_init(start_thread).into())
    }

    /// Runs `work`, on the thread if the number of `nodes` is large. A panic in `work` continues in the caller.
    pub async fn run<T: Send + 'static>(&self, nodes: usize, work: impl FnOnce() -> T + Send + 'static) -> T {
        if nodes <= MAX_NODES_INLINE {
            return work();
        }
        let (sender, result) = oneshot::channel();
        let job: Job = Box::new(move || drop(sender.send(catch_unwind(AssertUnwindSafe(work)))));
        // Sending fails if the thread could not be started. The job then runs here.
        if let Err(SendError(job)) = self.0.get_or_init(choose_thread).send(job) {
            job();
        }
        result.await.unwrap_or_else(|error| Err(Box::new(error))).unwrap_or_else(|panic| resume_unwind(panic))
    }
}

fn choose_thread() -> &'static Sender<Job> {
    static CHOSEN: AtomicUsize = AtomicUsize::new(0);
    THREADS[CHOSEN.fetch_add(1, Relaxed) % THREADS.len()].get_or_init(start_thread)
}

fn start_thread() -> Sender<Job> {
    let (sender, jobs) = channel::<Job>();
    let run = move || {
        for job in jobs {
            job();
        }
    };
    drop(Builder::new().name("analysis".into()).spawn(run));
    sender
}

#[cfg(test)]
mod tests {
    use std::thread::current;

    use futures_util::FutureExt;

    use super::*;

    #[tokio::test]
    async fn large_work_stays_on_one_other_thread_also_after_a_panic() {
        let worker = Worker::default();
        assert_eq!(worker.run(MAX_NODES_INLINE, || current().id()).await, current().id());

        let thread = worker.run(MAX_NODES_INLINE + 1, || current().id()).await;
        assert_ne!(thread, current().id());

        let panicked = AssertUnwindSafe(worker.run(1000, || panic!("on purpose"))).catch_unwind().await;
        assert!(panicked.is_err());
        assert_eq!(worker.run(1000, || current().id()).await, thread);
    }
}

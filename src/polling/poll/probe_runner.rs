//! Runs the probes of one cluster on a single task.
//!
//! Probes that run together wait for each other. So in a large cluster, the time of a probe includes some milliseconds of the exporter's
//! own work.

use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel};
use tokio::sync::oneshot;
use tokio::task::JoinSet;

use super::concurrency_limit::ConcurrencyLimit;
use crate::query::{Probe, ProbeResult};

struct ProbeJob {
    probe: Probe,
    result: oneshot::Sender<ProbeResult>,
}

/// Runs probes on one task. The task starts with the first probe, and is aborted when the runner is dropped.
pub(super) struct ProbeRunner {
    limit: ConcurrencyLimit,
    jobs: Option<UnboundedSender<ProbeJob>>,
    task: JoinSet<()>,
}

impl ProbeRunner {
    pub(super) fn new(limit: ConcurrencyLimit) -> Self {
        Self { limit, jobs: None, task: JoinSet::new() }
    }

    /// Runs a probe as soon as the limit allows. It is cancelled when the returned receiver is dropped.
    pub(super) fn start(&mut self, probe: Probe) -> oneshot::Receiver<ProbeResult> {
        // The task has ended only if it panicked.
        let jobs = self.jobs.take().filter(|jobs| !jobs.is_closed()).unwrap_or_else(|| {
            let (sender, receiver) = unbounded_channel();
            self.task = JoinSet::new();
            self.task.spawn(run_jobs(receiver, self.limit.clone()));
            sender
        });
        let (result, receiver) = oneshot::channel();
        drop(self.jobs.insert(jobs).send(ProbeJob { probe, result }));
        receiver
    }
}

async fn run_jobs(mut jobs: UnboundedReceiver<ProbeJob>, limit: ConcurrencyLimit) {
    let mut running = FuturesUnordered::new();
    loop {
        tokio::select! {
            Some(job) = jobs.recv() => running.push(run_job(job, limit.clone())),
            Some(()) = running.next() => {}
            else => return,
        }
    }
}

async fn run_job(ProbeJob { probe, mut result }: ProbeJob, limit: ConcurrencyLimit) {
    tokio::select! {
        outcome = limit.run(Box::pin(probe.run())) => drop(result.send(outcome)),
        () = result.closed() => {}
    }
}

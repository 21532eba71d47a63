//! Runs the poll loop of one cluster and restarts it after a panic. If the replies of one cluster make the exporter panic,
//! all other clusters are still polled.

use std::panic::AssertUnwindSafe;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use futures_util::FutureExt;
use tokio::sync::watch;
use tokio::time::sleep;

use super::wait_until_set;
use crate::http::ServedCluster;
use crate::storage::Saver;
use rce_analysis::history::History;
use rce_analysis::poll_result::PollResult;
use rce_analysis::unreachable_together::UnreachableClusters;
use rce_cluster::model::log_message;
use rce_config::{Cluster, Poll};
use rce_polling::panics::{choose_restart_pause, panic_message};
use rce_polling::poll::{Poller, PollerContext};

/// For this long after a poll loop starts, its restored state file counts as a possible cause of panics.
const STATE_SUSPECTED_FOR: Duration = Duration::from_secs(600);

/// The number of panics within `STATE_SUSPECTED_FOR` at which the restored history is dropped.
const MAX_PANICS_WITH_STATE: u32 = 3;

/// Runs the poll loop of one cluster, and holds what is needed to start it again after a panic.
#[derive(Clone)]
pub(super) struct Supervisor {
    pub(super) cluster: Arc<Cluster>,
    pub(super) poll: Poll,
    pub(super) context: PollerContext,
    pub(super) publisher: Arc<watch::Sender<Option<Arc<PollResult>>>>,
    pub(super) published: ServedCluster,
    pub(super) unreachable: Arc<Mutex<UnreachableClusters>>,
}

/// What a poll loop begins with.
#[derive(Default)]
pub(super) struct LoopStart {
    pub(super) history: History,
    /// Whether the history comes from a state file.
    pub(super) is_restored: bool,
}

impl Supervisor {
    /// Polls until `stop` is set, and returns the history. The history is kept after one panic. It is dropped after a second panic without
    /// a result in between, because it may be the cause.
    ///
    /// A restored history is also dropped if the polls panic often with results in between. Its file is then set aside: otherwise every
    /// restart of the exporter would bring the cause back.
    pub(super) async fn run(
        self,
        LoopStart { mut history, mut is_restored }: LoopStart,
        mut saver: Option<Saver>,
        stop: watch::Receiver<bool>,
    ) -> History {
        let started = Instant::now();
        let mut panics_in_a_row = 0;
        let mut all_panics = 0;

        loop {
            let mut poller = Poller::new(&self.cluster, self.poll, history, self.context.clone());
            let results = self.publisher.subscribe();
            let publish = |result, history: &History| {
                self.publish(result, history, &mut saver);
                #[cfg(debug_assertions)]
                if is_restored {
                    rce_polling::fault_injection::panic_if_listed(&self.cluster.name, " with state");
                }
            };
            let polls = AssertUnwindSafe(poller.run(publish, wait_until_set(stop.clone())));
            let ended = polls.catch_unwind().await;

            let has_result = results.has_changed().unwrap_or(false);
            history = poller.into_history();
            let Err(panic) = ended else {
                // The history is saved only if a poll has completed. Otherwise it equals the file, or a panic has left it half updated.
                if has_result && let Some(saver) = saver {
                    saver.save(&history);
                }
                return history;
            };

            panics_in_a_row = if has_result { 1 } else { panics_in_a_row + 1 };
            all_panics += 1;
            if started.elapsed() >= STATE_SUSPECTED_FOR {
                is_restored = false;
            }
            let is_history_suspected =
                panics_in_a_row > 1 || (is_restored && all_panics >= MAX_PANICS_WITH_STATE);
            if is_history_suspected {
                history = History::default();
                if is_restored && let Some(saver) = &mut saver {
                    saver.reject_file();
                }
                is_restored = false;
            }

            let pause = choose_restart_pause(panics_in_a_row, self.poll.interval);
            self.report_panic(panic_message(&*panic), pause);

            tokio::select! {
                () = wait_until_set(stop.clone()) => return history,
                () = sleep(pause) => {}
            }
        }
    }

    /// Counts and logs a panic, and lets the health check expect no poll during the `pause`.
    fn report_panic(&self, panic: &str, pause: Duration) {
        self.context.counters.panics.inc();
        self.published.poll_ended(Instant::now() + pause);
        let cluster = &*self.cluster.name;
        tracing::error!(event = log_message::POLL_LOOP_PANICKED, cluster, panic, again_in = ?pause, "the poll loop panicked");
    }

    fn publish(&self, mut result: PollResult, history: &History, saver: &mut Option<Saver>) {
        result.is_unreachable_together =
            self.unreachable.lock().unwrap_or_else(PoisonError::into_inner).update(&result);
        let result = Arc::new(result);
        self.publisher.send_replace(Some(Arc::clone(&result)));
        self.published.poll_ended(Instant::now());
        if let Some(saver) = saver {
            saver.save_if_due(&result, history);
        }
    }
}

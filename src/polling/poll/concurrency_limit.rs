//! Limits how many nodes are queried at the same time, without waiting for nodes that hang.

use std::sync::Arc;
use std::time::Duration;

use futures_util::Stream;
use futures_util::future::join_all;
use futures_util::stream::FuturesUnordered;
use tokio::sync::Semaphore;
use tokio::time::timeout;

/// A query stops counting towards the limit after its timeout divided by this: after 100 ms with a timeout of 2 s.
pub(crate) const PERMIT_TIMEOUT_DIVISOR: u32 = 20;

/// How many clusters start a poll at the same time. Without this limit, the replies of hundreds of clusters would be in memory at once,
/// and the allocator would not return that memory.
const CLUSTERS_AT_ONCE: usize = 16;

/// Limits how many futures run at the same time. Clones share the limit.
#[derive(Clone, Debug)]
pub struct ConcurrencyLimit {
    permits: Arc<Semaphore>,
    permit_timeout: Duration,
}

impl ConcurrencyLimit {
    /// Creates a limit of `permits` futures at the same time. A future that takes more than 1/20 of `timeout` keeps running, but frees its
    /// permit: a query that hangs uses no CPU, and the others must not wait for its timeout.
    pub(super) fn new(permits: usize, timeout: Duration) -> Self {
        Self { permits: Arc::new(Semaphore::new(permits)), permit_timeout: timeout / PERMIT_TIMEOUT_DIVISOR }
    }

    /// Creates the limit for the polls of all configured clusters. `timeout` is that of a query.
    pub fn for_clusters(timeout: Duration) -> Self {
        Self::new(CLUSTERS_AT_ONCE, timeout)
    }

    /// Runs all futures in `work` within the limit, and returns their results in the same order.
    pub async fn join_all<F: Future>(&self, work: impl IntoIterator<Item = F>) -> Vec<F::Output> {
        join_all(work.into_iter().map(|work| self.clone().run(Box::pin(work)))).await
    }

    /// Runs `work` as soon as the limit allows.
    pub(super) async fn run<F: Future + Unpin>(self, mut work: F) -> F::Output {
        // The semaphore is never closed, so the permit always comes.
        let permit = self.permits.acquire().await;
        match timeout(self.permit_timeout, &mut work).await {
            Ok(done) => done,
            Err(_) => {
                drop(permit);
                work.await
            }
        }
    }

    /// Runs all futures in `work` within the limit, and yields each result as soon as it is ready.
    pub(super) fn run_all<F: Future>(self, work: Vec<F>) -> impl Stream<Item = F::Output> {
        work.into_iter().map(|work| self.clone().run(Box::pin(work))).collect::<FuturesUnordered<_>>()
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};

    use futures_util::StreamExt;
    use tokio::time::{Instant, sleep};

    use super::*;

    const PERMIT_TIMEOUT: Duration = Duration::from_millis(100);

    #[tokio::test(start_paused = true)]
    async fn starts_remaining_queries_soon_while_many_hang() {
        let hung = Duration::from_secs(2);
        let query = |number| async move {
            let took = if number < 900 { hung } else { Duration::from_millis(1) };
            sleep(took).await;
            number
        };

        let started = Instant::now();
        let limit = ConcurrencyLimit::new(64, PERMIT_TIMEOUT * PERMIT_TIMEOUT_DIVISOR);
        let mut done: Vec<_> = limit.run_all((0..1000).map(query).collect()).collect().await;

        done.sort_unstable();
        assert_eq!(done, (0..1000).collect::<Vec<_>>());
        // 900 hanging queries reach the limit of 64 fifteen times.
        assert!(started.elapsed() <= hung + 15 * PERMIT_TIMEOUT, "{:?}", started.elapsed());
    }

    #[tokio::test(start_paused = true)]
    async fn runs_no_more_than_the_limit_at_the_same_time() {
        let running = AtomicUsize::new(0);
        let max = AtomicUsize::new(0);
        let run = |_| async {
            let now_running = running.fetch_add(1, Relaxed) + 1;
            max.fetch_max(now_running, Relaxed);
            sleep(Duration::from_millis(5)).await;
            running.fetch_sub(1, Relaxed);
        };

        ConcurrencyLimit::new(64, PERMIT_TIMEOUT * PERMIT_TIMEOUT_DIVISOR)
            .run_all((0..200).map(run).collect())
            .collect::<Vec<_>>()
            .await;

        assert_eq!(max.into_inner(), 64);
    }
}

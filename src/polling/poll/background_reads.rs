//! Runs reads between the polls, each in a task of its own, so that a slow node or DNS server delays no poll.

use tokio::task::{Id, JoinError, JoinSet};

/// The reads whose results were not taken yet. `K` says what is read, such as a node, and `T` is the result. Dropping the value aborts
/// the reads. A read that panics has no result.
pub(super) struct BackgroundReads<K, T> {
    tasks: JoinSet<T>,
    keys: Vec<(Id, K)>,
}

impl<K, T> Default for BackgroundReads<K, T> {
    fn default() -> Self {
        Self { tasks: JoinSet::new(), keys: Vec::new() }
    }
}

impl<K: PartialEq, T: Send + 'static> BackgroundReads<K, T> {
    pub(super) fn start(&mut self, key: K, read: impl Future<Output = T> + Send + 'static) {
        self.keys.push((self.tasks.spawn(read).id(), key));
    }

    pub(super) fn len(&self) -> usize {
        self.keys.len()
    }

    pub(super) fn is_empty(&self) -> bool {
        self.keys.is_empty()
    }

    pub(super) fn contains(&self, key: &K) -> bool {
        self.keys.iter().any(|(_, other)| other == key)
    }

    /// Takes the results of the reads that have ended, without waiting for the others.
    pub(super) fn collect(&mut self) -> Vec<(K, T)> {
        let mut results = Vec::new();
        while let Some(ended) = self.tasks.try_join_next_with_id() {
            results.extend(self.take_result(ended));
        }
        results
    }

    /// Waits for all reads, and takes their results. If the future is dropped, the results that it has taken by then are lost.
    pub(super) async fn finish(&mut self) -> Vec<(K, T)> {
        let mut results = Vec::new();
        while let Some(ended) = self.tasks.join_next_with_id().await {
            results.extend(self.take_result(ended));
        }
        results
    }

    fn take_result(&mut self, ended: Result<(Id, T), JoinError>) -> Option<(K, T)> {
        let task = ended.as_ref().map_or_else(JoinError::id, |(task, _)| *task);
        let position = self.keys.iter().position(|(other, _)| *other == task)?;
        let (_, key) = self.keys.swap_remove(position);

        let (_, result) = ended.ok()?;
        Some((key, result))
    }
}

#[cfg(test)]
mod tests {
    use std::future::{pending, ready};

    use super::*;

    #[tokio::test]
    async fn collects_ended_reads_and_keeps_running_ones() {
        let mut reads = BackgroundReads::default();
        reads.start("slow", pending());
        reads.start("fast", ready(1));

        tokio::task::yield_now().await;

        assert_eq!(reads.collect(), [("fast", 1)]);
        assert!(reads.contains(&"slow"));
        assert!(!reads.contains(&"fast"));
    }

    #[tokio::test]
    async fn read_that_panics_hides_no_other_result_and_can_start_again() {
        let mut reads = BackgroundReads::default();
        reads.start("broken", async { panic!("a broken read") });
        reads.start("sound", ready(1));

        assert_eq!(reads.finish().await, [("sound", 1)]);
        assert!(reads.is_empty());
    }
}

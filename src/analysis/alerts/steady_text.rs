//! Keeps a text of the dashboards steady. The text is a label in Prometheus, where each change makes a new series.

use std::sync::Arc;
use std::time::Duration;

use super::text::{MAX_AGE, MIN_TIME};
use super::text_format::{Message, Parts};
use rce_cluster::model::finding::Severity;
use rce_cluster::model::time::MonotonicTime;

/// For how long after the start of a problem its text is rewritten even if only its numbers have changed. The first numbers are only just
/// beyond their limits, and would understate the problem.
const NEW_FOR: Duration = Duration::from_secs(600);

/// A text that changes at most once a minute. Once a P2 or P3 has lasted for ten minutes, a change of its numbers alone shows once an hour.
#[derive(Clone, Debug)]
pub(super) struct SteadyText {
    pub(super) message: Arc<Message>,
    parts: Parts,
    written_at: MonotonicTime,
    compared_at: MonotonicTime,
}

impl SteadyText {
    /// Returns the text for a problem that began at `since`: the `known` text, or else the one that `write` returns.
    pub(super) fn renew(
        known: Option<Self>,
        severity: Severity,
        since: MonotonicTime,
        now: MonotonicTime,
        write: impl FnOnce() -> Parts,
    ) -> Self {
        let Some(known) = known else { return Self::new(write(), now) };
        if known.is_recent(now) {
            return known;
        }

        let parts = write();
        let is_settled = severity != Severity::P1 && now.duration_since(since) >= NEW_FOR;
        if is_settled && now.duration_since(known.written_at) < MAX_AGE && known.parts.is_like(&parts) {
            return Self { compared_at: now, ..known };
        }

        Self::new(parts, now)
    }

    /// Whether the text was compared with a new one less than a minute ago.
    pub(super) fn is_recent(&self, now: MonotonicTime) -> bool {
        now.duration_since(self.compared_at) < MIN_TIME
    }

    fn new(parts: Parts, now: MonotonicTime) -> Self {
        Self { message: parts.to_message(), parts, written_at: now, compared_at: now }
    }
}

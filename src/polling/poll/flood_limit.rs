//! Limits how often the log has a message about the same thing.

use std::collections::BTreeMap;
use std::time::Duration;

use rce_cluster::model::time::MonotonicTime;

/// Maximum number of messages about one topic that are logged within one `WINDOW`.
const MAX_MESSAGES: u64 = 4;
const WINDOW: Duration = Duration::from_secs(300);

struct TopicWindow<M> {
    began_at: MonotonicTime,
    messages: u64,
    /// The last message beyond the limit.
    held: Option<M>,
}

/// Limits the log messages about each topic to `MAX_MESSAGES` per `WINDOW`. The last suppressed message is logged at the end of the window,
/// so that the log ends with the current state.
pub(super) struct FloodLimit<M>(BTreeMap<String, TopicWindow<M>>);

impl<M> Default for FloodLimit<M> {
    fn default() -> Self {
        Self(BTreeMap::new())
    }
}

impl<M> FloodLimit<M> {
    /// Returns the message if it may be written now.
    pub(super) fn admit(&mut self, topic: String, message: M, now: MonotonicTime) -> Option<M> {
        let window = self.0.entry(topic).or_insert(TopicWindow { began_at: now, messages: 0, held: None });
        window.messages += 1;
        if window.messages <= MAX_MESSAGES {
            return Some(message);
        }
        window.held = Some(message);
        None
    }

    /// Returns the held message of each window that has ended, with the number of messages before it that were left out.
    pub(super) fn release(&mut self, now: MonotonicTime) -> Vec<(M, u64)> {
        let mut released = Vec::new();
        self.0.retain(|_, window| {
            let has_ended = now.duration_since(window.began_at) >= WINDOW;
            if let Some(message) = window.held.take_if(|_| has_ended) {
                released.push((message, window.messages - MAX_MESSAGES - 1));
            }
            !has_ended
        });
        released
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn writes_the_first_messages_of_a_flood_and_the_last() {
        let mut limit = FloodLimit::default();
        let mut written = Vec::new();

        for second in (0..700).step_by(5) {
            let now = MonotonicTime::from_seconds(f64::from(second));
            written.extend(limit.release(now));
            if second <= 200 || second == 600 {
                written.extend(limit.admit("flapping".to_owned(), second, now).map(|it| (it, 0)));
            }
            if second == 100 {
                written.extend(limit.admit("other".to_owned(), -1, now).map(|it| (it, 0)));
            }
        }

        // Each message, which is its second or -1, with the number of messages left out before it.
        assert_eq!(written, [(0, 0), (5, 0), (10, 0), (15, 0), (-1, 0), (200, 36), (600, 0)]);
    }
}

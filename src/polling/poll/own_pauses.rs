//! Measures when the exporter itself does not run while it waits for replies: it gets no processor, is stopped, or does other work.
//! A reply seems late by that time.

use std::pin::pin;
use std::time::Duration;

use crate::system_clock::now;
use rce_cluster::model::time::OwnPause;

/// Time between two looks at the clock. Most polls are over before the first.
const TICK: Duration = Duration::from_millis(20);

/// By how much a timer is late on a machine that has time to spare.
const TOLERANCE: Duration = Duration::from_millis(5);

/// Runs `work`, and adds each time to `pauses` in which a timer was late. A pause may have begun as soon as the timer was set.
pub(super) async fn record_own_pauses<T>(work: impl Future<Output = T>, pauses: &mut Vec<OwnPause>) -> T {
    let mut work = pin!(work);
    loop {
        let start = now();
        let output = tokio::time::timeout(TICK, &mut work).await;
        let end = now();
        if end.duration_since(start) > TICK + TOLERANCE {
            pauses.push(start..end);
        }
        if let Ok(output) = output {
            return output;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn records_the_time_in_which_the_thread_was_blocked() {
        let mut pauses = Vec::new();
        let block = async {
            let start = now();
            std::thread::sleep(4 * TICK);
            start..now()
        };

        let blocked = record_own_pauses(block, &mut pauses).await;

        let [pause] = &pauses[..] else { panic!("{} pauses", pauses.len()) };
        assert!(pause.start <= blocked.start);
        assert!(blocked.end <= pause.end);
    }
}

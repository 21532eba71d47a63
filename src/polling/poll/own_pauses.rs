//! Measures the pauses of the exporter itself while it waits for replies: it gets no CPU, is stopped, or does other work. Such a pause
//! makes a reply seem late although the node was not.

use std::pin::pin;
use std::time::Duration;

use crate::system_clock::now;
use rce_cluster::model::time::OwnPause;

/// Period of the timer that detects pauses. Most polls are over before it fires for the first time.
const TICK: Duration = Duration::from_millis(20);

/// Delay of the timer that is normal on an idle machine, and does not count as a pause.
const TOLERANCE: Duration = Duration::from_millis(5);

/// Runs `work`, and adds to `pauses` each period in which the timer fired late. The whole period is recorded, because the pause may have
/// begun right after the timer was set.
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

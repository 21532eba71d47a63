//! A signal that ends a call at a random moment. `REPAIR_SEED` repeats the signals and the moments of a failed run.

use std::hash::{DefaultHasher, Hash, Hasher};
use std::time::Duration;

use super::repairs::Repair;
use crate::repair::harness::{Ended, Operator, is_long_run, list_way_forward};

const SIGNALS: [&str; 3] = ["INT", "TERM", "HUP"];

/// The seed of the short run, so that each such run tests the same.
const USUAL_SEED: u64 = 1;

#[derive(Clone, Copy, Debug)]
pub(super) struct Interruption {
    signal: &'static str,
    /// The time since the first output of the call.
    delay: Duration,
}

pub(super) fn choose_seed() -> u64 {
    match std::env::var("REPAIR_SEED") {
        Ok(seed) => seed.parse().unwrap(),
        Err(_) if is_long_run() => rand::random(),
        Err(_) => USUAL_SEED,
    }
}

impl Interruption {
    /// Draws a signal, and a moment within the time that the call usually takes.
    pub(super) fn draw(seed: u64, repair: Repair) -> Self {
        let draw_below = |purpose: &str, limit: u64| {
            let mut hasher = DefaultHasher::new();
            (seed, repair as u8, purpose).hash(&mut hasher);
            hasher.finish() % limit
        };
        let milliseconds = match repair {
            Repair::ResyncEmptied | Repair::ResyncUnacknowledged | Repair::Rejoin | Repair::MeetAsReplica => {
                3000
            }
            Repair::Hold | Repair::Release | Repair::Set | Repair::CopyFunctions => 20,
            _ => 400,
        };

        Self {
            signal: SIGNALS[draw_below("signal", SIGNALS.len() as u64) as usize],
            delay: Duration::from_millis(draw_below("moment", milliseconds)),
        }
    }

    /// Interrupts a call, and then does what the person is told: runs the way forward, or else the call again. The result has the output
    /// of all these runs, and the exit code of the last one.
    pub(super) fn run_and_finish(self, operator: &Operator, call: &str) -> Ended {
        let first = operator.start(call).interrupt_after(self.delay, self.signal);
        if !first.printed.contains("Interrupted.") {
            return first;
        }

        let has_way = first.printed.contains("Way forward");
        let calls = if has_way { list_way_forward(&first.printed) } else { vec![call] };
        let mut all = Ended { code: first.code, printed: first.printed.clone() };
        for call in calls {
            let ended = operator.run(call);
            all.printed += &ended.printed;
            all.code = ended.code;
            if all.code != Some(0) {
                break;
            }
        }
        all
    }
}

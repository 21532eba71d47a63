//! Decides when PINGs are sent. Waking the process costs more than a PING, so all clusters send at the same times.
//!
//! Each *round* begins with a PING to all nodes that serve clients. A long round has further *ticks*, at which only the nodes that were
//! late get a PING. The length of a round is random. With a fixed length, a periodic load could always meet the PINGs, or never.

use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};
use std::sync::{Mutex, PoisonError};

use rce_cluster::model::time::MonotonicTime;

/// The most microseconds between two ticks. A PING at each tick then waits 250 ms for any stall of half a second.
const LONGEST_TICK: u64 = 250_000;
/// The most ticks of a round. One PING in each round then waits 250 ms for any stall of two seconds.
const MAX_TICKS: u64 = 7;
/// By how many microseconds a round can be shorter than its longest length, for each of its ticks.
const SPREAD_PER_TICK: u64 = 100_000;
/// The upper limit of that spread for a whole round, so that the PINGs of a large fleet stay rare.
const MAX_SPREAD: u64 = 280_000;

/// Number of nodes that get PINGs, in all clusters.
static ALL_NODES: AtomicUsize = AtomicUsize::new(0);

static ROUND: Mutex<Round> = Mutex::new(Round { start: MonotonicTime(0), length: 0 });

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Round {
    start: MonotonicTime,
    /// The length in microseconds.
    length: u64,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Tick {
    pub(super) round: Round,
    pub(super) end: MonotonicTime,
}

impl Round {
    pub(super) fn end(self) -> MonotonicTime {
        MonotonicTime(self.start.0 + self.length)
    }

    /// The tick of this round at a time. All its ticks have the same length.
    fn find_tick(self, now: MonotonicTime) -> Tick {
        let length = self.length.div_ceil(self.length.div_ceil(LONGEST_TICK));
        let past_ticks = now.0.saturating_sub(self.start.0) / length;
        let end = MonotonicTime(self.start.0 + (past_ticks + 1) * length);
        Tick { round: self, end: end.min(self.end()) }
    }
}

/// Notes that a cluster now has `count` nodes that get PINGs, in the place of `previous`.
pub(super) fn replace_node_count(previous: usize, count: usize) {
    ALL_NODES.fetch_add(count, Relaxed);
    ALL_NODES.fetch_sub(previous, Relaxed);
}

/// Returns the present tick. The first caller after the end of a round begins the next one.
pub(super) fn advance_to(now: MonotonicTime) -> Tick {
    let mut round = ROUND.lock().unwrap_or_else(PoisonError::into_inner);
    if now >= round.end() {
        *round = Round { start: now, length: choose_length(ALL_NODES.load(Relaxed)) };
    }
    round.find_tick(now)
}

/// The microseconds of a round: 150 to 250 ms for up to 4 nodes, 300 to 500 ms for 6 nodes, and 1.47 to 1.75 s from 15 nodes on. In a large
/// fleet, the PINGs then cost far less than the polls.
fn choose_length(all_nodes: usize) -> u64 {
    let ticks = match all_nodes {
        0 => MAX_TICKS,
        nodes => ((nodes as u64 - 1) / 2).clamp(1, MAX_TICKS),
    };
    let spread = (ticks * SPREAD_PER_TICK).min(MAX_SPREAD);
    ticks * LONGEST_TICK - rand::random_range(0..=spread)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pings_meet_a_load_with_their_own_mean_period_for_its_share_of_the_time() {
        const PERIOD: u64 = LONGEST_TICK - SPREAD_PER_TICK / 2;
        const PINGS: usize = 20_000;
        let mut now = 0;
        let mut slow = 0;

        for _ in 0..PINGS {
            now += choose_length(3);
            if now % PERIOD < PERIOD / 5 {
                slow += 1;
            }
        }

        assert!((0.16..0.24).contains(&(f64::from(slow) / PINGS as f64)), "{slow}");
    }

    #[test]
    fn ticks_fill_their_round_and_are_never_too_long() {
        for nodes in [1, 6, 9, 1000] {
            let round = Round { start: MonotonicTime(7), length: choose_length(nodes) };
            let mut now = round.start;

            while now < round.end() {
                let tick = round.find_tick(now);
                assert!((1..=LONGEST_TICK).contains(&(tick.end.0 - now.0)), "{tick:?}");
                now = tick.end;
            }

            assert_eq!(now, round.end());
        }
    }
}

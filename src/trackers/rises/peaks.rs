//! The highest value of some numbers in each of the last ten minutes.

use std::collections::VecDeque;

use super::signals::Signal;
use rce_cluster::model::time::MonotonicTime;

/// Number of periods that are kept, the current one included.
const PERIODS: usize = 11;
const PERIOD_SECONDS: f64 = 60.0;
/// Length of the first period, in seconds. It has about three polls, so that an exporter has something to compare with soon after its
/// start.
const FIRST_PERIOD_SECONDS: f64 = 9.0;
/// Seconds since the end of the periods that count as earlier. A finding can open minutes after its cause.
const MIN_AGE: f64 = 300.0;
/// Share of the history that replaces [`MIN_AGE`] while the history is short. For example, with 90 s of history, periods count as earlier
/// if they ended 60 s ago.
const MIN_AGE_RATIO: f64 = 2.0 / 3.0;
/// Most numbers that are kept. A server has about 400 commands.
const MAX_SERIES: usize = 1000;

#[derive(Clone, Debug)]
struct PeakSeries {
    signal: Signal,
    /// The highest value in each period, newest first.
    peaks: [f32; PERIODS],
}

/// The numbers that were not 0 in one of the periods.
#[derive(Clone, Debug, Default)]
pub(super) struct Peaks {
    series: Vec<PeakSeries>,
    /// The start of each period, newest first.
    starts: VecDeque<MonotonicTime>,
    /// The index of the newest period that counts as earlier; `None` during the first period.
    earlier: Option<usize>,
    /// Where the next search begins. Each reply has its numbers in the same order.
    next: usize,
}

impl Peaks {
    /// Begins the values of a reply.
    pub(super) fn start_reply(&mut self, now: MonotonicTime) {
        let length = if self.starts.len() == 1 { FIRST_PERIOD_SECONDS } else { PERIOD_SECONDS };
        if self.starts.front().is_none_or(|start| now.seconds_since(*start) >= length) {
            self.starts.truncate(PERIODS - 1);
            self.starts.push_front(now);
            self.series.retain_mut(|series| {
                series.peaks.rotate_right(1);
                series.peaks[0] = 0.0;
                series.peaks != [0.0; PERIODS]
            });
            self.series.shrink_to_fit();
        }

        let oldest = self.starts.len() - 1;
        let min_age = MIN_AGE.min(MIN_AGE_RATIO * now.seconds_since(self.starts[oldest]));
        self.earlier = (1..=oldest)
            .find(|period| *period == oldest || now.seconds_since(self.starts[period - 1]) >= min_age);
        self.next = 0;
    }

    /// Since when there are earlier values.
    pub(super) fn compared_since(&self) -> Option<MonotonicTime> {
        self.starts.iter().nth_back(1).copied()
    }

    /// Adds a value, and returns the earlier peaks; `None` if there is nothing to compare with.
    pub(super) fn add(&mut self, signal: &Signal, value: f32) -> Option<&[f32]> {
        let mut positions = (self.next..self.series.len()).chain(0..self.next);
        let position = match positions.find(|position| self.series[*position].signal == *signal) {
            Some(position) => position,
            None if self.series.len() == MAX_SERIES => return None,
            None => {
                self.series.insert(self.next, PeakSeries { signal: signal.clone(), peaks: [0.0; PERIODS] });
                self.next
            }
        };

        self.next = position + 1;
        let peaks = &mut self.series[position].peaks;
        peaks[0] = peaks[0].max(value);
        peaks.get(self.earlier?..)
    }
}

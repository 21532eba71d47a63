//! Keeps the highest value of each signal of a node in each of the last ten minutes.

use std::collections::VecDeque;

use super::signals::Signal;
use rce_cluster::model::time::MonotonicTime;

/// Number of one-minute periods for which peaks are kept, the current one included.
const PERIODS: usize = 11;
const PERIOD_SECONDS: f64 = 60.0;
/// Length of the first period, in seconds. It has about three polls, so that an exporter has something to compare with soon after its
/// start.
const FIRST_PERIOD_SECONDS: f64 = 9.0;
/// A value is compared only with periods that ended at least this many seconds ago, because a finding can open minutes after its cause.
const MIN_AGE: f64 = 300.0;
/// While the history is short, this share of its length replaces [`MIN_AGE`]. For example, with 90 s of history, a value is compared with
/// the periods that ended at least 60 s ago.
const MIN_AGE_RATIO: f64 = 2.0 / 3.0;
/// The most signals whose peaks are kept for one node. A server has about 400 commands.
const MAX_SERIES: usize = 1000;

#[derive(Clone, Debug)]
struct PeakSeries {
    signal: Signal,
    /// The highest value in each period, newest first.
    peaks: [f32; PERIODS],
}

/// The peaks of the signals that were above 0 in at least one period.
#[derive(Clone, Debug, Default)]
pub(super) struct Peaks {
    series: Vec<PeakSeries>,
    /// The start of each period, newest first.
    starts: VecDeque<MonotonicTime>,
    /// The index of the newest period that is old enough to compare with; `None` during the first period.
    earlier: Option<usize>,
    /// The index in `series` at which the next search begins. It usually matches at once, because all replies have their signals in the
    /// same order.
    next: usize,
}

impl Peaks {
    /// Prepares for the values of a new reply: starts a new period if one is due, and chooses the periods to compare with.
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

    /// The time from which comparisons were possible, which is the end of the oldest period; `None` during the first period.
    pub(super) fn compared_since(&self) -> Option<MonotonicTime> {
        self.starts.iter().nth_back(1).copied()
    }

    /// Adds the value of a signal, and returns its peaks in the periods to compare with; `None` if there are none.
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

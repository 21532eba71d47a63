//! The recent readings of some counters of one node.

use super::growth::{Span, Totals, measure_growth};
use super::process::Process;
use crate::recent::Recent;
use rce_cluster::model::node_snapshot::NodeSnapshot;
use rce_cluster::model::time::MonotonicTime;

#[derive(Clone, Copy, Debug)]
pub(crate) struct Window {
    /// The seconds that the readings cover. The oldest reading is dropped once the second oldest is at least this old.
    pub(crate) seconds: f64,
    /// Shortest time between two readings, in seconds. The spacing limits the number of readings, whatever the poll interval. The newest
    /// reading is always kept.
    pub(crate) spacing: f64,
}

impl Window {
    /// The window that keeps only what a comparison with the previous reading needs.
    pub(crate) const PREVIOUS: Self = Self { seconds: 0.0, spacing: 0.0 };
}

/// What has happened to the counters of a node since its previous reply.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Continuity {
    Continued,
    Reset,
    /// The reply is from another process.
    Restarted,
}

/// Readings of one process, oldest first, without a reset between them. A poll without a reply changes nothing.
#[derive(Clone, Debug)]
pub(crate) struct Readings<T> {
    process: Process,
    totals: Totals,
    exporter_commands: u64,
    /// Whether a reply since the last reading has shown that the counters were reset.
    was_reset: bool,
    all: Recent<(MonotonicTime, T)>,
}

impl<T> Default for Readings<T> {
    fn default() -> Self {
        Self {
            process: Process::default(),
            totals: Totals::default(),
            exporter_commands: 0,
            was_reset: false,
            all: Recent::default(),
        }
    }
}

impl<T> Readings<T> {
    /// Checks a reply to INFO for a restart or a reset of the counters, and drops the readings after a restart. Call it for every reply,
    /// even if no reading is added: a reset is visible only until the counters pass their old values again.
    pub(crate) fn follow(&mut self, snapshot: &NodeSnapshot) -> Continuity {
        let earlier = std::mem::replace(&mut self.totals, Totals::from_snapshot(snapshot));
        let own_before = std::mem::replace(&mut self.exporter_commands, snapshot.exporter_commands);
        let is_same_process = self.process.follow(snapshot);
        if !is_same_process {
            self.clear();
            return Continuity::Restarted;
        }

        // After a reload, the exporter counts its own commands and connections from zero. The readings are dropped, because the exporter's
        // earlier commands would seem to be commands of clients.
        if measure_growth(snapshot.exporter_commands, own_before).is_none() {
            self.clear();
        }

        let is_reset = self.totals.were_reset_since(earlier);
        self.was_reset |= is_reset;
        if is_reset { Continuity::Reset } else { Continuity::Continued }
    }

    /// Returns the newest reading, and the span from it to `at`. Call [`Self::follow`] with the reply of that time first, so that the span
    /// shows a reset.
    pub(crate) fn since_last(&self, at: MonotonicTime) -> Option<(Span, &T)> {
        let (last_at, last) = self.all.back()?;
        Some((Span { seconds: at.seconds_since(*last_at), was_reset: self.was_reset }, last))
    }

    /// Adds the reading of a reply to INFO, made at this time. Returns the previous reading, and the span since then.
    pub(crate) fn add(
        &mut self,
        snapshot: &NodeSnapshot,
        at: MonotonicTime,
        reading: T,
        window: Window,
    ) -> Option<(Span, T)>
    where
        T: Clone,
    {
        self.follow(snapshot);
        let previous = self.since_last(at).map(|(span, last)| (span, last.clone()));
        if self.was_reset {
            self.clear();
        }

        let mut times = self.all.iter().rev().map(|(at, _)| *at);
        let last_spacing = times.next().zip(times.next()).map(|(last, before)| last.seconds_since(before));
        if last_spacing.is_some_and(|seconds| seconds < window.spacing) {
            self.all.pop_back();
        }
        self.all.trim_to_cover(at, window.seconds);

        // The default growth doubles the capacity, which would waste up to half of this memory for every node.
        self.all.reserve_exact(1);
        self.all.push_back((at, reading));
        previous
    }

    /// The oldest reading, and the span from it to the newest; `None` unless there are two.
    pub(crate) fn since_first(&self) -> Option<(Span, &T)> {
        if self.all.len() < 2 {
            return None;
        }

        let (_, first) = self.all.front()?;
        Some((Span { seconds: self.all.span_seconds(), was_reset: false }, first))
    }

    /// Each reading with the one before it, and the span between them.
    pub(crate) fn list_steps(&self) -> impl Iterator<Item = (Span, &T, &T)> {
        let pairs = self.all.iter().skip(1).zip(self.all.iter());
        pairs.map(|((at, now), (before_at, before))| {
            (Span { seconds: at.seconds_since(*before_at), was_reset: false }, now, before)
        })
    }

    pub(crate) fn last(&self) -> Option<&T> {
        self.all.back().map(|(_, last)| last)
    }

    /// Drops all readings. Call it when later readings will count something else than the earlier ones.
    pub(crate) fn clear(&mut self) {
        self.all.clear();
        self.was_reset = false;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use rce_cluster::commands::Replies;
    use rce_cluster::model::address::Target;
    use rce_cluster::model::info::Info;
    use rce_cluster::parse::{ParseCache, parse_replies};

    const MINUTE: Window = Window { seconds: 60.0, spacing: 5.0 };

    fn reply(info: &str) -> NodeSnapshot {
        let replies = Replies::new(Target::Unix("/node".into()), MonotonicTime(0));
        NodeSnapshot {
            info: Ok(Info::parse(info).into()),
            ..parse_replies(&replies, &mut ParseCache::default())
        }
    }

    /// Adds a reply with these lines, whose counter of commands is the reading.
    fn add(readings: &mut Readings<u64>, second: u64, lines: &str, count: u64) -> Option<(Span, u64)> {
        let snapshot = reply(&format!("{lines}\r\ntotal_commands_processed:{count}\r\n"));
        readings.add(&snapshot, MonotonicTime(second * 1_000_000), count, MINUTE)
    }

    fn read(counts: impl IntoIterator<Item = (u64, u64)>) -> Readings<u64> {
        let mut readings = Readings::default();
        for (second, count) in counts {
            add(&mut readings, second, "run_id:a", count);
        }
        readings
    }

    fn rate(readings: &Readings<u64>) -> Option<f64> {
        let (span, first) = readings.since_first()?;
        span.rate(*readings.last()?, *first)
    }

    #[test]
    fn rate_does_not_depend_on_the_poll_interval() {
        let polls = |step| (0..=60).step_by(step).map(|at| (at, if at >= 30 { 600 } else { 0 }));

        assert_eq!([1, 5, 60].map(|step| rate(&read(polls(step)))), [Some(10.0); 3]);
        assert_eq!(rate(&read([(0, 0), (300, 600), (600, 900)])), Some(1.0));
    }

    #[test]
    fn keeps_few_readings_and_drops_those_before_the_window() {
        let readings = read((0..=300).map(|at| (at, if at < 200 { 0 } else { 600 })));

        assert!(readings.all.len() <= 15, "{}", readings.all.len());
        assert_eq!(rate(&readings), Some(0.0));
    }

    #[test]
    fn counts_from_zero_and_has_no_rate_over_a_reset() {
        let mut readings = read([(0, 900)]);

        let (span, before) = add(&mut readings, 5, "run_id:a", 20).unwrap();
        assert_eq!(span.count(20, before), 20);
        assert_eq!(span.rate(20, before), None);
        assert_eq!(rate(&readings), None);

        add(&mut readings, 10, "run_id:a", 70);
        assert_eq!(rate(&readings), Some(10.0));
    }

    #[test]
    fn remembers_a_reset_in_a_reply_without_a_reading() {
        let mut readings = read([(0, 900)]);
        assert_eq!(readings.follow(&reply("run_id:a\r\ntotal_commands_processed:5")), Continuity::Reset);

        let (span, before) = add(&mut readings, 10, "run_id:a", 1000).unwrap();
        assert_eq!(span.count(1000, before), 1000);
    }

    #[test]
    fn finds_restarts_by_the_run_id_and_without_one_by_the_uptime() {
        let is_compared = |first, second| {
            let mut readings = Readings::default();
            add(&mut readings, 0, first, 10);
            add(&mut readings, 5, second, 20).is_some()
        };

        assert!(!is_compared("run_id:a", "run_id:b"));
        assert!(!is_compared("uptime_in_seconds:90", "uptime_in_seconds:3"));
        assert!(is_compared("uptime_in_seconds:90", "uptime_in_seconds:95"));
        assert!(
            is_compared("run_id:a\r\nuptime_in_seconds:90", "run_id:a\r\nuptime_in_seconds:3"),
            "the clock was set back"
        );
    }
}

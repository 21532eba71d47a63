//! By how much a counter has grown between two replies of the same process.

use std::ops::Sub;

use rce_cluster::model::node_snapshot::NodeSnapshot;

/// The growth of a counter; `None` if it has gone down.
pub fn measure_growth<T: PartialOrd + Sub<Output = T>>(now: T, before: T) -> Option<T> {
    (now >= before).then(|| now - before)
}

/// Computes the growth of one of the exporter's own counters, which `CONFIG RESETSTAT` does not touch. A counter that has gone down
/// has begun again at zero, so its whole value counts.
pub fn count_growth(now: u64, before: u64) -> u64 {
    measure_growth(now, before).unwrap_or(now)
}

/// The total numbers of commands and of errors of a server. They go down only at `CONFIG RESETSTAT`, and so reveal it.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Totals {
    commands: Option<u64>,
    errors: Option<u64>,
}

impl Totals {
    pub(crate) fn from_snapshot(snapshot: &NodeSnapshot) -> Self {
        Self { commands: snapshot.count_commands(), errors: snapshot.error_counts.sum() }
    }

    /// Creates the totals from the number of commands, which is the only total that state files have.
    pub(crate) fn from_commands(commands: u64) -> Self {
        Self { commands: Some(commands), errors: None }
    }

    pub(crate) fn were_reset_since(self, earlier: Self) -> bool {
        let pairs = [self.commands.zip(earlier.commands), self.errors.zip(earlier.errors)];
        pairs.into_iter().flatten().any(|(now, before)| measure_growth(now, before).is_none())
    }
}

/// The time between two replies of the same process.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct Span {
    pub(crate) seconds: f64,
    /// Whether the counters of the server were reset in this time.
    pub(crate) was_reset: bool,
}

impl Span {
    /// The time between two queries of the same process.
    pub(crate) fn between(earlier: &NodeSnapshot, now: &NodeSnapshot) -> Self {
        let was_reset = Totals::from_snapshot(now).were_reset_since(Totals::from_snapshot(earlier));
        Self { seconds: now.queried_at.seconds_since(earlier.queried_at), was_reset }
    }

    /// The growth of a counter in the whole span; `None` after a reset.
    pub(crate) fn growth<T: PartialOrd + Sub<Output = T>>(self, now: T, before: T) -> Option<T> {
        if self.was_reset { None } else { measure_growth(now, before) }
    }

    /// The growth of a counter per second; `None` after a reset, or if no time has passed.
    pub(crate) fn rate(self, now: u64, before: u64) -> Option<f64> {
        let growth = self.growth(now, before)?;
        if self.seconds > 0.0 { Some(growth as f64 / self.seconds) } else { None }
    }

    /// Counts the events that a counter of the server shows in the span. After a reset, only the events since the reset count.
    pub(crate) fn count(self, now: u64, before: u64) -> u64 {
        self.growth(now, before).unwrap_or(now)
    }
}

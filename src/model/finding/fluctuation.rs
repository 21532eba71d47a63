//! How a value behaves that can cross its limit for a moment in a healthy cluster.

/// The kind of a value that can cross its limit for a moment in a healthy cluster. It decides how many polls must confirm a finding.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fluctuation {
    /// A value that needs no confirmation, because clients notice it: errors, which a job or a tool may cause at intervals.
    Errors,
    /// A value of one poll, or of a few seconds.
    Gauge,
    /// A rate over the last minute. One burst keeps it high for that minute.
    MinuteRate,
}

impl Fluctuation {
    /// The number of polls in a row that must show the problem.
    pub(crate) fn polls_to_confirm(self) -> u32 {
        match self {
            Self::Errors => 1,
            Self::Gauge => 6,
            Self::MinuteRate => 18,
        }
    }
}

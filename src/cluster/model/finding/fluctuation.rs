//! How a value behaves that can cross its limit for a moment in a healthy cluster.

/// The kind of a value that can cross its limit for a moment in a healthy cluster. It decides how many polls must confirm a finding.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fluctuation {
    /// A rate of errors, which a job or a tool may cause at intervals. It needs no confirmation, because clients notice each error.
    Errors,
    /// The time for which a problem has lasted. It needs no confirmation, because it already covers a period.
    Age,
    /// A value of one poll, or of a few seconds.
    Gauge,
    /// A rate over the last minute. One burst keeps it high for that minute.
    MinuteRate,
    /// A rate over the last minute that was still high since the previous poll, so it does not come from one earlier burst.
    OngoingRate,
}

impl Fluctuation {
    /// Classifies a rate over the last minute. It is ongoing if `latest`, the rate since the previous reply, is at least half as high.
    pub fn from_rates(last_minute: f64, latest: Option<f64>) -> Self {
        if latest.is_some_and(|latest| latest >= last_minute / 2.0) {
            Self::OngoingRate
        } else {
            Self::MinuteRate
        }
    }

    /// Whether the value is a rate, which can only be computed from two replies.
    pub fn is_rate(self) -> bool {
        matches!(self, Self::MinuteRate | Self::OngoingRate)
    }

    /// The number of polls in a row that must show the problem.
    pub fn polls_to_confirm(self) -> u32 {
        match self {
            Self::Errors | Self::Age => 1,
            Self::Gauge | Self::OngoingRate => 6,
            Self::MinuteRate => 18,
        }
    }
}

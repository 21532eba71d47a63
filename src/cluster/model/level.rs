//! The rule that a finding about a measured level ends at a lower level than it begins. People take a resolved alert as proof that their
//! fix has worked, so a value that only crosses its limit back and forth must not end the finding.

/// How much a measured value varies while its cause stays the same.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Level {
    /// A value that changes slowly, such as used memory or open connections.
    Steady,
    /// A rate, a delay or a queue.
    Fluctuating,
    /// A share of few samples, which varies by chance.
    Sampled,
}

impl Level {
    /// Returns the level at which a finding ends that has begun above `limit`. For example, memory with a limit of 80 % must fall to 76 %.
    pub fn lower(self, limit: f64) -> f64 {
        let share = match self {
            Self::Steady => 0.95,
            Self::Fluctuating => 0.75,
            Self::Sampled => 0.25,
        };
        limit * share
    }

    /// Returns the limit for a value: the lower level if its problem `is_reported` already.
    pub fn choose_limit(self, limit: f64, is_reported: bool) -> f64 {
        if is_reported { self.lower(limit) } else { limit }
    }
}

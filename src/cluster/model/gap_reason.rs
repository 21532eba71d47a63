//! Why slots are not served.

use serde::{Deserialize, Serialize};

/// Why slots are not served.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum GapReason {
    /// The slots have no owner that runs and has loaded its data.
    NoOwner,
    /// The owner replies to PING too late or not at all.
    SlowOwner,
    /// The owner reports `cluster_state:fail`.
    ClusterDown,
    /// The owner has paused writes.
    WritesPaused,
}

impl GapReason {
    /// All reasons, in order.
    pub const ALL: [Self; 4] = [Self::NoOwner, Self::SlowOwner, Self::ClusterDown, Self::WritesPaused];

    /// Value of the label `reason`.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::NoOwner => "no_owner",
            Self::SlowOwner => "slow_owner",
            Self::ClusterDown => "cluster_down",
            Self::WritesPaused => "writes_paused",
        }
    }
}

/// A number for each reason, in the order of [`GapReason::ALL`].
pub type ByReason<T> = [T; GapReason::ALL.len()];

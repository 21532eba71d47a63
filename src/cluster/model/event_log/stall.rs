//! Stalls: times in which a node served nobody.

use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::model::cluster_nodes::NodeId;
use crate::model::command_kinds::format_command;
use crate::model::formats::{format_seconds, format_short_time};
use crate::model::time::MonotonicTime;

/// The name of CLIENT PAUSE in INFO commandstats. This command blocks clients although its own run time is negligible.
pub const CLIENT_PAUSE: &str = "client|pause";

/// The end of a sentence about a stall during which the server's thread got little CPU time.
pub const LACK_OF_CPU: &str = "but got little CPU time: a CPU limit, a busy host or swap can cause that";

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum StallCause {
    /// A command, by its name in INFO commandstats.
    Command(Box<str>),
    /// The start of a child process that writes a snapshot.
    Fork,
    Expiry,
    Eviction,
    /// A write to the AOF while the disk was still busy.
    Disk,
    /// A full sync, in which a replica frees its old keys.
    FullSync,
    /// The server was blocked, and does not show by what.
    Unknown,
}

impl StallCause {
    /// Names the cause, as the subject of a sentence.
    pub fn describe(&self) -> String {
        match self {
            Self::Command(name) => format_command(name),
            Self::Fork => "A fork for a snapshot".to_owned(),
            Self::Expiry => "Removing expired keys".to_owned(),
            Self::Eviction => "Evicting keys".to_owned(),
            Self::Disk => "A slow disk for the AOF".to_owned(),
            Self::FullSync => "A full sync".to_owned(),
            Self::Unknown => "An unknown cause".to_owned(),
        }
    }
}

/// Reads a stall from a state file. Files up to version 0.13.0 have three causes as `Unknown`, with a flag for each.
#[derive(Deserialize)]
struct StoredStall {
    node: NodeId,
    label: Arc<str>,
    cause: StallCause,
    seconds: f64,
    after: MonotonicTime,
    before: MonotonicTime,
    #[serde(default)]
    is_eviction: bool,
    #[serde(default)]
    is_disk: bool,
    #[serde(default)]
    is_full_sync: bool,
    #[serde(default)]
    lacked_cpu: bool,
}

impl From<StoredStall> for Stall {
    fn from(stored: StoredStall) -> Self {
        let StoredStall { node, label, seconds, after, before, lacked_cpu, .. } = stored;
        let cause = if stored.is_eviction {
            StallCause::Eviction
        } else if stored.is_disk {
            StallCause::Disk
        } else if stored.is_full_sync {
            StallCause::FullSync
        } else {
            stored.cause
        };
        Self { node, label, cause, seconds, after, before, lacked_cpu }
    }
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(from = "StoredStall")]
pub struct Stall {
    pub node: NodeId,
    pub label: Arc<str>,
    pub cause: StallCause,
    pub seconds: f64,
    /// The stall began at this time, or later.
    pub after: MonotonicTime,
    /// The stall was over at this time, or earlier.
    pub before: MonotonicTime,
    /// Whether the server's thread got little CPU time during the stall. If so, `cause` is only what the thread was working on.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub lacked_cpu: bool,
}

impl Stall {
    /// Seconds after the end of a stall within which a poll can still show a consequence of it, such as a failover.
    const MAX_DELAY: f64 = 15.0;

    /// Whether the stall can explain what the poll at `seen_at` has shown.
    pub fn explains(&self, seen_at: MonotonicTime) -> bool {
        self.after <= seen_at && seen_at.seconds_since(self.before) <= Self::MAX_DELAY
    }

    /// The command as people write it; `None` for other causes.
    pub fn command(&self) -> Option<String> {
        match &self.cause {
            StallCause::Command(name) => Some(format_command(name)),
            _ => None,
        }
    }

    /// A sentence without its full stop: `KEYS blocked 10.0.0.1:6379 for 10 s`.
    pub fn describe(&self) -> String {
        let format = if self.seconds < 1.95 { format_short_time } else { format_seconds };
        let node = &self.label;
        let time = format(self.seconds);
        match &self.cause {
            StallCause::Unknown => format!("{node} was blocked for {time}, and no command explains that"),
            cause if self.lacked_cpu => format!("{} took {time} on {node}, {LACK_OF_CPU}", cause.describe()),
            cause => format!("{} blocked {node} for {time}", cause.describe()),
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn cause_is_read_from_a_flag_and_written_by_its_name() {
        for (flag, name) in [("is_eviction", "eviction"), ("is_disk", "disk"), ("is_full_sync", "full_sync")]
        {
            let mut stored = json!({
                "node": "a".repeat(40),
                "label": "10.0.0.1:6379",
                "cause": "unknown",
                "seconds": 2.0,
                "after": { "micros": 1_000_000 },
                "before": { "micros": 4_000_000 },
            });
            stored[flag] = json!(true);

            let stall: Stall = serde_json::from_str(&stored.to_string()).unwrap();
            let written = serde_json::to_value(&stall).unwrap();

            assert_eq!(written["cause"], name);
            assert_eq!(written.get(flag), None);
            assert_eq!(serde_json::from_str::<Stall>(&written.to_string()).unwrap(), stall);
        }
    }
}

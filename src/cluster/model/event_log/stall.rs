//! Stalls: seconds in which a node served nobody. And the entries of its slow log, which name the clients.

use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::model::cluster_nodes::NodeId;
use crate::model::command_kinds::format_command;
use crate::model::formats::format_seconds;
use crate::model::time::MonotonicTime;

/// What blocked a node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum StallCause {
    /// A command, by its name in INFO commandstats.
    Command(Box<str>),
    /// The start of a child process that writes a snapshot.
    Fork,
    /// The removal of expired keys.
    Expiry,
    /// The server shows that it was blocked, but not by what.
    Unknown,
}

/// A stall of one node.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Stall {
    pub node: NodeId,
    pub label: Arc<str>,
    pub cause: StallCause,
    pub seconds: f64,
    /// The times between which it happened.
    pub after: MonotonicTime,
    pub before: MonotonicTime,
}

impl Stall {
    /// Seconds by which the polls may show a consequence of a stall later than its end.
    const MAX_DELAY: f64 = 15.0;

    /// Whether it can explain what a poll has shown.
    pub fn explains(&self, seen_at: MonotonicTime) -> bool {
        self.after <= seen_at && seen_at.seconds_since(self.before) <= Self::MAX_DELAY
    }

    /// The command as people write it; `None` for other causes.
    pub fn command(&self) -> Option<String> {
        match &self.cause {
            StallCause::Command(name) => Some(format_command(name)),
            StallCause::Fork | StallCause::Expiry | StallCause::Unknown => None,
        }
    }

    /// A sentence without its full stop: `KEYS blocked 10.0.0.1:6379 for 10 s`.
    pub fn describe(&self) -> String {
        let (node, time) = (&self.label, format_seconds(self.seconds));
        match &self.cause {
            StallCause::Command(name) => format!("{} blocked {node} for {time}", format_command(name)),
            StallCause::Fork => format!("A fork for a snapshot blocked {node} for {time}"),
            StallCause::Expiry => format!("Removing expired keys blocked {node} for {time}"),
            StallCause::Unknown => format!("{node} was blocked for {time}, and no command explains that"),
        }
    }
}

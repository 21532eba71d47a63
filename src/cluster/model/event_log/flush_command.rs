//! Which command has flushed the keys of a node: FLUSHALL or FLUSHDB.

use serde::{Deserialize, Serialize};

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum FlushCommand {
    /// FLUSHALL, which also overwrites the RDB file of a server with save points.
    FlushAll,
    FlushDb,
    /// The command is not known, because CONFIG RESETSTAT has erased its counter.
    Unknown,
}

impl FlushCommand {
    /// The name of the command; `None` if it is not known.
    pub fn name(self) -> Option<&'static str> {
        match self {
            Self::FlushAll => Some("FLUSHALL"),
            Self::FlushDb => Some("FLUSHDB"),
            Self::Unknown => None,
        }
    }

    /// The command as a part of a sentence.
    pub fn describe(self) -> &'static str {
        self.name().unwrap_or("a probable FLUSHALL or FLUSHDB")
    }
}

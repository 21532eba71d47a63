//! What a server has on disk when it ends.

use serde::{Deserialize, Serialize};

use super::node_snapshot::NodeSnapshot;

/// What a server saves to disk without being asked. A primary that saves nothing starts empty, and its replicas copy that.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Persistence {
    /// `appendonly yes`: all writes but those of the last second.
    EveryWrite,
    /// `save` is set: the keys at the time of the last RDB file.
    Snapshots,
    /// The server writes neither an AOF nor RDB files.
    Nothing,
}

impl Persistence {
    /// Reads how a node persists its data; `None` if it writes no AOF and its setting `save` is not known.
    pub fn from_snapshot(snapshot: &NodeSnapshot) -> Option<Self> {
        if snapshot.text("aof_enabled") == Some("1") {
            return Some(Self::EveryWrite);
        }
        match snapshot.setting("save")? {
            "" => Some(Self::Nothing),
            _ => Some(Self::Snapshots),
        }
    }
}

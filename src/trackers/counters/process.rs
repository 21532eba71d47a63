//! Whether two replies of a node are from the same process.

use std::sync::Arc;

use serde::{Deserialize, Serialize};

use rce_cluster::model::node_snapshot::NodeSnapshot;

/// The process of a server at one of its replies.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Process {
    run_id: Option<Arc<str>>,
    uptime: u64,
}

impl Process {
    pub(crate) fn from_snapshot(snapshot: &NodeSnapshot) -> Self {
        Self { run_id: snapshot.shared_run_id().cloned(), uptime: read_uptime(snapshot) }
    }

    /// Whether `snapshot`, a later reply to INFO, is from this process. The run id decides. The uptime is used only if the server reports
    /// no run id, because the uptime also goes down when the server's clock is set back.
    pub(crate) fn has_sent(&self, snapshot: &NodeSnapshot) -> bool {
        let run_id = snapshot.run_id();
        self.run_id.as_deref() == run_id && (run_id.is_some() || self.uptime <= read_uptime(snapshot))
    }

    /// Updates `self` to the process that has sent a later reply to INFO. Returns whether that is still the same process.
    pub(crate) fn follow(&mut self, snapshot: &NodeSnapshot) -> bool {
        let is_same = self.has_sent(snapshot);
        if is_same {
            self.uptime = read_uptime(snapshot);
        } else {
            *self = Self::from_snapshot(snapshot);
        }
        is_same
    }

    /// Whether the process is known by its run id. Otherwise a restart can look like a reset of its counters.
    pub(crate) fn has_run_id(&self) -> bool {
        self.run_id.is_some()
    }
}

fn read_uptime(snapshot: &NodeSnapshot) -> u64 {
    snapshot.uptime_seconds().unwrap_or(0)
}

/// Stores a process as its run id, or as null.
pub(crate) mod as_run_id {
    use serde::{Deserialize, Deserializer, Serialize, Serializer};

    use super::Process;

    pub(crate) fn serialize<S: Serializer>(process: &Process, to: S) -> Result<S::Ok, S::Error> {
        process.run_id.serialize(to)
    }

    pub(crate) fn deserialize<'de, D: Deserializer<'de>>(from: D) -> Result<Process, D::Error> {
        Ok(Process { run_id: Option::deserialize(from)?, uptime: 0 })
    }
}

/// Stores a process as its run id, or as an empty text.
pub(crate) mod as_run_id_text {
    use serde::{Deserialize, Deserializer, Serializer};

    use super::Process;

    pub(crate) fn serialize<S: Serializer>(process: &Process, to: S) -> Result<S::Ok, S::Error> {
        to.serialize_str(process.run_id.as_deref().unwrap_or_default())
    }

    pub(crate) fn deserialize<'de, D: Deserializer<'de>>(from: D) -> Result<Process, D::Error> {
        Ok(Process {
            run_id: Some(String::deserialize(from)?).filter(|id| !id.is_empty()).map(Into::into),
            uptime: 0,
        })
    }
}

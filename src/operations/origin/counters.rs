//! The counters of a server at the time of a save. They show later what has happened to it since.

use serde::{Deserialize, Serialize};

use rce_cluster::model::cluster_view::Member;
use rce_cluster::shard::FLUSHES;

/// The counters of one process.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Counters {
    /// The node id of the process. Files up to version 0.9.0 lack this field.
    pub(super) node: String,
    pub(super) run_id: String,
    /// The number of all commands that the process has run. A lower number later shows that the counters were reset.
    pub(super) commands: u64,
    pub(super) flushes: u64,
    /// The number of keys that the process has loaded at its start, or in its last full sync.
    pub(super) loaded_keys: u64,
}

impl Counters {
    /// The counters of a member; `None` if it does not report its commands.
    pub(super) fn from_member(member: &Member) -> Option<Self> {
        member.snapshot.as_ref()?.command_counts.as_ref()?;
        let info = member.info()?;
        Some(Self {
            node: member.id.to_string(),
            run_id: info.text("run_id").unwrap_or_default().to_owned(),
            commands: info.unsigned("total_commands_processed").unwrap_or(0),
            flushes: member.count_calls(&FLUSHES),
            loaded_keys: info.unsigned("rdb_last_load_keys_loaded").unwrap_or(0),
        })
    }
}

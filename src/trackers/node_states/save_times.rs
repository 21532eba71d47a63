//! The times of RDB saves, as state files up to version 0.9.0 store them. They are kept only as a part of the file format.

use serde::{Deserialize, Serialize};

use crate::counters::Process;
use rce_cluster::model::time::MonotonicTime;

/// The stored values of one node. The first poll clears them, so that version 0.9.0 finds no outdated ones after a downgrade.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct StoredSaveTimes {
    copies: StoredCopies,
    process: Option<Process>,
    saved_at: Option<u64>,
    loaded_keys: Option<u64>,
    offset: Option<u64>,
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
struct StoredCopies {
    memory: Option<StoredCopy>,
    file: Option<StoredCopy>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
struct StoredCopy {
    at: MonotonicTime,
    keys: u64,
    is_estimate: bool,
}

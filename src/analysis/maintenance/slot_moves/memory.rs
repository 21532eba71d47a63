//! How much data a node can take. The rule is that of the check `migration_unsafe`, so that a plan never causes its finding.

use rce_cluster::model::check_limits::Limits;

/// Memory that a node has for the keys of other nodes.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum FreeMemory {
    /// The node has a limited amount of memory.
    Bytes {
        /// Memory that the node can use and does not use yet.
        free: f64,
        /// Bytes until the node reaches the configured limit (`migration_target_memory_ratio`).
        below_limit: f64,
    },
    /// The node may evict any key. So it always has space, but loses other keys to make that space.
    Evicts,
}

impl FreeMemory {
    /// Bytes that the node may receive in one batch.
    pub(super) fn batch_limit(self, limits: &Limits) -> f64 {
        match self {
            Self::Bytes { free, below_limit } => {
                (free * limits.migration_incoming_ratio).min(below_limit).max(0.0)
            }
            Self::Evicts => f64::INFINITY,
        }
    }

    /// The memory that is left after the node has received this many bytes.
    pub(super) fn after_receiving(self, bytes: f64) -> Self {
        match self {
            Self::Bytes { free, below_limit } => {
                Self::Bytes { free: free - bytes, below_limit: below_limit - bytes }
            }
            Self::Evicts => Self::Evicts,
        }
    }
}

//! Estimates how long a huge key blocks the server that reads or writes it, and decides whether that can cause a failover.

use super::decision::Harm;
use super::room::STRING_TYPE;
use super::topology::writers::is_serving_primary;
use rce_cluster::model::address::Target;
use rce_cluster::model::cluster_view::ClusterView;
use rce_cluster::model::formats::{format_bytes, format_seconds};

/// A key is huge if it takes at least this many bytes of memory. A smaller one blocks a server for less than 50 ms.
pub const HUGE_BYTES: u64 = 4 << 20;

/// The bytes of memory that one byte in the `DUMP` of a collection stands for.
const MEMORY_PER_DUMPED_BYTE: u64 = 4;

/// The bytes of memory that `DUMP` and `RESTORE` handle in a second on a slow host. A collection takes time for each element.
const COLLECTION_SPEED: f64 = (32 << 20) as f64;
const STRING_SPEED: f64 = (128 << 20) as f64;

/// The size of a key in bytes, by what is known of it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum KeySize {
    String(u64),
    /// The memory of a key of any other type.
    InMemory(u64),
    /// The length of the `DUMP` of a key of any other type, if its memory was not measured.
    Dumped(u64),
}

impl KeySize {
    /// `measured` is the memory of the key on the server that it is from.
    pub fn from_dump(value: &[u8], measured: Option<u64>) -> Self {
        let bytes = measured.unwrap_or(0).max(value.len() as u64);
        if value.first() == Some(&STRING_TYPE) {
            return Self::String(bytes);
        }

        if measured.is_some() { Self::InMemory(bytes) } else { Self::Dumped(bytes) }
    }

    pub fn is_huge(self) -> bool {
        self.estimate_memory() >= HUGE_BYTES
    }

    /// The seconds for which the key can block a server, rounded up.
    pub fn estimate_seconds(self) -> u64 {
        let speed = if matches!(self, Self::String(_)) { STRING_SPEED } else { COLLECTION_SPEED };
        (self.estimate_memory() as f64 / speed).ceil() as u64
    }

    fn estimate_memory(self) -> u64 {
        match self {
            Self::String(bytes) | Self::InMemory(bytes) => bytes,
            Self::Dumped(bytes) => bytes * MEMORY_PER_DUMPED_BYTE,
        }
    }
}

/// Describes the pause of `node` while it reads or writes a key; `None` unless the key is huge. `key` is its quoted name.
pub fn find_pause(view: &ClusterView, node: &Target, key: &str, size: KeySize) -> Option<Harm> {
    if !size.is_huge() {
        return None;
    }

    let (KeySize::String(bytes) | KeySize::InMemory(bytes) | KeySize::Dumped(bytes)) = size;
    let seconds = size.estimate_seconds() as f64;
    let text = format!(
        "The key {key} has {}, and can block {node} for up to {}.",
        format_bytes(bytes),
        format_seconds(seconds)
    );
    if seconds <= view.node_timeout() || !can_be_flagged(view, node) {
        return Some(Harm::Caution(text));
    }

    Some(Harm::Risk(format!(
        "{text} That exceeds its cluster-node-timeout of {}, so it can fail over.",
        format_seconds(view.node_timeout())
    )))
}

/// The `cluster-node-timeout` in milliseconds under which a key safely causes no failover of `node`; `None` if the present one is enough.
pub fn choose_node_timeout(view: &ClusterView, node: &Target, size: KeySize) -> Option<u64> {
    let seconds = 2 * size.estimate_seconds();
    let is_needed = size.is_huge() && seconds as f64 > view.node_timeout() && can_be_flagged(view, node);
    is_needed.then_some(seconds * 1000)
}

/// Whether a server is a serving primary that other primaries would flag as failed.
fn can_be_flagged(view: &ClusterView, node: &Target) -> bool {
    view.owners().count() > 1 && is_serving_primary(view, node)
}

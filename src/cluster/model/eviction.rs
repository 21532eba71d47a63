//! Which keys a server may evict at its `maxmemory`.

use super::info::Info;
use super::node_snapshot::NodeSnapshot;

/// The kind of a `maxmemory-policy`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Eviction {
    /// `noeviction`, or an unknown policy
    NoKeys,
    /// `volatile-*`
    KeysWithTtl,
    /// `allkeys-*`
    AllKeys,
}

impl Eviction {
    pub fn parse(policy: &str) -> Self {
        match policy {
            _ if policy.starts_with("allkeys-") => Self::AllKeys,
            _ if policy.starts_with("volatile-") => Self::KeysWithTtl,
            _ => Self::NoKeys,
        }
    }

    /// Reads the policy in INFO; `None` if the server does not report it.
    pub fn from_info(info: &Info) -> Option<Self> {
        info.text("maxmemory_policy").map(Self::parse)
    }

    /// The share of a node's keys that this policy can evict. The argument is the number of all keys, and the number of keys with a
    /// TTL. The result also serves as an estimate of the evictable share of the memory.
    pub(crate) fn measure_share(self, (keys, with_ttl): (u64, u64)) -> f64 {
        match self {
            Self::NoKeys => 0.0,
            Self::KeysWithTtl => with_ttl as f64 / keys.max(1) as f64,
            Self::AllKeys => 1.0,
        }
    }
}

impl NodeSnapshot {
    /// Which keys the server may evict; `None` if it does not report its policy.
    pub fn eviction(&self) -> Option<Eviction> {
        Eviction::from_info(self.info.as_deref().ok()?)
    }
}

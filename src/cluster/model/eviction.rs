//! Which keys a server may evict at its `maxmemory`.

use super::info::{Info, sum_databases};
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

    /// The share of a node's keys that it can evict with this policy. The result also serves as an estimate of the evictable share of
    /// the memory. INFO does not show which blessed keys have a TTL. So with such keys and a `volatile-*` policy, it is an upper limit.
    pub(crate) fn measure_share(self, keys: StoredKeys) -> f64 {
        self.measure_share_by_policy(keys).min(1.0 - keys.blessed_share())
    }

    /// Whether `BLESS` leaves fewer keys to evict than the policy does.
    pub fn is_limited_by_bless(self, keys: StoredKeys) -> bool {
        self.measure_share(keys) < self.measure_share_by_policy(keys)
    }

    fn measure_share_by_policy(self, keys: StoredKeys) -> f64 {
        match self {
            Self::NoKeys => 0.0,
            Self::KeysWithTtl => keys.with_ttl as f64 / keys.all.max(1) as f64,
            Self::AllKeys => 1.0,
        }
    }
}

/// The numbers of keys in all databases of a server.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct StoredKeys {
    pub all: u64,
    pub with_ttl: u64,
    /// The keys that `BLESS` protects from eviction. Redis has that command since 8.12.
    pub blessed: u64,
}

impl StoredKeys {
    pub fn from_info(info: &Info) -> Self {
        Self {
            all: sum_databases(info, "keys"),
            with_ttl: sum_databases(info, "expires"),
            blessed: info.unsigned("blessed_keys").unwrap_or(0),
        }
    }

    pub fn blessed_share(self) -> f64 {
        self.blessed.min(self.all) as f64 / self.all.max(1) as f64
    }
}

impl NodeSnapshot {
    /// Which keys the server may evict; `None` if it does not report its policy.
    pub fn eviction(&self) -> Option<Eviction> {
        Eviction::from_info(self.info.as_deref().ok()?)
    }
}

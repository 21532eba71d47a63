//! The owner and the environment of a cluster, by which its alerts are routed.

use std::sync::Arc;

use serde::{Deserialize, Serialize};

/// The keys `owner` and `environment` of a cluster.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ClusterLabels {
    /// The team that gets the alerts of the cluster.
    pub owner: Option<Arc<str>>,
    pub environment: Option<Arc<str>>,
}

impl ClusterLabels {
    /// The names of the two labels in the configuration, in JSON and in URLs.
    pub const KEYS: [&str; 2] = ["owner", "environment"];

    /// The names of the two labels in metrics and alerts.
    pub const NAMES: [&str; 2] = ["redis_owner", "redis_environment"];

    /// The values, in the order of [`Self::KEYS`].
    pub fn values(&self) -> [Option<&str>; 2] {
        [self.owner.as_deref(), self.environment.as_deref()]
    }

    /// Pairs each label that is set with its name. `names` is `KEYS` or `NAMES`.
    pub fn pair_with(&self, names: [&'static str; 2]) -> impl Iterator<Item = (&'static str, &str)> {
        names.into_iter().zip(self.values()).filter_map(|(name, value)| Some((name, value?)))
    }
}

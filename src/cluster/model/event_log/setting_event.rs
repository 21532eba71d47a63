//! The event of a changed setting.

use std::sync::Arc;

use serde::{Deserialize, Serialize};

/// A setting that has changed in the same way on some nodes. It is one of those that the exporter queries, and none of them is secret.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SettingEvent {
    pub setting: String,
    pub before: String,
    pub now: String,
    /// Labels of the nodes.
    pub nodes: Vec<Arc<str>>,
}

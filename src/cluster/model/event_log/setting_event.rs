//! The event of a changed setting.

use std::sync::Arc;

use serde::{Deserialize, Serialize};

/// A setting that has changed from the same old value to the same new value on some nodes. The values can be shown, because the
/// exporter queries no secret settings.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SettingEvent {
    pub setting: String,
    pub before: String,
    pub now: String,
    /// Labels of the nodes.
    pub nodes: Vec<Arc<str>>,
}

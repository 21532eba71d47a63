//! Mass evictions: a primary has evicted a large share of its keys at once.

use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::model::cluster_nodes::NodeId;
use crate::model::formats::{format_bytes, format_percent};
use crate::model::replying_node::buffer_kinds::BufferKind;

/// What has caused a mass eviction. Sizes are in bytes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum EvictionCause {
    /// One kind of buffer has grown. `bytes` is its largest size; `None` if it was large only between two polls.
    Buffers { kind: BufferKind, bytes: Option<u64> },
    /// `maxmemory` was below the memory in use. `earlier` is the higher limit before that, if there was one.
    Limit { maxmemory: u64, earlier: Option<u64> },
    /// The values have grown: fewer keys take as much memory as before.
    LargerValues,
    /// No cause is visible, because the memory was free again at the next poll.
    #[default]
    Unknown,
}

impl EvictionCause {
    /// Describes in one sentence, without a full stop, that `node` has evicted this `share` of its keys, and why.
    pub fn describe(self, node: &str, share: f32) -> String {
        let share = format_percent(f64::from(share));
        format!("{share} of the keys evicted by {node}, because {}", self.describe_reason())
    }

    /// Describes the cause, as the words after "because".
    pub fn describe_reason(self) -> String {
        match self {
            Self::Buffers { kind, bytes: Some(bytes) } => {
                format!("{} grew to {}", kind.describe(), format_bytes(bytes))
            }
            Self::Buffers { kind, bytes: None } => {
                format!("{} filled its memory for a moment", kind.describe())
            }
            Self::Limit { maxmemory, earlier: Some(earlier) } => {
                format!("its maxmemory fell from {} to {}", format_bytes(earlier), format_bytes(maxmemory))
            }
            Self::Limit { maxmemory, earlier: None } => {
                format!("a maxmemory of {} came into effect", format_bytes(maxmemory))
            }
            Self::LargerValues => "a big key or larger values took their memory".to_owned(),
            Self::Unknown => {
                "buffers of clients, a script or a big key filled its memory between two polls".to_owned()
            }
        }
    }

    /// The name of the cause in JSON: the kind of buffer, `maxmemory`, `larger_values` or `unknown`.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Buffers { kind, .. } => kind.as_str(),
            Self::Limit { .. } => "maxmemory",
            Self::LargerValues => "larger_values",
            Self::Unknown => "unknown",
        }
    }
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct MassEviction {
    pub node: NodeId,
    pub label: Arc<str>,
    /// The number of keys before the eviction.
    pub keys: u64,
    /// The share of these keys that was lost.
    pub share: f32,
    pub cause: EvictionCause,
}

impl MassEviction {
    /// Describes the eviction in one sentence, without a full stop.
    pub fn describe(&self) -> String {
        self.cause.describe(&self.label, self.share)
    }
}

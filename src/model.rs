//! Types that all other modules share: slots, node snapshots, the cluster view, findings. They hold data and calculate
//! with it, and use no clock, socket, environment or task.

pub mod address;
pub mod check_limits;
pub(crate) mod child_process;
pub(crate) mod client_failures;
pub mod clock_offset;
#[doc(hidden)]
pub mod cluster_labels;
pub mod cluster_nodes;
pub mod cluster_view;
pub(crate) mod command_kinds;
pub mod control_characters;
pub mod error_codes;
pub mod errors;
pub mod event_log;
pub(crate) mod eviction;
pub mod finding;
pub(crate) mod formats;
pub(crate) mod gap_reason;
pub mod grouping;
pub(crate) mod hosts;
pub mod impact;
pub mod info;
pub mod log_message;
pub(crate) mod markdown_escape;
pub mod migration;
pub mod node_snapshot;
#[doc(hidden)]
pub mod operator;
pub mod persistence;
pub(crate) mod plural;
pub mod reply;
pub(crate) mod replying_node;
pub mod server_version;
pub mod service;
mod severity;
pub mod shell_quote;
pub mod slots;
pub(crate) mod stored;
pub mod text_encoding;
pub mod time;
pub mod units;
pub(crate) mod word_search;

pub use crate::released::model::{
    alert, failover_traffic, forecast, history_summary, hot_slots, key_loss, note, previous_poll,
    service_gaps, slot_transfer, usage_series,
};
#[doc(hidden)]
pub use crate::released::model::{new_connections, stall, write_pause};

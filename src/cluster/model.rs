//! Types that all other modules share: slots, node snapshots, the cluster view, findings. They hold data and calculate
//! with it, and use no clock, socket, environment or task.

pub mod address;
pub mod check_limits;
pub mod child_process;
pub mod client_failures;
pub mod clock_offset;
#[doc(hidden)]
pub mod cluster_labels;
pub mod cluster_nodes;
pub mod cluster_view;
pub mod command_kinds;
pub mod control_characters;
pub mod error_codes;
pub mod errors;
pub mod event_log;
pub mod eviction;
pub mod finding;
pub mod formats;
pub mod gap_reason;
pub mod grouping;
pub mod hosts;
pub mod impact;
pub mod info;
pub mod log_message;
pub mod markdown_escape;
pub mod migration;
pub mod node_snapshot;
#[doc(hidden)]
pub mod operator;
pub mod persistence;
pub mod plural;
mod released;
pub mod reply;
pub mod replying_node;
pub mod server_version;
pub mod service;
mod severity;
pub mod shell_quote;
pub mod slots;
pub mod stored;
pub mod text_encoding;
pub mod time;
pub mod units;
pub(crate) mod word_search;

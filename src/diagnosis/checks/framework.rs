//! What every check is built from: its row, the data of a poll, remembered facts, and parts of findings. It uses no subject.

pub(super) mod away_nodes;
pub(super) mod cache;
pub(super) mod context;
pub(super) mod denied_settings;
pub mod note;
pub(super) mod paste_use;
pub(crate) mod prelude;
pub(super) mod redis_cli;
pub(super) mod remembered;
pub(super) mod row;
pub(super) mod setting_change;
pub(super) mod source;

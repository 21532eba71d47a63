//! The building blocks of every check: its row in the table, the data of a poll, facts from earlier polls, and helpers for findings. This
//! module imports none of the folders that contain checks.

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

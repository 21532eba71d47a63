//! The operation `rejoin`.

use super::error::{RepairError, Result};
use super::session::Session;
use crate::cli::repair::Rejoin;

/// Saves the nodes that wait for a full sync with keys, releases the holds of the shard, and restores the missing keys.
pub(super) async fn run(_session: &mut Session, _arguments: &Rejoin) -> Result<()> {
    Err(RepairError::Invalid("KEYS: not built yet".to_owned()))
}

//! The progress and the speed of slot migrations.
//!
//! Other modules may read the transfers and the reshards.

mod progress;
mod transfers;

pub(super) use progress::{MigrationTracker, update_statuses};
pub(super) use transfers::SlotTransferTracker;
pub use transfers::facts::{Reshard, SlotTransfer, TransferTotals};

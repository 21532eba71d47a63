//! The progress, the speed and the failures of slot migrations.
//!
//! Other modules may read the transfers, the reshards and the calls of `MIGRATE`.

mod calls;
mod causes;
mod failures;
mod progress;
mod transfers;

pub(crate) use causes::MigrateError;
pub(super) use failures::MigrateTracker;
pub(crate) use failures::{CallsByMigration, FailedMigrate, MigrateCalls};
pub(super) use progress::{MigrationTracker, update_statuses};
pub(super) use transfers::SlotTransferTracker;
pub use transfers::facts::{Reshard, SlotTransfer, TransferTotals};

//! The progress, the speed and the failures of slot migrations.
//!
//! Other modules may read the transfers, the reshards and the calls of `MIGRATE`.

mod calls;
mod causes;
mod failures;
mod progress;
mod transfers;

pub use causes::MigrateError;
pub(crate) use failures::CallsByMigration;
pub(super) use failures::MigrateTracker;
pub use failures::{FailedMigrate, MigrateCalls};
pub(super) use progress::{MigrationTracker, update_statuses};
pub(super) use transfers::SlotTransferTracker;
pub use transfers::Transfers;
pub use transfers::facts::{Reshard, SlotTransfer, TransferTotals};

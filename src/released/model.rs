//! The modules of `model` whose types are defined in their subjects.

/// Whether the alert of a check is due.
pub mod alert {
    pub use crate::alerts::{Alert, AlertPlace};
}

/// How many of a shard's commands reach its new primary after a failover.
pub mod failover_traffic {
    pub use crate::parse::client_list::RedirectedClients;
    pub use crate::trackers::failover::{ClientListResult, FailoverTraffic, MIN_REDIRECTS};
}

/// When a node will reach a limit.
pub mod forecast {
    pub use crate::trackers::forecasts::{Forecast, Resource, Usage, UsageDetail};
}

/// What earlier polls contribute to the results of the current one.
pub mod history_summary {
    #[doc(hidden)]
    pub use crate::model::event_log::{NodeChange, TopologyChange};
    pub use crate::trackers::HistorySummary;
    pub use crate::trackers::counter_rates::{Counter, CounterRates};
    pub use crate::trackers::data_loss::OrphanedKeys;
    #[doc(hidden)]
    pub use crate::trackers::data_loss::{DataLoss, KeyHistory, KeyLoss, LossCause};
    pub use crate::trackers::failover::{ChangeTotals, Failover};
    pub use crate::trackers::node_states::StateFailure;
    pub use crate::trackers::replication::{FullSyncs, LagSource, ReplicationLag};
    pub use crate::trackers::requests::OwnerRate;
    pub use crate::trackers::slots::SlotConflicts;
}

/// The slots that keep a node busy.
pub mod hot_slots {
    #[doc(hidden)]
    pub use crate::model::node_snapshot::{HotKey, KeyLoad};
    pub use crate::trackers::load::{HotSlot, find_hot_slots};
}

/// Keys that were lost.
pub mod key_loss {
    pub use crate::shard::{MIN_LOST_KEYS, is_loss, is_most_lost};
    pub use crate::trackers::data_loss::{DataLoss, KeyHistory, KeyLoss, LossCause, MovedLoss};
}

/// Remarks on the result of a poll that are not problems of the cluster.
pub mod note {
    pub use crate::checks::framework::note::Note;
}

/// The previous poll, with which checks compare the current one.
pub mod previous_poll {
    pub use crate::trackers::previous_poll::PreviousPoll;
}

/// The times in which slots were not served.
pub mod service_gaps {
    pub use crate::model::gap_reason::GapReason;
    pub use crate::trackers::slots::{Gap, MAX_GAP_AGE, ServiceRecord};
}

/// The speed and the progress of slots that move.
pub mod slot_transfer {
    pub use crate::trackers::migrations::{Reshard, SlotTransfer, TransferTotals};
}

/// The growth of a resource over hours and days.
pub mod usage_series {
    pub use crate::trackers::forecasts::{SAMPLE_SECONDS, Trend, UsageSeries, WITHIN_HOURS};
}

// The tests of released versions use these paths.
#[doc(hidden)]
pub mod new_connections {
    pub use crate::model::node_snapshot::new_connections::ConnectionProbe;
}

#[doc(hidden)]
pub mod stall {
    pub use crate::parse::slow_log::SlowLogFailure;
}

#[doc(hidden)]
pub mod write_pause {
    pub use crate::parse::blocked_clients::ListFailure;
}

//! How busy each node is, with what, and how fast it replies. It also has the stalls, the hot slots, and the series for the
//! charts of the status page.
//!
//! Other modules may read `NodeLoad`, `PingTimes` and the series, and find hot slots.

mod activity;
mod background_flush;
mod busy_time;
mod delays;
mod facts;
mod link_delays;
mod packet_loss;
mod paths;
mod ping_times;
mod reply_times;
mod saturation;
mod shard_series;
mod slot_rates;
mod slow_log;
mod slow_pings;
mod stall_causes;
mod stalls;
mod surroundings;
mod sync_times;
mod time_use;
mod tracker;
mod waits;

pub use facts::{
    Activity, CommandTime, Delays, LinkDelay, NodeLoad, PacketLoss, SlowReplies, ThreadTime, TimeUse,
};
pub(super) use ping_times::PingTimeTracker;
pub use ping_times::PingTimes;
pub(super) use shard_series::SeriesTracker;
pub use shard_series::facts::{Figure, MAX_PAUSE_INTERVALS, MAX_STEPS, Point, STEP_SECONDS, ShardSeries};
pub use slot_rates::{HotSlot, find_hot_slots};
pub use stall_causes::waits_by_design;
pub use stalls::{STALL_WINDOW, find_tolerated_wait};
pub(super) use sync_times::SyncDetector;
pub(super) use tracker::LoadTracker;

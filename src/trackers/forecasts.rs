//! When memory, connections and the time of the main thread will reach their limits.
//!
//! Other modules may read the forecasts and their trends.

mod buffer_growth;
mod facts;
mod keys_without_ttl;
mod near_limits;
mod recent_growth;
mod sync_durations;
mod tracker;
mod usage;
mod usage_series;

pub use facts::{Forecast, Resource, Usage, UsageDetail};
pub use keys_without_ttl::MIN_NEW_KEYS;
pub(super) use tracker::ForecastTracker;
pub use tracker::Forecasts;
pub use usage_series::{SAMPLE_SECONDS, Trend, UsageSeries, WITHIN_HOURS};

//! Replication lag, links, full syncs and clocks.

mod clocks;
mod excuses;
mod full_syncs;
mod graces;
mod lag;
mod lag_age;
mod lag_causes;
mod links;
mod missing_keys;
mod replicas;
mod stream;
mod sync_fallback;
mod unstable_links;

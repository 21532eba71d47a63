//! Replication lag, links, full syncs and clocks.

mod clocks;
mod full_syncs;
mod lag;
mod lag_age;
mod lag_causes;
mod links;
mod replicas;
mod stream;
mod sync_fallback;

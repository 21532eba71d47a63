//! Replication lag, links, full syncs and clocks.

mod clocks;
mod full_syncs;
mod lag;
mod links;
mod replicas;

//! The memory of nodes and hosts.

mod beyond_eviction;
mod caches_and_hosts;
mod contents;
mod fragmentation;
mod full_memory;
mod growth;
mod hit_rates;
mod limits;

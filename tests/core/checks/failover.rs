//! Failovers, and whether shards are ready for one.

mod detection;
mod failure_domains;
mod forgotten_replicas;
mod handovers;
mod progress;
mod readiness;
mod repeated_handovers;
mod traffic;

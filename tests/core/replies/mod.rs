//! Tests of what becomes of replies: from the parsers to the metrics.

mod damaged;
mod fuzz_regressions;
mod fuzz_seeds;
mod hostile;
mod nodes;
mod properties;
mod recorded_metrics;
mod recorded_slots;
mod simulated_cluster;
mod topology;

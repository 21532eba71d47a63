//! The four signals with their limits, and memory, keys, hit rate and the time until full: of a node, a shard or a cluster. The pages,
//! the JSON and `check` only print these values.

mod measure;
mod series;
mod values;

pub use measure::ClusterSignals;
pub(crate) use measure::SignalSources;
pub use series::SignalSeries;
pub use values::{CoverageSignal, FragmentationSignal, GossipSignal, LagSignal, MemoryUse, Signal, Signals};

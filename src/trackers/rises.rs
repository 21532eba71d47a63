//! Finds the rises on each node: INFO values, error rates and command rates that are far above their peak of five to ten minutes earlier.
//! No check reads them. `alerts::changes` shows them under the findings that open at the same time.

mod measure;
mod peaks;
mod signals;
mod tracker;

pub use signals::{Family, Signal};
pub use tracker::{Rise, RiseTracker, SAME_TIME};

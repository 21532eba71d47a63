//! Finds the numbers of each node that are far above their highest value of five to ten minutes earlier. No check reads them:
//! `alerts::changes` shows them under the findings that open at the same time.

mod measure;
mod peaks;
mod signals;
mod tracker;

pub use signals::{Family, Signal};
pub use tracker::{Rise, RiseTracker, SAME_TIME};

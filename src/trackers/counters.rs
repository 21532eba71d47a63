//! Compares the counters in two replies of a node: whether they are from the same process, and by how much a counter has grown.
//! The section *Counters* of docs/development/architecture.md has the rules for restarts, missed polls and `CONFIG RESETSTAT`.
//!
//! A tracker keeps its counters in `Readings`. A check compares with the previous reply through `PreviousPoll`. Both give a
//! `Span`, which computes the growth.

mod growth;
mod process;
mod readings;

pub(crate) use growth::Span;
pub(super) use growth::Totals;
pub use growth::{count_growth, measure_growth};
pub(super) use process::{Process, as_run_id, as_run_id_text};
pub(super) use readings::{Continuity, Readings, Window};

//! The operations of `repair` on real servers. `REPAIR=full` adds the long tests.

mod harness;
mod holds;

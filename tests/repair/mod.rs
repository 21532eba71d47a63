//! The operations of `repair` on real servers. `REPAIR=full` adds the long tests.

mod decisions;
mod harness;
mod holds;
mod membership;
mod promote;
mod slots;

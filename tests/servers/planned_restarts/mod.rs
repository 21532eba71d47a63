//! The scripts of `deploy/scripts` on real clusters under load: they restart all nodes without a failed command. And the
//! opposite: where `ok-to-stop` says no, the outage that it predicts happens.
//!
//! `make long RUN=maintenance` also restarts the nodes in a naive order and tries every reason; `RCE_SERVER` and `RCE_CLI` choose the
//! server.

mod outages;
mod scripts;
mod slot_moves;
mod stateful_set;

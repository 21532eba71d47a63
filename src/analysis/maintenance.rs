//! Answers the questions that come before maintenance, from the newest poll: may these nodes be stopped, in which order can all
//! be restarted, and which slots must move to even out the primaries or to empty one? One file per question.
//!
//! The answers are functions of a [`PollResult`](crate::poll_result::PollResult). Nothing here queries or changes a server;
//! the commands that change something are part of the answers.

pub mod named_nodes;
pub mod ok_to_stop;
pub mod restart_plan;
mod shards;
pub mod slot_moves;
mod waits;

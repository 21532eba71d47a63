//! The exposition of the recorded states: golden files, and a comparison with the known facts about each state.

use std::sync::Arc;

use common::captures::State;
use rce_analysis::poll_result::PollResult;
use rce_cluster::model::address::AddressTranslator;

/// The result of one poll of a recorded state.
fn poll_once(state: &State) -> Arc<PollResult> {
    let replies: Vec<_> = state.nodes().into_iter().map(|(_, replies)| replies).collect();
    common::analyzed_replies::analyze_replies(&replies, AddressTranslator::default(), 1)
}

mod exposition;
mod findings;
mod truth;

//! Requests of applications that fail, are refused, are redirected or wait in a pause.
//!
//! Other subjects may ask for the requests of a node, and for the rate at which it refuses them.

pub(super) mod client_errors;
pub(super) mod commands_refused;
mod failing_request_sentences;
mod failure_causes;
mod lasting_refusals;
pub(super) mod redirect_storm;
mod refusal_rates;
mod removed_nodes;
pub(super) mod requests_failing;
mod spread_failures;

pub(super) use commands_refused::paused_writes::note_possible_pauses;
pub(super) use failure_causes::find_requests;
pub(super) use refusal_rates::rate_of_refusals;
pub(super) use requests_failing::note_stopped_requests;

//! Requests of applications that fail, are refused, are redirected or wait in a pause.

pub(super) mod client_errors;
pub(super) mod commands_refused;
mod error_descriptions;
pub(super) mod redirect_storm;
mod refusal_rates;
pub(super) mod requests_failing;

pub(super) use commands_refused::paused_writes::note_possible_pauses;
pub(super) use error_descriptions::find_requests;
pub(super) use refusal_rates::rate_of_refusals;
pub(super) use requests_failing::note_stopped_requests;

//! Requests of applications that fail, are refused, are redirected or wait in a pause.

pub(super) mod client_errors;
pub(super) mod commands_refused;
mod paused_owners;
pub(super) mod redirect_storm;
mod refusal_rates;
mod request_errors;
pub(super) mod requests_failing;

pub(super) use commands_refused::paused_writes::note_possible_pauses;
pub(super) use refusal_rates::rate_of_refusals;
pub(super) use request_errors::find_requests;
pub(super) use requests_failing::note_stopped_requests;

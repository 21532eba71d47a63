//! Combines all checks into the outcome of one poll: the check results, the notes, and the effect on clients.

pub(super) mod client_failures;
pub(super) mod cluster_impact;
pub(super) mod coverage;
pub(super) mod evaluation;
pub(super) mod groups;
mod key_prefixes;
mod node_service;
pub(super) mod notes;
mod queues;
mod replica_causes;
pub(super) mod uncounted_harm;
mod watched_keys;

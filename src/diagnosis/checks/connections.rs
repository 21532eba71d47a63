//! Connections of clients: whether a node accepts new ones, and keeps the open ones.
//!
//! Other subjects may ask whether a node refuses new connections, which client holds them, and which certificates expire.

pub(super) mod cert_expiring;
pub(super) mod clients_near_limit;
pub(super) mod clients_rejected;
pub(super) mod connections_refused;
mod leading_client;
mod new_connections;

pub(super) use cert_expiring::evaluate_certificates;
pub(super) use leading_client::with_leading_client;
pub(super) use new_connections::{ConnectFailure, find_failed_probes, find_refusal, is_at_connection_limit};

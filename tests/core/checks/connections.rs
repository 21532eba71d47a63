//! Connections of clients, and certificates.

mod certificates;
mod client_groups;
mod exporter_certificates;
mod limits;
mod new_connections;

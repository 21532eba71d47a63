//! Connections of clients, and certificates.

mod certificates;
mod exporter_certificates;
mod limits;
mod new_connections;

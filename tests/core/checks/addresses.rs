//! The addresses and names of nodes.

mod client_addresses;
mod host_names;
mod new_addresses;
mod node_identity;
mod own_address;

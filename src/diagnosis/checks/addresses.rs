//! The addresses of nodes: whether peers and clients are directed to an address at which the node listens.
//!
//! Other subjects may ask whether the address of a node is wrong, outdated or internal.

pub(super) mod address_lost;
pub(super) mod hostname_unresolved;
mod internal_addresses;
mod outdated_addresses;
mod own_address;
mod wrong_address;

pub(super) use hostname_unresolved::note_unresolved;
pub(super) use internal_addresses::{InternalAddresses, note_outside};
pub(super) use outdated_addresses::find_outdated_addresses;
pub(super) use own_address::note_own_addresses;
pub use own_address::{OWN_ADDRESS_DIFFERS, describe_own_address};
pub(super) use wrong_address::find_wrong_address;

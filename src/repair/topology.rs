//! The operations on the topology. Their decisions are in `rce_operations::topology`.

pub(super) mod assign;
mod census;
pub(super) mod close_slots;
pub(super) mod functions;
pub(super) mod membership;
mod migrate;
mod moving_keys;
mod plans;
pub(super) mod promote;
pub(super) mod resync;
mod servers;
pub(super) mod set;

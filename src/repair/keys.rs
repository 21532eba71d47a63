//! Moves keys: from a server or a file, to a file or to their owners. The operations on keys are built from these parts.

pub(super) mod claims;
pub(super) mod foreign_keys;
pub(super) mod missing;
mod owner;
pub(super) mod restorer;
pub(super) mod scanner;

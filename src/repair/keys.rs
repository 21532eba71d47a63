//! Moves keys: from a server or a file, to a file or to their owners. The operations on keys are built from these parts.

pub(super) mod foreign_keys;
pub(super) mod missing;
pub(super) mod owner;
pub(super) mod reads;
pub(super) mod restorer;
pub(super) mod scanner;
pub(super) mod sizes;

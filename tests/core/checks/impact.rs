//! What faults cost clients.

pub(super) mod shares;

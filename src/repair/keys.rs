//! Moves keys: from a server or a file, to a file or to their owners. The operations on keys are built from these parts.

pub(super) mod batch;
pub(super) mod file_reader;
pub(super) mod file_writer;
pub(super) mod foreign_keys;
mod owner;
pub(super) mod resp_reader;
pub(super) mod restorer;
pub(super) mod scanner;

//! The file of `save`: its format, and how it is written and read.

pub(super) mod batch;
pub(super) mod file_reader;
pub(super) mod file_writer;
mod free_space;
pub(super) mod resp_reader;

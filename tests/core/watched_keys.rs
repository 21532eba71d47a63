//! The reads of watched keys, with simulated keys on a simulated cluster.

mod groups;
mod not_reading;
mod reads;
mod simulated_keys;

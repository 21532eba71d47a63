//! Code that was written against the library of 0.3.0.
//!
//! Each line of `items_*.rs` compiles only while one item keeps its path and its type: a function, method, constant, field, variant
//! or the traits of a type. `Type { ..a }` compiles only while all fields of the type are public. New fields, new variants and longer
//! tables are no error. Only the structs in `literals.rs` may not get fields.

mod items_1;
mod items_2;
mod items_3;
mod items_4;
mod items_5;
mod items_6;
mod literals;
mod usage;

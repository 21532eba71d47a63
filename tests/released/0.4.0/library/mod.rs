//! Code that was written against the library of 0.4.0.
//!
//! Each line of `items.rs` compiles only while one item keeps its path and its type. It has the items that 0.4.0 has added; the
//! library of 0.3.0 has all others. `../public_items.txt` lists both. The types in `literals.rs` may not get fields.

mod items;
mod literals;
mod usage;

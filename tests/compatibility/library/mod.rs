//! Tests the promise that Rust code which was written against a released version compiles and runs with this library.

mod public_items;

#[path = "../../released/0.2.0/library/mod.rs"]
#[rustfmt::skip]
#[allow(warnings, clippy::all, clippy::restriction, reason = "it never changes, whatever later compilers think of it")]
mod version_0_2_0;

#[path = "../../released/0.3.0/library/mod.rs"]
#[rustfmt::skip]
#[allow(warnings, clippy::all, clippy::restriction, reason = "it never changes, whatever later compilers think of it")]
mod version_0_3_0;

#[path = "../../released/0.4.0/library/mod.rs"]
#[rustfmt::skip]
#[allow(warnings, clippy::all, clippy::restriction, reason = "it never changes, whatever later compilers think of it")]
mod version_0_4_0;

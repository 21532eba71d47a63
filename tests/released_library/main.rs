//! Tests the promise that Rust code which was written against a released version compiles and runs with this library.
//!
//! It is a program of its own, so that `cargo check --test released_library` finds a break in seconds.

#[allow(
    clippy::disallowed_methods,
    clippy::indexing_slicing,
    clippy::unwrap_used,
    reason = "a test fails by panicking, and reads files"
)]
mod public_items;

#[path = "../released/0.2.0/library/mod.rs"]
#[rustfmt::skip]
#[allow(warnings, clippy::all, clippy::restriction, reason = "it never changes, whatever later compilers think of it")]
mod version_0_2_0;

#[path = "../released/0.3.0/library/mod.rs"]
#[rustfmt::skip]
#[allow(warnings, clippy::all, clippy::restriction, reason = "it never changes, whatever later compilers think of it")]
mod version_0_3_0;

#[path = "../released/0.4.0/library/mod.rs"]
#[rustfmt::skip]
#[allow(warnings, clippy::all, clippy::restriction, reason = "it never changes, whatever later compilers think of it")]
mod version_0_4_0;

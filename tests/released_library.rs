//! Tests the promise that Rust code which was written against a released version compiles and runs with this library.
//!
//! It is a program of its own, so that `cargo check --test released_library` finds a break in seconds.

#[path = "released/0.2.0/library/mod.rs"]
#[rustfmt::skip]
#[allow(warnings, clippy::all, clippy::restriction, reason = "it never changes, whatever later compilers think of it")]
mod version_0_2_0;

#[path = "released/0.3.0/library/mod.rs"]
#[rustfmt::skip]
#[allow(warnings, clippy::all, clippy::restriction, reason = "it never changes, whatever later compilers think of it")]
mod version_0_3_0;

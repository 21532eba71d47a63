//! Checks that must hold for every reply of a server, configuration file and pasted text. Each function takes bytes and
//! panics if a check fails. `make long RUN=fuzz` searches for such bytes. `tests/core/replies/fuzz_regressions.rs` runs the functions with
//! the recorded replies, and with all bytes that failed in the past.

pub mod disclosure;
pub mod files;
pub mod mutate;
pub mod nodes;
pub mod paste;
pub mod polls;

/// What the exporter made of an input. Most checks apply only to accepted inputs, so they prove nothing if all inputs are refused.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Outcome {
    /// The exporter has parsed the input.
    Accepted,
    /// The exporter has rejected the input with an error.
    Refused,
}

impl Outcome {
    fn of<T, E>(result: &Result<T, E>) -> Self {
        if result.is_ok() { Self::Accepted } else { Self::Refused }
    }
}

#[allow(dead_code, reason = "shared with the tests")]
#[path = "../../tests/common/html_page.rs"]
mod markup;
#[allow(dead_code, reason = "shared with the tests")]
#[path = "../../tests/common/plurals.rs"]
mod plurals;
#[allow(dead_code, reason = "shared with the tests")]
#[path = "../../tests/common/samples.rs"]
mod samples;

//! Ends a command: prints its result or its error, and returns its exit code.

use std::process::ExitCode;

use crate::run::exit_code::{self, FAILED, INVALID, UNKNOWN};
use crate::run::maintenance::{MaintenanceError, Output};
use crate::run::output::{self, print_error};

/// Prints an error, and returns this exit code.
pub fn fail(error: impl ToString, code: u8) -> ExitCode {
    print_error(&error.to_string());
    ExitCode::from(code)
}

/// Prints the result of a command that has succeeded.
pub fn print(text: &str) -> ExitCode {
    ExitCode::from(output::print(text, 0, FAILED))
}

/// Prints the answer of a command about maintenance. Its exit code is 0 for yes, 1 for no, 3 if it cannot tell.
pub(super) fn answer(result: Result<Output, MaintenanceError>) -> ExitCode {
    match result {
        Ok(Output { text, verdict }) => output::print(&text, exit_code::of_answer(verdict), UNKNOWN).into(),
        Err(MaintenanceError::Output(code)) => ExitCode::from(code),
        Err(error @ (MaintenanceError::UnknownNodes(_) | MaintenanceError::UnknownCluster { .. })) => {
            fail(error, INVALID)
        }
        Err(error @ MaintenanceError::Exporter(_)) => fail(error, UNKNOWN),
    }
}

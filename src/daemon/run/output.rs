//! Writes the output of commands to standard output, where the reader may have closed the pipe and the disk may be full.
//!
//! Texts contain names and errors from servers and from pasted text. So control characters are replaced here, for all commands.

use std::io::{self, ErrorKind, Write};

use super::exit_code::CLOSED_PIPE;
use rce_cluster::model::control_characters::{escape_in_json, replace_in_lines};

/// Writes `text` to standard output, and returns the exit code: `done` after a success, and `failed` after an error, whose reason goes to
/// standard error. A closed pipe, as with `| head`, has an exit code of its own and no message.
pub fn print(text: &str, done: u8, failed: u8) -> u8 {
    print_with_colours(&replace_in_lines(text), done, failed)
}

/// Like [`print()`], for a text with sequences for colours. The code that has added them must have replaced all other control
/// characters.
pub fn print_with_colours(text: &str, done: u8, failed: u8) -> u8 {
    let mut out = io::stdout().lock();
    exit_code_after_writing(out.write_all(text.as_bytes()).and_then(|()| out.flush()), done, failed)
}

/// The exit code for the result of writing to standard output, as described at [`print()`].
pub fn exit_code_after_writing(written: io::Result<()>, done: u8, failed: u8) -> u8 {
    match written {
        Ok(()) => done,
        Err(error) if error.kind() == ErrorKind::BrokenPipe => CLOSED_PIPE,
        Err(error) => {
            print_error(&format!("cannot write to standard output: {error}"));
            failed
        }
    }
}

/// Writes a line to standard error. An error is ignored, because there is no other place to report it.
pub fn print_error(text: &str) {
    writeln!(io::stderr(), "{}", replace_in_lines(text)).unwrap_or_default();
}

/// Returns JSON as commands print it.
pub fn format_json(json: &serde_json::Value) -> String {
    escape_in_json(&format!("{json:#}\n"))
}

//! Runs the command lines of steps, and tells which of them have failed.

use std::path::Path;
use std::process::Command;

use crate::common::real_servers::{HANGS, cli_program};

/// Parts of the output of a command that has failed.
const ERRORS: [&str; 10] = [
    "ERR",
    "Error: ",
    "MOVED ",
    "BUSY",
    "UNKILLABLE",
    "CLUSTERDOWN ",
    "Could not",
    "Invalid",
    "sh: ",
    "redis-cluster-exporter: ",
];

/// Higher limits of a line are meant for large datasets, which no scenario has.
const MAX_OWN_SECONDS: u64 = 600;

/// The exit code of `timeout` when it has ended a command.
const TIMED_OUT: i32 = 124;

/// A command line that has ended.
pub(super) struct Ran {
    pub(super) line: String,
    pub(super) output: String,
    pub(super) code: Option<i32>,
}

impl Ran {
    /// Runs a line in a shell, and agrees if it asks.
    pub(super) fn run(line: &str, directory: &Path, password: Option<&str>) -> Self {
        let script =
            format!("echo yes | ({}) 2>&1", line.replace("redis-cli ", &format!("{} ", cli_program())));
        let programs = Path::new(env!("CARGO_BIN_EXE_redis-cluster-exporter")).parent().expect("a directory");

        let mut shell = Command::new("timeout");
        shell
            .args([&compute_limit(line).to_string(), "sh", "-c", &script])
            .current_dir(directory)
            .env_clear();
        shell.env("PATH", format!("{}:{}", programs.display(), std::env::var("PATH").expect("PATH")));
        shell.envs(password.map(|password| ("REDISCLI_AUTH", password)));

        let ended = shell.output().expect("a shell");
        let output = String::from_utf8_lossy(&ended.stdout).into_owned();
        Self { line: line.to_owned(), output, code: ended.status.code() }
    }

    /// The first line of the output with an error that is not among the expected ones. `repair` reports errors by its exit code.
    pub(super) fn find_error(&self, expected: &[&str]) -> Option<&str> {
        if self.is_repair() {
            return None;
        }

        let has_any = |line: &str, parts: &[&str]| parts.iter().any(|part| line.contains(part));
        let is_unexpected_error = |line: &&str| has_any(line, &ERRORS) && !has_any(line, expected);
        self.output.lines().find(is_unexpected_error)
    }

    /// Whether the exit code shows a failure. In a step that need not succeed, a command that only looks at the host may find nothing.
    pub(super) fn has_failed(&self, must_succeed: bool) -> bool {
        match self.code {
            Some(0) => false,
            Some(TIMED_OUT) => true,
            _ => must_succeed || self.line.contains("redis-cli ") || self.is_repair(),
        }
    }

    fn is_repair(&self) -> bool {
        self.line.starts_with("redis-cluster-exporter repair ")
    }
}

/// The seconds after which a line hangs. Its own limits end it before that.
fn compute_limit(line: &str) -> u64 {
    let own = line.split("timeout ").skip(1).filter_map(|rest| rest.split(' ').next()?.parse::<u64>().ok());
    HANGS.as_secs() + own.sum::<u64>().min(MAX_OWN_SECONDS)
}

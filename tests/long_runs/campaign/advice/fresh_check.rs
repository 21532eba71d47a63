//! Plays a scenario a second time if a node is down in it: with the steps of the command `check`, which has no history.

use std::cell::Cell;
use std::io::{Read, Write};
use std::net::TcpStream;
use std::path::Path;
use std::process::Command;
use std::time::Duration;

use serde_json::Value as Json;

use super::decisions::{add_shown_commands, parse_report};

thread_local! {
    /// Whether the scenario on this thread takes its steps from `check` while a node is down.
    pub(super) static IS_FRESH: Cell<bool> = const { Cell::new(false) };
    /// Whether a node was down when the scenario on this thread read its steps.
    pub(super) static HAD_NODE_DOWN: Cell<bool> = const { Cell::new(false) };
}

/// Whether a server refuses connections or does not reply.
pub(super) fn is_down(address: &str) -> bool {
    let Ok(mut stream) = TcpStream::connect(address) else { return true };
    stream.set_read_timeout(Some(Duration::from_secs(3))).expect("a timeout");
    stream.write_all(b"PING\r\n").and_then(|()| stream.read(&mut [0; 8])).is_err()
}

/// Runs `check` with a configuration file. Returns the first finding with steps of the check with this code, if there is one.
pub(super) fn find(config: &Path, code: &str) -> Option<Json> {
    let report: Json = serde_json::from_str(&run_check(config, "json")).expect("JSON");
    let mut findings = report["clusters"][0]["findings"].as_array().expect("findings").iter();
    let finding = findings.find(|finding| finding["check"] == code && finding["cause"].is_null())?;

    add_shown_commands(finding.clone(), || parse_report(&run_check(config, "text"), code))
}

fn run_check(config: &Path, format: &str) -> String {
    let mut check = Command::new(env!("CARGO_BIN_EXE_redis-cluster-exporter"));
    check.args(["check", "--format", format, "--config.file"]).arg(config).env_clear();
    String::from_utf8(check.output().expect("check").stdout).expect("UTF-8")
}

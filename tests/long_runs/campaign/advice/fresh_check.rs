//! Plays a scenario a second time if a node is down in it: with the steps of the command `check`, which has no history.

use std::cell::Cell;
use std::io::{Read, Write};
use std::net::TcpStream;
use std::process::Command;
use std::time::Duration;

use serde_json::Value as Json;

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

/// Runs `check` with a configuration. Returns the first finding with steps of the check with this code, if there is one.
pub(super) fn find(config: &str, code: &str) -> Option<Json> {
    let file = tempfile::Builder::new().suffix(".yaml").tempfile().expect("a file");
    std::fs::write(&file, config).expect("written");
    let mut check = Command::new(env!("CARGO_BIN_EXE_redis-cluster-exporter"));
    check.args(["check", "--format", "json", "--config.file"]).arg(file.path()).env_clear();
    let report: Json = serde_json::from_slice(&check.output().expect("check").stdout).expect("JSON");
    let mut findings = report["clusters"][0]["findings"].as_array().expect("findings").iter();
    findings.find(|finding| finding["check"] == code && finding["cause"].is_null()).cloned()
}

//! Writes a file of `repair save` for a release. `tests/servers/repair/files.rs` restores the files of the released versions.

use std::path::Path;

use super::commands::program;
use common::real_servers::{Standalone, cli};

const LIBRARY: &str = "#!lua name=shop\nredis.register_function('one', function() return 1 end)";

/// Commands that write four keys, which belong to three shards, and a function library.
const WRITES: [&[&str]; 5] = [
    &["HSET", "{a}hash", "field", "value"],
    &["RPUSH", "{a}list", "one", "two"],
    &["SET", "{b}text", "value"],
    &["SET", "{c}expiring", "value", "PXAT", "4102444800000"],
    &["FUNCTION", "LOAD", LIBRARY],
];

pub(super) fn write(stored: &Path) {
    let server = Standalone::start();
    for command in WRITES {
        let reply = cli(&server.address, None, command);
        assert!(!reply.starts_with("ERR"), "{command:?}: {reply}");
    }

    let save = ["repair", "save", "--yes", &server.address];
    let output = program().args(save).arg(stored.join("keys.resp")).output().unwrap();
    assert!(output.status.success(), "{output:?}");
}

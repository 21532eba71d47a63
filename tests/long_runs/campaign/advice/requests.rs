//! Scenarios in which the requests of an application fail.

use super::faults::primaries;
use super::stage::Stage;
use super::{Outcome, Scenario};
use crate::common::application::Application;

const LIBRARY: &str = "#!lua name=app\nredis.register_function('one', function() return 1 end)";
const SCRIPT: &str = "return 1";

pub(super) static SCENARIOS: &[Scenario] = &[
    Scenario("requests_failing functions_are_missing", |name| flush_functions(name, 3)),
    Scenario("requests_failing no_node_has_functions", |name| flush_functions(name, 1)),
    Scenario("requests_failing group_is_missing", remove_stream),
    Scenario("requests_failing scripts_are_missing", |name| {
        let stage = Stage::new(name, primaries());
        let hash = stage.cluster.cli(&stage.primary, &["SCRIPT", "LOAD", SCRIPT]);
        break_command(stage, &["EVALSHA", &hash, "0"], "SCRIPT FLUSH", SCRIPT)
    }),
];

/// So many primaries have the library, and the first one loses it.
fn flush_functions(name: &'static str, primaries_with_library: usize) -> Outcome {
    let stage = Stage::new(name, primaries());
    for node in &stage.cluster.nodes()[..primaries_with_library] {
        stage.cluster.cli(node, &["FUNCTION", "LOAD", LIBRARY]);
    }
    break_command(stage, &["FCALL", "one", "0"], "FUNCTION FLUSH", LIBRARY)
}

/// A stream goes, and with it the group of its consumer.
fn remove_stream(name: &'static str) -> Outcome {
    let mut stage = Stage::new(name, primaries());
    stage.change(&stage.primary, "XGROUP CREATE {06S}events workers 0 MKSTREAM");
    stage.fill_in(" KEY GROUP 0", " {06S}events workers 0 MKSTREAM");

    let read = ["XREADGROUP", "GROUP", "workers", "first", "STREAMS", "{06S}events", ">"];
    break_command(stage, &read, "RENAME {06S}events {06S}old", "")
}

/// Lets a command work, then removes the code that it runs. The reader has that code in a file.
fn break_command(mut stage: Stage, command: &[&str], removal: &str, code: &str) -> Outcome {
    let other: &[&str] = &["GET", "{06S}"];
    let _application = Application::start(&stage.primary, &[command, other, other, other]);
    let file = tempfile::NamedTempFile::new().expect("a file");
    std::fs::write(&file, code).expect("written");
    stage.fill_in(" -x ", &format!(" -x <{} ", file.path().display()));

    // Errors of the first ten seconds count as old.
    stage.exporter.fresh();
    std::thread::sleep(std::time::Duration::from_secs(11));

    stage.change(&stage.primary, removal);
    stage.finish()
}

//! Scenarios in which nodes differ in what applications depend on.

use std::fs::OpenOptions;
use std::io::Write;

use super::faults::{primaries, without_failover};
use super::servers::{VALKEY_9, play_on};
use super::stage::Stage;
use super::{Outcome, Scenario};

const OLD_LIBRARY: &str = "#!lua name=app\nredis.register_function('one', function() return 1 end)";
const NEW_FUNCTION: &str = "\nredis.register_function('two', function() return 2 end)";

pub(super) static SCENARIOS: &[Scenario] = &[
    Scenario("nodes_differ functions_are_missing", |name| {
        let mut stage = with_library(name);
        stage.change(&stage.primary, "FUNCTION FLUSH");

        stage.follow_all();
        assert_eq!(stage.send(&stage.primary, "FCALL one 0"), "1");
        stage.finish()
    }),
    Scenario("nodes_differ functions_differ", deploy_to_one_primary),
    Scenario("nodes_differ settings_differ", |name| {
        let mut stage = Stage::new(name, without_failover());
        stage.change(&stage.primary, "CONFIG SET notify-keyspace-events E$");
        stage.change(&stage.replica, "CONFIG SET timeout 300");

        stage.follow_all();
        assert_eq!(stage.setting(&stage.replica, "notify-keyspace-events"), "$E");
        stage.finish()
    }),
    Scenario("config_drift replica_lacks_databases", restart_with_one_database),
    Scenario("nodes_differ users_differ", |name| {
        let mut stage = Stage::new(name, without_failover());
        stage.change(&stage.primary, "ACL SETUSER it's;app on >secret +ping");
        stage.expected_errors = &["not configured to use an ACL file"];
        stage.fill_in("RULES", "on '>secret' +ping");

        stage.follow_all();
        assert_eq!(stage.send(&stage.replica, "AUTH it's;app secret"), "OK");
        stage.finish()
    }),
];

/// A cluster whose primaries have the same library.
fn with_library(name: &'static str) -> Stage {
    let stage = Stage::new(name, primaries());
    for node in stage.cluster.nodes() {
        assert_eq!(stage.cluster.cli(node, &["FUNCTION", "LOAD", OLD_LIBRARY]), "app");
    }
    stage
}

fn deploy_to_one_primary(name: &'static str) -> Outcome {
    let mut stage = with_library(name);
    let file = stage.cluster.file(&stage.primary, "app.lua");
    let code = [OLD_LIBRARY, NEW_FUNCTION].concat();
    std::fs::write(&file, &code).expect("a file");
    stage.cluster.cli(&stage.primary, &["FUNCTION", "LOAD", "REPLACE", &code]);
    stage.fill_in("LOAD REPLACE", &format!("LOAD REPLACE <{file}"));

    stage.finish()
}

fn restart_with_one_database(name: &'static str) -> Outcome {
    play_on(&[VALKEY_9])?;
    let mut stage = Stage::new(name, without_failover().conf("save 3600 1"));

    // The restart of the replica is a clean one, in which it could save.
    let restart = |stage: &Stage, node: &str| {
        stage.send(node, "SHUTDOWN");
        stage.wait_for("the server stops", || !stage.is_running(node));
        stage.cluster.start(node);
    };
    let configure = |stage: &Stage, node: &str| {
        let file = OpenOptions::new().append(true).open(stage.cluster.file(node, "conf"));
        writeln!(file.expect("a configuration file"), "cluster-databases 4").expect("written");
    };

    configure(&stage, &stage.primary);
    restart(&stage, &stage.primary);
    stage.await_reply(&stage.replica, "INFO replication", "master_link_status:up");
    stage.await_reply(&stage.primary, "-n 2 SET {06S}other 1", "OK");
    stage.send(&stage.replica, "BGSAVE");

    stage.follow_until("Set");
    configure(&stage, &stage.replica);
    stage.follow_until("Move");

    std::fs::remove_file(stage.cluster.file(&stage.replica, "dump.rdb")).expect("removed");
    restart(&stage, &stage.replica);

    stage.await_reply(&stage.replica, "INFO keyspace", "db2:keys=1,");
    stage.finish()
}

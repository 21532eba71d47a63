//! Scenarios in which a primary was flushed.

use std::path::Path;

use tempfile::TempDir;

use super::faults::{in_memory, without_failover};
use super::stage::Stage;
use super::{Outcome, Scenario};
use crate::common::real_servers::Standalone;

pub(super) static SCENARIOS: &[Scenario] = &[
    Scenario("keys_flushed replica_missed_the_flush", |name| {
        let mut stage = Stage::new(name, without_failover());
        stage.break_link();
        flush(&mut stage, "FLUSHALL");

        stage.decide_to_restore();
        stage.follow_all();
        stage.cluster.cli(&stage.replica, &["CONFIG", "SET", "masterauth", ""]);
        stage.finish()
    }),
    Scenario("keys_flushed aof_has_the_keys", cut_aof),
    Scenario("keys_flushed silent_replica_may_have_missed_the_flush", |name| {
        let mut stage = Stage::new(name, in_memory().conf("repl-diskless-sync-delay 5"));
        stage.change(&stage.replica, "SAVE");
        stage.cluster.kill(&stage.replica);
        flush(&mut stage, "FLUSHALL");

        stage.check_without_history = Some("node_failed");
        stage.follow_up_to("copy_data_directory");
        let _backup = stage.start_backup(&stage.node(3));
        // Without the history, the steps start the replica. It gets the flush by a partial sync, so only its copy has the keys.
        stage.decide_to_restore();
        stage.follow_all();

        stage.control_process("start", &stage.replica);
        stage.finish()
    }),
    Scenario("keys_flushed rdb_file_may_have_the_keys", |name| {
        let mut stage = Stage::new(name, without_failover().conf("save 3600 1"));
        stage.change(&stage.primary, "SAVE");
        flush(&mut stage, "FLUSHDB");

        stage.follow_up_to("copy_rdb_file");
        let _backup = stage.start_backup(&stage.node(0));
        stage.decide_to_restore();
        stage.follow_all();

        assert_eq!(stage.setting(&stage.primary, "save"), "3600 1");
        stage.finish()
    }),
    Scenario("keys_flushed only_backups_have_the_keys", |name| {
        let mut stage = Stage::new(name, without_failover().conf("save 3600 1"));
        stage.change(&stage.primary, "SAVE");
        let _backup = stage.start_backup(&stage.node(0));
        flush(&mut stage, "FLUSHALL");

        stage.decide_to_restore();
        stage.finish()
    }),
];

/// Empties the first primary. The finding stays for 15 minutes, whatever the steps restore.
fn flush(stage: &mut Stage, command: &str) {
    stage.change(&stage.primary, command);
    stage.remaining_checks = &["keys_flushed"];
}

/// A key and a second flush follow the first one in the file.
fn cut_aof(name: &'static str) -> Outcome {
    let mut stage = Stage::new(name, without_failover().conf("appendonly yes"));
    flush(&mut stage, "FLUSHALL");
    stage.change(&stage.primary, "SET {06S} 1");
    stage.change(&stage.primary, "flushdb async");

    stage.follow_up_to("copy_data_directory");

    let copy = TempDir::new().expect("a directory");
    let from = stage.cluster.file(&stage.primary, "");
    let to = copy.path().display();
    stage.run(&format!("cp -r {from}/appendonly* {to}"));
    let has_parts = Path::new(&from).join("appendonlydir").exists();
    let file = if has_parts { "appendonlydir" } else { "appendonly.aof" };
    stage.fill_in("FILE", &format!("{to}/{file}"));
    stage.follow_until("Cut");

    let backup = Standalone::with_files(copy.path());
    stage.fill_in_servers("BACKUP", std::slice::from_ref(&backup.address));
    stage.decide_to_restore();
    stage.finish()
}

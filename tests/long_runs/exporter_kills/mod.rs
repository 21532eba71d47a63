//! Kills the exporter at random moments, most of them during a save. It must start again with the last complete state, in which
//! a data loss is open.
//!
//! `KILLS` is the number of kills (12).

use std::fs::{self, File};
use std::path::Path;
use std::process::{Child, Command};
use std::thread::{sleep, yield_now};
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use rand::random_range;
use rce_analysis::history::SavedState;
use rce_cluster::model::time::{WallClock, WallTime};
use rustix::process::{Pid, Signal, kill_process};

use common::exporter::CLUSTER;
use common::real_servers::{Cluster, HANGS, available, end, server};
use common::state_directory::{StateDirectory, count_messages, is_data_lost, lose_keys, stop, write_keys};

const TEMPORARY: &str = ".e2e.state.tmp";

/// When the exporter is killed.
#[derive(Clone, Copy, Debug)]
enum Moment {
    /// While it starts, reads its file or polls.
    Any,
    FirstSave,
    SaveAtShutdown,
}

const MOMENTS: [Moment; 3] = [Moment::Any, Moment::FirstSave, Moment::SaveAtShutdown];

fn spawn(directory: &StateDirectory, seed: &str, log: &Path) -> Child {
    let mut command = Command::new(env!("CARGO_BIN_EXE_redis-cluster-exporter"));
    command.args(["--storage.path", directory.path(), "--cluster.name", CLUSTER, seed]);
    command.args(["--web.listen-address=127.0.0.1:0", "--poll.interval=500ms"]);
    command.env_clear().stderr(File::create(log).unwrap()).spawn().unwrap()
}

fn modified(file: &Path) -> SystemTime {
    fs::metadata(file).unwrap().modified().unwrap()
}

/// Waits until `holds` returns true. It does not sleep, because a save takes about a millisecond.
fn spin_until(what: &str, holds: impl Fn() -> bool) {
    let started = Instant::now();
    while !holds() {
        assert!(started.elapsed() < HANGS, "not within {HANGS:?}: {what}");
        yield_now();
    }
}

/// Starts the exporter and kills it.
fn kill_at(moment: Moment, directory: &StateDirectory, seed: &str, log: &Path) {
    let file = directory.file();
    let temporary = directory.join(TEMPORARY);
    let mut saved_at = modified(&file);
    let mut child = spawn(directory, seed, log);

    match moment {
        Moment::Any => sleep(Duration::from_millis(random_range(0..300))),
        Moment::FirstSave => {}
        Moment::SaveAtShutdown => {
            spin_until("the first save", || modified(&file) != saved_at);
            saved_at = modified(&file);
            kill_process(Pid::from_child(&child), Signal::TERM).unwrap();
        }
    }

    if !matches!(moment, Moment::Any) {
        spin_until("a save", || temporary.exists() || modified(&file) != saved_at);
        let at = Instant::now() + Duration::from_micros(random_range(0..400));
        spin_until("the moment", || Instant::now() >= at);
    }
    end(&mut child);
}

#[test]
fn starts_with_the_last_complete_state_after_each_kill() {
    if !available(&server()) {
        return;
    }

    let kills: usize = std::env::var("KILLS").map_or(12, |kills| kills.parse().unwrap());
    let cluster = Cluster::of(3, 0).boot();
    let directory = StateDirectory::new();
    let logs = StateDirectory::new();
    let seed = cluster.primary(0);

    write_keys(&cluster);
    let exporter = directory.start(seed);
    lose_keys(&cluster);
    exporter.until("the loss is found", is_data_lost);
    stop(exporter);

    let mut interrupted = 0;
    for moment in MOMENTS.into_iter().cycle().take(kills) {
        let before = modified(&directory.file());
        kill_at(moment, &directory, seed, &logs.join("log"));
        if directory.join(TEMPORARY).exists() {
            interrupted += 1;
        }

        let bytes = fs::read(directory.file()).unwrap();
        let saved_at = modified(&directory.file());
        SavedState::from_bytes(&bytes, WallClock::default())
            .unwrap_or_else(|error| panic!("{moment:?}: {error}"));
        assert!(saved_at >= before, "{moment:?}: an older file is back");

        let exporter = directory.start(seed);
        exporter.until("the loss is still known", is_data_lost);
        let log = fs::read_to_string(logs.join("log")).unwrap() + &stop(exporter);
        let saved_at = WallTime(saved_at.duration_since(UNIX_EPOCH).unwrap().as_micros() as u64).to_rfc3339();
        assert!(log.contains(&format!("event=state_read cluster={CLUSTER} saved_at={saved_at}")), "{log}");

        for event in ["state_set_aside", "state_not_read", "state_save_failed"] {
            assert_eq!(count_messages(&log, event), 0, "{moment:?}: {log}");
        }
        assert_eq!(directory.names(), [".e2e.state.lock", "e2e.state.json"], "{moment:?}");
    }

    println!("{kills} kills, {interrupted} of them between the beginning of a write and its rename");
}

//! Disks that are full, read-only or hang, and a second exporter: saves fail, monitoring goes on, and the file stays complete.

use std::fs::{self, File};
use std::io::Read;
use std::process::{Command, Stdio};

use rustix::process::{Pid, Resource, Rlimit, getrlimit, prlimit};

use super::bad_files::NEWER;
use super::{assert_complete, assert_monitors, simulate_cluster};
use common::exporter::Exporter;
use common::real_servers::{available, end, has_namespaces};
use common::state_directory::{FAILED_SAVES, SAVES, StateDirectory, await_count, count_messages, stop};

/// Starts an exporter in a mount namespace of its own, after a script that gets the directory as `$0`. File permissions would
/// not stop root.
fn start_after_mount(script: &str, directory: &StateDirectory, seed: &str) -> Option<Exporter> {
    if !available("mount") || !has_namespaces() {
        return None;
    }

    let script = format!("set -e; {script}; exec \"$@\"");
    let wrapper = ["unshare", "-rm", "sh", "-c", &script, directory.path()];
    Some(Exporter::start_through(&wrapper, &["--storage.path", directory.path(), seed]))
}

#[test]
fn reads_from_a_read_only_disk_and_logs_failed_saves_once() {
    let (_fleet, seed) = simulate_cluster();
    let directory = StateDirectory::new();
    stop(directory.start(&seed));

    let Some(exporter) = start_after_mount(r#"mount --bind -o ro "$0" "$0""#, &directory, &seed) else {
        return;
    };
    assert_eq!(await_count(&exporter, FAILED_SAVES, 2).value(SAVES, &[]), 0.0);
    assert_monitors(&exporter);

    let log = stop(exporter);
    assert_eq!(["state_read", "state_save_failed"].map(|event| count_messages(&log, event)), [1, 1], "{log}");
    assert!(log.contains("Read-only file system"), "{log}");
}

#[test]
fn saves_again_when_a_full_disk_has_space() {
    let (_fleet, seed) = simulate_cluster();
    let directory = StateDirectory::new();
    let script = r#"mount -t tmpfs -o size=1m none "$0"; head -c 1048576 /dev/zero >"$0/filler""#;
    let Some(exporter) = start_after_mount(script, &directory, &seed) else { return };
    await_count(&exporter, FAILED_SAVES, 1);
    assert_monitors(&exporter);

    fs::remove_file(format!("/proc/{}/root{}/filler", exporter.pid(), directory.path())).unwrap();
    await_count(&exporter, SAVES, 1);

    let log = stop(exporter);
    let counts = ["state_save_failed", "state_saved"].map(|event| count_messages(&log, event));
    assert_eq!(counts, [1, 1], "{log}");
    assert!(log.contains("No space left"), "{log}");
}

#[test]
fn keeps_the_previous_file_when_a_write_fails_halfway() {
    let (_fleet, seed) = simulate_cluster();
    let directory = StateDirectory::new();
    let exporter = directory.start(&seed);
    await_count(&exporter, SAVES, 1);

    let limit = Rlimit {
        current: Some(fs::metadata(directory.file()).unwrap().len() / 2),
        ..getrlimit(Resource::Fsize)
    };
    prlimit(Pid::from_raw(exporter.pid() as i32), Resource::Fsize, limit).unwrap();
    let log = stop(exporter);

    assert!(count_messages(&log, "state_save_failed") == 1 && log.contains("File too large"), "{log}");
    assert_eq!(directory.names(), [".e2e.state.lock", "e2e.state.json"]);
    assert_complete(&directory.file());
}

#[test]
fn starts_polls_and_stops_while_the_disk_hangs() {
    // Takes a lease (F_SETLEASE, F_WRLCK): the kernel then blocks each `open` of the file by others for 45 s.
    const HOLD: &str = r#"$SIG{IO} = "IGNORE"; open F, "+>", shift and fcntl F, 1024, 1 or die $!; syswrite STDOUT, "."; <STDIN>"#;
    if !available("perl") {
        return;
    }

    let (_fleet, seed) = simulate_cluster();
    let directory = StateDirectory::new();
    let mut command = Command::new("perl");
    command.args(["-e", HOLD]).arg(directory.join(".e2e.state.lock"));
    let mut holder = command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
    holder.stdout.take().unwrap().read_exact(&mut [0]).unwrap();

    let exporter = directory.start(&seed);
    assert_monitors(&exporter);
    let log = stop(exporter);
    end(&mut holder);

    assert_eq!(count_messages(&log, "state_not_read"), 1, "{log}");
    assert!(log.contains("stopping without the last saves"), "{log}");
}

#[test]
fn second_exporter_reads_and_saves_only_after_the_first_has_ended() {
    let (_fleet, seed) = simulate_cluster();
    let directory = StateDirectory::new();
    let first = directory.start(&seed);
    await_count(&first, SAVES, 1);

    let second = directory.start(&seed);
    assert_eq!(await_count(&second, FAILED_SAVES, 1).value(SAVES, &[]), 0.0);
    assert_monitors(&second);

    assert_eq!(count_messages(&stop(first), "state_save_failed"), 0);
    await_count(&second, SAVES, 1);

    let log = stop(second);
    for event in ["state_read", "state_save_failed", "state_saved"] {
        assert_eq!(count_messages(&log, event), 1, "{event}: {log}");
    }
    assert!(log.contains("another exporter"), "{log}");
    assert_complete(&directory.file());
}

#[test]
fn file_of_a_newer_exporter_is_set_aside_only_after_that_has_ended() {
    let (_fleet, seed) = simulate_cluster();
    let directory = StateDirectory::new();
    let lock = File::create(directory.join(".e2e.state.lock")).unwrap();
    lock.lock().unwrap();
    fs::write(directory.file(), NEWER).unwrap();

    let exporter = directory.start(&seed);
    await_count(&exporter, FAILED_SAVES, 1);
    assert_eq!(count_messages(&exporter.log(), "state_not_read"), 1);
    assert_eq!(fs::read_to_string(directory.file()).unwrap(), NEWER);

    lock.unlock().unwrap();
    stop(exporter);
    assert_eq!(fs::read_to_string(directory.join("e2e.state.newer")).unwrap(), NEWER);
    assert_complete(&directory.file());
}

#[test]
fn creates_a_deleted_directory_and_its_lock_again() {
    let (_fleet, seed) = simulate_cluster();
    let directory = StateDirectory::new();
    let exporter = directory.start(&seed);
    await_count(&exporter, SAVES, 1);

    fs::remove_dir_all(directory.path()).unwrap();
    stop(exporter);

    assert_eq!(directory.names(), [".e2e.state.lock", "e2e.state.json"]);
}

//! Measures `repair save` and `repair restore` with keys of 100 bytes: their peak memory, and their speed relative to
//! `redis-cli --pipe`, which loads the same file into an empty server.
//!
//! `cargo bench --bench repair` uses a million keys. `KEYS=1000` only shows that the measurement works.
#![allow(
    clippy::disallowed_methods,
    clippy::expect_used,
    clippy::print_stderr,
    clippy::print_stdout,
    clippy::unwrap_used,
    reason = "a benchmark measures time, prints it, and fails by panicking"
)]

#[path = "../tests/common"]
mod common {
    pub(crate) mod ports;
    #[allow(dead_code, unreachable_pub, reason = "the tests use more of it")]
    pub(crate) mod real_servers;
}

use std::fs::{self, File};
use std::io::{BufWriter, Write};
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use common::real_servers::{Cluster, Standalone, available, cli, cli_program, server};

fn main() {
    if !available(&server()) {
        return;
    }

    let keys: usize =
        std::env::var("KEYS").map_or(1_000_000, |count| count.parse().expect("KEYS is a number"));
    let directory = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).unwrap();
    let writes = directory.path().join("writes");
    let saved = directory.path().join("saved");

    // The cluster has one primary, because `--pipe` loads one server, too. More primaries would share the work.
    let cluster = Cluster::of(1, 0).boot();
    let empty = Standalone::start();
    let node = cluster.primary(0);
    write_commands(&writes, keys);
    measure(load_by_pipe(node, &writes));

    let save = measure(repair(["save", node, saved.to_str().unwrap()]));
    let pipe = measure(load_by_pipe(&empty.address, &saved));
    assert_eq!(cli(&empty.address, None, &["DBSIZE"]), keys.to_string());

    assert_eq!(cluster.cli(node, &["FLUSHALL"]), "OK");
    let restore = measure(repair(["restore", saved.to_str().unwrap(), node]));
    assert_eq!(cluster.cli(node, &["DBSIZE"]), keys.to_string());

    println!("{keys} keys, a file of {:.1} MB\n", fs::metadata(&saved).unwrap().len() as f64 / 1e6);
    println!("| program | time | speed relative to --pipe | peak memory |\n|---|--:|--:|--:|");
    for (name, Measurement { seconds, peak_mb }) in
        [("redis-cli --pipe", pipe), ("repair save", save), ("repair restore", restore)]
    {
        println!("| {name} | {seconds:.2} s | {:.2} | {peak_mb:.0} MB |", pipe.seconds / seconds);
    }
}

/// Writes a command SET for each key. The values are random, so that DUMP cannot compress them.
fn write_commands(path: &Path, keys: usize) {
    let mut file = BufWriter::new(File::create(path).unwrap());
    for number in 0..keys {
        let value: [u8; 100] = rand::random();
        let command = redis::cmd("SET").arg(format!("key:{number}")).arg(&value[..]).get_packed_command();
        file.write_all(&command).unwrap();
    }
    file.flush().unwrap();
}

fn load_by_pipe(address: &str, path: &Path) -> Command {
    let mut command = Command::new(cli_program());
    command.args(["-u", &format!("redis://{address}"), "--pipe"]).stdin(File::open(path).unwrap());
    command
}

fn repair(arguments: [&str; 3]) -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_redis-cluster-exporter"));
    command.arg("repair").args(arguments).arg("--yes");
    command
}

#[derive(Clone, Copy)]
struct Measurement {
    seconds: f64,
    /// The peak memory, as last read before the program ended.
    peak_mb: f64,
}

/// Runs a program to its end, and measures its time and memory.
fn measure(mut command: Command) -> Measurement {
    let started = Instant::now();
    let mut child = command.stdout(Stdio::null()).spawn().unwrap();

    let mut peak_kb = 0.0;
    while child.try_wait().unwrap().is_none() {
        let status = fs::read_to_string(format!("/proc/{}/status", child.id())).unwrap_or_default();
        let number = status
            .lines()
            .find_map(|line| line.strip_prefix("VmHWM:")?.split_whitespace().next()?.parse().ok());
        peak_kb = number.unwrap_or(peak_kb);
        std::thread::sleep(Duration::from_millis(5));
    }

    assert!(child.wait().unwrap().success(), "{command:?}");
    Measurement { seconds: started.elapsed().as_secs_f64(), peak_mb: peak_kb / 1024.0 }
}

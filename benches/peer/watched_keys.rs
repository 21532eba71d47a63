//! Measures what 100 watched keys add to the CPU time of the exporter, on 30 nodes, and what the largest allowed configuration costs.
//! All programs run at the same time, so other work of the machine slows them alike.

use std::process::Command;
use std::thread::sleep;
use std::time::Instant;

use rce_cluster::model::watched_keys::{MAX_GROUPS, MAX_KEYS, MAX_NAME_BYTES};

use super::load;
use crate::measure::daemon::{Daemon, Form};
use crate::measure::exporter::{self, Pace};
use crate::measure::table::{Table, figure};
use common::real_servers::Cluster;

const PACE: Pace = Pace::WITHOUT_REPEATED_COUNTS;
const KEYS: usize = 100;
/// Every fifth key is a stream with two groups. Of the others, a quarter does not exist.
const FILL_SCRIPT: &str = "local kind = ARGV[1] % 5 \
    for i = 1, 1000 do \
      if kind == 0 then redis.call('XADD', KEYS[1], '*', 'a', i) \
      elseif kind == 1 then redis.call('ZADD', KEYS[1], i, i) \
      elseif kind < 4 then redis.call('RPUSH', KEYS[1], i) end \
    end \
    for group = 1, kind == 0 and 2 or 0 do redis.call('XGROUP', 'CREATE', KEYS[1], group, 0) end return 1";

/// Creates a stream with `ARGV[1]` groups, each with a pending entry and a name of `ARGV[2]` bytes.
const GROUPS_SCRIPT: &str = "redis.call('XADD', KEYS[1], '*', 'a', 1) \
    for i = 1, ARGV[1] do \
      local group = string.sub(i .. string.rep('g', ARGV[2]), 1, ARGV[2]) \
      redis.call('XGROUP', 'CREATE', KEYS[1], group, 0) \
      redis.call('XREADGROUP', 'GROUP', group, 'worker', 'STREAMS', KEYS[1], '>') \
    end return 1";

/// Prints the peak memory, and the CPU time of a pass without and with the keys, and that of the program in `RCE_OLD_PROGRAM` if it is set.
pub(crate) fn measure(passes: u32) {
    let cluster = Cluster::of(15, 1).boot();
    let keys = fill_keys(&cluster);
    let largest = fill_largest_streams(&cluster);
    let _application = load::start_application(&cluster);
    let seeds = [("default".to_owned(), cluster.primary(0).to_owned())];

    let mut programs = vec![
        ("no watched keys", exporter::start(&seeds, PACE)),
        ("100 watched keys", exporter::start_with_keys(&seeds, PACE, &keys)),
        ("the largest configuration", exporter::start_with_keys(&seeds, PACE, &largest)),
    ];
    if let Ok(old) = std::env::var("RCE_OLD_PROGRAM") {
        programs.push(("the old program", exporter::start_command(Command::new(old), &seeds, PACE)));
    }

    sleep(PACE.slow_interval + PACE.interval);
    let text = programs[1].1.metrics(Form::Plain).text();
    assert_eq!(text.matches("\nrediscluster_key_length{").count(), KEYS);

    let milliseconds = measure_passes(&mut programs, passes);
    let mut table = Table::new(["30 nodes", "CPU of a pass, ms", "ratio", "peak memory, MB"]);
    for ((name, daemon), own) in programs.iter().zip(&milliseconds) {
        let ratio = format!("{:.2}", own / milliseconds[0]);
        table.row([(*name).to_owned(), figure(*own), ratio, figure(daemon.usage().peak_mb)]);
    }
    table.print();
}

fn fill_keys(cluster: &Cluster) -> Vec<String> {
    let mut keys = Vec::new();
    for number in 0..KEYS {
        let key = format!("queue:{number}");
        let send = |words: &[&str]| cluster.cli(cluster.primary(0), &[&["-c"], words].concat());
        assert_eq!(send(&["EVAL", FILL_SCRIPT, "1", &key, &number.to_string()]), "1");
        if number % 5 == 0 {
            send(&["XREADGROUP", "GROUP", "1", "worker", "COUNT", "100", "STREAMS", &key, ">"]);
        }
        keys.push(key);
    }
    keys
}

/// As many streams and groups as are allowed, all with the longest names.
fn fill_largest_streams(cluster: &Cluster) -> Vec<String> {
    let groups = MAX_GROUPS.to_string();
    let name_bytes = MAX_NAME_BYTES.to_string();

    let mut keys = Vec::new();
    for number in 0..MAX_KEYS {
        let key = format!("{number:s<MAX_NAME_BYTES$}");
        let words = ["-c", "EVAL", GROUPS_SCRIPT, "1", &key, &groups, &name_bytes];
        assert_eq!(cluster.cli(cluster.primary(0), &words), "1");
        keys.push(key);
    }
    keys
}

/// Scrapes each program once per poll, and returns the CPU time of each for one pass.
fn measure_passes(programs: &mut [(&str, Daemon)], passes: u32) -> Vec<f64> {
    let before = Vec::from_iter(programs.iter().map(|(_, daemon)| daemon.usage().cpu_seconds));
    let begun = Instant::now();
    for pass in 1..=passes {
        sleep((PACE.interval * pass).saturating_sub(begun.elapsed()));
        for (_, daemon) in programs.iter_mut() {
            daemon.metrics(Form::Prometheus);
        }
    }

    let spent = programs.iter().zip(before).map(|((_, daemon), before)| daemon.usage().cpu_seconds - before);
    spent.map(|seconds| seconds * 1e3 / f64::from(passes)).collect()
}

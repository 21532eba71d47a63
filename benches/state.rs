//! Measures the state file of simulated clusters of 6, 100 and 1000 nodes whose forecasts have all their history: its size, and
//! the time of each part of a save and of a load.
//!
//! `cargo bench --bench state`; the files are written below `target/tmp`.
#![allow(
    clippy::disallowed_methods,
    clippy::print_stdout,
    clippy::unwrap_used,
    reason = "a benchmark measures time, prints it, and fails by panicking"
)]

use std::hint::black_box;
use std::time::{Duration, Instant};

use common::simulated_cluster::Cluster;
use rce_analysis::history::History;
use rce_analysis::poll_result::{AnalysisSettings, analyze};
use rce_daemon::storage::StateFile;

/// Runs of each measurement. The median is printed.
const RUNS: usize = 21;

fn main() {
    println!("| nodes | file | copy, in the poll | serialise | serialise and write | read |");
    println!("|--:|--:|--:|--:|--:|--:|");

    for nodes in [6, 100, 1000] {
        let history = fill_history(nodes);
        let state = history.to_state(&[]).unwrap();
        let directory = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).unwrap();
        let mut file = StateFile::new(directory.path(), &"bench".into());
        let size = file.save(&state).unwrap() as f64 / 1e6;

        let times = [
            measure(|| history.to_state(&[]).unwrap()),
            measure(|| state.to_bytes().unwrap()),
            measure(|| file.save(&state).unwrap()),
            measure(|| file.load().unwrap()),
        ];
        println!("| {nodes} | {size:.2} MB | {} |", times.map(|ms| format!("{ms:.2} ms")).join(" | "));
    }
}

/// The history after eleven days, of nodes that have every limit which is forecast. A sample has the same size whether it was
/// measured or missed, so two polls in twelve hours are enough: the second one gives the rates.
fn fill_history(nodes: u16) -> History {
    let mut cluster = Cluster::healthy(nodes / 2, 1);
    for name in cluster.names() {
        cluster = cluster.info(&name, "rdb_last_bgsave_time_sec", "5");
    }

    let settings = AnalysisSettings { interval: Duration::from_secs(40), ..AnalysisSettings::default() };
    let mut history = History::default();
    for poll in 0..2 * 23 {
        let time = Duration::from_secs(12 * 3600) * (poll / 2) + settings.interval * (poll % 2);
        let replies = cluster.clone().later(time).replies();
        analyze(&settings, &replies, &mut history, replies[0].queried_at, Duration::from_millis(1));
    }

    history
}

/// The median time of `work` in milliseconds. The time to drop its result is not included.
fn measure<T>(mut work: impl FnMut() -> T) -> f64 {
    let mut times = [0.0; RUNS];
    for time in &mut times {
        let started = Instant::now();
        let _result = black_box(work());
        *time = started.elapsed().as_secs_f64() * 1e3;
    }

    times.sort_by(f64::total_cmp);
    times[RUNS / 2]
}

//! Counts the instructions of a running exporter with callgrind. The count does not depend on other work of the machine. It leaves
//! out the work of the kernel.

use std::fs;
use std::process::Command;
use std::thread::sleep;
use std::time::{Duration, Instant};

use rce_cluster::model::slots::SLOT_COUNT;
use tempfile::TempDir;

use crate::measure::daemon::{Daemon, Form};
use crate::measure::exporter::{COUNT_KEYS_ONCE, Pace, start_command};
use crate::measure::fleet::start_fleet;
use common::simulated_servers::{Fleet, Shape};

/// The number of polls from one slow poll to the next, as by default. One measurement counts this number of polls.
const POLLS: u32 = 6;

/// The share of the due polls that the exporter must make while it is counted.
const MIN_POLL_SHARE: f64 = 0.98;

const KEY_COUNT_TIMEOUT: Duration = Duration::from_secs(1200);

/// The mean numbers of instructions.
#[derive(Clone, Copy)]
pub(crate) struct Counts {
    pub(crate) poll: f64,
    pub(crate) scrape: f64,
}

/// Counts with one cluster of 30 nodes.
pub(crate) fn count_poll_and_scrape(program: &str) -> Counts {
    let shape = Shape { clusters: 1, primaries: 15, replicas: 1 };
    let mut run = CountedRun::start(program, shape, Duration::from_secs(5));
    let poll = run.count_polls();

    // The first scrape has to encode all metrics, and a probe of an older version can fall into a scrape. So the lowest count is taken.
    let mut scrape = f64::INFINITY;
    for _ in 0..3 {
        scrape = scrape.min(run.count_scrape());
    }

    Counts { poll, scrape }
}

/// Counts the instructions of one poll of one cluster, while the exporter watches `clusters` clusters of six nodes.
pub(crate) fn count_among_clusters(program: &str, clusters: usize) -> f64 {
    // Under callgrind, the polls of 300 clusters take a large part of this interval.
    let seconds = std::env::var("POLL_SECONDS").map_or(Ok(20), |text| text.parse());
    let interval = Duration::from_secs(seconds.expect("POLL_SECONDS is a whole number"));
    CountedRun::start(program, Shape { clusters, primaries: 3, replicas: 1 }, interval).count_polls()
}

/// An exporter that runs under callgrind, and its servers.
struct CountedRun {
    exporter: Daemon,
    fleet: Fleet,
    interval: Duration,
    /// The directory with the pipes to callgrind, and with its counts.
    directory: TempDir,
    dumps: u32,
}

impl CountedRun {
    fn start(program: &str, shape: Shape, interval: Duration) -> Self {
        let (fleet, clusters) = start_fleet(shape);
        let directory = TempDir::with_prefix("rce-callgrind-").expect("a temporary directory");

        let mut command = Command::new("valgrind");
        command.args(["--tool=callgrind", "--instr-atstart=no"]);
        command.arg(format!("--vgdb-prefix={}/pipe", directory.path().display()));
        command.arg(format!("--callgrind-out-file={}/counts", directory.path().display())).arg(program);

        let pace = Pace {
            interval,
            timeout: interval * 4 / 5,
            slow_interval: interval * POLLS,
            sweep_interval: COUNT_KEYS_ONCE,
        };
        let exporter = start_command(command, &clusters, pace);
        let run = Self { exporter, fleet, interval, directory, dumps: 0 };

        run.wait_for_key_counts();
        // The next poll includes the counts.
        sleep(interval);
        run.control(&["instrumentation", "on"]);
        sleep(interval);
        run
    }

    /// Waits until the keys of every slot were counted. With 300 clusters, these are five million commands.
    fn wait_for_key_counts(&self) {
        let slots = u64::from(SLOT_COUNT) * self.fleet.shape().clusters as u64;
        let started = Instant::now();
        while self.fleet.heard_by_all().counted_slots < slots {
            assert!(started.elapsed() < KEY_COUNT_TIMEOUT, "keys were not counted:\n{}", self.exporter.log());
            sleep(Duration::from_secs(1));
        }
    }

    /// Counts the mean instructions of a poll. Fails if the counted time has other work than [`POLLS`] polls of each cluster.
    fn count_polls(&mut self) -> f64 {
        self.wait_for_end_of_poll();
        let before = self.fleet.heard_by_all();
        let shape = self.fleet.shape();
        let instructions = self.count(|run| sleep(run.interval * POLLS));
        let after = self.fleet.heard_by_all();

        assert_eq!(after.counted_slots, before.counted_slots, "keys were counted during the polls");
        let polls = (after.infos - before.infos) as f64 / shape.nodes() as f64;
        let due = f64::from(POLLS) * shape.clusters as f64;
        assert!(
            polls >= MIN_POLL_SHARE * due,
            "only {polls} of {due} polls were made: the machine is too slow or too busy"
        );

        instructions / polls
    }

    fn count_scrape(&mut self) -> f64 {
        self.wait_for_end_of_poll();
        self.count(|run| drop(run.exporter.metrics(Form::Prometheus)))
    }

    fn wait_for_end_of_poll(&self) {
        let before = self.fleet.heard_by_all().infos;
        while self.fleet.heard_by_all().infos == before {
            sleep(Duration::from_millis(20));
        }
        sleep(self.interval * 2 / 5);
    }

    /// Counts the instructions while `during` runs. With `KEEP=DIRECTORY`, the profile is copied there for `callgrind_annotate`.
    fn count(&mut self, during: impl FnOnce(&mut Self)) -> f64 {
        self.control(&["zero"]);
        during(self);
        self.control(&["dump"]);
        self.dumps += 1;

        let profile = fs::read_to_string(self.directory.path().join(format!("counts.{}", self.dumps)));
        let profile = profile.expect("the profile of callgrind");
        if let Ok(directory) = std::env::var("KEEP") {
            let copy = format!("{directory}/callgrind.{}.{}", self.exporter.id(), self.dumps);
            fs::write(copy, &profile).expect("KEEP names a directory");
        }

        let total = profile.lines().find_map(|line| line.strip_prefix("totals: ")?.trim().parse().ok());
        total.expect("the total in the profile")
    }

    fn control(&self, words: &[&str]) {
        let mut command = Command::new("vgdb");
        command.arg(format!("--vgdb-prefix={}/pipe", self.directory.path().display()));
        let output = command.arg(format!("--pid={}", self.exporter.id())).args(words).output().expect("vgdb");
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    }
}

//! Soak test. The built program watches a real cluster while faults come and go, scrapers send two hundred requests a
//! second, and five hundred clients open connections without a complete request. Resource usage must not grow, no scrape
//! may fail, and no poll may miss a node without a fault as the reason.
//!
//! `make long RUN=soak` runs for an hour, or for `SOAK_MINUTES`, with a cluster of thirty nodes.
//! Without `SOAK_MINUTES` the test takes half a minute with ten nodes. `RCE_SERVER` and `RCE_CLI`
//! choose another server than the installed one.
//!
//! Resident memory includes the pages of the program file, which the kernel drops and loads as it likes. So the test looks for a leak in
//! the memory that the exporter has allocated. The slow clients make the memory in use vary by 3 MB, and the allocator keeps its highest
//! level. So the allocated memory of a short run can still rise by half a megabyte without a leak.

mod end_flag;
mod faults;
pub(crate) mod load;
mod report;
mod requirements;
pub(crate) mod slow_clients;
mod watch;

pub(crate) use end_flag::{Over, Raise, now};

use std::io::Write;
use std::thread::{scope, sleep};
use std::time::{Duration, Instant};

use self::faults::{Troubles, create_user};
use self::load::{PAGES, PER_SCRAPER, SCRAPERS, SCRAPES, Tallies, VISITS};
use self::requirements::Seen;
use self::watch::Sample;
use crate::campaign::server_state::ServerState;
use crate::campaign::version;
use common::client::Client;
use common::exporter::Exporter;
use common::real_servers::{Cluster, available, await_that, server};
use common::samples::Samples;

/// From this number of minutes on, half of the run is longer than the allocator needs to settle.
const LONG_RUN_MINUTES: f64 = 25.0;

/// Size and duration of the test.
struct Settings {
    minutes: Option<f64>,
    primaries: usize,
    duration: Duration,
    sample_interval: Duration,
    fault_duration: Duration,
    pause: Duration,
}

impl Settings {
    fn from_environment() -> Self {
        let seconds = Duration::from_secs;
        match std::env::var("SOAK_MINUTES") {
            Ok(text) => {
                let minutes: f64 = text.parse().expect("SOAK_MINUTES is a number");
                Self {
                    minutes: Some(minutes),
                    primaries: 15,
                    duration: Duration::from_secs_f64(minutes * 60.0),
                    sample_interval: seconds(10),
                    fault_duration: seconds(8),
                    pause: seconds(5),
                }
            }
            Err(_) => Self {
                minutes: None,
                primaries: 5,
                duration: seconds(24),
                sample_interval: seconds(1),
                fault_duration: seconds(2),
                pause: seconds(1),
            },
        }
    }
}

#[test]
fn resource_usage_is_constant_and_only_faults_cause_missed_nodes() {
    if !available(&server()) {
        return;
    }

    let form = Settings::from_environment();
    let cluster = Cluster::of(form.primaries, 1).boot();
    create_user(&cluster, "secret");
    let dir = tempfile::TempDir::with_prefix("rce-soak-").expect("temporary directory");
    let password = dir.path().join("password");
    std::fs::write(&password, "secret").expect("the password");

    let yaml = format!(
        "clusters: [{{ name: soak, seeds: [\"redis://{}\"], username: monitor, password_file: {} }}]\n",
        cluster.primary(0),
        password.display()
    );
    let exporter = Exporter::with_file_and(&yaml, &["--poll.interval", "1s", "--poll.timeout", "700ms"]);

    let nodes = cluster.nodes().len();
    let answers = |samples: &Samples| samples.find("rediscluster_nodes_reachable", &[]) == Some(nodes as f64);
    exporter.until("all nodes reply", answers);

    // The key count needs another connection and task: wait until it is complete.
    exporter.settled(nodes + form.primaries);
    // The task that opens new connections starts with the first probe, and then stays.
    exporter.until("a node was probed", |samples| {
        samples.all("rediscluster_node_connect_duration_seconds", &[]).count() > 0
    });
    let before = idle_usage(&exporter);

    let troubles = Troubles {
        cluster: &cluster,
        exporter: &exporter,
        yaml: &yaml,
        password: &password,
        hold: form.fault_duration,
        calm: form.pause,
        truth: ServerState::of(&[&cluster]),
    };
    let mut seen = soak(&form, &troubles, before);
    exporter.until("all nodes reply", answers);
    seen.quiet[1] = idle_usage(&exporter);

    let text = format!("{} nodes, {}\n{}", seen.nodes, version(), report::text(&seen));
    std::io::stderr().write_all(format!("\n{text}\n").as_bytes()).expect("stderr");
    let broken: Vec<_> = seen.bars().into_iter().filter(|bar| !bar.holds).map(|bar| bar.what).collect();
    assert!(broken.is_empty(), "{broken:#?}\n{}", exporter.log());
}

/// Runs everything at the same time, until the time is over and the last fault has ended.
fn soak(form: &Settings, troubles: &Troubles<'_>, before: Sample) -> Seen {
    let address = &*troubles.exporter.address;
    let pid = troubles.exporter.pid();
    let over = Over::default();
    let last = Over::default();
    let from = now();

    scope(|scope| {
        let _raised = Raise(&over);
        let polls = scope.spawn(|| watch::polls(address, troubles.cluster.nodes(), &over));
        let samples = scope.spawn(|| watch::samples(address, pid, form.sample_interval, &over));
        let stalls = scope.spawn(|| watch::stalls(&over));
        let held = scope.spawn(|| slow_clients::hold(address, &over));
        let scrapers: Vec<_> =
            (0..SCRAPERS).map(|_| scope.spawn(|| load::ask(address, &SCRAPES, PER_SCRAPER, &over))).collect();
        let visitor = scope.spawn(|| load::ask(address, &VISITS, PAGES, &over));

        scope.spawn(|| {
            let begun = Instant::now();
            while begun.elapsed() < form.duration && !over.is() {
                sleep(Duration::from_millis(100));
            }
            last.set();
        });

        let faults = troubles.play(&last);
        over.set();
        let to = now();

        let mut scrapes = Tallies::new();
        for scraper in scrapers {
            for (name, one) in scraper.join().expect("a scraper") {
                let all = scrapes.entry(name).or_default();
                all.took.extend(one.took);
                all.failures.extend(one.failures);
                all.bytes += one.bytes;
            }
        }

        let (polls, looks_failed) = polls.join().expect("the thread that watches polls");
        Seen {
            full: form.minutes.is_some_and(|minutes| minutes >= LONG_RUN_MINUTES),
            from,
            to,
            nodes: troubles.cluster.nodes().len(),
            faults,
            polls,
            looks_failed,
            stalls: stalls.join().expect("the thread that detects stalls"),
            samples: samples.join().expect("the thread that samples the process"),
            scrapes,
            visits: visitor.join().expect("the thread that requests pages"),
            slow: held.join().expect("the thread of the slow clients"),
            quiet: [before.clone(), before],
        }
    })
}

/// Resource usage of the process with no other client connected.
fn idle_usage(exporter: &Exporter) -> Sample {
    let mut client = Client::new(&exporter.address);
    let mut last = None;
    await_that("all other connections are closed", || {
        last = watch::sample(&mut client, exporter.pid());
        last.as_ref().is_some_and(|sample| sample.connections == 1.0)
    });
    last.expect("it was awaited")
}

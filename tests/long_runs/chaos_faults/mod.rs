//! Many faults at once. The built program watches a healthy cluster while other host names do not resolve, a node is
//! slow, the wall clock jumps, the configuration is reloaded, a poll loop panics and HTTP clients hang. The healthy
//! cluster must still get its results, `/metrics` must respond, and systemd's watchdog must receive its messages.
//!
//! `make long RUN=chaos` runs for `CHAOS_MINUTES`; with `UPDATE=1` it writes its table in docs/development/results.md. Without
//! `CHAOS_MINUTES` the test takes half a minute. It needs a debug build: a release build has no fault injection.

mod faults;
mod notify_socket;
mod report;

use std::io::Write;
use std::thread::{scope, sleep};
use std::time::{Duration, Instant};

use self::faults::{Clusters, HEALTHY, PANICS, SEEDS, UNRESOLVED, host_names};
use self::notify_socket::NotifySocket;
use self::report::{Measurements, Scrapes};
use crate::results_page::Table;
use crate::soak_run::load::{SCRAPES, ask};
use crate::soak_run::{Over, Raise, slow_clients};
use common::dns_server::DnsServer;
use common::exporter::Exporter;

/// Poll interval, and the flags that set it and the time limit of a poll.
const INTERVAL: Duration = Duration::from_secs(2);
const FLAGS: [&str; 5] = ["--poll.interval", "2s", "--poll.timeout", "1800ms", "--web.enable-lifecycle"];
/// Scrapes per second.
const SCRAPED: u32 = 10;

/// Durations of the test, and what it requires.
struct Form {
    is_long: bool,
    calm: Duration,
    disturbed: Duration,
    /// `WatchdogSec` of the unit.
    watchdog: Duration,
    /// Share of the poll intervals that must bring a result.
    wanted: f64,
}

impl Form {
    fn from_environment() -> Self {
        let seconds = Duration::from_secs;
        match std::env::var("CHAOS_MINUTES") {
            Ok(text) => {
                let minutes: f64 = text.parse().expect("CHAOS_MINUTES is a number");
                let disturbed = Duration::from_secs_f64(minutes * 60.0);
                Self { is_long: true, calm: seconds(60), disturbed, watchdog: seconds(30), wanted: 0.99 }
            }
            // In so short a run one busy moment of the machine costs a large share of the intervals.
            Err(_) => Self {
                is_long: false,
                calm: seconds(5),
                disturbed: seconds(24),
                watchdog: seconds(10),
                wanted: 0.7,
            },
        }
    }
}

#[test]
fn healthy_cluster_is_polled_and_served_while_everything_else_fails() {
    let form = Form::from_environment();
    let runtime = tokio::runtime::Builder::new_multi_thread().worker_threads(1).enable_all().build();
    let runtime = runtime.expect("a runtime");
    let dns = runtime.block_on(DnsServer::start());
    let clusters = Clusters::start();
    let notify_socket = NotifySocket::bind();

    let resolv_conf = dns.path("resolv.conf");
    let socket = notify_socket.path();
    let environment = [
        ("RCE_RESOLV_CONF", resolv_conf.to_str().expect("UTF-8")),
        ("RCE_DNS_PORT", &dns.port().to_string()),
        ("NOTIFY_SOCKET", socket.to_str().expect("UTF-8")),
        ("WATCHDOG_USEC", &form.watchdog.as_micros().to_string()),
    ];

    let (exporter, has_clock) = Exporter::with_environment(&clusters.yaml(true), &FLAGS, &environment);
    exporter.until("all nodes reply", |samples| {
        let reachable = samples.find("rediscluster_nodes_reachable", &[("redis_cluster", HEALTHY)]);
        reachable == Some(clusters.nodes() as f64)
    });

    let measured = measure(&form, &exporter, has_clock, &clusters, &dns, &notify_socket);
    std::io::stderr().write_all(format!("\n{}\n", measured.tables()).as_bytes()).expect("stderr");

    assert!(measured.panics >= 2.0, "{} panics", measured.panics);
    assert_eq!(measured.unresolved, UNRESOLVED * SEEDS, "queried host names");
    assert!(measured.slow.opened >= slow_clients::HELD, "{} slow clients", measured.slow.opened);
    assert!(measured.faults.reloads > 0 && (measured.faults.clock_steps > 0 || !has_clock));

    let broken: Vec<_> = measured.requirements().into_iter().filter(|one| !one.holds).collect();
    let broken: Vec<_> = broken.iter().map(|one| format!("{}: {}", one.what, one.found)).collect();
    assert!(broken.is_empty(), "{broken:#?}\n{}", exporter.log());

    assert!(exporter.terminate().success());
    if form.is_long {
        Table::Chaos.update(&measured.summary_rows());
    }
}

/// Measures a phase without faults, then one with all faults.
fn measure(
    form: &Form,
    exporter: &Exporter,
    has_clock: bool,
    clusters: &Clusters,
    dns: &DnsServer,
    notify_socket: &NotifySocket,
) -> Measurements {
    let calm_over = Over::default();
    let over = Over::default();
    let address = &*exporter.address;
    scope(|scope| {
        let _raised = (Raise(&calm_over), Raise(&over));
        let pings = scope.spawn(|| notify_socket.read_pings(&over));
        let calm = scope.spawn(|| ask(address, &SCRAPES, SCRAPED, &calm_over));
        sleep(form.calm);
        calm_over.set();
        let calm = Scrapes::from_tallies(calm.join().expect("a scraper"));

        let events = events(exporter);
        dns.questions();
        let from = Instant::now();
        let polls = counted(exporter, "polls", HEALTHY);

        let held = scope.spawn(|| slow_clients::hold(address, &over));
        let faults = scope.spawn(|| clusters.inject(exporter, has_clock, dns, &over));
        let disturbed = scope.spawn(|| ask(address, &SCRAPES, SCRAPED, &over));
        while from.elapsed() < form.disturbed && !faults.is_finished() {
            sleep(Duration::from_millis(100));
        }

        let polls = counted(exporter, "polls", HEALTHY) - polls;
        let lasted = from.elapsed();
        let panics = counted(exporter, "polls_panicked", PANICS);
        let new_events = self::events(exporter).into_iter().filter(|event| !events.contains(event)).collect();
        over.set();

        let mut pings = pings.join().expect("the reader of the socket");
        let times = pings.len();
        pings.push(Instant::now());
        let asked = dns.questions();
        let is_asked = |name: &String| asked.contains(name);

        Measurements {
            nodes: clusters.nodes(),
            interval: INTERVAL,
            wanted: form.wanted,
            lasted,
            polls,
            events: new_events,
            calm,
            disturbed: Scrapes::from_tallies(disturbed.join().expect("a scraper")),
            watchdog: form.watchdog,
            longest_gap: pings.windows(2).map(|two| two[1] - two[0]).max().unwrap_or(Duration::MAX),
            pings: times,
            faults: faults.join().expect("the thread that injects faults"),
            panics,
            unresolved: (0..UNRESOLVED).flat_map(host_names).filter(is_asked).count(),
            slow: held.join().expect("the slow clients"),
        }
    })
}

/// The value of an exporter counter for a cluster.
fn counted(exporter: &Exporter, what: &str, cluster: &str) -> f64 {
    let name = format!("rediscluster_exporter_{what}_total");
    exporter.scrape().value(&name, &[("redis_cluster", cluster)])
}

/// All events of the healthy cluster: opened and closed findings, and changes of its topology.
fn events(exporter: &Exporter) -> Vec<String> {
    let response = exporter.get(&format!("/api/v1/clusters/{HEALTHY}/events"), "").expect("a response");
    let json: serde_json::Value = serde_json::from_str(&response.body).expect("JSON");
    json["events"].as_array().expect("a list").iter().map(ToString::to_string).collect()
}

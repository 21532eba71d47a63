//! Compares the latency that a client feels with what both exporters report. Each situation has a server of its own, and all run at the
//! same time.

use std::io::{Read, Write};
use std::net::{TcpListener, TcpStream};
use std::thread::{scope, sleep, spawn};
use std::time::{Duration, Instant};

use rustix::process::{Pid, Signal, kill_process};

use super::pass::start_peer;
use crate::measure::daemon::{Daemon, Form, quantile};
use crate::measure::exporter::{self, Pace};
use crate::measure::table::{Table, figure, publish, updates};
use common::real_servers::Cluster;
use common::samples::Samples;

const QUANTILES: [f64; 3] = [0.5, 0.9, 0.99];

/// The mean time between two requests of the client.
const MEAN_PAUSE: Duration = Duration::from_millis(50);

/// The time for which the relay holds each request.
const DELAY: Duration = Duration::from_millis(5);

#[derive(Clone, Copy, PartialEq)]
enum Situation {
    Healthy,
    SlowCommand,
    Fork,
    CpuLimit,
    Delay,
}

const SITUATIONS: [(Situation, &str); 5] = [
    (Situation::Healthy, "healthy"),
    (Situation::SlowCommand, "a slow command"),
    (Situation::Fork, "forks"),
    (Situation::CpuLimit, "a CPU limit"),
    (Situation::Delay, "a delay of 5 ms"),
];

/// Measures all situations for so many `seconds`, and prints the quantiles in milliseconds.
pub(crate) fn measure(peer: &str, seconds: u64) {
    let mut table = Table::new(["situation", "client", "this exporter", "redis_exporter"]);
    scope(|threads| {
        let runs = SITUATIONS
            .map(|(situation, name)| (name, threads.spawn(move || situation.measure(peer, seconds))));
        for (name, run) in runs {
            let [client, ours, theirs] =
                run.join().expect("a result").map(|all| all.map(|it| figure(it * 1e3)).join(", "));
            table.row([name.to_owned(), client, ours, theirs]);
        }
    });

    table.print();
    if updates() {
        publish("latency", &table.markdown());
    }
}

impl Situation {
    /// Returns the quantiles in seconds: of the client, of this exporter, and of redis_exporter.
    fn measure(self, peer: &str, seconds: u64) -> [[f64; 3]; 3] {
        let cluster = boot_server();
        let node = cluster.primary(0);
        if self == Self::Fork {
            cluster.cli(node, &["DEBUG", "POPULATE", "10000", "key", "100000"]);
        }

        let address = if self == Self::Delay { start_slow_relay(node) } else { node.to_owned() };
        let seeds = [("default".to_owned(), address.clone())];
        let keys = format!("    address_map: {{'{node}': '{address}'}}\n");
        let mut ours = exporter::start_with_settings(&seeds, Pace::DEFAULT, &keys);
        let mut theirs = start_peer(peer, &address, &[]);

        let end = Instant::now() + Duration::from_secs(seconds);
        let waits = scope(|threads| {
            threads.spawn(|| self.disturb(&cluster, end));
            run_client(&address, end)
        });
        [
            QUANTILES.map(|share| quantile(&waits, share)),
            read_our_quantiles(&mut ours),
            read_their_quantiles(&mut theirs),
        ]
    }

    fn disturb(self, cluster: &Cluster, end: Instant) {
        let mut connection = connect(cluster.primary(0));
        let mut send =
            |words: &[&str]| redis::cmd(words[0]).arg(&words[1..]).exec(&mut connection).expect("a reply");
        let server = Pid::from_raw(cluster.pid(cluster.primary(0)).cast_signed()).expect("a process");
        let pause = |millis| sleep(Duration::from_millis(millis));

        while Instant::now() < end {
            match self {
                Self::Healthy | Self::Delay => return,
                Self::SlowCommand => {
                    send(&["DEBUG", "SLEEP", "0.03"]);
                    pause(rand::random_range(50..150));
                }
                // Turning the AOF on forks the server, and turning it off ends the child.
                Self::Fork => {
                    send(&["CONFIG", "SET", "appendonly", "yes"]);
                    pause(100);
                    send(&["CONFIG", "SET", "appendonly", "no"]);
                    pause(700);
                }
                // The limit of a container stops a process for the rest of each period of 100 ms.
                Self::CpuLimit => {
                    kill_process(server, Signal::STOP).expect("stopped");
                    pause(40);
                    kill_process(server, Signal::CONT).expect("continued");
                    pause(60);
                }
            }
        }
    }
}

fn boot_server() -> Cluster {
    let shape =
        Cluster::of(1, 0).conf("enable-debug-command yes").conf("latency-tracking-info-percentiles 50 90 99");
    // The child of a fork sleeps after each key, and so leaves the processors to the others.
    shape.conf("rdb-key-save-delay 1000000").conf("save \"\"").boot()
}

fn connect(address: &str) -> redis::Connection {
    redis::Client::open(format!("redis://{address}"))
        .and_then(|client| client.get_connection())
        .expect("a connection")
}

/// Sends GET at random times, and returns the ascending seconds until each reply. A request that is due while the client still waits
/// counts from that time on, as it would in a pool of connections.
fn run_client(address: &str, end: Instant) -> Vec<f64> {
    let mut connection = connect(address);
    let mut waits = Vec::new();
    let mut due = Instant::now();

    while due < end {
        due += MEAN_PAUSE.mul_f64(rand::random_range(0.0..2.0));
        if let Some(pause) = due.checked_duration_since(Instant::now()) {
            sleep(pause);
            due = Instant::now();
        }

        redis::cmd("GET").arg("a").exec(&mut connection).expect("a reply");
        waits.push(due.elapsed().as_secs_f64());
    }

    waits.sort_by(f64::total_cmp);
    waits
}

/// Forwards connections to a node, and holds each request for `DELAY`. Returns its address.
fn start_slow_relay(node: &str) -> String {
    let listener = TcpListener::bind("127.0.0.1:0").expect("a port");
    let address = listener.local_addr().expect("an address").to_string();
    let node = node.to_owned();

    spawn(move || {
        for client in listener.incoming().flatten() {
            let server = TcpStream::connect(&node).expect("a connection");
            let other_client = client.try_clone().expect("a second handle");
            let other_server = server.try_clone().expect("a second handle");
            spawn(move || forward(client, server, DELAY));
            spawn(move || forward(other_server, other_client, Duration::ZERO));
        }
    });
    address
}

fn forward(mut from: TcpStream, mut to: TcpStream, delay: Duration) -> std::io::Result<()> {
    to.set_nodelay(true)?;
    let mut buffer = vec![0; 1 << 16];
    while let size @ 1.. = from.read(&mut buffer)? {
        sleep(delay);
        to.write_all(&buffer[..size])?;
    }
    to.shutdown(std::net::Shutdown::Write)
}

/// Computes the quantiles of the PINGs as `histogram_quantile` does.
fn read_our_quantiles(exporter: &mut Daemon) -> [f64; 3] {
    let samples = Samples::parse(&exporter.metrics(Form::Plain).text()).expect("metrics");
    let buckets = samples.all("rediscluster_node_ping_seconds_bucket", &[]);
    let mut points = vec![(0.0, 0.0)];
    points.extend(buckets.map(|(labels, count)| (labels["le"].parse::<f64>().expect("a bound"), count)));

    QUANTILES.map(|share| {
        let rank = share * samples.value("rediscluster_node_ping_seconds_count", &[]);
        let bucket = points.partition_point(|(_, count)| *count < rank);
        let (low, below) = points[bucket - 1];
        let (high, up_to) = points[bucket];
        low + (high - low) * (rank - below) / (up_to - below)
    })
}

fn read_their_quantiles(peer: &mut Daemon) -> [f64; 3] {
    let text = peer.metrics(Form::Plain).text();
    QUANTILES.map(|share| {
        let series = format!(
            "redis_latency_percentiles_usec{{cmd=\"get\",quantile=\"{}\"}} ",
            (share * 100.0).round()
        );
        let value = text.lines().find_map(|line| line.strip_prefix(&series)).expect("a quantile of GET");
        value.parse::<f64>().expect("a number") / 1e6
    })
}

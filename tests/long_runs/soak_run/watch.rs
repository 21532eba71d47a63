//! Watches every poll through scrapes, samples the resource usage of the process, and detects stalls of the machine.

use std::thread::sleep;
use std::time::{Duration, Instant};

use itertools::Itertools;

use super::{Over, now};
use common::client::Client;
use common::process_usage::Usage;
use common::samples::Samples;

/// Time between two scrapes, short enough to see every poll.
const LOOK: Duration = Duration::from_millis(300);
/// How long the thread that detects stalls sleeps at a time.
const NAP: Duration = Duration::from_millis(20);
/// Longest sleep that does not count as a stall.
const STOOD_STILL: Duration = Duration::from_millis(250);

/// The result of one poll.
pub(crate) struct Poll {
    /// Start in seconds since the epoch, and duration in seconds.
    pub(crate) at: f64,
    pub(crate) took: f64,
    /// Counters of the exporter: polls, failed queries, and polls that took longer than the interval.
    pub(crate) polls: f64,
    pub(crate) errors: f64,
    pub(crate) overruns: f64,
    /// Nodes that are not up, each with the kind of error, or `not known`.
    pub(crate) missed: Vec<(String, String)>,
}

/// Resource usage of the process at one point in time.
#[derive(Clone)]
pub(crate) struct Sample {
    /// Seconds since the epoch.
    pub(crate) at: f64,
    pub(crate) usage: Usage,
    /// `rediscluster_exporter_http_connections`
    pub(crate) connections: f64,
    /// File descriptors without those of HTTP connections, from one scrape.
    pub(crate) other_fds: f64,
    /// `rediscluster_exporter_tasks` without one for each HTTP connection, from the same scrape.
    pub(crate) other_tasks: f64,
}

/// Metrics about polls; the thousands of others are skipped.
const TOLD_BY: [&str; 8] = [
    "rediscluster_poll_timestamp_seconds",
    "rediscluster_poll_duration_seconds",
    "rediscluster_node_up",
    "rediscluster_node_ask_error",
    "rediscluster_exporter_polls_total",
    "rediscluster_exporter_polls_overrun_total",
    "rediscluster_exporter_ask_errors_total",
    "process_open_fds",
];

/// Metrics about the process.
const USED: [&str; 3] =
    ["process_open_fds", "rediscluster_exporter_http_connections", "rediscluster_exporter_tasks"];

/// Scrapes only these metrics.
fn scrape(client: &mut Client, wanted: &[&str]) -> Result<Samples, String> {
    let answer = client.get("/metrics", "").map_err(|error| error.to_string())?;
    let text = String::from_utf8(answer.body).map_err(|error| error.to_string())?;

    let name = |line: &str| {
        let line = line.strip_prefix("# HELP ").or_else(|| line.strip_prefix("# TYPE ")).unwrap_or(line);
        line.split(['{', ' ']).next().is_some_and(|name| wanted.contains(&name))
    };
    let lines = text.lines().filter(|line| name(line));
    Samples::parse(&lines.map(|line| format!("{line}\n")).collect::<String>())
}

/// Records every poll until `over` is set; the second value has the errors of failed scrapes.
pub(crate) fn polls(address: &str, nodes: &[String], over: &Over) -> (Vec<Poll>, Vec<String>) {
    let mut client = Client::new(address);
    let mut polls = Vec::<Poll>::new();
    let mut failures = Vec::new();

    while !over.is() {
        match scrape(&mut client, &TOLD_BY) {
            Ok(samples) => {
                let poll = Poll::read(&samples, nodes);
                if polls.last().is_none_or(|last| last.at < poll.at) {
                    polls.push(poll);
                }
            }
            Err(why) => failures.push(format!("{:.3}: {why}", now())),
        }
        sleep(LOOK);
    }

    (polls, failures)
}

impl Poll {
    fn read(samples: &Samples, nodes: &[String]) -> Self {
        let missed = |node: &String| {
            let label = [("redis_node", &**node)];
            let why = match samples.find("rediscluster_node_up", &label) {
                Some(1.0) => return None,
                Some(_) => {
                    let failed =
                        samples.all("rediscluster_node_ask_error", &label).find(|(_, is)| *is == 1.0);
                    failed.and_then(|(labels, _)| labels.get("error").cloned()).unwrap_or_default()
                }
                None => "not known".to_owned(),
            };
            Some((node.clone(), why))
        };
        Self {
            at: samples.value("rediscluster_poll_timestamp_seconds", &[]),
            took: samples.value("rediscluster_poll_duration_seconds", &[]),
            polls: samples.value("rediscluster_exporter_polls_total", &[]),
            errors: samples.sum("rediscluster_exporter_ask_errors_total", &[]),
            overruns: samples.value("rediscluster_exporter_polls_overrun_total", &[]),
            missed: nodes.iter().filter_map(missed).collect(),
        }
    }
}

/// Samples the process every `every` until `over` is set.
pub(crate) fn samples(address: &str, pid: u32, every: Duration, over: &Over) -> Vec<Sample> {
    let mut client = Client::new(address);
    let mut samples = Vec::new();
    let mut due = Instant::now();
    while !over.is() {
        samples.extend(sample(&mut client, pid));
        due += every;
        while !over.is() && Instant::now() < due {
            sleep(NAP);
        }
    }
    samples
}

/// Samples the process now; `None` if the scrape fails, which the scrapers report.
pub(crate) fn sample(client: &mut Client, pid: u32) -> Option<Sample> {
    let metrics = scrape(client, &USED).ok()?;
    let connections = metrics.value("rediscluster_exporter_http_connections", &[]);

    let usage = Usage::of(pid);
    let further = count_further_connections(pid)?;
    Some(Sample {
        at: now(),
        usage: Usage { fds: usage.fds - further, ..usage },
        connections,
        other_fds: metrics.value("process_open_fds", &[]) - connections - further,
        other_tasks: metrics.value("rediscluster_exporter_tasks", &[]) - connections,
    })
}

/// Counts the process's connections beyond the first to each peer. They stay open for five minutes after a late reply. At
/// most three count for each node, because more would be a leak.
fn count_further_connections(pid: u32) -> Option<f64> {
    let files = std::fs::read_dir(format!("/proc/{pid}/fd")).ok()?.flatten();
    let own = Vec::from_iter(files.filter_map(|file| std::fs::read_link(file.path()).ok()));

    let table = std::fs::read_to_string(format!("/proc/{pid}/net/tcp")).ok()?;
    let sockets = table.lines().map(|line| Vec::from_iter(line.split_whitespace()));
    let peers = sockets.filter(|it| own.contains(&format!("socket:[{}]", it[9]).into())).map(|it| it[2]);
    Some(peers.sorted().dedup_with_count().map(|(count, _)| (count - 1).min(3) as f64).sum())
}

/// Start and end of each stall. This thread only sleeps: when it wakes up late, no other process was running either.
pub(crate) fn stalls(over: &Over) -> Vec<(f64, f64)> {
    let mut stalls = Vec::new();
    while !over.is() {
        let slept = Instant::now();
        sleep(NAP);
        let slept = slept.elapsed();
        if slept > STOOD_STILL {
            let to = now();
            stalls.push((to - slept.as_secs_f64(), to));
        }
    }
    stalls
}

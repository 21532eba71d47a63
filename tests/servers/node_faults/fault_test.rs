//! A simulated cluster with an exporter, and the assertions on its metrics during and after a fault.

use std::collections::BTreeSet;
use std::io::Write as _;
use std::time::{Duration, Instant};

use tempfile::TempDir;

use common::exporter::Exporter;
use common::fake_cluster::Served;
use common::fake_node::Fault;
use common::real_servers::HANGS;
use common::samples::{Labels, Samples};
use common::simulated_cluster::Cluster;

/// Memory that a debug build of the exporter may use for six or a hundred nodes, whatever their faults. It needs 35 MB. A reply
/// may take 16 MiB, and twice that while its buffer grows.
const MEMORY_LIMIT: u64 = 90_000_000;

/// Metrics from CLUSTER LINKS.
const BY_LINKS: [&str; 4] = [
    "rediscluster_node_bus_links",
    "rediscluster_node_bus_send_buffer_allocated_bytes",
    "rediscluster_node_bus_send_buffer_used_bytes",
    "rediscluster_node_bus_send_buffer_used_max_bytes",
];

const OFFSET: &str = "rediscluster_node_replication_offset_bytes";

/// Metrics that a node keeps while it does not reply.
const LEFT: [&str; 4] = [
    "rediscluster_node_ask_error",
    "rediscluster_node_name_info",
    "rediscluster_node_suspected_by",
    "rediscluster_node_up",
];

/// Metrics that a node may also keep while it does not reply: the response time of its last invalid reply, the lag of a
/// replica, which its primary reports, and the wait of clients, which counts a stall while it lasts.
const MAY_BE_LEFT: [&str; 11] = [
    "rediscluster_node_ping_seconds_bucket",
    "rediscluster_node_ping_seconds_count",
    "rediscluster_node_ping_seconds_sum",
    "rediscluster_node_finding_start_timestamp_seconds",
    "rediscluster_node_replication_lag_limit_bytes",
    "rediscluster_finding",
    "rediscluster_problem_start_timestamp_seconds",
    "rediscluster_node_response_seconds",
    "rediscluster_node_replication_lag_bytes",
    "rediscluster_node_replication_lag_seconds",
    "rediscluster_node_replication_lag_estimated",
];

/// Metrics of a node that replies to every command with an error.
const REFUSALS: [&str; 1] = ["rediscluster_node_probe_up"];

/// Error kinds of nodes that reply to every command with an error.
const REFUSING: [&str; 2] = ["loading", "busy"];

/// On which connection a fault begins.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum FaultBegins {
    /// The open one.
    OnOpenConnection,
    /// The next one; the open one is closed.
    OnNextConnection,
}

type Series = BTreeSet<(String, Labels)>;

pub(super) struct FaultTest {
    pub(super) served: Served,
    pub(super) exporter: Exporter,
    /// The series without a fault.
    pub(super) whole: Series,
    round: u64,
    _dir: TempDir,
}

impl FaultTest {
    /// An exporter with one node as its seed, after it has found all nodes.
    pub(super) fn start(cluster: Cluster, seed: &str) -> Self {
        let mut this = Self::start_without_waiting(Served::start(cluster), seed);
        let nodes = this.served.names().len();
        let samples = this.exporter.until("all nodes reply and were probed", |s| {
            reachable(s) == nodes as f64
                && s.all("rediscluster_node_connect_duration_seconds", &[]).count() == nodes
        });

        this.whole = this.settled_series(samples);
        this
    }

    /// Waits until two polls have the same series, and returns them. Some, such as how busy a node is, need more than one poll.
    fn settled_series(&self, mut before: Samples) -> Series {
        let polled_at = |samples: &Samples| samples.value("rediscluster_poll_timestamp_seconds", &[]);
        let until = Instant::now() + HANGS;
        loop {
            let after = self.exporter.until("another poll", |s| polled_at(s) > polled_at(&before));
            let old = self.series(&before);
            let new = self.series(&after);

            let changed: Vec<_> = old.symmetric_difference(&new).collect();
            if changed.is_empty() {
                return new;
            }

            assert!(Instant::now() < until, "series of a healthy cluster keep changing: {changed:?}");
            before = after;
        }
    }

    /// Starts an exporter with one node as its seed, and does not wait until it has found the others.
    pub(super) fn start_without_waiting(served: Served, seed: &str) -> Self {
        let dir = TempDir::with_prefix("rce-faults-").expect("temporary directory");
        let file = dir.path().join("config.yaml");
        // A debug build is slow with many nodes. Slow commands are sent with every second poll.
        let few = is_small(&served);
        let [interval, timeout, slow] = if few { ["1s", "800ms", "2s"] } else { ["4s", "3500ms", "8s"] };
        let concurrency = if few { 4 } else { 64 };
        let poll = format!("poll: {{ slow_interval: {slow}, concurrency: {concurrency} }}\n");
        // One process replies for all nodes, so on a busy machine the last of them are slow.
        let limits = "defaults: { limits: { slow_reply_seconds: 5s } }\n";
        std::fs::write(&file, poll + limits).expect("configuration");

        let file = ["--config.file", file.to_str().expect("UTF-8")];
        let pace = ["--poll.interval", interval, "--poll.timeout", timeout];
        let exporter = Exporter::start(&[&file[..], &pace, &[&*served.seed(seed)]].concat());
        Self { served, exporter, whole: Series::new(), round: 0, _dir: dir }
    }

    pub(super) fn set_fault(&self, names: &[&str], fault: Fault, begins: FaultBegins) {
        for name in names {
            self.served.node(name).set_fault(fault);
            if begins == FaultBegins::OnNextConnection {
                self.served.node(name).close_connections();
            }
        }
    }

    /// Removes the fault.
    pub(super) fn clear_fault(&self, names: &[&str], begins: FaultBegins) {
        for name in names {
            self.served.node(name).clear_fault();
            if begins == FaultBegins::OnNextConnection {
                self.served.node(name).close_connections();
            }
        }
    }

    /// The names of all other nodes.
    pub(super) fn others(&self, names: &[&str]) -> Vec<String> {
        let mut all = self.served.names();
        all.retain(|name| !names.contains(&name.as_str()));
        all
    }

    /// Changes the data of all nodes, and scrapes until these nodes have the new data and `holds` is true.
    pub(super) fn update_data(
        &mut self,
        of: &[String],
        timing: &mut Timing,
        holds: impl Fn(&Samples) -> bool,
    ) -> Samples {
        self.round += 1;
        let offset = 1_000_000 + 1000 * self.round;
        self.served.change(|mut cluster| {
            for name in cluster.names() {
                cluster = cluster.offset(&name, offset);
            }
            cluster
        });

        let labels: Vec<String> = of.iter().map(|name| self.served.label(name)).collect();
        let begun = Instant::now();
        let tells = |s: &Samples, label: &String| {
            let node = [("redis_node", &**label)];
            s.find(OFFSET, &node) == Some(offset as f64) && s.find("rediscluster_node_up", &node) == Some(1.0)
        };
        let samples = timing.until(&self.exporter, "the other nodes have new data", |s| {
            self.assert_cluster_series_exist(s);
            labels.iter().all(|label| tells(s, label)) && holds(s)
        });

        timing.fresh.push(begun.elapsed());
        samples
    }

    /// Asserts that all series of the cluster as a whole still exist, except the impact on clients and survived failures: they
    /// are absent while they are not known. Without a majority, only the counters and the results of checks must exist.
    pub(super) fn assert_cluster_series_exist(&self, samples: &Samples) {
        let now = self.series(samples);
        let has_majority =
            samples.value("rediscluster_check_unknown", &[("check", "slots_uncovered")]) == 0.0;
        let is_expected = |name: &str| {
            if has_majority {
                !name.starts_with("rediscluster_impact_")
                    && name != "rediscluster_uncounted_harm"
                    && !name.ends_with("_survived")
            } else {
                name.ends_with("_total") || name.starts_with("rediscluster_check_")
            }
        };

        let gone =
            self.whole.difference(&now).filter(|(name, labels)| !is_of_node(labels) && is_expected(name));
        let gone: Vec<_> = gone.collect();
        assert!(gone.is_empty(), "series of the cluster vanished: {gone:?}");
    }

    /// Whether this node is reported as down with one of these errors, and has no other series.
    pub(super) fn is_out(&self, samples: &Samples, name: &str, kinds: &[&str]) -> bool {
        let names = self.names_of(samples, name);
        let refuses = kinds.iter().any(|kind| REFUSING.contains(kind));
        let may_be = |name: &str| {
            LEFT.contains(&name) || MAY_BE_LEFT.contains(&name) || refuses && REFUSALS.contains(&name)
        };
        self.is_down(samples, name, kinds)
            && names.contains("rediscluster_node_suspected_by") == (reachable(samples) > 0.0)
            && names.iter().all(|name| may_be(name))
    }

    /// Whether this node is reported as down with one of these errors.
    pub(super) fn is_down(&self, samples: &Samples, name: &str, kinds: &[&str]) -> bool {
        let label = self.served.label(name);
        let node = [("redis_node", &*label)];
        let has = |kind: &&str| {
            let error = [("redis_node", &*label), ("error", *kind)];
            samples.find("rediscluster_node_ask_error", &error) == Some(1.0)
        };
        samples.find("rediscluster_node_up", &node) == Some(0.0)
            && samples.all("rediscluster_node_ask_error", &node).count() == 1
            && kinds.iter().any(has)
    }

    /// All series of clusters and nodes.
    pub(super) fn series(&self, samples: &Samples) -> Series {
        series(samples, is_small(&self.served))
    }

    /// The metrics of a node.
    pub(super) fn names_of(&self, samples: &Samples, name: &str) -> BTreeSet<String> {
        let label = self.served.label(name);
        let of_node = |labels: &Labels| labels.get("redis_node") == Some(&label);
        samples.iter().filter(|(_, labels, _)| of_node(labels)).map(|(name, ..)| name.to_owned()).collect()
    }

    /// Asserts that all series are as before the fault, and that no change of the cluster was reported.
    pub(super) fn assert_recovered(&mut self, timing: &mut Timing) {
        let whole = self.whole.clone();
        let small = is_small(&self.served);
        let samples = self.update_data(&self.served.names(), timing, |s| series(s, small) == whole);
        assert_eq!(samples.all("rediscluster_node_ask_error", &[]).count(), 0);
        assert_eq!(samples.value("rediscluster_slots_covered", &[]), 16384.0);
        assert_eq!(samples.value("rediscluster_failovers_total", &[]), 0.0);
        assert_eq!(samples.sum("rediscluster_topology_changes_total", &[]), 0.0, "a fault is no change");
        assert_eq!(samples.value("rediscluster_slot_maps", &[]), 1.0);
        assert_eq!(samples.value("rediscluster_partitions", &[]), 1.0);
    }

    /// Prints one line and checks the memory limit.
    pub(super) fn report(&self, fault: &str, kinds: &[&str], healthy: &Timing, faulty: &Timing) {
        let memory = self.exporter.peak_memory();
        // The test runner would capture the output of a macro.
        writeln!(
            std::io::stderr(),
            "{fault:<30} {:<17} scrape p50 {:>6.1} ms, p99 {:>6.1} ms (all well: {:>6.1}, {:>6.1}); others fresh within \
             {:>4} ms; peak RSS {:>5.1} MB",
            kinds.join("|"),
            faulty.quantile(0.5),
            faulty.quantile(0.99),
            healthy.quantile(0.5),
            healthy.quantile(0.99),
            faulty.fresh.iter().max().map_or(0, Duration::as_millis),
            memory as f64 / 1e6
        )
        .expect("stderr");
        assert!(memory < MEMORY_LIMIT, "{fault}: {memory} bytes of memory");
    }
}

/// Durations of scrapes, and until new data was seen.
#[derive(Default)]
pub(super) struct Timing {
    scrapes: Vec<Duration>,
    fresh: Vec<Duration>,
}

impl Timing {
    /// Scrapes until `holds`.
    pub(super) fn until(
        &mut self,
        exporter: &Exporter,
        what: &str,
        mut holds: impl FnMut(&Samples) -> bool,
    ) -> Samples {
        let until = Instant::now() + HANGS;
        loop {
            let begun = Instant::now();
            let text = exporter.text();
            self.scrapes.push(begun.elapsed());
            let samples = Samples::parse(&text).expect("a sound exposition");
            if holds(&samples) {
                return samples;
            }

            assert!(Instant::now() < until, "not within {HANGS:?}: {what}\n{text}\n{}", exporter.log());
            std::thread::sleep(Duration::from_millis(200));
        }
    }

    /// A quantile of the scrape durations in milliseconds.
    fn quantile(&self, of: f64) -> f64 {
        let mut sorted = self.scrapes.clone();
        sorted.sort_unstable();
        let at = (sorted.len().saturating_sub(1) as f64 * of).round() as usize;
        sorted.get(at).map_or(f64::NAN, |took| took.as_secs_f64() * 1e3)
    }
}

fn is_small(served: &Served) -> bool {
    served.names().len() <= 10
}

pub(super) fn reachable(samples: &Samples) -> f64 {
    samples.value("rediscluster_nodes_reachable", &[])
}

/// All series of clusters and nodes, without exporter metrics. With many nodes also without those from CLUSTER LINKS, which
/// is only sent to a few nodes per poll.
fn series(samples: &Samples, small: bool) -> Series {
    // Whether an alert is due depends on how long its problem has lasted. The texts of problems change with the time, too.
    // A check has a series for not applying only while that is its result.
    let others = [
        "rediscluster_exporter_",
        "rediscluster_alert",
        "rediscluster_check_not_applicable",
        "rediscluster_problem_",
        "rediscluster_node_finding_",
    ];

    let tells = |name: &str| {
        name.starts_with("rediscluster_") && !others.iter().any(|prefix| name.starts_with(prefix))
    };
    let in_turn = |name: &str, labels: &Labels| {
        BY_LINKS.contains(&name) || labels.get("probe").is_some_and(|command| command == "cluster_links")
    };

    let of_cluster =
        samples.iter().filter(|(name, labels, _)| tells(name) && (small || !in_turn(name, labels)));
    // A node that has hung had a stall, whose finding outlasts the fault.
    let of_cluster = of_cluster
        .filter(|(name, labels, _)| *name != "rediscluster_finding" || labels["check"] != "node_stalled");
    of_cluster.map(|(name, labels, _)| (name.to_owned(), labels.clone())).collect()
}

fn is_of_node(labels: &Labels) -> bool {
    labels.contains_key("redis_node")
}

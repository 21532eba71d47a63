//! A law: no read of the running exporter harms a node, however little room that node has. Each test makes all readers due on one hard
//! node. Redis gets the list of blocked clients and `SCAN`. Valkey gets the statistics of slots and `CLUSTER GETKEYSINSLOT`.

use std::io::Write;
use std::net::TcpStream;

use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};

use common::application::Application;
use common::exporter::Exporter;
use common::real_servers::{Cluster, available, await_that, field, server};

const CONNECTIONS: &str = "rediscluster_client_connections";
const DURATIONS: &str = "rediscluster_command_duration_seconds_count";
const FAILED_POLLS: &str = "rediscluster_exporter_ask_errors_total";
const KEY_LENGTH: &str = "rediscluster_key_length";
const PREFIX_KEYS: &str = "rediscluster_key_prefix_keys";
const SLOW_LOG: &str = "rediscluster_node_slowlog_last_duration_seconds";

/// A primary with a replica, and with something for each reader to read.
struct HardNode {
    cluster: Cluster,
    /// The only connection of the test's own commands, so that they take no further memory or place.
    admin: redis::Connection,
    clients: Vec<TcpStream>,
    _application: Application,
}

impl HardNode {
    fn boot(program: &str) -> Self {
        let shape =
            Cluster::of(1, 1).program(program).node_timeout_ms(60_000).conf("enable-debug-command yes");
        // A server allocates a histogram at the first call of each command, also for the commands of a poll.
        let shape = shape.conf("latency-tracking no").conf("maxmemory-policy allkeys-lru");
        let cluster = shape.conf("slowlog-log-slower-than -1").conf("repl-diskless-sync-delay 0").boot();
        let address = cluster.primary(0).to_owned();
        await_that("the replica is in sync", || {
            cluster.cli(cluster.replica(0), &["INFO"]).contains("link_status:up")
        });

        let mut worker = TcpStream::connect(&address).unwrap();
        worker.write_all(b"BLPOP jobs 0\r\n").unwrap();
        let mut node = Self {
            admin: redis::Client::open(format!("redis://{address}")).unwrap().get_connection().unwrap(),
            clients: vec![worker],
            _application: Application::start(&address, &[&["GET", "session:1"][..]; 10]),
            cluster,
        };

        // The buffers of idle clients would shrink during the test, and make room.
        node.send("DEBUG REPLYBUFFER RESIZING 0");
        node.send("DEBUG POPULATE 3000 session 100");
        node.send("RPUSH queue job");
        node
    }

    fn send(&mut self, line: &str) {
        let words = Vec::from_iter(line.split(' '));
        redis::cmd(words[0]).arg(&words[1..]).exec(&mut self.admin).unwrap();
    }

    fn read_info(&mut self, name: &str) -> Option<String> {
        field(&redis::cmd("INFO").arg("everything").query::<String>(&mut self.admin).unwrap(), name)
    }

    fn count(&mut self, name: &str) -> u64 {
        self.read_info(name).map_or(0, |value| value.parse().unwrap())
    }

    fn count_calls(&mut self, command: &str) -> u64 {
        let Some(line) = self.read_info(&format!("cmdstat_{command}")) else { return 0 };
        line.split(['=', ',']).nth(1).unwrap().parse().unwrap()
    }

    fn connect_clients(&mut self, count: usize) {
        let files = getrlimit(Resource::Nofile).maximum;
        setrlimit(Resource::Nofile, Rlimit { current: files, maximum: files }).unwrap();

        for _ in 0..count {
            self.clients.push(TcpStream::connect(self.cluster.primary(0)).unwrap());
        }
        await_that("the clients are connected", || {
            self.count("connected_clients") >= self.clients.len() as u64 + 2
        });
    }

    /// Fills the slow log with commands that have this many long arguments.
    fn fill_slow_log(&mut self, arguments: usize) {
        let command = format!("EXISTS{}", format!(" {}", "x".repeat(200)).repeat(arguments));
        self.send("CONFIG SET slowlog-log-slower-than 0");
        for _ in 0..40 {
            self.send(&command);
        }
        self.send("CONFIG SET slowlog-log-slower-than -1");
    }

    fn leave_memory(&mut self, free: u64) {
        let used = self.count("used_memory") - self.count("mem_not_counted_for_evict");
        self.send(&format!("CONFIG SET maxmemory {}", used + free));
    }

    /// Starts an exporter with all readers, for which the node counts as busy. `keys` are further keys of the cluster.
    fn start_exporter(&self, keys: &str) -> Exporter {
        let readers = "client_stats: true, key_prefixes: true, watched_keys: [queue]";
        let limits = "limits: {busy_ratio: 0.0001, failover_traffic_seconds: 2}";
        let seed = self.cluster.primary(0);
        let config = format!(
            "{{poll: {{slow_interval: 1s, sweep_interval: 10s}}, clusters: [{{name: hard, seeds: ['{seed}'], {readers}, {limits}, {keys}}}]}}"
        );
        Exporter::with_file(&config)
    }

    /// Waits for the reads that each node bears, for the total of the connections, and for the metrics in `kept`.
    fn await_results(&mut self, exporter: &Exporter, kept: &[&str]) {
        await_that("the histograms are read", || self.count_calls("latency|histogram") > 0);
        await_that("the keys are counted", || {
            let unknown = exporter.scrape().find("rediscluster_check_unknown", &[("check", "orphaned_keys")]);
            unknown == Some(0.0)
        });
        if self.read_info("valkey_version").is_some() {
            // Each slow poll sends both commands once.
            await_that("the hot slots are read", || {
                self.count_calls("cluster|slot-stats") > self.count_calls("slowlog|len") + 4
            });
        }

        exporter.until(&format!("all connections count, and {kept:?} are exported"), |samples| {
            let connections: f64 = samples.all(CONNECTIONS, &[]).map(|(_, count)| count).sum();
            let is_exported = |name: &&str| samples.all(name, &[]).count() > 0;
            connections > self.clients.len() as f64
                && is_exported(&KEY_LENGTH)
                && kept.iter().all(is_exported)
        });
    }

    /// Makes the node an old primary that redirects its application, and waits until the exporter has tried to name that client.
    fn await_redirected_clients(&mut self, exporter: &Exporter) {
        for _ in 0..5 {
            exporter.fresh();
        }
        assert_eq!(self.cluster.cli(self.cluster.replica(0), &["CLUSTER", "FAILOVER", "TAKEOVER"]), "OK");

        exporter.until("the clients are missed", |samples| {
            samples.find("rediscluster_check_firing", &[("check", "failover_traffic_missing")]) == Some(1.0)
        });
        exporter.fresh();
        exporter.fresh();
    }

    #[track_caller]
    fn assert_no_harm(&mut self, exporter: &Exporter) {
        assert_eq!(self.count("evicted_keys"), 0, "keys were evicted");

        // On a busy machine, a poll can time out, and connect again before the node has closed its old connection.
        let rejected = self.count("rejected_connections");
        let failed_polls: f64 = exporter.fresh().all(FAILED_POLLS, &[]).map(|(_, count)| count).sum();
        assert!(rejected as f64 <= failed_polls, "{rejected} connections were rejected");

        let log = std::fs::read_to_string(self.cluster.file(self.cluster.primary(0), "log")).unwrap();
        assert_eq!(log.lines().find(|line| line.contains("output buffer limits")), None);
    }

    /// Runs all readers, and checks the law. The node must also get the metrics in `kept`.
    fn assert_that_reads_do_no_harm(&mut self, keys: &str, kept: &[&str]) {
        let exporter = self.start_exporter(keys);
        exporter.fresh();
        self.assert_no_harm(&exporter);

        self.await_results(&exporter, kept);
        self.await_redirected_clients(&exporter);
        self.assert_no_harm(&exporter);
    }
}

fn with_each_server(test: fn(HardNode)) {
    for program in [server(), "valkey-9".to_owned()].iter().filter(|program| available(program)) {
        test(HardNode::boot(program));
    }
}

#[test]
fn reads_evict_no_key_at_maxmemory() {
    with_each_server(|mut node| {
        node.fill_slow_log(40);
        node.leave_memory(250_000);

        node.assert_that_reads_do_no_harm("", &[PREFIX_KEYS]);
    });
}

#[test]
fn reads_evict_no_key_with_thousands_of_clients() {
    with_each_server(|mut node| {
        node.connect_clients(3000);
        node.leave_memory(500_000);

        node.assert_that_reads_do_no_harm("", &[PREFIX_KEYS]);
    });
}

#[test]
fn reads_evict_no_key_with_huge_names() {
    with_each_server(|mut node| {
        for number in 0..1000 {
            node.send(&format!("SET query:{{b}}{number}{} 1", "q".repeat(20_000)));
        }
        node.send("WAIT 1 0");
        node.leave_memory(300_000);

        node.assert_that_reads_do_no_harm("", &[]);
    });
}

#[test]
fn reads_stay_below_an_output_limit() {
    with_each_server(|mut node| {
        node.connect_clients(500);
        node.fill_slow_log(40);
        node.admin
            .send_packed_command(b"CONFIG SET client-output-buffer-limit \"normal 64kb 0 0\"\r\n")
            .unwrap();
        assert_eq!(node.admin.recv_response().unwrap(), redis::Value::Okay);

        node.assert_that_reads_do_no_harm("", &[PREFIX_KEYS]);
    });
}

#[test]
fn reads_take_no_place_near_maxclients_and_lose_no_result() {
    with_each_server(|mut node| {
        node.connect_clients(40);
        node.fill_slow_log(1);
        let in_use =
            ["connected_clients", "connected_slaves", "cluster_connections"].map(|it| node.count(it));
        // The polls take the last place, so the node would reject the connection of any read.
        node.send(&format!("CONFIG SET maxclients {}", in_use.iter().sum::<u64>() + 1));

        // A probe is a new connection by design.
        node.assert_that_reads_do_no_harm("connection_probes: false", &[PREFIX_KEYS, SLOW_LOG]);
    });
}

#[test]
fn full_cache_keeps_its_small_reads() {
    with_each_server(|mut node| {
        node.send("CONFIG SET latency-tracking yes");
        node.send("DEBUG POPULATE 50000 page 100");
        node.fill_slow_log(2);
        node.leave_memory(0);
        node.send("SETRANGE report 500000 x");

        let exporter = node.start_exporter("");

        node.await_results(&exporter, &[PREFIX_KEYS, SLOW_LOG, DURATIONS]);
        assert!(node.count("evicted_keys") > 0);
    });
}

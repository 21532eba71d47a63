//! The steady work of a served node: the values that change with time.

use std::fmt::Write as _;

use rce_cluster::model::reply::Reply;
use rce_cluster::model::time::MonotonicTime;

/// Uptime of the servers at the start of the simulation, in seconds.
const UPTIME_AT_START: f64 = 86_400.0;
/// Replication traffic of a shard in bytes per second.
const WRITTEN: f64 = 10_000.0;
/// Replication lag in seconds.
const LAG: f64 = 0.004;
const BACKLOG: u64 = 1_048_576;
/// Number of keys in every slot.
pub(super) const KEYS_PER_SLOT: u64 = 3;

/// The commands in INFO commandstats. A node without an application has only the first ten.
const COMMANDS: &str = "get set hget hset del expire zadd zrange ping info mget mset setex setnx getset append strlen ttl \
    pttl persist exists type incr incrby decr unlink scan hmget hgetall hlen hincrby hdel lpush rpush lpop rpop lrange llen \
    ltrim sadd srem scard sismember smembers zscore zcard zincrby zrem xadd xrange pfadd evalsha multi exec hello \
    client|setname cluster|slots cluster|info cluster|nodes config|get";
/// The calls per second of INCR that fail in an application.
const FAILED: f64 = 1.0;

/// The work of one node at one point in time.
pub(super) struct Workload {
    /// Number of the node in all clusters. The load depends on it, so that no two nodes are equal.
    pub(super) place: usize,
    pub(super) keys: u64,
    pub(super) has_application: bool,
    pub(super) started: MonotonicTime,
    pub(super) now: MonotonicTime,
}

impl Workload {
    /// The fields of INFO that the work changes, with their values.
    pub(super) fn list_info_fields(&self) -> Vec<(String, String)> {
        let uptime = self.uptime();
        let commands_per_second = if self.has_application { 1830 } else { 180 };
        let numbers = [
            ("uptime_in_seconds", uptime as u64),
            ("uptime_in_days", uptime as u64 / 86_400),
            ("used_memory", 200_000_000 + self.wobble(1_000_000)),
            ("used_memory_rss", 220_000_000 + self.wobble(500_000)),
            // The nodes can be taken for those of one host, which must have memory for all of them.
            ("total_system_memory", 4_000_000_000_000),
            ("mem_fragmentation_bytes", 20_000_000 + self.wobble(100_000)),
            ("rdb_changes_since_last_save", self.count(50.0) % 30_000),
            ("rdb_last_save_time", self.now.0 / 1_000_000 - 100),
            ("total_connections_received", self.count(0.1)),
            ("total_commands_processed", self.count(commands_per_second as f64)),
            ("instantaneous_ops_per_sec", commands_per_second + self.wobble(5)),
            ("total_error_replies", 98 + self.count_failed()),
            ("total_net_input_bytes", self.count(20_000.0)),
            ("total_net_output_bytes", self.count(90_000.0)),
            ("total_net_repl_output_bytes", self.count(WRITTEN)),
            ("repl_backlog_first_byte_offset", self.primary_offset() - BACKLOG + 1),
            ("keyspace_hits", self.count(100.0)),
            ("keyspace_misses", self.count(7.0)),
            ("total_reads_processed", self.count(170.0)),
            ("total_writes_processed", self.count(171.0)),
            ("eventloop_cycles", self.count(180.0)),
            ("eventloop_duration_sum", self.count(28_000.0)),
            ("eventloop_duration_cmd_sum", self.count(2.0 * commands_per_second as f64)),
        ];
        let texts = [
            ("used_cpu_sys", format!("{:.6}", uptime * 0.011)),
            ("used_cpu_user", format!("{:.6}", uptime * 0.017)),
            ("used_cpu_sys_main_thread", format!("{:.6}", uptime * 0.011)),
            ("used_cpu_user_main_thread", format!("{:.6}", uptime * 0.017)),
            ("errorstat_WRONGTYPE", format!("count={}", 98 + self.count_failed())),
            ("db0", format!("keys={},expires=100,avg_ttl=45474595", self.keys)),
        ];

        let fields = numbers.into_iter().map(|(key, number)| (key, number.to_string())).chain(texts);
        fields.map(|(key, value)| (key.to_owned(), value)).collect()
    }

    /// The fields of CLUSTER INFO that count the messages on the bus of a cluster with this number of nodes.
    pub(super) fn list_bus_fields(&self, nodes: usize) -> Vec<(String, String)> {
        let pings = self.count(1.0 + nodes as f64 / 15.0);

        let mut fields = Vec::new();
        for direction in ["sent", "received"] {
            for (kind, count) in [("ping_", pings), ("pong_", pings), ("", 2 * pings)] {
                fields.push((format!("cluster_stats_messages_{kind}{direction}"), count.to_string()));
            }
        }
        fields
    }

    pub(super) fn format_command_stats(&self) -> String {
        let commands = COMMANDS.split(' ').take(if self.has_application { usize::MAX } else { 10 });
        let mut commands: Vec<_> = (1..).zip(commands).collect();

        // Each process of a server has its own order.
        let shift = self.place % commands.len();
        commands.rotate_left(shift);

        let mut text = "# Commandstats\r\n".to_owned();
        for (rate, command) in commands {
            let calls = self.count(f64::from(rate));
            let usec = calls * 2;
            let failed = if command == "incr" { self.count_failed() } else { 0 };
            write!(
                text,
                "cmdstat_{command}:calls={calls},usec={usec},usec_per_call=2.00,rejected_calls=0,failed_calls={failed}\r\n"
            )
            .unwrap();
        }
        text
    }

    /// The reply to LATENCY HISTOGRAM for some commands. Each doubling of the duration has a tenth of the remaining calls.
    pub(super) fn list_histograms(&self, commands: &[&str]) -> Reply {
        let text = |text: &str| Reply::Bulk(text.into());

        let mut items = Vec::new();
        for (rate, command) in
            (1..).zip(COMMANDS.split(' ')).filter(|(_, command)| commands.contains(command))
        {
            let calls = self.count(f64::from(rate)) as i64;
            let buckets = (1..)
                .zip([1, 2, 4, 8, 16, 33, 66])
                .flat_map(|(step, micros)| [micros, calls - calls / 10_i64.pow(step)]);
            let buckets = Reply::Array(buckets.map(Reply::Int).collect());
            items.extend([
                text(command),
                Reply::Array(vec![text("calls"), Reply::Int(calls), text("histogram_usec"), buckets]),
            ]);
        }
        Reply::Array(items)
    }

    pub(super) fn primary_offset(&self) -> u64 {
        (self.uptime() * WRITTEN) as u64
    }

    pub(super) fn replica_offset(&self) -> u64 {
        ((self.uptime() - LAG) * WRITTEN) as u64
    }

    /// Number of commands of the application that have failed.
    fn count_failed(&self) -> u64 {
        if self.has_application { self.count(FAILED) } else { 0 }
    }

    /// Uptime in seconds.
    fn uptime(&self) -> f64 {
        UPTIME_AT_START + self.now.seconds_since(self.started)
    }

    /// A counter that grows by `per_second`, with up to 2 % difference between nodes.
    fn count(&self, per_second: f64) -> u64 {
        (self.uptime() * per_second * (0.98 + (self.place % 41) as f64 / 1000.0)) as u64
    }

    /// A number between 0 and `most` that goes up and down.
    fn wobble(&self, most: u64) -> u64 {
        (self.now.0 / 1000).wrapping_mul(2_654_435_761).wrapping_add(self.place as u64 * 97) % (most + 1)
    }
}

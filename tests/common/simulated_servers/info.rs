//! INFO and CLUSTER INFO of a simulated node, with values that change over time.

use std::io::{Result, Write};
use std::sync::LazyLock;
use std::sync::atomic::Ordering;

use super::node_table::{Counts, digest};
use super::{Deviation, Node};

/// INFO of a real Redis 7.0.
const INFO: &str = include_str!("../fake/info.txt");
/// Uptime of the servers at the start of the simulation, in seconds.
const UP: f64 = 86_400.0;
/// Replication traffic of a shard in bytes per second.
const WRITTEN: f64 = 10_000.0;
/// Replication lag in seconds.
const BEHIND: f64 = 0.004;
const BACKLOG: u64 = 1_048_576;
/// Number of keys in every slot.
pub(super) const KEYS_PER_SLOT: usize = 3;

/// The commands in INFO commandstats. A node without an application has only the first ten.
const COMMANDS: &str = "get set hget hset del expire zadd zrange ping info mget mset setex setnx getset append strlen ttl \
    pttl persist exists type incr incrby decr unlink scan hmget hgetall hlen hincrby hdel lpush rpush lpop rpop lrange llen \
    ltrim sadd srem scard sismember smembers zscore zcard zincrby zrem xadd xrange pfadd evalsha multi exec hello \
    client|setname cluster|slots cluster|info cluster|nodes config|get";
/// The calls per second of INCR that fail in an application.
const FAILED: f64 = 1.0;

/// A node at one point in time.
pub(super) struct Moment<'a> {
    pub(super) node: &'a Node,
    pub(super) act: Deviation,
    /// Microseconds since the Unix epoch.
    pub(super) now: u64,
}

/// A part of INFO: fixed text, or a value that changes.
enum Piece {
    Text(String),
    Value(Value),
}

type Value = fn(&Moment<'_>, &mut Vec<u8>) -> Result<()>;

/// The fields of INFO whose values are computed; all others are as recorded.
const CHANGED: [(&str, Value); 30] = [
    ("run_id", |at, out| out.write_all(digest(&format!("run {}", at.id())).as_bytes())),
    ("tcp_port", |at, out| write!(out, "{}", at.node.layout.addresses[at.node.number].port())),
    ("server_time_usec", |at, out| write!(out, "{}", at.now)),
    ("uptime_in_seconds", |at, out| write!(out, "{}", at.up() as u64)),
    ("uptime_in_days", |at, out| write!(out, "{}", at.up() as u64 / 86_400)),
    ("lru_clock", |at, out| write!(out, "{}", (at.now / 1_000_000) & 0x00ff_ffff)),
    ("used_memory", |at, out| write!(out, "{}", 200_000_000 + at.wobble(1_000_000))),
    ("used_memory_rss", |at, out| write!(out, "{}", 220_000_000 + at.wobble(500_000))),
    ("used_memory_peak", |_, out| write!(out, "210000000")),
    // All nodes run on one host: together they must not be allowed more memory than it has.
    ("total_system_memory", |_, out| write!(out, "4000000000000")),
    ("maxmemory", |_, out| write!(out, "400000000")),
    ("mem_fragmentation_ratio", |_, out| write!(out, "1.10")),
    ("mem_fragmentation_bytes", |at, out| write!(out, "{}", 20_000_000 + at.wobble(100_000))),
    ("rdb_changes_since_last_save", |at, out| write!(out, "{}", at.counted(50.0) % 30_000)),
    ("rdb_last_save_time", |at, out| write!(out, "{}", at.now / 1_000_000 - 600)),
    ("total_connections_received", |at, out| write!(out, "{}", at.counted(0.1))),
    ("total_commands_processed", |at, out| write!(out, "{}", at.counted(at.rate()))),
    ("instantaneous_ops_per_sec", |at, out| write!(out, "{}", at.rate() as u64 + at.wobble(5))),
    ("total_error_replies", |at, out| write!(out, "{}", 106 + at.failed())),
    ("errorstat_WRONGTYPE", |at, out| write!(out, "count={}", 98 + at.failed())),
    ("total_net_input_bytes", |at, out| write!(out, "{}", at.counted(20_000.0))),
    ("total_net_output_bytes", |at, out| write!(out, "{}", at.counted(90_000.0))),
    ("total_net_repl_output_bytes", |at, out| write!(out, "{}", at.counted(WRITTEN))),
    ("keyspace_hits", |at, out| write!(out, "{}", at.counted(100.0))),
    ("keyspace_misses", |at, out| write!(out, "{}", at.counted(7.0))),
    ("total_reads_processed", |at, out| write!(out, "{}", at.counted(170.0))),
    ("total_writes_processed", |at, out| write!(out, "{}", at.counted(171.0))),
    ("used_cpu_sys", |at, out| write!(out, "{:.6}", at.up() * 0.011)),
    ("used_cpu_user", |at, out| write!(out, "{:.6}", at.up() * 0.017)),
    ("db0", |at, out| write!(out, "keys={},expires=100,avg_ttl=45474595", at.keys())),
];

static PIECES: LazyLock<Vec<Piece>> = LazyLock::new(|| {
    let mut pieces = Vec::new();
    let mut text = String::new();
    let mut replicating = false;

    for line in INFO.lines() {
        if line.starts_with('#') {
            replicating = line == "# Replication";
            text += &format!("{line}\r\n");
            if replicating {
                pieces.push(Piece::Text(std::mem::take(&mut text)));
                pieces.push(Piece::Value(replication));
            }
            continue;
        }

        if replicating && !line.is_empty() {
            continue;
        }

        let key = line.split_once(':').map_or("", |(key, _)| key);
        match CHANGED.iter().find(|(changed, _)| *changed == key) {
            Some((_, value)) => {
                text += &format!("{key}:");
                pieces.extend([Piece::Text(std::mem::take(&mut text)), Piece::Value(*value)]);
                text += "\r\n";
            }
            None => text += &format!("{line}\r\n"),
        }
    }

    pieces.push(Piece::Text(text));
    pieces
});

impl Moment<'_> {
    /// Writes INFO.
    pub(super) fn info(&self, out: &mut Vec<u8>) -> Result<()> {
        for piece in &*PIECES {
            match piece {
                Piece::Text(text) => out.extend(text.as_bytes()),
                Piece::Value(value) => value(self, out)?,
            }
        }
        Ok(())
    }

    /// Writes CLUSTER INFO for a node table with these counts.
    pub(super) fn cluster_info(&self, counts: Counts, out: &mut Vec<u8>) -> Result<()> {
        let Counts { known, size, assigned, suspected } = counts;
        let layout = &self.node.layout;
        let sent = self.counted(2.0 * (1.0 + layout.shape.nodes() as f64 / 15.0));

        write!(
            out,
            "cluster_state:ok\r\ncluster_slots_assigned:{assigned}\r\ncluster_slots_ok:{}\r\n\
             cluster_slots_pfail:{suspected}\r\ncluster_slots_fail:0\r\ncluster_known_nodes:{known}\r\n\
             cluster_size:{size}\r\ncluster_current_epoch:{}\r\ncluster_my_epoch:{}\r\n\
             cluster_stats_messages_ping_sent:{}\r\ncluster_stats_messages_pong_sent:{}\r\n\
             cluster_stats_messages_sent:{sent}\r\ncluster_stats_messages_ping_received:{}\r\n\
             cluster_stats_messages_pong_received:{}\r\ncluster_stats_messages_received:{sent}\r\n\
             total_cluster_links_buffer_limit_exceeded:0\r\n",
            assigned - suspected,
            layout.shape.primaries,
            layout.shard(self.node.number) + 1,
            sent / 2,
            sent - sent / 2,
            sent - sent / 2,
            sent / 2,
        )
    }

    /// Writes INFO commandstats.
    pub(super) fn command_stats(&self, out: &mut Vec<u8>) -> Result<()> {
        out.extend(b"# Commandstats\r\n");
        let commands = COMMANDS.split(' ').take(if self.has_application() { usize::MAX } else { 10 });
        let mut commands: Vec<_> = (1..).zip(commands).collect();

        // Each process of a server has its own order.
        let shift = self.node.place % commands.len();
        commands.rotate_left(shift);

        for (rate, command) in commands {
            let calls = self.counted(f64::from(rate));
            let usec = calls * 2;
            let failed = if command == "incr" { self.failed() } else { 0 };
            write!(
                out,
                "cmdstat_{command}:calls={calls},usec={usec},usec_per_call=2.00,rejected_calls=0,failed_calls={failed}\r\n"
            )?;
        }
        Ok(())
    }

    /// Number of keys of the node.
    pub(super) fn keys(&self) -> usize {
        self.node.layout.slots(self.node.layout.shard(self.node.number)) * KEYS_PER_SLOT
    }

    fn has_application(&self) -> bool {
        self.node.has_application.load(Ordering::Relaxed)
    }

    /// Commands per second.
    fn rate(&self) -> f64 {
        if self.has_application() { 1830.0 } else { 180.0 }
    }

    /// Number of commands of the application that have failed.
    fn failed(&self) -> u64 {
        if self.has_application() { self.counted(FAILED) } else { 0 }
    }

    fn id(&self) -> &str {
        &self.node.layout.ids[self.node.number]
    }

    /// Uptime in seconds.
    fn up(&self) -> f64 {
        UP + (self.now - self.node.layout.started) as f64 / 1e6
    }

    /// A counter that grows by `per_second`, with up to 2 % difference between nodes.
    fn counted(&self, per_second: f64) -> u64 {
        (self.up() * per_second * (0.98 + (self.node.place % 41) as f64 / 1000.0)) as u64
    }

    /// A number between 0 and `most` that goes up and down.
    fn wobble(&self, most: u64) -> u64 {
        (self.now / 1000).wrapping_mul(2_654_435_761).wrapping_add(self.node.place as u64 * 97) % (most + 1)
    }

    /// Replication offset of the shard's primary.
    fn offset(&self) -> u64 {
        (self.up() * WRITTEN) as u64
    }

    fn behind(&self) -> u64 {
        ((self.up() - BEHIND) * WRITTEN) as u64
    }
}

fn replication(at: &Moment<'_>, out: &mut Vec<u8>) -> Result<()> {
    let layout = &at.node.layout;
    let number = at.node.number;
    let shard = layout.shard(number);
    let leads = layout.is_primary(number) || at.act == Deviation::Promoted;
    let offset = if leads { at.offset() } else { at.behind() };

    if leads {
        out.extend(b"role:master\r\n");
    } else {
        let primary = layout.addresses[shard];
        write!(
            out,
            "role:slave\r\nmaster_host:{}\r\nmaster_port:{}\r\nmaster_link_status:up\r\n\
             master_last_io_seconds_ago:0\r\nmaster_sync_in_progress:0\r\nslave_read_repl_offset:{offset}\r\n\
             slave_repl_offset:{offset}\r\nslave_priority:100\r\nslave_read_only:1\r\nreplica_announced:1\r\n",
            primary.ip(),
            primary.port()
        )?;
    }

    let mut fed = Vec::new();
    if layout.is_primary(number) {
        fed.extend(layout.replicas(shard).map(|replica| layout.addresses[replica]));
    }
    write!(out, "connected_slaves:{}\r\n", fed.len())?;
    for (place, replica) in fed.iter().enumerate() {
        let host = replica.ip();
        let port = replica.port();
        write!(out, "slave{place}:ip={host},port={port},state=online,offset={},lag=0\r\n", at.behind())?;
    }

    write!(
        out,
        "master_failover_state:no-failover\r\nmaster_replid:{}\r\nmaster_replid2:{:040}\r\n\
         master_repl_offset:{offset}\r\nsecond_repl_offset:-1\r\nrepl_backlog_active:1\r\n\
         repl_backlog_size:{BACKLOG}\r\nrepl_backlog_first_byte_offset:{}\r\nrepl_backlog_histlen:{BACKLOG}\r\n",
        digest(&format!("history of {}", layout.ids[shard])),
        0,
        offset - BACKLOG + 1,
    )
}

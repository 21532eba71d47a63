//! A simulated cluster whose counters grow as on an ordinary day, for tests of what the views show over time.

use std::time::Duration;

use rce_analysis::poll_result::PollResult;

use super::scenario::Analyzer;
use super::simulated_cluster::Cluster;

pub const MB: u64 = 1_000_000;

/// The replication offset of each node.
const OFFSET: u64 = 900 * MB;

/// The cluster after some seconds. Each shard has one replica, and neighbouring shards have different figures. The second replica has the worst fragmentation, and
/// the third primary sends most bus messages. Each shard has 1000 reads a second, of which the first shard finds 95 %.
pub fn simulate_work(shards: u16, seconds: u64) -> Cluster {
    let mut cluster = Cluster::healthy(shards, 1).later(Duration::from_secs(seconds));
    for shard in 1..=u64::from(shards) {
        let variant = (shard - 1) % 3;
        for role in ["m", "r"] {
            let name = format!("{role}{shard}");
            let used = (2000 + 150 * variant) * MB;
            let ratio = if name == "r2" { 1.14 } else { 1.05 + 0.01 * variant as f64 };
            let messages = if name == "m3" { 3 } else { 2 };
            let reads = if role == "m" { 1000 * seconds } else { 0 };
            let misses = reads * (5 + variant) / 100;

            for (field, value) in [
                ("db0", format!("keys={},expires=0,avg_ttl=0", 1_200_000 + 100_000 * variant)),
                ("used_memory", used.to_string()),
                ("maxmemory", (4000 * MB).to_string()),
                ("maxmemory_policy", "noeviction".to_owned()),
                ("repl_backlog_size", (256 * MB).to_string()),
                ("mem_fragmentation_ratio", format!("{ratio:.2}")),
                ("mem_fragmentation_bytes", format!("{:.0}", (ratio - 1.0) * used as f64)),
                ("keyspace_hits", (reads - misses).to_string()),
                ("keyspace_misses", misses.to_string()),
                ("total_commands_processed", reads.to_string()),
                ("used_cpu_user_main_thread", (reads as f64 / 8000.0).to_string()),
                (
                    "cmdstat_get",
                    format!(
                        "calls={reads},usec={},usec_per_call=40,rejected_calls=0,failed_calls=0",
                        40 * reads
                    ),
                ),
            ] {
                cluster = cluster.info(&name, field, &value);
            }
            for field in ["cluster_stats_messages_sent", "cluster_stats_messages_ping_sent"] {
                cluster = cluster.cluster_info(&name, field, &(1000 + messages * seconds).to_string());
            }
            cluster =
                cluster.setting(&name, "repl-backlog-size", &(256 * MB).to_string()).offset(&name, OFFSET);
        }
    }
    cluster
}

/// Lets the second replica fall behind its primary by this many bytes.
pub fn add_lag(cluster: Cluster, bytes: u64) -> Cluster {
    cluster.offset("m2", OFFSET + 2 * bytes).offset("r2", OFFSET + bytes)
}

/// Polls the cluster `orders` every `interval` seconds until `end`, and returns the last result. `cluster` makes the state of a second.
pub fn poll_until(end: u64, interval: u64, cluster: impl Fn(u64) -> Cluster) -> PollResult {
    poll_with(Analyzer::new(), end, interval, cluster)
}

/// Like [`poll_until`], and each node also replies to 100 PINGs between two polls. The slowest of them takes about a millisecond.
pub fn poll_with_pings(end: u64, interval: u64, cluster: impl Fn(u64) -> Cluster) -> PollResult {
    let mut analyzer = Analyzer::new();
    analyzer.add_to_snapshot = Some(Box::new(|snapshot| {
        snapshot.pings.times = (1..=100).map(|rank| Duration::from_micros(150 + 800 / rank)).collect();
    }));
    poll_with(analyzer, end, interval, cluster)
}

fn poll_with(
    mut analyzer: Analyzer,
    end: u64,
    interval: u64,
    cluster: impl Fn(u64) -> Cluster,
) -> PollResult {
    analyzer.setup.cluster = "orders".into();
    analyzer.setup.interval = Duration::from_secs(interval);

    for second in (0..end).step_by(interval as usize) {
        analyzer.analyze_without_replays(&cluster(second).replies());
    }
    analyzer.analyze_without_replays(&cluster(end).replies())
}

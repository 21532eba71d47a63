//! The counters of a node that show its load.

use std::sync::Arc;

use super::facts::{Busy, ThreadTime};
use crate::model::info::{Info, read_count};
use crate::model::node_snapshot::NodeSnapshot;
use crate::model::time::MonotonicTime;

/// The counters that every poll reads.
#[derive(Clone, Copy, Debug)]
pub(super) struct Reading {
    /// When the reply arrived. A busy server writes it long after the query was sent.
    pub(super) at: MonotonicTime,
    thread: Option<ThreadTime>,
    commands: u64,
    /// Reads by I/O threads for which the main thread waits in a loop, as that of Valkey does.
    awaited_reads: u64,
}

impl Reading {
    /// `None` if the node has not replied.
    pub(super) fn from_snapshot(snapshot: &NodeSnapshot) -> Option<Self> {
        let info = snapshot.info.as_ref().ok()?;
        Some(Self {
            at: snapshot.queried_at.plus(snapshot.response_time.unwrap_or_default()),
            thread: ThreadTime::from_snapshot(snapshot),
            commands: info.unsigned("total_commands_processed").unwrap_or(0),
            awaited_reads: info
                .text("valkey_version")
                .and_then(|_| info.unsigned("io_threaded_reads_processed"))
                .unwrap_or(0),
        })
    }

    pub(super) fn has_only_cpu_time(&self) -> bool {
        self.thread.is_some_and(|thread| thread.elapsed.is_none())
    }

    /// Whether the counters were reset since an earlier reply, as by `CONFIG RESETSTAT`.
    pub(super) fn was_reset_since(&self, earlier: &Self) -> bool {
        let threads = self.thread.zip(earlier.thread);
        self.commands < earlier.commands || threads.is_some_and(|(now, then)| now.seconds() < then.seconds())
    }

    /// `None` if the server does not report the time of its main thread.
    pub(super) fn measure_busy_since(&self, earlier: &Self) -> Option<Busy> {
        let (now, then) = self.thread.zip(earlier.thread)?;
        let seconds = self.at.seconds_since(earlier.at);
        let share = |now: Option<f64>, then: Option<f64>| Some(((now? - then?) / seconds).clamp(0.0, 1.0));
        let (cpu, elapsed) = (share(now.cpu, then.cpu), share(now.elapsed, then.elapsed));
        let has_spun = self.awaited_reads > earlier.awaited_reads;
        let share = match (elapsed, cpu) {
            (Some(elapsed), _) if has_spun => elapsed,
            // Asking the kernel which clients are ready takes CPU time, too.
            (Some(elapsed), Some(cpu)) => elapsed.max(cpu),
            _ => elapsed.or(cpu)?,
        };
        Some(Busy { share, cpu, is_overstated: has_spun && !now.is_exact })
    }
}

/// The counters of a poll that has also read INFO commandstats.
#[derive(Clone, Debug)]
pub(super) struct CommandReading {
    pub(super) reading: Reading,
    pub(super) counters: Counters,
    /// Seconds that the last fork took.
    pub(super) fork_seconds: f64,
    stats: Arc<Info>,
}

/// Counters of INFO, or their growth.
#[derive(Clone, Copy, Debug)]
pub(super) struct Counters([u64; Counter::ALL.len()]);

/// A counter of INFO that explains where time goes.
#[derive(Clone, Copy, Debug)]
pub(super) enum Counter {
    Commands,
    Connections,
    Reads,
    Writes,
    BytesReceived,
    BytesSent,
    ExpiredKeys,
    EvictedKeys,
    ExpiryMillis,
    DefragmentationMillis,
    Forks,
}

impl Counter {
    /// Their fields, in order.
    const ALL: [&str; 11] = [
        "total_commands_processed",
        "total_connections_received",
        "total_reads_processed",
        "total_writes_processed",
        "total_net_input_bytes",
        "total_net_output_bytes",
        "expired_keys",
        "evicted_keys",
        "expire_cycle_cpu_milliseconds",
        "total_active_defrag_time",
        "total_forks",
    ];
}

impl Counters {
    pub(super) fn growth_since(&self, earlier: &Self, counter: Counter) -> f64 {
        self.0[counter as usize].saturating_sub(earlier.0[counter as usize]) as f64
    }
}

/// The calls of one command between two replies.
pub(super) struct Calls<'a> {
    pub(super) name: &'a str,
    pub(super) count: f64,
    pub(super) seconds: f64,
}

impl CommandReading {
    /// `None` unless this poll has read INFO commandstats.
    pub(super) fn from_snapshot(snapshot: &NodeSnapshot, reading: Reading) -> Option<Self> {
        let is_new = snapshot.command_stats_at == Some(snapshot.queried_at);
        let stats = snapshot.command_stats.as_ref().ok().filter(|_| is_new)?;
        Some(Self {
            reading,
            counters: Counters(Counter::ALL.map(|field| snapshot.unsigned(field).unwrap_or(0))),
            fork_seconds: snapshot.unsigned("latest_fork_usec").unwrap_or(0) as f64 / 1e6,
            stats: Arc::clone(stats),
        })
    }

    /// The commands that ran since an earlier reply. EXEC is left out, because its time is that of the commands in the transaction.
    pub(super) fn list_calls_since(&self, earlier: &Self) -> Vec<Calls<'_>> {
        let mut all = Vec::new();
        for (field, counts, old_counts) in self.stats.changes_since(&earlier.stats) {
            let Some(name) = field.strip_prefix("cmdstat_") else {
                continue;
            };
            let [count, micros] = ["calls", "usec"]
                .map(|key| read_count(counts, key) as f64 - read_count(old_counts, key) as f64);
            if count > 0.0 && micros >= 0.0 && name != "exec" {
                all.push(Calls { name, count, seconds: micros / 1e6 });
            }
        }
        all
    }

    /// Whether the calls of a command since the server started add up to so many seconds, and take a tenth of that on average.
    pub(super) fn has_slow_command(&self, seconds: f64) -> bool {
        self.stats.iter().any(|(_, counts)| {
            let total = read_count(counts, "usec") as f64 / 1e6;
            total >= seconds && total * 10.0 >= seconds * read_count(counts, "calls") as f64
        })
    }
}

//! The counters of a node that show its load, and the share of the time in which its main thread was busy.
//!
//! The share comes from the first source in this table that the server has in INFO.
//!
//! | source | servers | what counts as busy |
//! |---|---|---|
//! | `used_active_time_main_thread` | Valkey 9.1 and later | The thread works, or waits for the disk or for a processor. |
//! | `eventloop_duration_sum` | Redis 7.2 and later, Valkey 7.2 and later | The same. On Valkey, waiting for I/O threads counts, too. |
//! | the CPU time of the main thread, or the time of all commands if that is higher | all servers on Linux | The thread works, or waits in the middle of a command. |

use std::sync::Arc;

use super::background_flush::{MAIN_THREAD_MICROS, is_flush, measure_time_left};
use super::facts::{Busy, ThreadTime};
use crate::counters::Span;
use rce_cluster::model::command_kinds::CommandName;
use rce_cluster::model::node_snapshot::NodeSnapshot;
use rce_cluster::model::node_snapshot::command_counts::{CallField, CommandCounts};
use rce_cluster::model::time::MonotonicTime;

/// The counters of a node's busy time. They come from plain INFO, so every poll has them.
#[derive(Clone, Copy, Debug)]
pub(super) struct BusyReading {
    /// When the reply arrived. The time of the query would be too early, because a busy server runs INFO long after it was sent.
    pub(super) at: MonotonicTime,
    thread: Option<ThreadTime>,
    /// Number of reads by I/O threads for which the main thread has waited in a busy loop. Only Valkey waits like that.
    awaited_reads: u64,
}

impl BusyReading {
    pub(super) fn from_snapshot(snapshot: &NodeSnapshot) -> Option<Self> {
        let info = snapshot.info.as_ref().ok()?;
        Some(Self {
            at: snapshot.queried_at.plus(snapshot.response_time.unwrap_or_default()),
            thread: ThreadTime::from_snapshot(snapshot),
            awaited_reads: info
                .text("valkey_version")
                .and_then(|_| info.unsigned("io_threaded_reads_processed"))
                .unwrap_or(0),
        })
    }

    pub(super) fn has_only_cpu_time(&self) -> bool {
        self.thread.is_some_and(|thread| thread.elapsed.is_none())
    }

    /// Measures how busy the main thread was since an earlier reading; `None` if the server does not report the time of that thread.
    pub(super) fn measure_busy_since(&self, earlier: &Self, span: Span) -> Option<Busy> {
        let (now, then) = self.thread.zip(earlier.thread)?;
        let share =
            |now: Option<f64>, then: Option<f64>| Some((span.growth(now?, then?)? / span.seconds).min(1.0));
        let cpu = share(now.cpu, then.cpu);
        let elapsed = share(now.elapsed, then.elapsed);

        // If the elapsed time has gone down, the counters were reset, although no other counter shows it. Nothing is returned then,
        // because the CPU time alone would overstate the load.
        if elapsed.is_none() && now.elapsed.and(then.elapsed).is_some() {
            return None;
        }

        let has_spun = span.growth(self.awaited_reads, earlier.awaited_reads).is_some_and(|reads| reads > 0);
        let share = match (elapsed, cpu) {
            (Some(elapsed), _) if has_spun => elapsed,
            // The higher share counts, because the elapsed time leaves out the CPU time for asking the kernel which clients are ready.
            (Some(elapsed), Some(cpu)) => elapsed.max(cpu),
            _ => elapsed.or(cpu)?,
        };
        Some(Busy { share, cpu, is_overstated: has_spun && !now.is_exact })
    }
}

/// The counters of a poll that has also read INFO commandstats.
#[derive(Clone, Debug)]
pub(super) struct CommandReading {
    pub(super) reading: BusyReading,
    pub(super) counters: Counters,
    /// Seconds that the last fork took.
    pub(super) fork_seconds: f64,
    /// How many reads of watched keys the node has run for this exporter.
    pub(super) own_reads: u64,
    counts: Arc<CommandCounts>,
}

/// The value of each `Counter` in one reply to INFO.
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
    DelayedFsyncs,
    MainThreadMicros,
}

impl Counter {
    /// The field of INFO for each counter, in the order of the variants.
    const ALL: [&str; 13] = [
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
        "aof_delayed_fsync",
        MAIN_THREAD_MICROS,
    ];
}

impl Counters {
    pub(super) fn growth_since(&self, earlier: &Self, counter: Counter, span: Span) -> f64 {
        span.growth(self.0[counter as usize], earlier.0[counter as usize]).unwrap_or(0) as f64
    }
}

pub(super) struct Calls<'a> {
    pub(super) name: &'a CommandName,
    pub(super) count: f64,
    pub(super) seconds: f64,
}

impl CommandReading {
    /// Reads the counters of a reply; `None` unless this poll has read INFO commandstats.
    pub(super) fn from_snapshot(snapshot: &NodeSnapshot, reading: BusyReading) -> Option<Self> {
        if snapshot.command_stats_at != Some(snapshot.queried_at) {
            return None;
        }

        let counts = snapshot.command_counts.as_ref()?;
        Some(Self {
            reading,
            counters: Counters(Counter::ALL.map(|field| snapshot.unsigned(field).unwrap_or(0))),
            fork_seconds: snapshot.unsigned("latest_fork_usec").unwrap_or(0) as f64 / 1e6,
            own_reads: snapshot.own_reads.map_or(0, |reads| reads.succeeded + reads.failed),
            counts: Arc::clone(counts),
        })
    }

    /// Lists the calls and the time of each command since an earlier reply. EXEC is left out, because its time repeats that of the
    /// commands in the transaction. For a flush, only the time in the main thread counts.
    pub(super) fn list_calls_since(&self, earlier: &Self, span: Span) -> Vec<Calls<'_>> {
        let commands = self.counts.iter_with(&earlier.counts);
        let mut all = Vec::with_capacity(commands.len());
        for (name, now, before) in commands {
            let growth = |field| span.growth(now.count(field), before.count(field));
            if let Some(count @ 1..) = growth(CallField::Calls)
                && let Some(micros) = growth(CallField::Micros)
                && &**name != "exec"
            {
                all.push(Calls { name, count: count as f64, seconds: micros as f64 / 1e6 });
            }
        }

        // The time of the main thread grows with each poll, so 0 means that the server does not report it. Scripts are left out,
        // because their time repeats that of their commands.
        let main_thread =
            self.counters.growth_since(&earlier.counters, Counter::MainThreadMicros, span) / 1e6;
        if main_thread > 0.0 && all.iter().any(|calls| is_flush(calls.name)) {
            let commands = all.iter().filter(|calls| !calls.name.is_script());
            let left = measure_time_left(main_thread, commands.map(|calls| (&**calls.name, calls.seconds)));
            for flush in all.iter_mut().filter(|calls| is_flush(calls.name)) {
                flush.seconds = flush.seconds.min(left);
            }
        }
        all
    }

    /// Whether some command has taken `seconds` in total since the server started, and a tenth of `seconds` per call on average. For
    /// example, for 2 s, a command with 3 s in 10 calls counts, and a command with 3 s in 1000 calls does not.
    pub(super) fn has_slow_command(&self, seconds: f64) -> bool {
        self.counts.iter().any(|(_, counts)| {
            let total = counts.count(CallField::Micros) as f64 / 1e6;
            total >= seconds && total * 10.0 >= seconds * counts.count(CallField::Calls) as f64
        })
    }
}

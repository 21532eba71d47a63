//! Divides the time of a main thread between its activities.
//!
//! Servers measure commands, expiry and forks. The remaining CPU time is divided by what the node has handled, with the weights below.
//! Only their ratios matter. They are rough costs from `redis-benchmark` on Redis 7.0 and Valkey 9, without TLS.
//!
//! Waiting is the busy time minus the CPU time. A command for monitoring or administration is listed only if it takes at least 5 % of the
//! time.

use super::busy_time::{Calls, CommandReading, Counter};
use super::facts::{Activity, CommandTime, TimeUse, Traffic};
use crate::counters::Span;
use crate::requests::Samples;
use rce_cluster::model::watched_keys::key_commands::KeyCommand;

/// This constant and the next ones are the rough costs of one piece of work, in microseconds.
const PER_EVICTED_KEY: f64 = 2.5;
const PER_CONNECTION: f64 = 50.0;
const PER_READ_OR_WRITE: f64 = 8.0;
const PER_COMMAND: f64 = 0.5;
const PER_BYTE: f64 = 0.0005;

/// Largest share of the time that defragmentation takes with default settings. Servers report only for how long it has been active.
const MAX_DEFRAGMENTATION: f64 = 0.25;

/// A command for monitoring or administration is listed only if it takes this share of the time. The exporter's own commands take far
/// less.
const MIN_OVERHEAD_SHARE: f64 = 0.05;

pub(super) fn measure_time_use(now: &CommandReading, earlier: &CommandReading, span: Span) -> TimeUse {
    let seconds = span.seconds;
    let rate = |counter| now.counters.growth_since(&earlier.counters, counter, span) / seconds;
    let traffic = Traffic {
        commands: rate(Counter::Commands),
        connections: rate(Counter::Connections),
        reads: rate(Counter::Reads),
        writes: rate(Counter::Writes),
        bytes_received: rate(Counter::BytesReceived),
        bytes_sent: rate(Counter::BytesSent),
        expired_keys: rate(Counter::ExpiredKeys),
        evicted_keys: rate(Counter::EvictedKeys),
    };

    let calls = now.list_calls_since(earlier, span);
    let busy = now.reading.measure_busy_since(&earlier.reading, span).unwrap_or_default();
    let longest = list_longest(&calls, seconds, count_key_reads(&calls, now, earlier));
    let mut time = TimeUse { busy, traffic, commands: longest, ..TimeUse::default() };

    // The time of a command that starts a child process includes its fork. So the shares can overlap, and their sum is capped at 1.
    let forks = rate(Counter::Forks) * now.fork_seconds;
    let commands = sum_commands(&calls, traffic.reads * seconds) / seconds;
    let mut left = 1.0;
    for (activity, share) in [
        (Activity::Commands, commands),
        (Activity::Expiry, rate(Counter::ExpiryMillis) / 1e3),
        (Activity::Fork, forks),
    ] {
        time.activities[activity as usize] = share.min(left);
        left -= share.min(left);
    }

    divide_rest(&mut time, rate(Counter::DefragmentationMillis) / 1e3);
    time
}

/// Counts the reads of watched keys between two replies. Each read has one `ASKING`, which also shows the reads of a second exporter.
fn count_key_reads(calls: &[Calls<'_>], now: &CommandReading, earlier: &CommandReading) -> f64 {
    let own = now.own_reads.saturating_sub(earlier.own_reads) as f64;
    let asking = calls.iter().find(|calls| KeyCommand::Asking.is_counted_as(calls.name));
    asking.map_or(own, |asking| asking.count.max(own))
}

/// Whether all calls of a command may be reads of watched keys, of which there were `key_reads` over all commands. For example, with
/// 40 reads, 20 calls of `LLEN` count as monitoring, and 500 calls do not.
fn is_key_read(calls: &Calls<'_>, key_reads: f64) -> bool {
    calls.count <= key_reads && KeyCommand::ALL.into_iter().any(|command| command.is_counted_as(calls.name))
}

fn list_longest(calls: &[Calls<'_>], seconds: f64, key_reads: f64) -> Vec<CommandTime> {
    let samples = Samples::count(|names| {
        calls.iter().filter(|it| names.contains(&&**it.name)).map(|it| it.count).sum()
    });
    let is_listed = |calls: &&Calls<'_>| {
        let is_own = is_key_read(calls, key_reads) || calls.count <= samples.count_most_calls(calls.name);
        let is_request = calls.name.is_request() && !is_own;
        is_request || calls.seconds >= MIN_OVERHEAD_SHARE * seconds
    };
    let mut listed = Vec::with_capacity(calls.len());
    listed.extend(calls.iter().filter(is_listed));
    listed.sort_by(|one, other| other.seconds.total_cmp(&one.seconds));

    let longest = listed.into_iter().take(TimeUse::MAX_COMMANDS);
    longest
        .map(|it| CommandTime {
            name: it.name.clone(),
            share: it.seconds / seconds,
            calls_per_second: it.count / seconds,
        })
        .collect()
}

/// Adds up the seconds of all commands. The server counts a command inside a script twice, as itself and as part of the script, so an
/// estimate of that time is subtracted. The estimate uses the number of network `reads`: a command that needed its own read was sent by a
/// client, and not by a script.
fn sum_commands(calls: &[Calls<'_>], reads: f64) -> f64 {
    let mut scripts = 0.0;
    let mut script_calls = 0.0;
    let mut callable = 0.0;
    let mut callable_calls = 0.0;
    for it in calls {
        if it.name.is_script() {
            scripts += it.seconds;
            script_calls += it.count;
        } else if it.name.is_callable_in_scripts() {
            callable += it.seconds;
            callable_calls += it.count;
        }
    }

    let outside = ((reads - script_calls) / f64::max(callable_calls, 1.0)).clamp(0.0, 1.0);
    calls.iter().map(|it| it.seconds).sum::<f64>() - f64::min(scripts, callable * (1.0 - outside))
}

/// Divides the busy time that no measured activity explains. `defragmenting` is the share in which defragmentation was active.
fn divide_rest(time: &mut TimeUse, defragmenting: f64) {
    let busy = time.busy;
    let traffic = time.traffic;
    let rest = (busy.share - time.total()).max(0.0);

    // The remaining time is split into work and waiting by the thread's overall ratio of CPU time to busy time. That fits a thread that
    // gets too little CPU, which waits during all activities alike. Waiting for a disk happens between the activities.
    let on_cpu = busy.cpu.map_or(1.0, |cpu| (cpu / busy.share.max(f64::EPSILON)).min(1.0));
    let defragmentation = (defragmenting * MAX_DEFRAGMENTATION).min(rest * on_cpu);
    let working = rest * on_cpu - defragmentation;

    let eviction = traffic.evicted_keys * PER_EVICTED_KEY;
    let connections = traffic.connections * PER_CONNECTION;
    let network = (traffic.reads + traffic.writes) * PER_READ_OR_WRITE
        + traffic.commands * PER_COMMAND
        + (traffic.bytes_received + traffic.bytes_sent) * PER_BYTE;
    let all = (eviction + connections + network).max(1.0);

    for (activity, share) in [
        (Activity::Defragmentation, defragmentation),
        (Activity::Eviction, working * eviction / all),
        (Activity::Connections, working * connections / all),
        (Activity::Network, working * (all - eviction - connections) / all),
        (Activity::Waiting, rest * (1.0 - on_cpu)),
    ] {
        time.activities[activity as usize] = share;
    }
}

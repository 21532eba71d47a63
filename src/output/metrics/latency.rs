//! Metrics of how long clients wait, and of the commands of the whole cluster.

use super::SampleSource::{ClusterBy, ClusterHistogramsBy, NodeHistogram};
use super::{EmitHistogram, EmitSample, Metric};
use rce_analysis::poll_result::PollResult;

pub(super) static METRICS: &[Metric] = &[
    Metric::histogram(
        "node_ping_seconds",
        "Time until the reply to a PING at a random moment, which a client waits for a fast command; with the exporter's network path. \
         Only of primaries and of replicas with readers; absent if stall_pings is off",
        NodeHistogram(|result, member| Some(&result.history.ping_times.get(&member.id)?.total)),
    ),
    Metric::counter(
        "command_calls_total",
        "Calls of each command in the whole cluster, without those of monitoring and replication; beyond 64 commands, the rest is other \
         (INFO commandstats calls)",
        ClusterBy(&["command"], emit_calls),
    ),
    Metric::histogram(
        "command_duration_seconds",
        "Time for which the servers have run each of these calls, without any wait; absent on Redis 6.2, and without the permission \
         +latency|histogram (LATENCY HISTOGRAM)",
        ClusterHistogramsBy(&["command"], emit_durations),
    ),
];

fn emit_calls(result: &PollResult, emit: &mut EmitSample<'_>) {
    for (command, total) in result.history.commands.iter() {
        emit(&[("command", command)], total.count_calls(result.view.polled_at).into());
    }
}

fn emit_durations(result: &PollResult, emit: &mut EmitHistogram<'_>) {
    for (command, total) in result.history.commands.iter() {
        if let Some(durations) = total.find_durations(result.view.polled_at) {
            emit(&[("command", command)], &durations);
        }
    }
}

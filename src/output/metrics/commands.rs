//! Metrics by node and command. Exported only if `command_stats` or `latency_stats` is enabled in the configuration.

use super::SampleSource::{KnownNodeBy, NodeBy};
use super::{EmitSample, Metric, SampleValue};
use rce_analysis::poll_result::PollResult;
use rce_cluster::model::cluster_view::Member;
use rce_cluster::model::info::parse_number;
use rce_cluster::model::node_snapshot::NodeSnapshot;
use rce_cluster::model::node_snapshot::command_counts::CallField;

pub(super) static METRICS: &[Metric] = &[
    Metric::counter(
        "node_command_calls_total",
        "Calls by command; only with command_stats enabled (INFO commandstats calls)",
        KnownNodeBy(&["command"], |result, member, emit| {
            emit_command_stats(result, member, CallField::Calls, 1.0, emit);
        }),
    ),
    Metric::counter(
        "node_command_duration_seconds_total",
        "Execution time by command; only with command_stats enabled (INFO commandstats usec)",
        KnownNodeBy(&["command"], |result, member, emit| {
            emit_command_stats(result, member, CallField::Micros, 1e-6, emit);
        }),
    ),
    Metric::counter(
        "node_command_rejected_total",
        "Calls rejected before execution, by command; only with command_stats enabled (INFO commandstats \
         rejected_calls)",
        KnownNodeBy(&["command"], |result, member, emit| {
            emit_command_stats(result, member, CallField::Rejected, 1.0, emit);
        }),
    ),
    Metric::counter(
        "node_command_failed_total",
        "Calls that failed during execution, by command; only with command_stats enabled (INFO commandstats \
         failed_calls)",
        KnownNodeBy(&["command"], |result, member, emit| {
            emit_command_stats(result, member, CallField::Failed, 1.0, emit);
        }),
    ),
    Metric::gauge(
        "node_command_latency_seconds",
        "Latency by command and percentile since the last reset; only with latency_stats enabled (INFO \
         latencystats)",
        NodeBy(&["command", "percentile"], emit_latencies),
    ),
];

/// Emits a field of INFO commandstats for every command, multiplied by `scale`.
fn emit_command_stats(
    result: &PollResult,
    member: &Member,
    field: CallField,
    scale: f64,
    emit: &mut EmitSample<'_>,
) {
    if result.hides_command_stats {
        return;
    }
    let Some(snapshot) = &member.snapshot else { return };

    for (command, counts) in snapshot.command_counts.iter().flat_map(|all| all.iter()) {
        let Some(number) = counts.get(field) else { continue };
        let number = if scale == 1.0 { number.into() } else { SampleValue::Float(number as f64 * scale) };
        emit(&[("command", command)], number);
    }
}

/// Emits the latencies of INFO latencystats, such as `latency_percentiles_usec_get:p50=1.003,p99=2.007,p99.9=5.023`. The
/// label is not named `quantile`, which is reserved for summaries.
fn emit_latencies(snapshot: &NodeSnapshot, emit: &mut EmitSample<'_>) {
    let Ok(stats) = &snapshot.latency_stats else { return };
    for (command, value) in stats.with_prefix("latency_percentiles_usec_") {
        for (percentile, micros) in
            value.split(',').filter_map(|pair| pair.strip_prefix('p')?.split_once('='))
        {
            let (Some(_), Some(micros)) = (parse_number(percentile), parse_number(micros)) else { continue };
            emit(
                &[("command", command), ("percentile", percentile)],
                SampleValue::Float(micros.as_f64() / 1e6),
            );
        }
    }
}

//! Metrics of how busy the main thread of a node is, and with what.

use super::SampleSource::{KnownNode, KnownNodeBy};
use super::{Metric, SampleValue};
use rce_analysis::poll_result::PollResult;
use rce_cluster::model::cluster_view::Member;
use rce_trackers::load::{Activity, TimeUse};

/// How many of a node's most expensive commands get a series of `node_command_time_ratio`.
const MAX_COMMANDS: usize = 7;

pub(super) static METRICS: &[Metric] = &[
    Metric::gauge(
        "node_busy_ratio",
        "Share of the last 15 seconds in which the main thread was busy (INFO used_active_time_main_thread, else \
         eventloop_duration_sum, else CPU time). Too high on Valkey before 9.1 while I/O threads are active",
        KnownNode(read_busy_share),
    ),
    Metric::gauge(
        "node_activity_time_ratio",
        "Share of the last 15 to 45 seconds that the main thread spent on each activity. Commands, expiry \
         and fork are measured. Eviction, defragmentation, connections, network and waiting are estimated; \
         absent below 0.1 %",
        KnownNodeBy(&["activity"], |result, member, emit| {
            let Some(time) = find_time_use(result, member) else { return };
            for activity in Activity::ALL {
                if let Some(share) = round_share(time.share_of(activity)) {
                    emit(&[("activity", activity.as_str())], share);
                }
            }
        }),
    ),
    Metric::gauge(
        "node_command_time_ratio",
        "Share of the last 15 to 45 seconds that the main thread spent on each of its 7 most expensive commands, without those of \
         monitoring; a script includes the commands that it calls (INFO commandstats usec)",
        KnownNodeBy(&["command"], |result, member, emit| {
            let commands = find_time_use(result, member).into_iter().flat_map(|time| &time.commands);
            for command in commands.take(MAX_COMMANDS) {
                emit(&[("command", &command.name)], ((command.share * 1e6).round() / 1e6).into());
            }
        }),
    ),
    Metric::counter(
        "node_stalls_total",
        "Stalls of 250 ms or more, in which the node served no client. On primaries and on replicas with readers, PINGs between \
         the polls measure them. They can miss a stall below half a second",
        KnownNode(|result, index| Some(SampleValue::Uint(result.history.loads.get(index)?.stall_totals?.0))),
    ),
    Metric::counter(
        "node_stalled_seconds_total",
        "Time of the stalls of 250 ms or more. Where the server does not measure a stall, its time before the first PING is missing",
        KnownNode(|result, index| Some(result.history.loads.get(index)?.stall_totals?.1.into())),
    ),
    Metric::counter(
        "node_slow_commands_total",
        "Commands that took longer than slowlog-log-slower-than (INFO slowlog_commands_count). Before Redis 8.8, the exporter counts \
         them from its start with the optional permission +slowlog|get; absent where the log allows no exact count (SLOWLOG GET)",
        KnownNode(|result, index| {
            let reported = result.view.members.get(index)?.info()?.unsigned("slowlog_commands_count");
            reported.or(result.history.loads.get(index)?.slow_commands).map(SampleValue::Uint)
        }),
    ),
    Metric::gauge(
        "node_slowlog_last_duration_seconds",
        "Duration of the newest command in the slow log, which is read after a stall, when its length changes, and at least every 5 minutes; \
         absent if it is empty, and without the optional permission +slowlog|get (SLOWLOG GET)",
        KnownNode(read_last_slow_duration),
    ),
];

fn read_busy_share(result: &PollResult, index: usize) -> Option<SampleValue> {
    let busy = result.history.loads.get(index)?.busy?;
    Some(round_share(busy.share).unwrap_or(0.0.into()))
}

fn read_last_slow_duration(result: &PollResult, index: usize) -> Option<SampleValue> {
    let load = result.history.loads.get(index)?;
    let Some(Ok(commands)) = &load.slow_log else { return None };
    let newest = commands.first()?;
    Some(newest.seconds.into())
}

fn find_time_use<'a>(result: &'a PollResult, member: &Member) -> Option<&'a TimeUse> {
    let index = result.view.index_of(member.id)?;
    result.history.loads.get(index)?.time_use.as_deref()
}

/// Rounds a share to the nearest 0.1 %; `None` if the result is 0.
fn round_share(share: f64) -> Option<SampleValue> {
    let rounded = (share * 1e3).round() / 1e3;
    if rounded > 0.0 { Some(rounded.into()) } else { None }
}

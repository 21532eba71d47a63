//! The evidence that findings about busy, slow or blocked nodes have in common: the use of time, and the slow log.

use super::load_causes::find_load;
use crate::checks::prelude::*;
use rce_cluster::model::command_kinds::format_command;
use rce_cluster::model::formats::format_short_time;
use rce_cluster::model::read_failure::ReadFailure;
use rce_cluster::parse::slow_log::SlowCommand;
use rce_trackers::load::Activity;

/// Number of commands in the evidence, and of clients that send slow ones.
const MAX_LISTED: usize = 5;
/// An activity or a command is listed in the evidence if it takes at least this share of a node's time.
const MIN_SHARE: f64 = 0.005;
/// Maximum age in seconds of the slow log entries that are shown as evidence for the current load.
pub(in crate::checks) const RECENT_ENTRIES: f64 = 300.0;

/// Adds how a node spends its time, and how fast it replies.
pub(in crate::checks) fn with_load_evidence(
    context: &Context<'_>,
    mut finding: Finding,
    node: Node<'_>,
) -> Finding {
    let Some(load) = find_load(context, node) else { return finding };
    finding = finding
        .with_optional_evidence("busy", load.busy.map(|busy| Ratio(busy.share)))
        .with_optional_evidence("on_cpu", load.busy.and_then(|busy| busy.cpu).map(Ratio))
        .with_optional_evidence("slow_replies", load.slow_replies.map(|slow| Ratio(slow.share)))
        .with_optional_evidence("usual_response", load.slow_replies.map(|slow| Seconds(slow.usual_seconds)));

    let Some(time) = &load.time_use else { return finding };
    let activities = Activity::ALL.into_iter().filter(|it| time.share_of(*it) >= MIN_SHARE);
    let commands = time.commands.iter().take(MAX_LISTED).filter(|it| it.share >= MIN_SHARE);
    finding
        .with_map("time_by_activity", activities.map(|it| (it.as_str(), Ratio(time.share_of(it)))))
        .with_map("time_by_command", commands.map(|it| (format_command(&it.name), Ratio(it.share))))
        .with_evidence("new_connections", PerSecond(time.traffic.connections))
        .with_evidence("sent_per_second", Bytes(time.traffic.bytes_sent as u64))
}

/// Adds the clients in the last `seconds` of a node's slow log to the evidence. The names of clients are never part of a summary, because a
/// summary reaches metrics, logs and state files.
pub(in crate::checks) fn with_slow_clients(
    context: &Context<'_>,
    finding: Finding,
    node: Node<'_>,
    seconds: f64,
) -> Finding {
    let entries = match find_load(context, node).and_then(|load| load.slow_log.as_ref()) {
        Some(Ok(entries)) => entries,
        Some(Err(ReadFailure::Denied)) => {
            return finding
                .with_evidence("clients_not_listed", "the exporter's user lacks the optional +slowlog|get");
        }
        Some(Err(_)) | None => return finding,
    };

    let now = node.snapshot.server_time(context.view.wall_clock);
    let recent = entries.iter().filter(|entry| now.seconds_since(entry.ended_at) <= seconds);
    // Commands inside a script are skipped. They have no client address, and the script has an entry of its own.
    let recent = recent.filter(|entry| !entry.client_address.starts_with('?'));
    let by_client =
        group_by(recent, |entry| (&entry.name, &entry.client_name, strip_port(&entry.client_address)));

    let total = |entries: &[&SlowCommand]| entries.iter().map(|entry| entry.seconds).sum::<f64>();
    let longest = by_client.values().ordered_by(|one, other| total(other).total_cmp(&total(one)));
    let lines = longest.take(MAX_LISTED).map(|entries| describe_entries(entries)).collect_vec();
    finding.with_optional_evidence(
        SlowCommand::EVIDENCE,
        (!lines.is_empty()).then(|| EvidenceValue::list(lines)),
    )
}

/// Describes slow log entries that have the same command and client, in one line. `entries` must have the newest first.
fn describe_entries(entries: &[&SlowCommand]) -> String {
    let SlowCommand { name, client_name, client_address, .. } = entries[0];
    let command = name.as_deref().map_or_else(|| "a command".to_owned(), format_command);
    let longest = format_short_time(entries.iter().map(|entry| entry.seconds).fold(0.0, f64::max));
    let time = match entries.len() {
        1 => longest,
        count => format!("{count} times, up to {longest}"),
    };
    match client_name.as_str() {
        "" => format!("{command} from {client_address} ({time})"),
        _ => format!("{command} from {client_name} at {client_address} ({time})"),
    }
}

fn strip_port(address: &str) -> &str {
    address.rsplit_once(':').map_or(address, |(host, _)| host)
}

//! A shard sends full syncs to its replicas again and again: their number within the window reaches the limit, or the
//! primary disconnected a client that exceeded its output buffer and sent a full sync in the same poll or the next one.
//!
//! A replica that is still without a link after several full syncs cannot store or load the data, unless the primary closed
//! the connection. If links work in between, they break for longer than the backlog holds.
//!
//! A full sync does not count if its replica has just joined, restarted or changed its primary, once per role and hour:
//! so a rolling restart is no loop, but a replica that crashes every minute is one. Servers count clients of any kind that
//! exceeded their output buffer, so that number alone proves nothing.
//!
//! Repeated restarts are the cause if they account for most of the full syncs.
//!
//! The finding stays for the whole window. Once the next full sync is overdue, the loop is over, and explains no further lag.
//! It explains only the lag and the link of a replica that has the syncs.
//!
//! A replica cannot load the data of a primary with a newer version: each full sync fails at its end.

use std::sync::Arc;

use super::replication_buffers::{enlarge_replication_buffers, has_enlarged_buffers};
use crate::checks::failover::describe_incompatible_versions;
use crate::checks::framework::remembered::bytes_written;
use crate::checks::framework::setting_change::with_changes;
use crate::checks::node_states::{Restarts, has_series_ended, list_restarts};
use crate::checks::prelude::*;
use rce_cluster::model::event_log::restart::Restart;
use rce_cluster::model::time::MonotonicTime;
use rce_trackers::replication::FullSyncs;

pub(in crate::checks) static CHECK: Check = check! {
    code: "resync_loop",
    severity: Severity::P2,
    hold: seconds(0),
    summary: "Repeated full syncs: the replicas of a shard are rarely ready for a failover.",
    question: Question::SurvivesNextFailure,
    evaluate: evaluate,
    steps.shares_steps_of: Some("slots_flapping"),
    sources: &[Source::Info("sync_full")],
    causes.symptom: Symptom::Replication,
    limits: &["full_resyncs", "full_resyncs_window_seconds"],
    metrics: &["node_resyncs_full_total"],
};

fn evaluate(context: &Context<'_>) -> CheckState {
    if context.is_first_poll() {
        return Unknown("full syncs are counted from the second poll on".to_owned());
    }
    let window = context.limits.full_resyncs_window_seconds;
    // The age of a full sync counts from the reply before it. After a pause of the exporter, it may have happened at any time since.
    let recent = context.history.full_syncs.iter();
    let recent = recent.filter(|resync| context.view.polled_at.seconds_since(resync.after) < window);
    let by_shard = group_by(recent, |resync| &resync.shard);

    let mut findings = Vec::new();
    for (shard, syncs) in &by_shard {
        let Some(mut finding) = evaluate_shard(context, shard, syncs) else { continue };
        if let Some(last_at) = find_end_of_loop(context, shard, syncs) {
            finding.over_since = Some(last_at);
            finding.add_details(format!("The last one began at {}.", context.view.format_time(last_at)));
        }
        findings.push(finding);
    }
    CheckState::from_findings(findings)
}

/// Returns the time of a shard's last full sync if the loop has ended: no sync is running, and the next one is overdue. Otherwise
/// `None`.
fn find_end_of_loop(context: &Context<'_>, shard: &str, recent: &[&FullSyncs]) -> Option<MonotonicTime> {
    let times = recent.iter().filter(|syncs| syncs.count > 0).map(|syncs| syncs.seen_at).collect_vec();
    if !has_series_ended(context, &times) {
        return None;
    }

    let mut members = context.view.members.iter().filter(|member| *member.shard == *shard);
    if members.any(|member| member.link().is_some_and(|link| link.sync_in_progress)) {
        return None;
    }
    times.last().copied()
}

/// Whether a replica itself has the unexpected full syncs of its shard, and the next one is not overdue.
pub(in crate::checks) fn is_in_loop(context: &Context<'_>, replica: &Member) -> bool {
    let all = context.history.full_syncs.iter();
    let own = all.filter(|syncs| syncs.count > syncs.expected && syncs.replicas.contains(&replica.id));
    let times = own.map(|syncs| syncs.seen_at).collect_vec();

    let is_syncing = replica.link().is_some_and(|link| link.sync_in_progress);
    !times.is_empty() && (is_syncing || !has_series_ended(context, &times))
}

fn evaluate_shard(context: &Context<'_>, shard: &Arc<str>, recent: &[&FullSyncs]) -> Option<Finding> {
    let mut all = 0u64;
    let mut unexplained = 0u64;
    let mut cut_off = 0u64;
    for syncs in recent {
        all = all.saturating_add(syncs.count);
        unexplained = unexplained.saturating_add(syncs.count.saturating_sub(syncs.expected));
        if recent.iter().any(|back| is_followed_by_full_sync(syncs, back)) {
            cut_off = cut_off.saturating_add(syncs.buffer_disconnections);
        }
    }

    let limit = u64::from(context.limits.full_resyncs);
    if unexplained < limit && cut_off == 0 {
        return None;
    }

    let window = context.limits.full_resyncs_window_seconds;
    let full_syncs = format_count(unexplained, "full sync");
    let primary = context.replying_primaries().find(|node| node.member.shard == *shard);
    let source =
        primary.map_or_else(|| format!("shard {shard:.8}"), |primary| format!("the shard of {primary}"));
    let headline = format!("{full_syncs} of {source} within {}.", format_seconds(window));

    let mut finding = Finding::new(Subject::shard(shard), headline)
        .with_magnitude(unexplained as f64)
        .with_evidence("full_resyncs", Count(unexplained))
        .with_evidence("limit", Count(limit))
        .with_evidence("window", Seconds(window))
        .with_evidence("full_resyncs_of_any_cause", Count(all))
        .with_evidence("cut_off_for_output_buffer", Count(cut_off));

    let last_but_one = recent.get(recent.len().saturating_sub(2))?;
    let since = context.view.polled_at.seconds_since(last_but_one.seen_at);
    let mut restarts = list_restarts(context, shard);
    restarts.retain(|restart| context.view.polled_at.seconds_since(restart.seen_at) < window);
    let is_by_restarts = cut_off == 0 && count_syncs_by_restarts(context, &restarts) * 2 > all;
    let restarts = Restarts::new(restarts);
    if is_by_restarts && let Some(restarts) = &restarts {
        let finding = finding.with_optional_evidence("primary", primary.map(|node| &node.member.label));
        return Some(restarts.explain(context, finding));
    }

    let finding = match primary {
        Some(primary) => add_reason(context, finding, primary, cut_off > 0, since),
        None => {
            finding.add_details(describe_cause(None, None, cut_off > 0));
            let silent = context.view.primaries().find(|primary| primary.shard == *shard)?;
            finding.with_nodes(role::PRIMARY, [silent]).in_situation("link_breaks")
        }
    };
    Some(match restarts {
        Some(restarts) => restarts.mention(finding),
        None => finding,
    })
}

/// Counts the full syncs that these restarts can cause: one for a replica, and one for each replica of a primary. For example, three
/// restarts of a primary with two replicas give 6. Returns 0 unless a node has restarted more than once, because a rolling restart explains
/// its own full syncs.
fn count_syncs_by_restarts(context: &Context<'_>, restarts: &[&Restart]) -> u64 {
    if group_by(restarts, |restart| restart.node).len() == restarts.len() {
        return 0;
    }
    restarts.iter().map(|restart| context.view.followers(restart.node).count().max(1) as u64).sum()
}

/// Adds why the full syncs repeat, and the steps against that. The last but one full sync was `since` seconds ago.
fn add_reason(
    context: &Context<'_>,
    mut finding: Finding,
    primary: Node<'_>,
    is_cut_off: bool,
    since: f64,
) -> Finding {
    let rate = context.history.replication.write_rates.get(primary.index).copied().flatten();
    let backlog = primary.unsigned("repl_backlog_size");
    let holds = backlog.zip(rate.filter(|rate| *rate > 0.0)).map(|(size, rate)| size as f64 / rate);

    let failing =
        context.view.followers(primary.member.id).find(|replica| never_loads(context, replica, since));
    let versions = failing
        .and_then(|replica| describe_incompatible_versions(context.replying_node(replica.id)?, primary));

    let written = bytes_written(context, primary).unwrap_or(0);
    let limit = primary.replica_buffer_limit();
    let short = match failing {
        _ if versions.is_some() => None,
        _ if is_cut_off => limit,
        // Older servers do not count closed connections: the limit can only be the cause if as much was written.
        Some(_) if !counts_cut_off_clients(primary) => {
            limit.filter(|limit| *limit as f64 <= rate.unwrap_or(0.0) * since)
        }
        Some(_) => None,
        None => backlog.filter(|backlog| *backlog < written),
    };

    finding.add_details(match &versions {
        Some(versions) => format!("That is because a replica may be unable to load the data: {versions}."),
        None => describe_cause(short, failing, is_cut_off),
    });
    if let (Some(size), Some(holds)) = (backlog, holds) {
        let size = format_bytes(size);
        let holds = format_seconds(holds);
        finding.add_details(format!("The backlog of {size} holds {holds} of writes."));
    }

    finding = finding
        .with_evidence("primary", &primary.member.label)
        .with_optional_evidence("different_versions", versions.as_deref())
        .with_optional_evidence("writes", rate.map(|rate| format!("{}/s", format_bytes(rate as u64))))
        .with_optional_evidence("backlog_size", backlog.map(Bytes))
        .with_optional_evidence("backlog_holds", holds.map(Seconds))
        .with_optional_evidence("output_buffer_limit", primary.setting("client-output-buffer-limit"))
        .with_nodes(role::PRIMARY, [primary.member])
        .with_nodes(role::REPLICA, failing);

    if versions.is_some() {
        return finding
            .with_word("VERSION", primary.version().unwrap_or_default())
            .in_situation("newer_primary");
    }
    if short.is_some() && has_enlarged_buffers(context, primary) {
        return finding.in_situation("buffers_were_enlarged");
    }

    let larger = short.map(|short| enlarge_replication_buffers(context, primary.member, short.max(written)));
    match larger.filter(|changes| !changes.is_empty()) {
        Some(changes) => with_changes(finding, &changes).in_situation("buffers_too_small"),
        None if failing.is_some() => finding.in_situation("replica_cannot_load"),
        None => finding.in_situation("link_breaks"),
    }
}

/// The sentence about the cause, with a space before it. `short` is the size of a buffer that does not hold the writes.
fn describe_cause(short: Option<u64>, failing: Option<&Member>, is_cut_off: bool) -> String {
    const CUT_OFF: &str = "disconnected a replica at its output buffer limit";
    match (short.map(format_bytes), failing) {
        _ if is_cut_off => format!("That is because the primary {CUT_OFF}."),
        (Some(limit), Some(_)) => format!("That is probably because the primary {CUT_OFF} ({limit})."),
        (Some(_), None) => {
            "That is probably because a link breaks for longer than the backlog lasts.".to_owned()
        }
        (None, Some(replica)) => format!(
            "That is because {replica} completes none of them. The logs show why, such as a refused or killed fork of the primary, or a full disk."
        ),
        (None, None) => String::new(),
    }
}

/// Whether a replica has had no link since the last but one full sync: it cannot store or load the data.
fn never_loads(context: &Context<'_>, replica: &Member, since: f64) -> bool {
    match replica.link() {
        Some(link) => !link.up && link.down_seconds.is_none_or(|down| down as f64 >= since),
        None => context.view.connection_at_primary(replica).is_some_and(|line| line.acked_offset == 0),
    }
}

/// Whether the server reports how many clients it disconnected for their output buffer.
fn counts_cut_off_clients(node: Node<'_>) -> bool {
    node.unsigned("client_output_buffer_limit_disconnections").is_some()
}

/// Whether a client was disconnected for its output buffer and a full sync followed, in the same poll or the next one.
pub(super) fn is_followed_by_full_sync(cut: &FullSyncs, back: &FullSyncs) -> bool {
    cut.buffer_disconnections > 0
        && back.count > back.expected
        && (back.after..=back.seen_at).contains(&cut.seen_at)
}

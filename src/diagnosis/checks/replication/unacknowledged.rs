//! Replicas whose link is up, and that have never acknowledged data: see `model::cluster_view::sync_fallback`. Their offsets show no
//! lag. The counters of the primary show whether it has refused a command of replication.

use crate::checks::prelude::*;
use rce_cluster::model::cluster_view::has_fallen_back_to_sync;
use rce_cluster::model::node_snapshot::command_counts::CallField;

/// Bytes of the ping that a primary adds to its replication stream.
const PING_BYTES: f64 = 14.0;

/// The default of `repl-ping-replica-period`.
const DEFAULT_PING_SECONDS: u64 = 10;

fn count_calls(primary: &Member, command: &str, field: CallField) -> u64 {
    let counts =
        primary.snapshot.as_ref().and_then(|snapshot| snapshot.command_counts.as_ref()?.find(command));
    counts.map_or(0, |counts| counts.count(field))
}

/// Returns a clause about why a replica that acknowledges nothing uses `SYNC`. Returns `None` if its primary has served only `PSYNC`:
/// the acknowledgements are then probably lost in the network.
fn describe_fallback(primary: &Member) -> Option<&'static str> {
    let has_served_sync = count_calls(primary, "sync", CallField::Calls) > 0;
    if !has_served_sync && count_calls(primary, "psync", CallField::Calls) > 0 {
        return None;
    }
    if has_served_sync && count_calls(primary, "psync", CallField::Rejected) > 0 {
        return Some("PSYNC was refused, so it uses SYNC");
    }
    Some("it probably uses SYNC, because PSYNC was refused")
}

/// Builds a finding whose summary has the `state` of the replica, the cause, and the `ending`. `situation` applies if the replica uses
/// `SYNC`.
fn build_finding(
    replica: &Member,
    primary: &Member,
    state: &str,
    ending: &str,
    situation: &'static str,
) -> Finding {
    let fallback = describe_fallback(primary);
    let cause = fallback.unwrap_or("its packets to the primary are probably lost");
    Finding::new(Subject::node(replica), format!("Replica {replica} {state}."))
        .with_details(format!("Cause: {cause}. {ending}"))
        .in_situation(if fallback.is_some() { situation } else { "link_is_stalled" })
        .with_nodes(role::PRIMARY, [primary])
        .with_evidence("primary", &primary.label)
}

/// The finding for a replica that receives writes and acknowledges none.
pub(super) fn find_sync_fallback(context: &Context<'_>, replica: &Member) -> Option<Finding> {
    let primary = context.view.primary_of(replica)?;
    if !has_fallen_back_to_sync(context.view, replica) {
        return None;
    }

    let state = format!("receives writes from {primary} and acknowledges none");
    let ending = "Its lag is not known, and a handover to it fails. If the link breaks, the replica needs a full sync.";
    Some(build_finding(replica, primary, &state, ending, "psync_refused").with_fluctuation(Gauge))
}

/// The result for a replica that has received nothing for longer than the limit; `None` for any other replica.
pub(super) fn evaluate_silent_stream(context: &Context<'_>, replica: &Member) -> Option<CheckState> {
    let primary = context.replying_node(replica.primary?)?;
    if !context.view.has_never_acknowledged(replica) {
        return None;
    }

    let limit = context.limits.replication_lag_seconds;
    let silence = replica.link()?.last_io_seconds? as f64;
    if silence < limit {
        return None;
    }

    let Some(rate) = context.history.replication.write_rates.get(primary.index).copied().flatten() else {
        return Some(Unknown(format!(
            "{replica} receives nothing, and it is not known yet whether {primary} runs writes"
        )));
    };

    let ping_period =
        primary.snapshot.unsigned_setting("repl-ping-replica-period").unwrap_or(DEFAULT_PING_SECONDS).max(1)
            as f64;
    if rate <= 2.0 * PING_BYTES / ping_period {
        return Some(Clear);
    }

    let state = format!("has received no write from {primary} for {}", format_seconds(silence));
    let ending = "Its link is up, but a failover would lose these writes.";
    let finding = build_finding(replica, primary.member, &state, ending, "stream_has_not_begun")
        .with_magnitude(rate * silence)
        .with_evidence("behind", Seconds(silence))
        .with_evidence("behind_limit", Seconds(limit));
    Some(finding.with_fluctuation(Fluctuation::Age).into())
}

/// Builds the finding for a replica whose primary refuses `REPLCONF`. The primary then lists the replica with port 0, and closes the
/// link at each acknowledgement. Tools that read the replication stream have port 0, too. So the primary must also list fewer replicas
/// with a port than report a working link to it.
pub(super) fn find_refused_replconf(context: &Context<'_>, replica: &Member) -> Option<Finding> {
    let view = context.view;
    let primary = view.primary_of(replica)?;
    if !replica.is_link_up() || view.connection_at_primary(replica).is_some() {
        return None;
    }

    let lines = &primary.replication()?.replicas;
    let unnamed = lines
        .iter()
        .filter(|line| line.port == 0 && line.state == "online" && line.acked_offset == 0)
        .count();
    if unnamed == 0 {
        return None;
    }

    let named = lines.len() - unnamed;
    let linked_replicas = view.followers(primary.id).filter(|it| it.is_link_up()).count();
    if named >= linked_replicas {
        return None;
    }

    let certainty = if count_calls(primary, "replconf", CallField::Rejected) > 0 { "" } else { "probably " };
    let headline = format!("Replication link unstable: {primary} {certainty}refuses REPLCONF.");
    let details = format!(
        "It closes the link of replica {replica} at each acknowledgement. WAIT does not count this replica."
    );

    let finding = Finding::new(Subject::node(replica), headline)
        .with_details(details)
        .with_evidence("primary", &primary.label)
        .with_nodes(role::PRIMARY, [primary])
        .with_fluctuation(Gauge)
        .in_situation("replconf_refused");
    Some(finding)
}

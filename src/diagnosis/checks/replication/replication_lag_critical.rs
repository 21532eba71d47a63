//! A replica is so far behind that it would need a full sync if its link broke now, or soon will: by more than the limit in
//! bytes, than a share of the backlog, or than a share of the output buffer that its primary allows it. Beyond that buffer
//! the primary closes the link.
//!
//! A lag of less than one second of writes is not compared with the buffers. If it exceeds their share, they are too small for the
//! write rate, which `config_risky` reports.
//!
//! The configured size of the backlog counts, not its content: a backlog that is not full has lost nothing, and since 7.0 a
//! slow replica extends it only until the link breaks. As in `replication_lag`, only the lag of a link that is up and within
//! one replication history counts. The exception is a frozen process: a replica that neither replies nor has acknowledged
//! anything for some seconds while its primary still sends to it. It is compared with the limit in bytes only.
//!
//! A replica that has fallen back to `SYNC` has no known lag, but needs a full sync after every break of its link.

use super::lag_finding::start_finding;
use super::lagging_replica::{LaggingReplica, evaluate_lags};
use super::replication_buffers::{enlarge_replication_buffers, has_enlarged_buffers};
use super::unacknowledged::find_sync_fallback;
use crate::checks::framework::setting_change::with_changes;
use crate::checks::framework::source::REPLICATION_OFFSETS;
use crate::checks::prelude::*;
use rce_cluster::model::cluster_view::has_fallen_back_to_sync;

pub static CHECK: Check = check! {
    code: "replication_lag_critical",
    severity: Severity::P2,
    hold: minutes(1),
    summary: "Critical replication lag: if the link breaks, a replica needs a full sync.",
    question: Question::DataSafe,
    evaluate: |context| evaluate_lags(context, |member, replica| evaluate_replica(context, member, replica)),
    causes.is_about_own_node: true,
    explains: &["replication_lag"],
    alerting.escalates: Some("replication_lag"),
    steps.shares_steps_of: Some("replication_lag"),
    sources: REPLICATION_OFFSETS,
    causes.is_explained_by: Some(|finding, away| away.breaks_link(finding)),
    causes.symptom: Symptom::Replication,
    limits: &["replication_lag_critical_bytes", "replication_lag_backlog_ratio", "replication_lag_output_buffer_ratio"],
    metrics: &["node_replication_lag_bytes", "node_replication_backlog_history_bytes"],
};

fn evaluate_replica(
    context: &Context<'_>,
    member: &Member,
    replica: Option<LaggingReplica<'_>>,
) -> CheckState {
    match (replica, member.replication()) {
        (_, Some(own)) if own.link.is_none() && own.role == Role::Primary => Clear,
        (Some(replica), _) if replica.is_exact() || replica.is_frozen() => {
            CheckState::from_findings(find_critical_lag(context, &replica))
        }
        (_, None) => Clear,
        (None, _) if has_fallen_back_to_sync(context.view, member) => {
            CheckState::from_findings(find_sync_fallback(context, member))
        }
        (_, Some(_)) => {
            let why = "its primary does not report its offset";
            Unknown(format!("the lag of {member} is not known: {why}"))
        }
    }
}

/// The `size` of the primary's backlog or output buffer, and the `limit` above which a lag is critical for it. Both are in bytes.
#[derive(Clone, Copy)]
struct BufferShare {
    size: u64,
    limit: u64,
}

impl BufferShare {
    fn new(size: u64, ratio: f64) -> Self {
        Self { size, limit: (size as f64 * ratio) as u64 }
    }
}

fn find_critical_lag(context: &Context<'_>, replica: &LaggingReplica<'_>) -> Option<Finding> {
    let LaggingReplica { primary, lag, .. } = *replica;
    let limits = context.limits;
    let backlog_ratio = context.choose_limit(Level::Fluctuating, limits.replication_lag_backlog_ratio);
    let buffer_ratio = context.choose_limit(Level::Fluctuating, limits.replication_lag_output_buffer_ratio);
    let absolute = context.choose_whole_limit(Level::Fluctuating, limits.replication_lag_critical_bytes);

    let backlog = primary.unsigned("repl_backlog_size");
    let backlog = backlog.map(|size| BufferShare::new(size, backlog_ratio));
    let buffer = primary.replica_buffer_limit();
    let buffer = buffer.map(|size| BufferShare::new(size, buffer_ratio));
    let written_per_second =
        context.history.replication.write_rates.get(primary.index).copied().flatten().unwrap_or(0.0);

    let mut exceeded = Vec::new();
    if lag.bytes > absolute {
        exceeded.push((absolute, format_bytes(absolute)));
    }
    // The lag of a frozen replica is an upper bound, which is too vague for a share of a small buffer.
    if replica.is_exact() && lag.bytes as f64 >= written_per_second {
        for (name, share) in [("backlog", backlog), ("output buffer", buffer)] {
            let Some(BufferShare { size, limit }) = share else { continue };
            if lag.bytes > limit {
                let text = format!("{}, because the {name} has {}", format_bytes(limit), format_bytes(size));
                exceeded.push((limit, text));
            }
        }
    }

    let (_, lowest) = exceeded.into_iter().min()?;
    let ending = format!(
        "The alert threshold for the lag is {lowest}. If the link breaks, the replica needs a full sync."
    );
    let finding = start_finding(context, replica, &ending)
        .with_evidence("behind", Seconds(lag.seconds))
        .with_evidence("limit", Bytes(absolute))
        .with_optional_evidence("backlog_size", backlog.map(|it| Bytes(it.size)))
        .with_optional_evidence("backlog_limit", backlog.map(|it| Bytes(it.limit)))
        .with_optional_evidence("output_buffer", buffer.map(|it| Bytes(it.size)))
        .with_optional_evidence("output_buffer_limit", buffer.map(|it| Bytes(it.limit)))
        .with_evidence("primary", &primary.member.label);
    Some(with_larger_buffers(context, replica, finding))
}

/// Makes larger buffers the first step, but only for a replica that would catch up if its primary did not close the link first. A lag
/// that grows fills any buffer.
fn with_larger_buffers(context: &Context<'_>, replica: &LaggingReplica<'_>, finding: Finding) -> Finding {
    let is_over_limit =
        replica.primary.replica_buffer_limit().is_some_and(|limit| replica.queued_bytes() > limit);
    let is_draining = replica.details.rates.is_some_and(|rates| rates.queue_growth() < 0.0);
    if !is_over_limit || !is_draining || has_enlarged_buffers(context, replica.primary) {
        return finding;
    }

    let changes = enlarge_replication_buffers(context, replica.primary.member, replica.lag.bytes);
    if changes.is_empty() {
        finding
    } else {
        with_changes(finding, &changes).in_situation("buffers_too_small")
    }
}

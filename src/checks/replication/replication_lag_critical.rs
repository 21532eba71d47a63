//! A replica is so far behind that it would need a full sync if its link broke now, or soon will: by more than the limit in
//! bytes, than a share of the backlog, or than a share of the output buffer that its primary allows it. Beyond that buffer
//! the primary closes the link.
//!
//! A lag of less than a second of writes is no share of a buffer that is too small for the write rate: `config_risky` reports
//! that buffer.
//!
//! The configured size of the backlog counts, not its content: a backlog that is not full has lost nothing, and since 7.0 a
//! slow replica extends it only until the link breaks. As in `replication_lag`, only the lag of a link that is up and within
//! one replication history counts. The exception is a frozen process: a replica that neither replies nor has acknowledged
//! anything for some seconds while its primary still sends to it. It is compared with the limit in bytes only.

use super::replication_buffers::{enlarge_replication_buffers, has_enlarged_buffers, has_sufficient_backlog};
use super::replication_lag::{evaluate_lags, start_finding};
use crate::checks::prelude::*;
use crate::checks::setting_change::with_changes;
use crate::checks::source::REPLICATION_OFFSETS;
use crate::trackers::replication::{LagSource, ReplicationLag};

pub(in crate::checks) static CHECK: Check = check! {
    code: "replication_lag_critical",
    severity: Severity::P2,
    hold: minutes(1),
    summary: "Critical replication lag: if the link breaks, a replica needs a full sync.",
    evaluate: |context| evaluate_lags(context, FROZEN_AFTER_SECONDS, evaluate_replica),
    explains: &["replication_lag"],
    sources: REPLICATION_OFFSETS,
};

/// Seconds without an acknowledgement after which a replica counts as frozen. Replicas acknowledge once a second.
const FROZEN_AFTER_SECONDS: u64 = 3;

fn evaluate_replica(context: &Context<'_>, replica: &Member, lag: Option<ReplicationLag>) -> CheckState {
    let lag = match (lag, replica.replication()) {
        (_, Some(own)) if own.link.is_none() && own.role == Role::Primary => return Clear,
        (Some(lag), _) => lag,
        (None, None) => return Clear,
        (None, Some(_)) => {
            let why = "its primary does not report its offset";
            return Unknown(format!("the lag of {replica} is not known: {why}"));
        }
    };
    let primary = replica.primary.and_then(|id| context.replying_node(id));
    let limits = context.limits;
    let backlog = primary.and_then(|primary| primary.unsigned("repl_backlog_size"));
    let backlog = backlog.map(|size| (size, (size as f64 * limits.replication_lag_backlog_ratio) as u64));
    let buffer = primary.and_then(|primary| primary.replica_buffer_limit());
    let buffer = buffer.map(|size| (size, (size as f64 * limits.replication_lag_output_buffer_ratio) as u64));
    let absolute = limits.replication_lag_critical_bytes;
    // The lag of a frozen replica is an upper bound, which is too vague for a share of a small buffer.
    let is_exact = lag.source == LagSource::ReplicaOffset;
    let written_per_second =
        primary.and_then(|primary| *context.history.write_rates.get(primary.index)?).unwrap_or(0.0);
    let mut exceeded = Vec::from_iter((lag.bytes > absolute).then(|| format_bytes(absolute)));
    let mut is_buffer_short = false;
    for (name, share) in [("backlog", backlog), ("output buffer", buffer)] {
        let Some((size, limit)) = share.filter(|(_, limit)| is_exact && lag.bytes > *limit) else { continue };
        is_buffer_short = true;
        if lag.bytes as f64 >= written_per_second {
            exceeded.push(format!("{} (of {} {name})", format_bytes(limit), format_bytes(size)));
        }
    }
    if exceeded.is_empty() {
        return Clear;
    }
    let ending =
        format!("That is more than {}: if the link breaks, it needs a full sync.", exceeded.join(", "));
    let finding = start_finding(context, replica, lag, &ending)
        .with_evidence("behind", Seconds(lag.seconds))
        .with_evidence("limit", Bytes(absolute))
        .with_optional_evidence("backlog_size", backlog.map(|(size, _)| Bytes(size)))
        .with_optional_evidence("backlog_limit", backlog.map(|(_, limit)| Bytes(limit)))
        .with_optional_evidence("output_buffer", buffer.map(|(size, _)| Bytes(size)))
        .with_optional_evidence("output_buffer_limit", buffer.map(|(_, limit)| Bytes(limit)))
        .with_optional_evidence("primary", primary.map(|primary| &primary.member.label));
    let Some(primary) = primary.filter(|_| is_buffer_short) else { return finding.into() };
    let is_large_enough = has_enlarged_buffers(context, primary)
        || (has_sufficient_backlog(context, primary)
            && enlarge_replication_buffers(context, primary.member, 0).is_empty());
    if is_large_enough {
        return finding.in_situation("buffers_were_enlarged").into();
    }
    let changes = enlarge_replication_buffers(context, primary.member, lag.bytes);
    if changes.is_empty() {
        return finding.into();
    }
    with_changes(finding, &changes).in_situation("buffers_too_small").into()
}

//! The lag in bytes above which a replica gets a finding. The dashboards draw it, and a test compares it with the checks.

use super::lagging_replica::LaggingReplica;
use super::{replication_lag, replication_lag_critical};
use crate::checks::prelude::*;

/// Returns, for each member by its index, the lowest lag in bytes above which it gets a finding; `None` if no check judges its lag.
pub fn list_lag_limits(context: &Context<'_>) -> Vec<Option<u64>> {
    (0..context.view.members.len()).map(|index| find_lowest_limit(context, index)).collect()
}

fn find_lowest_limit(context: &Context<'_>, index: usize) -> Option<u64> {
    let replica = LaggingReplica::from_index(context, index)?;

    let general = context.is_enabled(&replication_lag::CHECK).then_some(context.limits.replication_lag_bytes);
    let critical = find_critical_limit(context, &replica);
    general.into_iter().chain(critical).min()
}

fn find_critical_limit(context: &Context<'_>, replica: &LaggingReplica<'_>) -> Option<u64> {
    if !context.is_enabled(&replication_lag_critical::CHECK) {
        return None;
    }

    let limits = context.limits;
    let mut lowest = limits.replication_lag_critical_bytes;
    if !replica.is_exact() {
        return replica.is_frozen().then_some(lowest);
    }

    let primary = replica.primary;
    let written_per_second =
        context.history.replication.write_rates.get(primary.index).copied().flatten().unwrap_or(0.0);
    for (size, ratio) in [
        (primary.unsigned("repl_backlog_size"), limits.replication_lag_backlog_ratio),
        (primary.replica_buffer_limit(), limits.replication_lag_output_buffer_ratio),
    ] {
        let Some(size) = size else { continue };
        let limit = (size as f64 * ratio).max(written_per_second);
        lowest = lowest.min(limit as u64);
    }
    Some(lowest)
}

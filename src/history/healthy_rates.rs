//! Keeps the commands per second of each shard from the last poll in which the cluster was healthy. Once a fault begins,
//! the rates show what clients still get through, and no longer what they want. Used for the impact of findings.

use std::sync::Arc;

use crate::model::cluster_view::{ClusterView, Member};
use crate::model::history_summary::{Counter, CounterRates, OwnerRate};
use crate::model::impact::COMMANDS_OF_REPLICA;

/// Replaces the `healthy` rates by those of this view, if it is healthy.
pub(super) fn update(healthy: &mut Arc<[OwnerRate]>, view: &ClusterView, rates: &[CounterRates]) {
    let is_healthy = view.coverage.count_uncovered() == 0 && view.coverage.conflicting.is_empty();
    let owners = view.members.iter().zip(rates).filter(|(member, _)| member.owns_slots());
    if is_healthy && let Some(new) = owners.map(|(member, rates)| measure_owner(member, rates)).collect() {
        *healthy = new;
    }
}

/// The commands that clients send to an owner of slots; `None` unless it replies and accepts commands.
fn measure_owner(member: &Member, rates: &CounterRates) -> Option<OwnerRate> {
    member.cluster_info().filter(|info| info.state_ok)?;
    let replicas = member.replication()?.replicas.len() as f64 * COMMANDS_OF_REPLICA;
    let others = rates.get(Counter::ExporterCommands)? + replicas;
    let commands_per_second = (rates.get(Counter::Commands)? - others).max(0.0);
    Some(OwnerRate { slots: member.slots.clone(), commands_per_second })
}

//! Keeps the commands per second of each shard from the last poll in which the cluster was healthy. Once a fault begins,
//! the rates show what clients still get through, and no longer what they want. Used for the impact of findings.

use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::model::cluster_view::{ClusterView, Member};
use crate::model::history_summary::{Counter, CounterRates, OwnerRate};
use crate::model::impact::COMMANDS_OF_REPLICA;
use crate::model::time::MonotonicTime;

/// The rates of the last healthy poll.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct HealthyRates {
    pub(super) owners: Arc<[OwnerRate]>,
    pub(super) seen_at: Option<MonotonicTime>,
}

impl HealthyRates {
    /// Replaces the rates by those of this view, if it is healthy.
    pub(super) fn update(&mut self, view: &ClusterView, rates: &[CounterRates]) {
        let is_healthy = view.coverage.count_uncovered() == 0 && view.coverage.conflicting.is_empty();
        let owners = view.members.iter().zip(rates).filter(|(member, _)| member.owns_slots());
        if is_healthy
            && let Some(owners) = owners.map(|(member, rates)| measure_owner(member, rates)).collect()
        {
            *self = Self { owners, seen_at: Some(view.polled_at) };
        }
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

//! Remembers the request rate and the slots of each shard from the last healthy poll. The impact of findings is computed from them,
//! because during a fault a shard may have neither requests nor slots.

use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::facts::NodeRequests;
use rce_cluster::model::cluster_view::{ClusterView, Member};
use rce_cluster::model::slots::SlotSet;
use rce_cluster::model::time::MonotonicTime;

/// The requests of each owner of slots when the cluster was last healthy.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct HealthyRates {
    pub owners: Arc<[OwnerRate]>,
    /// The last healthy poll; `None` if there was none.
    pub seen_at: Option<MonotonicTime>,
}

impl HealthyRates {
    /// Replaces the rates by those of this view, if it is healthy.
    pub(crate) fn update(&mut self, view: &ClusterView, rates: &[NodeRequests]) {
        let is_healthy = view.coverage.count_uncovered() == 0 && view.coverage.conflicting.is_empty();
        let owners = view.members.iter().zip(rates).filter(|(member, _)| member.owns_slots());
        if is_healthy
            && let Some(owners) = owners.map(|(member, rates)| measure_owner(member, rates)).collect()
        {
            *self = Self { owners, seen_at: Some(view.polled_at) };
        }
    }
}

/// The requests that applications send to an owner of slots; `None` unless it replies and accepts them.
fn measure_owner(member: &Member, requests: &NodeRequests) -> Option<OwnerRate> {
    member
        .cluster_info()
        .filter(|info| info.state_ok && !requests.is_impaired && !requests.is_locked_out())?;
    let commands_per_second = requests.before_fault?.likely + requests.usual_errors;
    Some(OwnerRate { slots: member.slots.clone(), commands_per_second })
}

/// Commands per second of an owner of slots.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct OwnerRate {
    /// The slots that the node owned.
    pub slots: SlotSet,
    /// Requests of applications per second.
    pub commands_per_second: f64,
}

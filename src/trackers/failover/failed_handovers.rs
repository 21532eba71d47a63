//! Finds requests for a handover that change no role. Each one pauses the writes of the primary until it times out. Reported by
//! `slots_interrupted`.

use std::collections::BTreeMap;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::counters::{Readings, Window};
use crate::per_node::PerNode;
use crate::recent::Recent;
use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::cluster_view::{ClusterView, Member};
use rce_cluster::model::time::MonotonicTime;

/// Seconds for which a request is kept.
const MAX_AGE: f64 = 600.0;
/// Time after which the servers give up a handover by default.
const TIMEOUT: Duration = Duration::from_secs(5);

/// The failed handovers of one primary.
#[derive(Clone, Copy, Debug)]
pub struct FailedHandovers {
    pub count: u64,
    pub first_at: MonotonicTime,
    pub last_at: MonotonicTime,
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
struct Requests {
    /// The configuration epoch of the primary. A handover and a handover back between two polls show only in the epoch.
    epoch: u64,
    /// The polls that showed new requests, each with the number of these requests.
    polls: Recent<(MonotonicTime, u32)>,
}

/// Tracks the requests for a handover that each primary has received while it kept its role and its epoch.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct FailedHandoverTracker {
    requests: BTreeMap<NodeId, Requests>,
    #[serde(skip)]
    readings: PerNode<Readings<(u64, u64)>>,
}

impl FailedHandoverTracker {
    /// Adds a view, and returns the failed handovers of the last ten minutes.
    pub(crate) fn update(&mut self, view: &ClusterView) -> BTreeMap<NodeId, FailedHandovers> {
        let now = view.polled_at;
        self.readings.keep_members(view, Member::owns_slots);
        for owner in view.owners() {
            let Some((snapshot, cluster)) = owner.snapshot_with_info().zip(owner.cluster_info()) else {
                continue;
            };

            let received = cluster.count_received_handover_requests();
            let epoch = owner.config_epoch;
            let step = self.readings.entry(owner.id).or_default().add(
                snapshot,
                now,
                (received, epoch),
                Window::PREVIOUS,
            );

            if let Some((span, (before, old_epoch))) = step
                && old_epoch == epoch
                && let Some(new @ 1..) = span.growth(received, before)
            {
                let requests =
                    self.requests.entry(owner.id).or_insert(Requests { epoch, polls: Recent::default() });
                requests.polls.push_back((now, new.try_into().unwrap_or(u32::MAX)));
            }
        }

        self.requests.retain(|id, requests| {
            requests.polls.forget_older(now, MAX_AGE);
            let has_kept_role =
                view.member(*id).is_some_and(|it| it.owns_slots() && it.config_epoch == requests.epoch);
            has_kept_role && !requests.polls.is_empty()
        });

        self.requests
            .iter()
            .filter_map(|(id, requests)| Some((*id, requests.sum_failed(view.member(*id)?, now)?)))
            .collect()
    }
}

impl Requests {
    fn sum_failed(&self, owner: &Member, now: MonotonicTime) -> Option<FailedHandovers> {
        let millis = owner.setting("cluster-manual-failover-timeout").and_then(|value| value.parse().ok());
        let timeout = millis.map_or(TIMEOUT, Duration::from_millis);
        let failed = self.polls.iter().take_while(|(at, _)| now.duration_since(*at) >= timeout);
        let count = failed.clone().map(|(_, count)| u64::from(*count)).sum();
        Some(FailedHandovers { count, first_at: self.polls.front()?.0, last_at: failed.last()?.0 })
    }
}

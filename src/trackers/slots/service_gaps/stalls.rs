//! Turns the new stalls of the owners of slots into time without service, whether or not a poll happened during the stall.

use std::collections::BTreeMap;
use std::time::Duration;

use super::facts::StalledOwner;
use crate::load::NodeLoad;
use rce_cluster::model::check_limits::Limits;
use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::cluster_view::{ClusterView, Member};
use rce_cluster::model::time::MonotonicTime;

/// A stall counts as a gap from this many seconds, or from `node_response_seconds` if that is higher. Common client libraries time out
/// after this time.
const MIN_GAP: f64 = 2.0;

#[derive(Clone, Copy, Debug)]
struct MissedPolls {
    since: MonotonicTime,
    /// The seconds that the missed polls cover, without blind polls, in which no node replied.
    seconds: f64,
}

#[derive(Clone, Debug, Default)]
pub(super) struct OwnerStalls {
    silent: BTreeMap<NodeId, MissedPolls>,
    /// When the tracker began to watch. Earlier stalls, which the slow log can show, do not count.
    watching_since: Option<MonotonicTime>,
}

impl OwnerStalls {
    /// Returns the owners with new stalls. `loads` is by index of the member.
    pub(super) fn update(
        &mut self,
        view: &ClusterView,
        last: &ClusterView,
        loads: &[NodeLoad],
        limits: &Limits,
    ) -> Vec<StalledOwner> {
        let watching_since = *self.watching_since.get_or_insert(last.polled_at);
        let elapsed = if view.is_blind() { 0.0 } else { view.polled_at.seconds_since(last.polled_at) };
        let earlier = std::mem::take(&mut self.silent);
        let mut all = Vec::new();

        for (owner, load) in view.members.iter().zip(loads).filter(|(member, _)| member.owns_slots()) {
            let silence = earlier.get(&owner.id).copied();
            if owner.info().is_none() {
                let MissedPolls { since, seconds } =
                    silence.unwrap_or(MissedPolls { since: view.polled_at, seconds: 0.0 });
                self.silent.insert(owner.id, MissedPolls { since, seconds: seconds + elapsed });
                continue;
            }

            let stalls = Vec::from_iter(load.new_stalls.iter().filter(|stall| stall.before > watching_since));
            if stalls.is_empty() || !last.member(owner.id).is_some_and(Member::owns_slots) {
                continue;
            }

            // The stalls explain the missed polls only if they cover more than half of that time.
            let silence = silence.filter(|silence| {
                let blocked: f64 =
                    stalls.iter().filter(|it| it.before > silence.since).map(|it| it.seconds).sum();
                blocked * 2.0 > last.polled_at.seconds_since(silence.since)
            });

            let long = stalls.iter().filter(|it| it.seconds >= MIN_GAP.max(limits.node_response_seconds));
            all.push(StalledOwner {
                owner: owner.label.clone(),
                slots: owner.slots.clone(),
                seconds: stalls.iter().map(|stall| stall.seconds).sum(),
                polled_seconds: silence.map_or(0.0, |it| it.seconds),
                silent_since: silence.map(|it| it.since),
                long: long
                    .map(|it| {
                        (
                            it.before.minus(Duration::try_from_secs_f64(it.seconds).unwrap_or_default()),
                            it.seconds,
                        )
                    })
                    .collect(),
            });
        }
        all
    }
}

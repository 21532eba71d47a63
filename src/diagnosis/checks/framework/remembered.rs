//! The questions that checks ask about earlier polls. A fact from such a poll is [`Remembered`]: it has an age, or was
//! never seen.

use crate::checks::prelude::*;
use rce_cluster::model::cluster_view::Member;
use rce_cluster::model::event_log::stall::{Stall, StallCause};
use rce_cluster::model::persistence::Persistence;
use rce_cluster::model::time::MonotonicTime;
use rce_trackers::counter_rates::Counter;
use rce_trackers::data_loss::{Absence, CopyTimes, KeptKeys, KeyLoss, LostWrites, Replicated};
use rce_trackers::failover::{FailedHandovers, HandoverRequests};
use rce_trackers::node_states::{Claim, Contents, Work};
use rce_trackers::replication::{SyncProgress, UnstableLink};
use rce_trackers::requests::{NodeRequests, OwnerRate};

/// A fact from an earlier poll. It has no default and no conversion to `Option`, so that a check must handle a fact that was never seen.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum Remembered<T> {
    /// An earlier poll has shown the fact.
    Seen {
        value: T,
        /// Seconds since the poll that has shown the fact.
        age: f64,
    },
    /// No poll that the exporter remembers has shown the fact.
    NeverSeen,
}

impl<T> Remembered<T> {
    /// Creates the fact from a value and the time at which that value was seen.
    pub(crate) fn new(seen: Option<(T, MonotonicTime)>, now: MonotonicTime) -> Self {
        seen.map_or(Self::NeverSeen, |(value, at)| Self::Seen { value, age: now.seconds_since(at) })
    }
}

fn remember<T>(context: &Context<'_>, seen: Option<(T, MonotonicTime)>) -> Remembered<T> {
    Remembered::new(seen, context.view.polled_at)
}

/// Returns for how many seconds this exporter process has observed the cluster, counted from the first reply of any node.
pub(in crate::checks) fn observed_seconds(context: &Context<'_>) -> f64 {
    context.history.observed_since.map_or(0.0, |since| context.view.polled_at.seconds_since(since))
}

/// Whether a state that was first seen at `first_seen` may have begun long before, because the exporter did not observe the cluster
/// earlier.
pub(in crate::checks) fn may_be_older(context: &Context<'_>, first_seen: MonotonicTime) -> bool {
    context.history.observed_since.is_none_or(|since| first_seen <= since)
}

/// Returns a sentence that warns that an event may be older than `first_seen`, if the exporter only began to observe the cluster at that
/// time. Otherwise returns an empty string.
pub(in crate::checks) fn describe_late_sight(
    context: &Context<'_>,
    first_seen: MonotonicTime,
) -> &'static str {
    if context.history.observed_since != Some(first_seen) {
        return "";
    }
    "It happened at that time or earlier, because the exporter had just started."
}

/// Formats how long a rate has lasted. The text begins with `at least` if the exporter's first measurement already had that rate.
pub(in crate::checks) fn describe_age_of_rate(context: &Context<'_>, since: MonotonicTime) -> String {
    let age = format_seconds(context.view.polled_at.seconds_since(since));
    // A rate is first known in the second poll, so `since` is moved back by one and a half intervals.
    if may_be_older(context, since.minus(context.interval * 3 / 2)) { format!("at least {age}") } else { age }
}

/// Why a check that compares rates cannot be clear yet; `None` once the polls have measured the commands of any node.
pub(in crate::checks) fn find_missing_rates(context: &Context<'_>) -> Option<&'static str> {
    let mut rates = context.history.counter_rates.iter().map(|rates| rates.get(Counter::ExporterCommands));
    rates.all(|rate| rate.is_none()).then_some("rates are measured over several polls")
}

/// The successful requests per second that were usual when a node last served its clients.
pub(in crate::checks) fn usual_requests(context: &Context<'_>, requests: &NodeRequests) -> Remembered<f64> {
    remember(context, requests.usual)
}

/// The number of keys of a node at its last reply.
pub(in crate::checks) fn last_keys(context: &Context<'_>, id: NodeId) -> Remembered<u64> {
    remember(
        context,
        context.history.key_histories.get(&id).map(|history| (history.keys, history.replied_at)),
    )
}

/// The last time that a node lost most of its keys, unless they are back.
pub(in crate::checks) fn last_key_loss(context: &Context<'_>, id: NodeId) -> Remembered<KeyLoss> {
    let loss = context.history.key_histories.get(&id).and_then(|history| history.loss);
    remember(context, loss.map(|loss| (loss, loss.seen_at)))
}

/// The persistence settings that a node last reported.
pub(in crate::checks) fn last_persistence(context: &Context<'_>, id: NodeId) -> Remembered<Persistence> {
    let seen_at = context.history.node_states.persistence_seen_at.get(&id).copied();
    remember(context, context.history.node_states.persistence.get(&id).copied().zip(seen_at))
}

/// How old the RDB file and the keys of a node were at its last reply. The ages are known only while the node or its primary does not
/// reply.
pub(in crate::checks) fn find_copy_times(context: &Context<'_>, id: NodeId) -> Option<CopyTimes> {
    context.history.node_states.copy_times.get(&id).copied()
}

/// The value that a setting had before its last change; the age is that of the change.
pub(in crate::checks) fn setting_before_change<'a>(
    context: &Context<'a>,
    id: NodeId,
    name: &str,
) -> Remembered<&'a str> {
    let change = context.history.node_states.changed_settings.get(&(id, name.to_owned()));
    remember(context, change.map(|change| (&*change.before, change.seen_at)))
}

/// Whether the last change of a setting was seen during an outage whose repair steps change that setting.
pub(in crate::checks) fn was_changed_in_outage(context: &Context<'_>, id: NodeId, name: &str) -> bool {
    context
        .history
        .node_states
        .changed_settings
        .get(&(id, name.to_owned()))
        .is_some_and(|change| change.is_in_outage)
}

/// Whether a replica has the last writes of the primary `id`, which does not reply. If so, the age is that of the primary's last reply. The
/// result is `NeverSeen` if the primary may have confirmed more writes since then.
pub(in crate::checks) fn replicated_writes(context: &Context<'_>, id: NodeId) -> Remembered<bool> {
    let seen = context.history.node_states.replicated.get(&id).and_then(|replicated| match *replicated {
        Replicated::UpTo(at) => Some((true, at)),
        Replicated::Incompletely => Some((false, context.view.polled_at)),
        Replicated::Unknown => None,
    });
    remember(context, seen)
}

/// Measures the bytes of client writes that `node` has and `other` lacks. Pings and expiries after the last client write are not counted.
/// Returns `None` if the two nodes show no common replication history.
pub(in crate::checks) fn measure_own_writes(
    context: &Context<'_>,
    node: &Member,
    other: &Member,
) -> Option<u64> {
    context.history.client_writes.measure_own_writes(node, other)
}

/// What has happened since a node last had the keys of its shard; never seen if it has them now, or if its shard is unknown.
pub(in crate::checks) fn absence(context: &Context<'_>, id: NodeId) -> Remembered<Absence> {
    remember(context, context.history.absences.get(&id).map(|absence| (*absence, context.view.polled_at)))
}

/// Whether the replies prove that the shard of a node has all writes of that node, although the node does not receive its writes.
pub(in crate::checks) fn has_spare_copy(context: &Context<'_>, id: NodeId) -> bool {
    context.history.spare_copies.contains_key(&id)
}

/// Lists the nodes that have kept keys from their time as replicas, in slots that their primaries have lost.
pub(in crate::checks) fn list_kept_keys<'a>(context: &Context<'a>) -> &'a BTreeMap<NodeId, KeptKeys> {
    &context.history.kept_keys
}

/// Whether a node has kept keys in slots that its primary has lost, and the new owners of these slots may lack those keys.
pub(in crate::checks) fn has_kept_keys(context: &Context<'_>, id: NodeId) -> bool {
    matches!(context.history.kept_keys.get(&id), Some(KeptKeys::Unserved { .. }))
}

/// What a node was doing at its last reply before its latest silence; never seen if it did nothing notable.
pub(in crate::checks) fn work_before_silence<'a>(context: &Context<'a>, id: NodeId) -> Remembered<&'a Work> {
    remember(context, context.history.node_states.work_before_silence.get(&id).map(|(work, at)| (work, *at)))
}

/// The last writes that a node has deleted when it became a replica, or has lost in a restart.
pub(in crate::checks) fn lost_writes<'a>(context: &Context<'a>, id: NodeId) -> Remembered<&'a LostWrites> {
    remember(context, context.history.node_states.lost_writes.get(&id).map(|loss| (loss, loss.seen_at)))
}

/// The link of a replica, if the polls up to this one show it as unstable.
pub(in crate::checks) fn find_unstable_link(context: &Context<'_>, id: NodeId) -> Option<UnstableLink> {
    context.history.node_states.unstable_links.get(&id).copied()
}

/// How the full sync of a replica is going, if the polls up to this one show that.
pub(in crate::checks) fn find_sync_progress(context: &Context<'_>, id: NodeId) -> Option<SyncProgress> {
    context.history.node_states.sync_progress.get(&id).copied()
}

/// Whether a replica lacked most keys when it was last compared with its primary.
pub(in crate::checks) fn has_lacked_keys(context: &Context<'_>, id: NodeId) -> bool {
    context.history.node_states.lacking_keys.contains(&id)
}

/// Whether a node got a new address in a restart, and still reports the former address as its own.
pub(in crate::checks) fn has_old_address(context: &Context<'_>, id: NodeId) -> bool {
    context.history.node_states.with_old_address.contains(&id)
}

/// The moment at which the replication buffers of a node were last enlarged.
pub(in crate::checks) fn enlarged_buffers(context: &Context<'_>, id: NodeId) -> Remembered<()> {
    remember(context, context.history.enlarged_buffers.get(&id).map(|at| ((), *at)))
}

/// The moment at which an RDB save of a node failed after a successful one.
pub(in crate::checks) fn failed_save(context: &Context<'_>, id: NodeId) -> Remembered<()> {
    remember(context, context.history.node_states.failed_saves.get(&id).copied().flatten().map(|at| ((), at)))
}

/// Whether a node reported in its last reply that an RDB save or an AOF write had failed.
pub(in crate::checks) fn was_failing_to_save(context: &Context<'_>, id: NodeId) -> bool {
    context.history.node_states.failed_saves.contains_key(&id)
}

/// The slots that a node claimed against its peers in its last reply. `None` while the node replies.
pub(in crate::checks) fn find_last_claim<'a>(context: &Context<'a>, id: NodeId) -> Option<&'a Claim> {
    context.history.node_states.last_claims.get(&id)
}

/// The claims of all nodes that do not reply.
pub(in crate::checks) fn list_last_claims<'a>(
    context: &Context<'a>,
) -> impl Iterator<Item = &'a Claim> + use<'a> {
    context.history.node_states.last_claims.values()
}

/// The first poll in which a majority flagged a node as FAIL.
pub(in crate::checks) fn first_failure(context: &Context<'_>, id: NodeId) -> Remembered<()> {
    remember(context, context.history.topology.failed_since.get(&id).map(|at| ((), *at)))
}

/// The last change of the topology.
pub(in crate::checks) fn last_topology_change(context: &Context<'_>) -> Remembered<()> {
    remember(context, context.history.topology.changed_at.map(|at| ((), at)))
}

/// The last change in a shard after which its nodes redirect clients that have an older slot map.
pub(in crate::checks) fn last_redirecting_change(context: &Context<'_>, shard: &str) -> Remembered<()> {
    let changes = context.history.topology.redirecting_changes.iter();
    let own = changes.filter(|(id, _)| context.view.member(**id).is_some_and(|node| *node.shard == *shard));
    remember(context, own.map(|(_, at)| ((), *at)).max())
}

/// The requests for a handover that the nodes have received in the last hour, oldest first.
pub(in crate::checks) fn list_handover_requests<'a>(context: &Context<'a>) -> &'a [HandoverRequests] {
    &context.history.handover_requests
}

/// The last poll in which a node served slots.
pub(in crate::checks) fn last_owners(context: &Context<'_>) -> Remembered<()> {
    remember(context, context.history.topology.slots_served_at.map(|at| ((), at)))
}

/// The slots of which a node is the last known owner. The history keeps them only while some slots are unassigned.
pub(in crate::checks) fn last_owned_slots<'a>(context: &Context<'a>, id: NodeId) -> Remembered<&'a SlotSet> {
    remember(context, context.history.topology.owned_slots.get(&id).map(|(slots, at)| (slots, *at)))
}

/// The last poll in which the cluster was not formed yet: its nodes replied, and none had ever owned slots.
pub(in crate::checks) fn last_unformed(context: &Context<'_>) -> Remembered<()> {
    remember(context, context.history.unformed_at.map(|at| ((), at)))
}

/// The first poll in which clients could follow redirects to a node, because it was announced by an IP address or by a host name that
/// resolved.
pub(in crate::checks) fn followed_directions(context: &Context<'_>, id: NodeId) -> Remembered<()> {
    remember(context, context.history.node_states.directions_followed_at.get(&id).map(|at| ((), *at)))
}

/// The node ids of the configured cluster `name`, from the last poll in which it had no node in common with this cluster.
pub(in crate::checks) fn separate_cluster<'a>(
    context: &Context<'a>,
    name: &str,
) -> Remembered<&'a BTreeSet<NodeId>> {
    let ids = context.history.separate_clusters.ids.get(name).map(|ids| &**ids);
    remember(context, ids.zip(context.history.separate_clusters.seen_at.get(name).copied()))
}

/// The commands per second of each owner when the cluster was last healthy.
pub(in crate::checks) fn healthy_rates<'a>(context: &Context<'a>) -> Remembered<&'a [OwnerRate]> {
    remember(
        context,
        context.history.healthy_rates.seen_at.map(|at| (&*context.history.healthy_rates.owners, at)),
    )
}

/// Finds the longest stall of a node that has a known cause and has ended after `since`.
pub(in crate::checks) fn find_stall_since<'a>(
    context: &Context<'a>,
    node: NodeId,
    since: MonotonicTime,
) -> Option<&'a Stall> {
    let stalls = context.history.stalls.iter().filter(|stall| stall.node == node && stall.before >= since);
    stalls.filter(|stall| stall.cause != StallCause::Unknown).max_by(|a, b| a.seconds.total_cmp(&b.seconds))
}

/// Estimates the bytes that are written to a primary within `backlog_write_seconds`, at its recent write rate. Returns `None` for a
/// replica, or if the rate is not known.
pub(in crate::checks) fn bytes_written(context: &Context<'_>, node: Node<'_>) -> Option<u64> {
    if !node.member.is_primary() {
        return None;
    }

    let rate = (*context.history.replication.settled_write_rates.get(node.index)?)?;
    Some((rate * context.limits.backlog_write_seconds) as u64)
}

/// The availability zone that a node reports, or has reported last.
pub(in crate::checks) fn last_zone<'a>(context: &Context<'a>, node: &'a Member) -> Option<&'a str> {
    node.availability_zone()
        .or_else(|| context.history.node_states.last_zones.get(&node.id).map(|zone| &**zone))
}

/// The `used_memory` of a primary before it has grown suddenly.
pub(in crate::checks) fn memory_before_surge(context: &Context<'_>, id: NodeId) -> Remembered<u64> {
    Remembered::new(context.history.node_states.memory_before_surge.get(&id).copied(), context.view.polled_at)
}

/// The contents of a primary before its memory last grew.
pub(in crate::checks) fn memory_before_growth<'a>(
    context: &Context<'a>,
    id: NodeId,
) -> Remembered<&'a Contents> {
    remember(context, context.history.node_states.memory_before_growth.get(&id).map(|it| (it, it.at)))
}

/// The requests for a handover that a primary has received in the last ten minutes, and that have changed no role.
pub(in crate::checks) fn find_failed_handovers(
    context: &Context<'_>,
    primary: NodeId,
) -> Option<FailedHandovers> {
    context.history.failed_handovers.get(&primary).copied()
}

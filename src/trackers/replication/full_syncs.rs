//! Detects full syncs: how many each primary has given in the last hour, and how many of them are expected, because the
//! replica is new, was restarted or changed its primary, or because its primary was restarted. Reported by `resync_loop`.
//!
//! A handover can cause a full sync, too. A replica of Redis that is promoted again too soon steps back at once with a new
//! replication id, and its primary refuses the partial sync. `slots_interrupted` reports handovers that are repeated.
//!
//! Servers also count the syncs of backup tools. So a sync counts only if a replica may have caused it. Either the link of a replica was
//! not up in both polls, or the primary has refused a partial sync, which a replica requests after a short break.

use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::counters::{Process, Readings, Span, Window, as_run_id_text};
use crate::failover::HandoverRequests;
use crate::per_node::PerNode;
use rce_cluster::model::cluster_nodes::{NodeId, Role};
use rce_cluster::model::cluster_view::{ClusterView, Member};
use rce_cluster::model::event_log::restart::Restart;
use rce_cluster::model::time::MonotonicTime;

/// How long a full sync is kept, in seconds. Within this time, the restarts of a replica can explain only one full sync.
const MAX_SYNC_AGE: f64 = 3600.0;

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct FullSyncTracker {
    full_syncs: Vec<FullSyncs>,
    replicas: PerNode<ReplicaState>,
    #[serde(skip)]
    counters: PerNode<Readings<SyncReading>>,
}

/// The counters of a node in one poll; `None` if it does not report one.
#[derive(Clone, Copy, Debug)]
struct SyncReading {
    polled_at: MonotonicTime,
    full_syncs: Option<u64>,
    refused_partial_syncs: Option<u64>,
    buffer_disconnections: Option<u64>,
}

impl SyncReading {
    /// Returns the span since the last reply before a restart, and a reading with the counters at 0. The first reply of the new process is
    /// compared with it, because replicas may have synced before that reply.
    fn before_start(restart: &Restart) -> (Span, Self) {
        let polled_at = restart.last_seen.at;
        let span = Span { seconds: restart.seen_at.seconds_since(polled_at), was_reset: true };
        (
            span,
            Self {
                polled_at,
                full_syncs: Some(0),
                refused_partial_syncs: None,
                buffer_disconnections: Some(0),
            },
        )
    }
}

/// What is remembered of a replica to decide whether its next full sync is expected.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
struct ReplicaState {
    #[serde(rename = "run_id", with = "as_run_id_text")]
    process: Process,
    primary: Option<NodeId>,
    /// When the replica joined, was restarted or changed its primary; `None` once that has explained a full sync, or the replica was
    /// in sync.
    new_since: Option<MonotonicTime>,
    /// Whether the replica counts as new only because it was restarted.
    is_restarted: bool,
    /// When a restart last explained a full sync.
    restart_explained_at: Option<MonotonicTime>,
}

impl ReplicaState {
    /// Returns whether a full sync is expected for this replica, and if so, uses up that expectation. Joining or changing the primary
    /// explains one full sync. Restarts explain only one per hour, so that a replica in a crash loop is reported.
    fn explain_full_sync(&mut self, now: MonotonicTime) -> bool {
        let has_explained = self.restart_explained_at.is_some_and(|at| now.seconds_since(at) < MAX_SYNC_AGE);
        if self.new_since.is_none() || (self.is_restarted && has_explained) {
            return false;
        }
        self.new_since = None;
        if self.is_restarted {
            self.restart_explained_at = Some(now);
        }
        true
    }
}

impl FullSyncTracker {
    /// Adds the full syncs since the previous reply of each node, and returns those of the last hour. `new` has the restarts of this
    /// poll, and `restarts` has all recent ones, `new` included.
    pub(crate) fn update(
        &mut self,
        view: &ClusterView,
        previous: Option<&ClusterView>,
        new: &[Restart],
        restarts: &[Restart],
        handovers: &[HandoverRequests],
    ) -> Vec<FullSyncs> {
        for member in &view.members {
            self.update_replica(view, member, previous);
        }
        for restart in new {
            self.add_restart_of_primary(view, restart, restarts);
        }
        for member in &view.members {
            let restart = new.iter().find(|restart| restart.node == member.id);
            self.add_counters(view, previous, member, restart, handovers);
        }

        for member in view.members.iter().filter(|member| member.is_link_up()) {
            // A replica whose link is up expects no further full sync, with two exceptions. In the poll that first shows its new primary,
            // the link may still be to the old one. And a primary that does not reply reports the full sync later.
            if let Some(replica) = self.replicas.get_mut(&member.id)
                && view.primary_of(member).is_none_or(|primary| primary.info().is_some())
                && replica.new_since.is_some_and(|since| since < view.polled_at)
            {
                replica.new_since = None;
            }
        }

        self.counters.forget_departed(view);
        self.replicas.forget_departed(view);
        self.full_syncs.retain(|resync| view.polled_at.seconds_since(resync.seen_at) < MAX_SYNC_AGE);
        self.full_syncs.clone()
    }

    /// Expects one full sync for each replica of a restarted primary, unless that primary has already restarted in the last hour.
    fn add_restart_of_primary(&mut self, view: &ClusterView, restart: &Restart, restarts: &[Restart]) {
        let recent = restarts.iter().filter(|it| view.polled_at.seconds_since(it.seen_at) < MAX_SYNC_AGE);
        if recent.filter(|it| it.node == restart.node && it.last_seen.was_owner).count() > 1 {
            return;
        }
        for follower in view.followers(restart.node) {
            if let Some(replica) = self.replicas.get_mut(&follower.id) {
                replica.new_since = Some(view.polled_at);
                replica.is_restarted = false;
            }
        }
    }

    fn add_counters(
        &mut self,
        view: &ClusterView,
        previous: Option<&ClusterView>,
        member: &Member,
        restart: Option<&Restart>,
        handovers: &[HandoverRequests],
    ) {
        let Some(snapshot) = member.snapshot_with_info() else { return };
        let now = SyncReading {
            polled_at: view.polled_at,
            full_syncs: snapshot.unsigned("sync_full"),
            refused_partial_syncs: snapshot.unsigned("sync_partial_err"),
            buffer_disconnections: snapshot.unsigned("client_output_buffer_limit_disconnections"),
        };

        let readings = self.counters.entry(member.id).or_default();
        let step = readings.add(snapshot, snapshot.queried_at, now, Window::PREVIOUS);
        let Some((span, before)) = step.or_else(|| Some(SyncReading::before_start(restart?))) else { return };

        let growth = |now: Option<u64>, before: Option<u64>| Some(span.count(now?, before?));
        let mut count = growth(now.full_syncs, before.full_syncs).unwrap_or(0);
        let refused = growth(now.refused_partial_syncs, before.refused_partial_syncs);
        let buffer_disconnections =
            growth(now.buffer_disconnections, before.buffer_disconnections).unwrap_or(0);

        if let Some(last) = previous
            && last.polled_at == before.polled_at
            && let Some(refused) = refused
            && count > refused
            && !view.followers(member.id).any(|replica| self.may_have_synced(view, last, replica))
        {
            count = refused;
        }

        // After a longer silence of the node, the full syncs may be more than an hour old.
        if (count > 0 || buffer_disconnections > 0) && span.seconds < MAX_SYNC_AGE {
            let mut expected = self.count_expected(view, member, count);
            if buffer_disconnections == 0 && has_handover_since(view, member, handovers, before.polled_at) {
                // Only syncs after a refused partial sync are put down to the handover. A replica that failed to load the previous sync
                // requests no partial sync, so its retries stay unexpected.
                expected = expected.max(count.min(refused.unwrap_or(0)));
            }

            self.full_syncs.push(FullSyncs {
                seen_at: view.polled_at,
                after: before.polled_at,
                shard: member.shard.clone(),
                count,
                expected,
                buffer_disconnections,
                replicas: list_syncing_replicas(view, previous, member),
            });
        }
    }

    /// Whether a replica may have had a full sync since the `last` poll without requesting a partial sync first.
    fn may_have_synced(&self, view: &ClusterView, last: &ClusterView, replica: &Member) -> bool {
        let Some(before) = last.member(replica.id) else { return true };
        let is_new = self.replicas.get(&replica.id).is_some_and(|known| known.new_since.is_some());
        let has_kept_link =
            before.is_link_up() && replica.is_link_up() && !is_new && !view.has_never_acknowledged(replica);
        let is_dead = [before, replica].iter().all(|it| it.is_failed && it.info().is_none())
            && view.connection_at_primary(replica).is_none();
        !has_kept_link && !is_dead
    }

    /// Marks a replica that joined, was restarted or changed its primary. In the first view none is marked: nothing is known
    /// of the time before it.
    fn update_replica(&mut self, view: &ClusterView, member: &Member, previous: Option<&ClusterView>) {
        let Some(snapshot) = member.snapshot_with_info() else {
            return;
        };

        let primary = if member.role == Some(Role::Replica) { member.primary } else { None };
        let replica = self.replicas.entry(member.id).or_default();
        let is_same_process = replica.process.follow(snapshot);
        if is_same_process && replica.primary == primary {
            return;
        }

        replica.is_restarted = replica.primary == primary;
        if !replica.is_restarted {
            // A new primary lifts the limit of one restart per hour, because roles change in a rolling restart, but not in a crash loop.
            replica.restart_explained_at = None;
        }
        replica.primary = primary;
        replica.new_since = if previous.is_some() && primary.is_some() { Some(view.polled_at) } else { None };

        // If the primary replied later than the replica, the previous poll already counted the full sync.
        let (Some(last), Some(primary)) = (previous, primary.and_then(|id| view.member(id))) else {
            return;
        };
        let mut counted = self.full_syncs.iter_mut().filter(|sync| sync.seen_at == last.polled_at);
        let Some(sync) = counted.find(|sync| sync.shard == primary.shard && sync.expected < sync.count)
        else {
            return;
        };
        let is_explained = replica.explain_full_sync(view.polled_at);
        if is_explained {
            sync.expected += 1;
        }
    }

    /// Counts how many of the `count` full syncs of this primary are expected because of its new replicas.
    fn count_expected(&mut self, view: &ClusterView, primary: &Member, count: u64) -> u64 {
        let mut expected = 0;
        for follower in view.followers(primary.id) {
            if expected < count
                && let Some(replica) = self.replicas.get_mut(&follower.id)
                && replica.explain_full_sync(view.polled_at)
            {
                expected += 1;
            }
        }
        expected
    }
}

/// Lists the replicas of a primary that evidently had its full syncs since the `previous` poll. A single replica needs no evidence.
fn list_syncing_replicas(
    view: &ClusterView,
    previous: Option<&ClusterView>,
    primary: &Member,
) -> Vec<NodeId> {
    let mut replicas = Vec::from_iter(view.followers(primary.id));
    if replicas.len() > 1 {
        replicas
            .retain(|replica| shows_sync(view, previous.and_then(|last| last.member(replica.id)), replica));
    }
    replicas.into_iter().map(|replica| replica.id).collect()
}

/// Whether a replica is in a full sync, or has got its link or a new process since the poll `before`.
fn shows_sync(view: &ClusterView, before: Option<&Member>, replica: &Member) -> bool {
    let is_syncing = replica.link().is_some_and(|link| link.sync_in_progress)
        || view.connection_at_primary(replica).is_some_and(|line| line.acked_offset == 0);
    let has_returned = replica.is_link_up() && !before.is_some_and(Member::is_link_up);
    let find_process = |member: &Member| member.snapshot_with_info().map(Process::from_snapshot);
    let has_restarted = match (before.and_then(find_process), replica.snapshot_with_info()) {
        (Some(mut process), Some(snapshot)) => !process.follow(snapshot),
        _ => false,
    };
    is_syncing || has_returned || has_restarted
}

/// Whether a poll at `since` or later has shown a request for a handover in the shard of `member`.
fn has_handover_since(
    view: &ClusterView,
    member: &Member,
    handovers: &[HandoverRequests],
    since: MonotonicTime,
) -> bool {
    let mut recent = handovers.iter().rev().take_while(|requests| requests.seen_at >= since);
    recent.any(|requests| view.member(requests.node).is_some_and(|node| node.shard == member.shard))
}

/// Full syncs of a primary between two polls, and output buffers that exceeded their limit.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct FullSyncs {
    /// Time of the poll that showed the full syncs.
    pub seen_at: MonotonicTime,
    /// Time of the poll with the previous reply of the primary. The full syncs happened after that poll.
    pub after: MonotonicTime,
    /// Shard of the primary.
    pub shard: Arc<str>,
    /// Number of full syncs: growth of INFO `sync_full`, without those of backup tools.
    pub count: u64,
    /// How many of the full syncs were expected, because a replica had just joined, restarted or changed its primary, or because a handover
    /// was requested. The restarts of one replica explain at most one full sync per hour.
    pub expected: u64,
    /// Number of connections closed because of their output buffer: growth of INFO
    /// `client_output_buffer_limit_disconnections`. Clients of any kind count; a replica among them returns with a full
    /// sync.
    pub buffer_disconnections: u64,
    /// The replicas that evidently had these syncs.
    #[serde(default)]
    pub replicas: Vec<NodeId>,
}

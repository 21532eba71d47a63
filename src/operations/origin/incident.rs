//! Decides whether a file of saved keys belongs to the present incident of its node.
//!
//! The steps of two incidents can name the same file. Within one incident, a file must keep its name until the person has decided on
//! the restore. In the next incident it must lose that name, because its restore would bring back keys that were deleted long ago.

use serde::{Deserialize, Serialize};

use super::Origin;
use crate::rejoin::links::ReplicaLink;
use rce_cluster::model::cluster_view::{ClusterView, Member};
use rce_cluster::model::time::WallTime;

/// The seconds after which an incident counts as ended, although no `rejoin` has ended it.
const LONGEST_INCIDENT: f64 = 24.0 * 3600.0;

/// The seconds after the end of an incident in which a new hold counts as a repetition of its steps, and not as a new incident.
const LONGEST_REPETITION: f64 = 600.0;

/// The replication state of a node at the time when its keys were saved.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Circumstances {
    /// Whether the node was a primary that accepted writes.
    took_writes: bool,
    /// Whether the node reported a link that its primary did not confirm, such as a link to a primary that has just died.
    had_dead_link: bool,
    /// The run id of the node's primary.
    primary_process: String,
    /// The value that `sync_partial_ok` of the primary will reach when each of its absent replicas has reconnected once.
    expected_partial_syncs: u64,
}

impl Circumstances {
    pub(super) fn from_member(view: &ClusterView, node: &Member) -> Self {
        let primary = view.primary_of(node).filter(|primary| primary.is_up());
        // A cut-off replica reports its link as up until `repl-timeout`. So the link counts only if the primary confirms it and has no
        // hold.
        let is_replicated =
            primary.is_some_and(|primary| primary.is_followed_by(node) && !primary.has_hold());
        let mut this = Self {
            took_writes: node.claimed_slots().is_some()
                && node.cluster_info().is_some_and(|info| info.state_ok),
            had_dead_link: node.is_link_up() && !is_replicated,
            ..Self::default()
        };

        if let Some(primary) = primary
            && let Some(info) = primary.info()
        {
            let absent = view.followers(primary.id).filter(|replica| !primary.is_replicated_by(replica));
            this.primary_process = info.text("run_id").unwrap_or_default().to_owned();
            this.expected_partial_syncs =
                info.unsigned("sync_partial_ok").unwrap_or(0) + absent.count().max(1) as u64;
        }
        this
    }
}

/// The end of an incident. `rejoin` records it for a file when the saved node is a replica with a working link again.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct IncidentEnd {
    /// The `name` of the node's replication link at the end of the incident. It changes with each new connection.
    pub link: String,
    /// Whether a full sync has deleted keys that the file may lack.
    pub has_missed_keys: bool,
    /// Seconds since the Unix epoch.
    pub ended_at: u64,
}

impl IncidentEnd {
    /// Whether another incident has begun. `link` is the link that the node has now, and `is_held` whether its primary has a hold.
    /// `restored_at` is the time of the last restore of the file, in seconds since the Unix epoch.
    pub fn is_followed_by_incident(
        &self,
        link: Option<&ReplicaLink>,
        is_held: bool,
        restored_at: Option<u64>,
        now: WallTime,
    ) -> bool {
        if link.is_none_or(|link| link.name != self.link) {
            return true;
        }

        // The link survives a short freeze of its replica, so such an incident shows only in a new hold.
        let is_restored_since = restored_at.is_some_and(|at| at >= self.ended_at);
        is_held && (is_restored_since || now.as_seconds() - self.ended_at as f64 > LONGEST_REPETITION)
    }
}

/// What `restore` records for a file.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub struct Restored {
    /// The time of the last restore, in seconds since the Unix epoch.
    pub at: u64,
    /// Whether the cluster has got all keys of the file, which is then no longer their only copy.
    pub is_complete: bool,
}

impl Origin {
    /// The member from which the keys were saved.
    pub fn find_node<'a>(&self, view: &'a ClusterView) -> Option<&'a Member> {
        if self.node.is_empty() {
            let has_address =
                |node: &&Member| node.replies_at().is_some_and(|it| it.to_string() == self.server);
            return view
                .members
                .iter()
                .filter(has_address)
                .find(|node| self.nodes.contains(&node.id.to_string()));
        }
        view.members.iter().find(|node| node.id.to_string() == self.node)
    }

    /// Whether the node can have accepted writes after the save.
    pub fn may_lack_later_writes(&self) -> bool {
        self.circumstances.took_writes
    }

    /// Whether these keys were saved before the present incident of their node, if the file has no [`IncidentEnd`]. `link` is the link
    /// that the node has now.
    pub fn is_before_incident(&self, view: &ClusterView, link: Option<&ReplicaLink>, now: WallTime) -> bool {
        let Some(node) = self.find_node(view) else { return true };
        if now.seconds_since(self.saved_at()) > LONGEST_INCIDENT {
            return true;
        }

        // The node had a working link at the save, so its primary had the same keys, and the incident began later.
        if self.was_linked && !self.circumstances.had_dead_link {
            return true;
        }

        let Some(info) = node.info() else { return false };
        let has_lost_a_link = link.map_or(!node.is_link_up(), ReplicaLink::is_resumed);
        if has_lost_a_link && self.is_replaced_on(view, info) {
            return true;
        }

        view.primary_of(node).is_some_and(|primary| self.is_outdated_by(primary))
    }

    /// Whether the saved node's current primary shows that the incident of the save is over: it has all saved writes, or it has counted
    /// more partial syncs than the return of its replicas explains.
    fn is_outdated_by(&self, primary: &Member) -> bool {
        // After a flush, the file may be the last copy of the keys, because a partial sync repeats the flush on the replica.
        if primary.has_run_flush() {
            return false;
        }

        let Some(info) = primary.info() else { return false };
        if self.circumstances.took_writes {
            return self.is_in_history_of(info);
        }

        let is_same_process = info.text("run_id") == Some(&self.circumstances.primary_process);
        is_same_process
            && info.unsigned("sync_partial_ok").unwrap_or(0) > self.circumstances.expected_partial_syncs
    }
}

//! Detects restarts, also those between two polls. Each is an event. No check reports a restart alone: the checks of gaps, failovers
//! and full syncs name the restarts behind their findings.

mod watched_process;

use std::sync::Arc;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::per_node::PerNode;
use rce_cluster::model::cluster_view::{ClusterView, Member};
use rce_cluster::model::event_log::Event;
use rce_cluster::model::event_log::restart::Restart;
use watched_process::WatchedProcess;

/// How long a restart is kept, in seconds: as long as a failover.
const MAX_RESTART_AGE: f64 = 86_400.0;

/// The most restarts that are remembered. The oldest is dropped first.
const MAX_RESTARTS: usize = 256;

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct RestartTracker {
    processes: PerNode<WatchedProcess>,
    /// The restarts of the last 24 hours, oldest first.
    pub(super) all: Arc<Vec<Restart>>,
    #[serde(skip)]
    pub(super) events: Vec<Event>,
}

impl RestartTracker {
    /// Adds a view, and returns the restarts that it is the first to show. `interval` is the configured time between polls.
    pub(super) fn update(&mut self, view: &ClusterView, interval: Duration) -> Vec<Restart> {
        for process in self.processes.values_mut() {
            process.start_poll(view.polled_at, interval);
        }

        let mut new = Vec::new();
        for member in &view.members {
            new.extend(self.detect_new_id(view, member));
        }
        for member in &view.members {
            new.extend(self.follow_member(view, member, interval));
        }

        if !view.members.is_empty() {
            self.processes.forget_departed(view);
        }

        let is_old = |restart: &Restart| view.polled_at.seconds_since(restart.seen_at) >= MAX_RESTART_AGE;
        if !new.is_empty() || self.all.first().is_some_and(is_old) {
            let all = Arc::make_mut(&mut self.all);
            all.retain(|restart| !is_old(restart));
            all.extend_from_slice(&new);
            all.drain(..all.len().saturating_sub(MAX_RESTARTS));
        }
        self.events.extend(new.iter().cloned().map(Event::NodeRestarted));
        new
    }

    /// Detects that a member has restarted without its `nodes.conf`: a server with another node id replies at its address, and that server
    /// has just joined or knows no other node.
    fn detect_new_id(&mut self, view: &ClusterView, member: &Member) -> Option<Restart> {
        let new_id = member.replaced_by?;
        if view.count_connected_peers(member.id) > 0 {
            return None;
        }

        let is_alone = view.non_members.iter().any(|node| node.id == new_id && node.node_count == 1);
        let has_joined = view.member(new_id).is_some() && !self.processes.contains_key(&new_id);
        if !is_alone && !has_joined {
            return None;
        }

        self.processes.get_mut(&member.id)?.replace(view, member, new_id)
    }

    fn follow_member(&mut self, view: &ClusterView, member: &Member, interval: Duration) -> Option<Restart> {
        let Some(snapshot) = member.snapshot_with_info() else {
            self.processes.get_mut(&member.id)?.add_silence(view, member);
            return None;
        };

        let known = self.processes.get_mut(&member.id);
        let restart = match known {
            Some(process) if process.has_sent(snapshot) => {
                process.add_reply(view, member, snapshot);
                return None;
            }
            Some(previous) => previous.find_restart(view, member, snapshot, interval),
            None => None,
        };
        self.processes.insert(member.id, WatchedProcess::new(view, member, snapshot));
        restart
    }
}

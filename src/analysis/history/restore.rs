//! Turns a history into a [`SavedState`], and continues with such a state.
//!
//! A state belongs to the cluster that has its node ids, whatever the name of that cluster. The state is used when nodes with most of these
//! ids reply, and dropped when other nodes reply. After a short absence with the same seeds it is used at once, because the nodes may all
//! be down, or may have lost their ids. The incidents of a state are always used. The exception is a state that was saved under another
//! cluster name: nothing of it is used before the ids match.
//!
//! A state is from the future if the wall clock is behind, as it can be on another host. Its times are then moved back, as if its
//! last poll had just ended. Its real age is not known. So if the clock is an hour behind, the state loses the same facts as a state
//! that is an hour old.

use std::sync::Arc;
use std::time::Duration;

use super::History;
use super::state_file::SavedState;
use super::stored_events::{AddedEvents, restore_events, store_events};
use rce_cluster::model::address::Target;
use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::cluster_view::{ClusterView, is_same_cluster};
use rce_cluster::model::time::MonotonicTime;
use rce_trackers::SHORT_ABSENCE;

/// Age above which only the events of a state are used.
const MAX_AGE: Duration = Duration::from_secs(86_400);

#[derive(Clone, Debug, Default)]
pub(super) struct RestoreProgress {
    /// Whether `last_view` was built from the members in the state, and is not the result of a poll.
    is_view_stored: bool,
    /// The node ids of the state, ascending. They are kept until the nodes that reply show whether the state is theirs.
    unconfirmed_ids: Option<Vec<NodeId>>,
    /// The state, while it waits for replies that confirm its node ids.
    waiting: Option<Box<SavedState>>,
    /// How far the last poll of the state was in the future.
    clock_error: Duration,
}

impl History {
    /// Returns the state after the last poll. Returns `None` if the state file must not be replaced: nothing is known yet, or the
    /// state in the file still waits for the nodes to reply.
    pub fn to_state(&self, seeds: &[Target]) -> Option<SavedState> {
        if self.restore.waiting.is_some() {
            return None;
        }

        let view = self.last_poll()?;
        Some(SavedState {
            polled_at: view.polled_at,
            wall_clock_ahead: view.wall_clock.micros_ahead(),
            seeds: seeds.to_vec(),
            members: view.members.clone(),
            trackers: self.trackers.clone(),
            alerts: self.alerts.clone(),
            events: store_events(&self.event_log),
            added_events: AddedEvents::default(),
            incidents: self.incidents.clone(),
        })
    }

    /// A history that continues with a state. `seeds` are those that are configured now.
    pub fn from_state(state: SavedState, seeds: &[Target], now: MonotonicTime) -> Self {
        let mut history = Self::from_state_of_other_name(state, seeds, now);
        let Some(mut state) = history.restore.waiting.take() else { return history };
        history.incidents = std::mem::take(&mut state.incidents);
        let absence = now.duration_since(state.polled_at);
        if history.restore.is_view_stored && absence.max(history.restore.clock_error) <= SHORT_ABSENCE {
            history.resume(*state, absence);
        } else {
            history.restore.waiting = Some(state);
        }
        history
    }

    /// Creates a history from a state that was saved under another cluster name. The state is used as soon as nodes reply with its ids.
    /// Until then the history has only the addresses of its members.
    pub fn from_state_of_other_name(mut state: SavedState, seeds: &[Target], now: MonotonicTime) -> Self {
        let mut history = Self::default();
        let absence = now.duration_since(state.polled_at);
        let clock_error = state.polled_at.duration_since(now);
        if !clock_error.is_zero() {
            let Ok(moved) = state.move_back(clock_error) else { return history };
            state = moved;
        }
        history.restore.clock_error = clock_error;

        let age = absence.max(clock_error);
        history.restore.unconfirmed_ids = Some(state.list_node_ids());
        let members = std::mem::take(&mut state.members);

        // The stored addresses are used only with the same seeds and a recent state. Otherwise they may lead to another cluster.
        let has_same_seeds = seeds.iter().any(|seed| state.seeds.contains(seed));
        if has_same_seeds && age <= MAX_AGE {
            history.last_view = Some(Arc::new(ClusterView::from_members(members, state.polled_at)));
            history.restore.is_view_stored = true;
        }

        history.restore.waiting = Some(Box::new(state));
        history
    }

    /// A history that has only the addresses and the ids of the members in a state.
    pub fn from_saved_addresses(state: SavedState, seeds: &[Target], now: MonotonicTime) -> Self {
        let mut history = Self::from_state_of_other_name(state, seeds, now);
        history.restore.waiting = None;
        history
    }

    /// The view of the last poll of this process.
    pub fn last_poll(&self) -> Option<&Arc<ClusterView>> {
        if self.restore.is_view_stored { None } else { self.last_view.as_ref() }
    }

    /// Uses or drops the state when the first view shows which nodes the cluster has.
    pub(super) fn continue_restore(&mut self, view: &ClusterView) {
        self.restore.is_view_stored = false;
        if view.node_tables.is_empty() {
            return;
        }
        let Some(ids) = self.restore.unconfirmed_ids.take() else { return };

        let is_same = !view.is_other_cluster && is_same_cluster(ids.iter().copied(), view.ids());
        match self.restore.waiting.take() {
            Some(state) if is_same => {
                let absence = view.polled_at.duration_since(state.polled_at);
                self.resume(*state, absence);
            }
            // The state is already in use but belongs to other nodes, so it is dropped. A state without ids is kept: it was saved while no
            // node was known, so it cannot be that of another cluster.
            None if !is_same && !ids.is_empty() => {
                self.trackers = Default::default();
                self.alerts = Default::default();
                self.event_log = Arc::default();
            }
            _ => {}
        }
    }

    fn resume(&mut self, state: SavedState, absence: Duration) {
        self.incidents.add_earlier(state.incidents);
        self.event_log = Arc::new(restore_events(state.events, state.added_events, &self.event_log));

        let age = absence.max(self.restore.clock_error);
        if age <= MAX_AGE {
            self.trackers = state.trackers;
            self.alerts = state.alerts;
            self.trackers.resume(age);
            self.alerts.resume(absence);
        }
    }
}

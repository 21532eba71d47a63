//! Counts the stalls of each node, and keeps the recent ones.

use std::sync::Arc;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::background_flush::has_run_in_background;
use super::facts::NodeLoad;
use super::stall_causes::is_of_module;
use rce_cluster::model::check_limits::Limits;
use rce_cluster::model::cluster_view::{ClusterView, Member};
use rce_cluster::model::event_log::Event;
use rce_cluster::model::event_log::stall::{Stall, StallCause};
use rce_cluster::model::node_snapshot::pings::SHORTEST_STALL;
use rce_cluster::model::time::MonotonicTime;

/// After an event for a stall, further stalls of the node with the same cause create no event for this many seconds, unless they are at
/// least twice as long.
const EVENT_INTERVAL: f64 = 60.0;
/// The window, in seconds, over which the repeated stalls of a node are added up.
pub const STALL_WINDOW: f64 = 300.0;
/// The most stalls of one node that are counted for a finding. This many of the shortest stalls fill [`STALL_WINDOW`].
pub(super) const MAX_COUNTED: usize = 1200;
/// The most stalls of one node that `RecentStalls` keeps. The oldest is dropped first.
const MAX_PER_NODE: usize = 8;
/// By how much the time of an entry of the slow log may be off.
const SLOW_LOG_PRECISION: Duration = Duration::from_secs(2);

/// Seconds from which a wait is counted as a stall.
pub(super) fn find_shortest_stall(limits: &Limits) -> f64 {
    SHORTEST_STALL.min(limits.node_response_seconds)
}

/// Returns how many seconds a stall must last to count towards a finding about repeated stalls. If the user has raised
/// `slow_reply_seconds` or `node_response_seconds`, the result rises too, because that user wants no alert for shorter waits.
pub fn find_tolerated_wait(limits: &Limits) -> f64 {
    let is_raised = limits.node_response_seconds > Limits::default().node_response_seconds;
    limits.slow_reply_seconds.max(if is_raised {
        limits.node_response_seconds
    } else {
        find_shortest_stall(limits)
    })
}

impl NodeLoad {
    pub(super) fn count_stall(&mut self, stall: &Stall) {
        let (count, seconds) = self.stall_totals.unwrap_or_default();
        self.stall_totals = Some((count + 1, seconds + stall.seconds));
        let mut all = self.stalls[self.stalls.len().saturating_sub(MAX_COUNTED - 1)..].to_vec();
        all.insert(all.partition_point(|other| other.before <= stall.before), stall.clone());
        self.stalls = all.into();
        self.new_stalls.push(stall.clone());
    }

    /// Forgets the stalls that no finding needs. They are kept for at least two windows, because a finding about repeated stalls can
    /// last for a further window after the last stall.
    pub(super) fn forget_old_stalls(&mut self, now: MonotonicTime, limits: &Limits) {
        let max_age = limits.stall_recent_seconds.max(2.0 * STALL_WINDOW);
        let old = self.stalls.partition_point(|stall| now.seconds_since(stall.before) > max_age);
        if old > 0 {
            self.stalls = self.stalls[old..].into();
        }
    }
}

/// The stalls of the last `stall_recent_seconds` that have reached `node_response_seconds`.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct RecentStalls {
    /// Oldest first.
    pub(crate) all: Vec<Stall>,
    /// New events, until they are taken.
    #[serde(skip)]
    pub(crate) events: Vec<Event>,
    /// The stalls that have caused an event within the last [`EVENT_INTERVAL`].
    #[serde(skip)]
    logged: Vec<Stall>,
}

impl RecentStalls {
    pub(super) fn forget_old(&mut self, view: &ClusterView, limits: &Limits) {
        let age = |stall: &Stall| view.polled_at.seconds_since(stall.before);
        self.all
            .retain(|stall| age(stall) < limits.stall_recent_seconds && view.member(stall.node).is_some());
        self.logged.retain(|stall| age(stall) < EVENT_INTERVAL);
    }

    /// Adds a stall if it has lasted for `node_response_seconds`. The stall replaces the earlier stalls of its node with the same cause,
    /// unless those were at least twice as long. For example, a stall of 3 s replaces one of 5 s, and is kept next to one of 6 s.
    pub(super) fn add(&mut self, stall: Stall, limits: &Limits) {
        if stall.seconds < limits.node_response_seconds {
            return;
        }

        let is_alike = |other: &Stall| other.node == stall.node && other.cause == stall.cause;
        if !self.logged.iter().any(|other| is_alike(other) && other.seconds * 2.0 > stall.seconds) {
            self.logged.push(stall.clone());
            self.events.push(Event::NodeStalled(stall.clone()));
        }

        self.all.retain(|other| !is_alike(other) || other.seconds >= stall.seconds * 2.0);
        let is_of_node = |other: &Stall| other.node == stall.node;
        let is_full = self.all.iter().filter(|other| is_of_node(other)).count() >= MAX_PER_NODE;
        if is_full && let Some(oldest) = self.all.iter().position(is_of_node) {
            self.all.remove(oldest);
        }
        self.all.push(stall);
    }

    /// Adds and counts the recent stalls that the slow log of a node shows, and that are not known yet.
    /// These stalls can be older than the first poll, so the command `check` finds them, too.
    pub(super) fn add_slow_log(
        &mut self,
        view: &ClusterView,
        member: &Member,
        load: &mut NodeLoad,
        limits: &Limits,
    ) {
        let Some(Ok(entries)) = load.slow_log.clone() else { return };
        let Some(snapshot) = member.snapshot_with_info() else { return };

        for entry in entries.iter().rev().filter(|entry| entry.seconds >= find_shortest_stall(limits)) {
            let Some(name) = entry.name.clone().filter(|name| &**name != "exec" && !is_of_module(name))
            else {
                continue;
            };

            let age = snapshot.server_time(view.wall_clock).seconds_since(entry.ended_at).max(0.0);
            if age + entry.seconds >= limits.stall_recent_seconds
                || has_run_in_background(snapshot, &name, entry.seconds)
            {
                continue;
            }

            let before = view.polled_at.minus(Duration::from_secs_f64(age));
            let after = before.minus(Duration::from_secs_f64(entry.seconds));
            let stall = Stall {
                node: member.id,
                label: Arc::clone(&member.label),
                cause: StallCause::Command(name),
                seconds: entry.seconds,
                after,
                before,
                lacked_cpu: false,
            };

            if self.all.iter().any(|known| stands_for(known, &stall)) {
                continue;
            }
            if !load.stalls.iter().any(|known| is_simultaneous(known, &stall)) {
                load.count_stall(&stall);
            }
            self.add(stall, limits);
        }
    }
}

fn is_simultaneous(known: &Stall, logged: &Stall) -> bool {
    known.before.plus(SLOW_LOG_PRECISION) >= logged.before
        && known.after <= logged.before.plus(SLOW_LOG_PRECISION)
}

/// Whether the `known` stall is the same as the one in the slow log, or is a later one that has replaced it.
fn stands_for(known: &Stall, logged: &Stall) -> bool {
    let is_same = is_simultaneous(known, logged) && known.cause != StallCause::Unknown;
    known.node == logged.node && (is_same || (known.before >= logged.before && known.cause == logged.cause))
}

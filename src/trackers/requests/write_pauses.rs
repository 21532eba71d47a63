//! Detects paused writes on servers that do not report them. Reported by `commands_refused`, and counted as gaps in service.
//!
//! INFO cannot prove a pause. A pause blocks clients without a timeout, but so does a *worker*: a client that waits in a command such as
//! `BLPOP key 0`. CLIENT LIST (the *list*) tells them apart. It is read just after a poll that shows more blocked clients than the usual
//! workers, and its result is used in the next poll. It is also read after a new CLIENT PAUSE, and throughout a pause, because clients
//! that time out are not blocked all the time.
//!
//! Writes are paused if a client is blocked in a command that normally never blocks, such as `SET`, and nothing is written in the
//! next 250 ms. A client with a short timeout gives up and tries again, so the exporter waits up to 3 s for the next blocked
//! client. The pause ends with the first write, or 20 s after the last paused client was seen.
//!
//! The list blocks a node with thousands of clients for tens of milliseconds. So it is not read if INFO commandstats rules out a pause:
//! the node has written since its last CLIENT PAUSE. Redis 6.2 does not count that command. There, a node with a constant number of workers
//! gets CLIENT LIST once in ten minutes. If it has few clients and its writes stop again and again, it gets the command up to once in 30 s.

pub(super) mod facts;

use std::collections::BTreeMap;
use std::time::Duration;

use crate::counters::{Continuity, Readings, Span, Window};
use facts::{Suspicion, WritePauses};
use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::cluster_view::{ClusterView, Member};
use rce_cluster::model::read_failure::ReadFailure;
use rce_cluster::model::time::MonotonicTime;
use rce_cluster::parse::blocked_clients::BlockedClients;

/// For how long the number of workers that CLIENT LIST has shown counts as usual, and so explains that many blocked clients.
const USUAL_TIME: Duration = Duration::from_secs(600);

/// Shortest time between two lists of a node that has no more blocked clients than usual, or whose last list failed.
const LIST_INTERVAL: Duration = Duration::from_secs(30);

/// A node with more clients than this is not listed just because its writes have stopped.
const MANY_CLIENTS: u64 = 1000;

/// Limits in how many polls in a row a node gets CLIENT LIST. INFO can count more blocked clients than the list shows a moment later. If
/// this many lists have shown no pause, the number from INFO is accepted as the number of workers.
const MAX_LISTS_IN_A_ROW: u32 = 3;

/// How long a pause goes on without a paused client, if nothing is written: clients time out, and wait before they try again.
const RECONNECT_TIME: Duration = Duration::from_secs(20);

/// The longest pause that a handover or an atomic migration explains. Both end their pause after ten seconds at the latest.
const PLANNED_TIME: Duration = Duration::from_secs(15);

#[derive(Clone, Copy, Debug)]
struct PauseReading {
    at: MonotonicTime,
    /// Clients that are blocked without a timeout.
    blocked: u64,
    connected: u64,
    changes: u64,
    /// The handovers that the replicas of the owner have requested.
    handovers: u64,
    is_migrating: bool,
    /// The calls of CLIENT PAUSE by the last reading of INFO commandstats; 0 without one.
    pause_calls: u64,
    /// Whether the server counts these calls, and this poll has read them.
    are_calls_current: bool,
}

impl PauseReading {
    /// Reads the counters of an owner. Returns `None` if the server reports its pauses itself, lacks a field, or is shutting down.
    fn from_member(owner: &Member, at: MonotonicTime) -> Option<Self> {
        let snapshot = owner.snapshot_with_info()?;
        let cluster = owner.cluster_info()?;
        if snapshot.text("shutdown_in_milliseconds").is_some() {
            return None;
        }

        let pause_calls = snapshot.count_pause_calls();
        Some(Self {
            at,
            blocked: snapshot.count_possibly_paused_clients()?,
            connected: snapshot.unsigned("connected_clients").unwrap_or(0),
            changes: snapshot.count_changes()?,
            handovers: cluster.count_received_handover_requests(),
            is_migrating: cluster.active_migrations.is_some_and(|count| count > 0),
            pause_calls: pause_calls.unwrap_or(0),
            are_calls_current: pause_calls.is_some()
                && snapshot.command_stats_at == Some(snapshot.queried_at),
        })
    }
}

#[derive(Clone, Copy, Debug)]
struct Pause {
    /// The poll after which a list first showed the pause.
    since: MonotonicTime,
    /// The poll after which a list last showed the pause.
    seen_at: MonotonicTime,
    clients: BlockedClients,
}

#[derive(Clone, Debug, Default)]
struct OwnerState {
    readings: Readings<PauseReading>,
    /// The list of blocked clients that was read since the last poll.
    new_list: Option<Result<BlockedClients, ReadFailure>>,
    /// The reading just before the last CLIENT LIST that showed no pause. Its `blocked` is lowered to the workers that this list showed.
    healthy_list: Option<PauseReading>,
    lists_in_a_row: u32,
    /// The usual number of workers, and when it was seen: the highest number at a recent time without a pause.
    usual: Option<(u64, MonotonicTime)>,
    /// The number of calls of CLIENT PAUSE whose pauses are known to be over. `None` while a pause could be missing in the count: after a
    /// reset of the counters, a handover or an atomic migration, until the next write.
    ended_pauses: Option<u64>,
    /// Blocked clients in the last poll that showed new writes.
    blocked_while_writing: u64,
    failure: Option<(ReadFailure, MonotonicTime)>,
    /// The last poll that showed a new handover or an atomic migration.
    planned_at: Option<MonotonicTime>,
    pause: Option<Pause>,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct PauseTracker {
    owners: BTreeMap<NodeId, OwnerState>,
}

impl PauseTracker {
    /// Stores the list that [`WritePauses::to_list`] asked for, until the next poll.
    pub(crate) fn add_list(&mut self, id: NodeId, list: Result<BlockedClients, ReadFailure>) {
        if let Some(state) = self.owners.get_mut(&id) {
            state.new_list = Some(list);
        }
    }

    pub(crate) fn update(&mut self, view: &ClusterView) -> WritePauses {
        let mut pauses = WritePauses::default();
        let mut known = std::mem::take(&mut self.owners);

        for owner in view.owners() {
            let Some(snapshot) = owner.snapshot_with_info() else {
                self.owners.extend(known.remove_entry(&owner.id));
                continue;
            };
            let Some(now) = PauseReading::from_member(owner, view.polled_at) else { continue };

            let mut state = known.remove(&owner.id).unwrap_or_default();
            if state.readings.follow(snapshot) == Continuity::Restarted {
                state = OwnerState { failure: state.failure, ..OwnerState::default() };
            }
            let step = state.readings.add(snapshot, now.at, now, Window::PREVIOUS);
            state.update(owner.id, now, step, &mut pauses);
            self.owners.insert(owner.id, state);
        }
        pauses
    }
}

impl OwnerState {
    /// Adds the reading of one owner, and writes the results into `pauses`. `step` has the previous reading, and the span since then.
    fn update(
        &mut self,
        id: NodeId,
        now: PauseReading,
        step: Option<(Span, PauseReading)>,
        pauses: &mut WritePauses,
    ) {
        let before = step.map(|(_, before)| before);
        let new_handovers = step.and_then(|(span, before)| span.growth(now.handovers, before.handovers));
        let has_planned_pause = now.is_migrating || new_handovers.is_some_and(|count| count > 0);
        if has_planned_pause {
            self.planned_at = Some(now.at);
        }

        self.usual.take_if(|(_, at)| now.at.duration_since(*at) >= USUAL_TIME);
        let mut has_stopped = false;
        if let Some(before) = before {
            has_stopped = now.changes <= before.changes;
            self.apply_list(before);
            self.update_pause(id, before, now, pauses);
            if !has_stopped {
                self.blocked_while_writing = now.blocked;
                self.ended_pauses = Some(before.pause_calls);
            }
        }

        if has_planned_pause || step.is_some_and(|(span, _)| span.was_reset) {
            self.ended_pauses = None;
        }
        if self.is_pause_ruled_out(now) {
            self.record_workers(now.blocked, now.at);
            return;
        }

        let has_new_call = step
            .map_or(now.pause_calls, |(span, before)| span.count(now.pause_calls, before.pause_calls))
            > 0;
        let is_likely = self.pause.is_some() || (has_new_call && (has_stopped || before.is_none()));
        if self.may_list(now.at) && (is_likely || self.has_unexplained_clients(now, has_stopped)) {
            pauses.to_list.insert(id);
            if is_likely {
                pauses.to_watch.insert(id);
            }
        }

        let failure = self.failure.map(|(failure, _)| failure);
        let explained = if failure.is_some() { self.blocked_while_writing } else { self.count_usual() };
        if has_stopped && now.blocked > explained && self.pause.is_none() && !self.is_planned(now.at, now.at)
        {
            pauses.suspected.insert(id, Suspicion { clients: now.blocked, failure });
        }
    }

    /// Uses the list that was read after the poll `before`, if there is one.
    fn apply_list(&mut self, before: PauseReading) {
        let in_a_row = std::mem::take(&mut self.lists_in_a_row) + 1;
        let Some(list) = self.new_list.take() else { return };
        self.failure = list.err().map(|failure| (failure, before.at));
        let Ok(clients) = list else { return };

        if clients.paused > 0 {
            let since = self.pause.map_or(before.at, |pause| pause.since);
            self.pause = Some(Pause { since, seen_at: before.at, clients });
            return;
        }

        // Only the blocked clients that the list shows count as workers, because a client that has gone since INFO may have timed out in
        // a pause.
        let blocked =
            if in_a_row < MAX_LISTS_IN_A_ROW { before.blocked.min(clients.waiting) } else { before.blocked };
        // An idle node shows no write. Its first list and its count show that it was never paused.
        if self.healthy_list.is_none() && self.planned_at.is_none() && before.pause_calls == 0 {
            self.ended_pauses = Some(0);
        }
        self.healthy_list = Some(PauseReading { blocked, ..before });
        self.lists_in_a_row = in_a_row;
        self.record_workers(blocked, before.at);
    }

    fn record_workers(&mut self, workers: u64, at: MonotonicTime) {
        if workers >= self.count_usual() {
            self.usual = Some((workers, at));
        }
    }

    /// Whether the count of CLIENT PAUSE shows that all blocked clients are workers.
    fn is_pause_ruled_out(&self, now: PauseReading) -> bool {
        self.pause.is_none() && now.are_calls_current && self.ended_pauses == Some(now.pause_calls)
    }

    /// Decides whether the pause goes on, and reports it.
    fn update_pause(
        &mut self,
        id: NodeId,
        before: PauseReading,
        now: PauseReading,
        pauses: &mut WritePauses,
    ) {
        let Some(pause) = self.pause else { return };
        let was_listed = pause.seen_at == before.at;
        let has_more_clients = now.blocked > pause.clients.waiting;
        let goes_on = if now.changes > before.changes {
            // Writes were made since the last poll. So the pause goes on only if the clients show that a further pause has begun.
            was_listed && has_more_clients && now.blocked > self.count_usual()
        } else if self.failure.is_some() && has_more_clients {
            // The pause goes on although CLIENT LIST has failed. The clients that pile up in a pause can make the list too long, or use
            // up the connection that the exporter needs.
            true
        } else {
            now.at.duration_since(pause.seen_at) <= RECONNECT_TIME || (was_listed && has_more_clients)
        };

        self.pause = goes_on.then_some(pause);
        if self.is_planned(pause.since, pause.seen_at) {
            return;
        }
        if goes_on {
            pauses.paused.insert(id, pause.clients.paused);
        } else if was_listed {
            pauses.ended.insert(id);
        }
    }

    /// Whether a handover or an atomic migration explains a pause between these times.
    fn is_planned(&self, since: MonotonicTime, until: MonotonicTime) -> bool {
        self.planned_at.is_some_and(|at| at.plus(PLANNED_TIME) >= since)
            && until.duration_since(since) < PLANNED_TIME
    }

    fn count_usual(&self) -> u64 {
        self.usual.map_or(0, |(blocked, _)| blocked)
    }

    fn may_list(&self, now: MonotonicTime) -> bool {
        self.failure.is_none_or(|(_, at)| now >= at.plus(LIST_INTERVAL))
    }

    fn has_unexplained_clients(&self, now: PauseReading, has_stopped: bool) -> bool {
        // Even with the usual number of blocked clients, a new list is needed when writes stop, because paused clients may have replaced
        // the workers. An idle node needs none, because nothing has changed since its last list.
        let is_outdated = self.healthy_list.is_none_or(|listed| {
            let has_changed = now.blocked > listed.blocked || now.changes != listed.changes;
            let is_worth_a_list = now.connected <= MANY_CLIENTS || now.pause_calls != listed.pause_calls;
            has_changed && is_worth_a_list && now.at.duration_since(listed.at) >= LIST_INTERVAL
        });
        now.blocked > self.count_usual() || (now.blocked > 0 && has_stopped && is_outdated)
    }
}

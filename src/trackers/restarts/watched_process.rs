//! Watches one server process for signs that explain its end, so that a restart can be reported with a probable cause.
//!
//! | sign | probable cause |
//! |---|---|
//! | The memory had grown by a tenth, and at least 10 MB, within a minute. Or the process used 80 % of its host's memory, or had forked. | The kernel killed it for lack of memory. |
//! | The process accepted connections and did not reply. | A liveness probe killed it. |
//! | The process was loading its data, or receiving a full sync. | A probe, lack of memory, or a bad file. |
//! | Its host stopped replying, or the new process has another address or version. | A reboot, a new pod or a deployment. |
//! | none | A crash, a sudden lack of memory, or a stop on purpose. |
//!
//! Growth and forks are no sign in a process that is far from any likely limit.

use std::sync::Arc;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::counters::{Process, Readings, Window};
use crate::node_states::Work;
use crate::{MAX_POLL_INTERVALS, RATE_WINDOW};
use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::cluster_view::{ClusterView, Member};
use rce_cluster::model::errors::ErrorCause;
use rce_cluster::model::event_log::restart::{LastSeen, Restart, RestartSign};
use rce_cluster::model::node_snapshot::NodeSnapshot;
use rce_cluster::model::time::MonotonicTime;

/// The window of readings over which the growth of the resident memory is measured.
const MEMORY_WINDOW: Window = Window { seconds: RATE_WINDOW, spacing: 10.0 };

/// Bytes by which the memory must grow within [`MEMORY_WINDOW`] to be a sign.
const MIN_GROWTH: u64 = 10_000_000;
/// Share of the memory that must be new for the growth to be a sign, in addition to `MIN_GROWTH`.
const MIN_GROWTH_SHARE: f64 = 0.1;

/// The lowest likely memory limit of a container, as a share of `maxmemory`. A server does not show the real limit.
const MIN_LIMIT_SHARE: f64 = 0.2;
/// The lowest likely limit for a server without `maxmemory`, in bytes.
const MIN_LIMIT: f64 = 50e6;

/// Share of the memory of its host from which a process is likely to be killed.
const FULL_HOST_SHARE: f64 = 0.8;

/// A process with a known node id counts as a restart only if it started at most this many seconds before the last reply of the previous
/// process. An older one is a second server with the same id.
const MAX_OVERLAP: f64 = 60.0;

#[derive(Clone, Copy, Debug, Default)]
struct Silence {
    /// Number of polls in which the process accepted the connection and did not reply.
    blocked_polls: u32,
    is_host_silent: bool,
    /// Whether the host of the process has refused a connection. Later errors are those of the next process.
    has_ended: bool,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct WatchedProcess {
    process: Process,
    label: Arc<str>,
    version: Option<Box<str>>,
    last_seen: LastSeen,
    /// Whether a restart is reported if a server with another node id replies at this address. It is false once that was reported, and
    /// while the process has never shown its own id, because that server may then be this process.
    can_be_replaced: bool,
    /// The probable cause of a restart that the last reply of the process has shown, if any.
    sign: Option<RestartSign>,
    /// Whether another poll has followed the poll with the last reply of the process.
    was_polled_since: bool,
    #[serde(skip)]
    silence: Silence,
    #[serde(skip)]
    memory: Readings<u64>,
}

impl WatchedProcess {
    pub(super) fn new(view: &ClusterView, member: &Member, snapshot: &NodeSnapshot) -> Self {
        let mut new = Self {
            process: Process::from_snapshot(snapshot),
            label: Arc::clone(&member.label),
            version: snapshot.server_version().map(Box::from),
            last_seen: read_last_seen(view, member, snapshot),
            can_be_replaced: false,
            sign: None,
            was_polled_since: false,
            silence: Silence::default(),
            memory: Readings::default(),
        };
        new.add_reply(view, member, snapshot);
        new
    }

    pub(super) fn has_sent(&self, snapshot: &NodeSnapshot) -> bool {
        self.process.has_sent(snapshot)
    }

    /// Forgets `sign` if the exporter has paused since the last reply, because the process may have run for long afterwards.
    pub(super) fn start_poll(&mut self, now: MonotonicTime, interval: Duration) {
        if !self.was_polled_since && now.duration_since(self.last_seen.at) > interval * MAX_POLL_INTERVALS {
            self.sign = None;
        }
        self.was_polled_since = true;
    }

    pub(super) fn add_reply(&mut self, view: &ClusterView, member: &Member, snapshot: &NodeSnapshot) {
        self.process.follow(snapshot);
        self.label = Arc::clone(&member.label);
        self.last_seen = read_last_seen(view, member, snapshot);
        self.can_be_replaced |= snapshot.id().is_some();
        self.was_polled_since = false;
        self.silence = Silence::default();

        let work = view.replying_node(member.id).and_then(Work::from_reply);
        if matches!(work, Some(Work::ReceivingSync | Work::Loading)) {
            self.memory.clear();
            self.sign = Some(RestartSign::Loading);
        } else {
            let sign = self.last_seen.memory.and_then(|memory| self.add_memory(snapshot, memory));
            let sign = sign.or(matches!(work, Some(Work::Child(_))).then_some(RestartSign::Fork));
            self.sign = sign
                .filter(|sign| matches!(sign, RestartSign::HostMemoryFull(_)) || self.may_be_near_limit());
        }
    }

    fn may_be_near_limit(&self) -> bool {
        let maxmemory = self.last_seen.maxmemory.filter(|bytes| *bytes > 0);
        self.last_seen.memory.unwrap_or(0) as f64
            >= maxmemory.map_or(MIN_LIMIT, |it| it as f64 * MIN_LIMIT_SHARE)
    }

    /// Adds a reading of the resident memory. Returns a sign if it nearly fills the host, or has grown fast.
    fn add_memory(&mut self, snapshot: &NodeSnapshot, memory: u64) -> Option<RestartSign> {
        self.memory.add(snapshot, snapshot.queried_at, memory, MEMORY_WINDOW);
        let host = snapshot.unsigned("total_system_memory").filter(|host| *host > 0);
        if let Some(host) = host.filter(|host| memory as f64 >= *host as f64 * FULL_HOST_SHARE) {
            return Some(RestartSign::HostMemoryFull(host));
        }
        let lowest = self.memory.list_steps().map(|(_, _, before)| *before).fold(memory, u64::min);
        let has_grown = memory - lowest >= MIN_GROWTH.max((memory as f64 * MIN_GROWTH_SHARE) as u64);
        has_grown.then_some(RestartSign::MemoryGrew(lowest))
    }

    /// Adds a poll without a reply to INFO.
    pub(super) fn add_silence(&mut self, view: &ClusterView, member: &Member) {
        if self.silence.has_ended {
            return;
        }
        let Some(cause) = member.error_cause() else { return };

        if member.is_busy() || cause.is_missing_reply() {
            self.silence.blocked_polls = self.silence.blocked_polls.saturating_add(1);
        } else if cause == ErrorCause::ConnectTimeout {
            // The host is gone, which also explains the earlier missing replies, so they do not count as a blocked process.
            self.silence = Silence { is_host_silent: view.is_flagged(member), ..Silence::default() };
        } else if cause == ErrorCause::ConnectionRefused {
            self.silence.has_ended = true;
        }
    }

    /// Describes the restart when another process with the same node id replies. Returns `None` if that process is too old to be the
    /// result of a restart.
    pub(super) fn find_restart(
        &self,
        view: &ClusterView,
        member: &Member,
        snapshot: &NodeSnapshot,
        interval: Duration,
    ) -> Option<Restart> {
        let unseen = view.polled_at.seconds_since(self.last_seen.at);
        if snapshot.uptime_seconds().is_some_and(|uptime| uptime as f64 > unseen + MAX_OVERLAP) {
            return None;
        }

        let sign = if snapshot.server_version() != self.version.as_deref() {
            Some(RestartSign::NewVersion)
        } else if member.label != self.label {
            Some(RestartSign::NewAddress)
        } else {
            self.find_sign()
        };

        let uptime = Duration::from_secs(snapshot.uptime_seconds().unwrap_or(0));
        let is_seen_late = uptime > interval * MAX_POLL_INTERVALS;
        let started_at = is_seen_late.then(|| view.polled_at.minus(uptime).max(self.last_seen.at));
        Some(Restart { label: Arc::clone(&member.label), sign, started_at, ..self.end(view, member) })
    }

    /// Describes the restart when a server with another node id replies at the address of this process. Returns `None` if that is
    /// already reported.
    pub(super) fn replace(&mut self, view: &ClusterView, member: &Member, new_id: NodeId) -> Option<Restart> {
        std::mem::take(&mut self.can_be_replaced)
            .then(|| Restart { new_id: Some(new_id), ..self.end(view, member) })
    }

    fn end(&self, view: &ClusterView, member: &Member) -> Restart {
        let node = member.id;
        let label = Arc::clone(&self.label);
        let last_seen = self.last_seen;
        Restart {
            node,
            label,
            new_id: None,
            seen_at: view.polled_at,
            started_at: None,
            last_seen,
            sign: self.find_sign(),
        }
    }

    /// Chooses the probable cause of the restart, from the last reply of the process or from the polls that it missed. A single missed poll
    /// counts only if there is no other sign, because the kernel needs seconds to end a large process, and a poll can fall into them by
    /// chance.
    fn find_sign(&self) -> Option<RestartSign> {
        match (self.sign, self.silence.blocked_polls) {
            _ if self.silence.is_host_silent => Some(RestartSign::HostSilent),
            (Some(RestartSign::Loading | RestartSign::HostMemoryFull(_)), _) => self.sign,
            (None, 1) | (_, 2..) => Some(RestartSign::Blocked),
            (sign, _) => sign,
        }
    }
}

fn read_last_seen(view: &ClusterView, member: &Member, snapshot: &NodeSnapshot) -> LastSeen {
    LastSeen {
        at: view.polled_at,
        was_owner: member.owns_slots(),
        uptime: snapshot.uptime_seconds(),
        memory: snapshot.unsigned("used_memory_rss"),
        maxmemory: snapshot.unsigned("maxmemory"),
    }
}

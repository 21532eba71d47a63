//! Log of the latest events of a cluster: topology changes, changed settings, and findings that were opened or closed.

pub mod flush_command;
pub mod mass_eviction;
pub mod phrase;
pub mod restart;
pub mod setting_event;
pub mod stall;

use std::collections::VecDeque;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::cluster_nodes::{NodeId, Role};
use super::cluster_view::Member;
use super::finding::{Severity, Subject};
use super::time::MonotonicTime;
use crate::model::sorting::Order;
use flush_command::FlushCommand;
use mass_eviction::MassEviction;
use restart::Restart;
use setting_event::SettingEvent;
use stall::{Stall, StallCause};

/// The nodes of a failover, a reshard or a changed setting may report it in different polls. Events within this many seconds of each
/// other belong together.
pub const REPORTING_SECONDS: f64 = 15.0;

/// An event, and when it was seen.
#[derive(Clone, Debug, PartialEq)]
pub struct LoggedEvent {
    /// Time of the poll that showed it.
    pub seen_at: MonotonicTime,
    /// The event.
    pub event: Event,
}

impl LoggedEvent {
    /// When the event happened, if the server shows that this was long before the poll that showed it.
    pub fn find_earlier_time(&self) -> Option<MonotonicTime> {
        match &self.event {
            Event::NodeRestarted(restart) => restart.started_at,
            _ => None,
        }
    }

    /// The time of the event for people.
    pub fn happened_at(&self) -> MonotonicTime {
        self.find_earlier_time().unwrap_or(self.seen_at)
    }
}

/// What can happen to a cluster.
#[derive(Clone, Debug, PartialEq)]
pub enum Event {
    /// The topology changed.
    TopologyChanged(NodeChange),
    /// After a failover, the commands of clients reach the shard again.
    TrafficReturned {
        /// Label of the new primary.
        node: Arc<str>,
        /// Id of the new primary.
        id: NodeId,
        /// Seconds from the poll that showed the failover to the one that showed the commands.
        seconds: f64,
    },
    /// A finding is new in this poll.
    FindingOpened {
        /// Code of the check.
        check: &'static str,
        /// Severity of the finding.
        severity: Severity,
        /// What the finding is about.
        subject: Subject,
        /// Summary of the finding when it was first seen.
        summary: String,
    },
    /// A finding of the previous poll is gone.
    FindingClosed {
        /// Code of the check.
        check: &'static str,
        /// Severity when the finding was opened.
        severity: Severity,
        /// Subject when the finding was opened.
        subject: Subject,
        /// When the finding was opened.
        since: MonotonicTime,
        /// Why the finding is gone.
        reason: CloseReason,
    },
    /// FLUSHALL or FLUSHDB removed keys from a primary.
    KeysFlushed {
        /// Label of the primary.
        node: Arc<str>,
        /// Id of the primary.
        id: NodeId,
        /// The command.
        command: FlushCommand,
        /// Number of keys in the last poll before the flush.
        keys: u64,
    },
    /// A primary has evicted a large share of its keys at once.
    KeysEvicted(MassEviction),
    /// A setting has another value on some nodes.
    SettingChanged(SettingEvent),
    /// A node was blocked.
    NodeStalled(Stall),
    /// The server of a node was restarted since its previous reply.
    NodeRestarted(Restart),
}

impl Event {
    /// Stable short name: one of [`TopologyChange::kind`], `traffic_returned`, `keys_flushed`, `keys_evicted`, `node_stalled`,
    /// `node_restarted`, `setting_changed`, `finding_opened` or `finding_closed`.
    pub fn kind(&self) -> &'static str {
        match self {
            Self::TopologyChanged(event) => event.change.kind(),
            Self::TrafficReturned { .. } => "traffic_returned",
            Self::KeysFlushed { .. } => "keys_flushed",
            Self::KeysEvicted(_) => "keys_evicted",
            Self::SettingChanged(_) => "setting_changed",
            Self::NodeStalled(_) => "node_stalled",
            Self::NodeRestarted(_) => "node_restarted",
            Self::FindingOpened { .. } => "finding_opened",
            Self::FindingClosed { .. } => "finding_closed",
        }
    }
}

/// Why a finding was closed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum CloseReason {
    /// The check ran and no longer finds the problem.
    Clear,
    /// The check has no result any more.
    Unknown,
    /// The servers turned out to lack what the check needs.
    NotApplicable,
    /// The check was disabled.
    Disabled,
}

impl CloseReason {
    /// `clear`, `unknown`, `not_applicable`, `disabled`.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Clear => "clear",
            Self::Unknown => "unknown",
            Self::NotApplicable => "not_applicable",
            Self::Disabled => "disabled",
        }
    }
}

/// The latest events, in four groups with separate limits: findings, slot moves and incidents of single nodes, settings, and all
/// others. So neither a finding that toggles in every poll nor a long resharding removes the last failover from the log.
#[derive(Clone, Debug, Default)]
pub struct EventLog {
    rings: [VecDeque<Arc<LoggedEvent>>; 4],
    dropped: u64,
}

impl EventLog {
    /// Maximum number of events in each of these four groups.
    pub const MAX_PER_GROUP: usize = 256;

    /// Adds an event that is not older than those in the log.
    pub fn push(&mut self, record: LoggedEvent) {
        let ring = &mut self.rings[ring_index(&record.event)];
        if ring.len() == Self::MAX_PER_GROUP {
            ring.pop_front();
            self.dropped += 1;
        }
        ring.push_back(Arc::new(record));
    }

    /// Marks the failover to `new_primary` that the poll at `seen_at` showed as planned. A handover is often confirmed only one poll later.
    pub fn mark_as_planned(&mut self, new_primary: &str, seen_at: MonotonicTime) {
        for record in self.rings.iter_mut().flatten().filter(|record| record.seen_at == seen_at) {
            if let Event::TopologyChanged(NodeChange { node, change, .. }) = &mut Arc::make_mut(record).event
                && let TopologyChange::Failover { is_planned, .. } = change
                && &**node == new_primary
            {
                *is_planned = Some(true);
            }
        }
    }

    /// All events, newest first.
    pub fn newest_first(&self) -> Vec<&LoggedEvent> {
        let mut all: Vec<&LoggedEvent> = self.rings.iter().flatten().map(|record| &**record).collect();
        all.order_by_key(|record| record.seen_at);
        all.reverse();
        all
    }

    /// Finds the longest stall of `node` that has a known cause, and that can explain a failover seen at this time.
    fn find_stall(&self, node: NodeId, failover_seen_at: MonotonicTime) -> Option<&Stall> {
        let stalls = self.rings.iter().flatten().filter_map(|record| match &record.event {
            Event::NodeStalled(stall) if stall.node == node && stall.cause != StallCause::Unknown => {
                Some(stall)
            }
            _ => None,
        });
        stalls.filter(|stall| stall.explains(failover_seen_at)).max_by(|a, b| a.seconds.total_cmp(&b.seconds))
    }

    /// If `record` is a failover, finds the stall of the former primary that explains it.
    pub fn find_cause_of_failover(&self, record: &LoggedEvent) -> Option<&Stall> {
        let Event::TopologyChanged(NodeChange { change: TopologyChange::Failover { before_id, .. }, .. }) =
            record.event
        else {
            return None;
        };
        self.find_stall(before_id, record.seen_at)
    }

    /// If `record` ends a finding about nodes, finds the most urgent check that began to report one of them or their shard in the same
    /// poll. For example, `node_unreachable` ends when `node_failed` begins.
    pub fn find_next_check(&self, record: &LoggedEvent) -> Option<&'static str> {
        let Event::FindingClosed { subject: closed, .. } = &record.event else { return None };
        // Slots that are served again have recovered, whatever their nodes do.
        if closed.slots.is_some() {
            return None;
        }

        let is_related = |other: &Subject| {
            let is_same_shard = closed.shard.is_some() && closed.shard == other.shard;
            is_same_shard || closed.nodes.iter().any(|node| other.nodes.contains(node))
        };
        let same_poll =
            self.rings[ring_index(&record.event)].iter().filter(|other| other.seen_at == record.seen_at);
        let opened = same_poll.filter_map(|other| match &other.event {
            Event::FindingOpened { check, severity, subject, .. } if is_related(subject) => {
                Some((*severity, *check))
            }
            _ => None,
        });
        opened.min_by_key(|(severity, _)| *severity).map(|(_, check)| check)
    }

    /// Whether an event is only a side effect of a failover: a change of role or slots on the old or the new primary, at about the same
    /// time. An old primary that returns later loses its slots as it becomes a replica, which needs no line either.
    pub fn is_part_of_failover(&self, record: &LoggedEvent) -> bool {
        let Event::TopologyChanged(event) = &record.event else { return false };
        let is_its_failover = |other: &Arc<LoggedEvent>| match &other.event {
            Event::TopologyChanged(NodeChange {
                id,
                change: TopologyChange::Failover { before_id, .. },
                ..
            }) => {
                [id, before_id].contains(&&event.id)
                    && record.seen_at.seconds_since(other.seen_at).abs() <= REPORTING_SECONDS
            }
            _ => false,
        };
        let is_its_demotion = |other: &Arc<LoggedEvent>| match &other.event {
            Event::TopologyChanged(NodeChange {
                id, change: TopologyChange::RoleChanged { now }, ..
            }) => *id == event.id && *now == Role::Replica && other.seen_at == record.seen_at,
            _ => false,
        };

        let mut all = self.rings.iter().flatten();
        match event.change {
            TopologyChange::SlotsMoved { .. } => {
                all.any(|other| is_its_failover(other) || is_its_demotion(other))
            }
            TopologyChange::RoleChanged { .. } => all.any(is_its_failover),
            _ => false,
        }
    }

    /// Lists the events of the latest poll. `at` must be the time of that poll.
    pub fn list_seen_at(&self, at: MonotonicTime) -> Vec<&LoggedEvent> {
        let mut all = Vec::new();
        for ring in self.rings.iter().rev() {
            let first = ring.partition_point(|record| record.seen_at < at);
            all.extend(ring.range(first..).map(|record| &**record));
        }
        all
    }

    /// Number of events that were removed for newer ones.
    pub fn dropped(&self) -> u64 {
        self.dropped
    }
}

/// Index of the ring buffer for this event.
fn ring_index(what: &Event) -> usize {
    match what {
        Event::FindingOpened { .. } | Event::FindingClosed { .. } => 0,
        Event::TopologyChanged(NodeChange { change: TopologyChange::SlotsMoved { .. }, .. })
        | Event::KeysEvicted(_)
        | Event::KeysFlushed { .. }
        | Event::NodeStalled(_)
        | Event::NodeRestarted(_) => 1,
        Event::TopologyChanged(_) | Event::TrafficReturned { .. } => 2,
        Event::SettingChanged(_) => 3,
    }
}

/// A change of the topology: the kinds of `rediscluster_topology_changes_total`, and failovers.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum TopologyChange {
    /// The node is new in the node tables.
    Joined,
    /// The node is in no node table any more.
    Left,
    /// The node announces another address than before.
    AddressChanged {
        /// The node's previous label.
        before: Arc<str>,
    },
    /// A primary became a replica, or a replica a primary.
    RoleChanged {
        /// The new role.
        now: Role,
    },
    /// The node reports that it owns other slots than before.
    SlotsMoved {
        /// Number of slots that the node did not own before.
        gained: u32,
        /// Number of slots that the node does not own any more.
        lost: u32,
    },
    /// The seeds lead to another cluster, to which this node belongs.
    ClusterReplaced {
        /// Label of a node of the previous cluster.
        before: Arc<str>,
    },
    /// A replica became a primary and took over slots of its primary.
    Failover {
        /// Label of the previous primary.
        before: Arc<str>,
        /// Id of the previous primary.
        before_id: NodeId,
        /// `true` for a confirmed handover, and `false` if the previous primary had failed; `None` if the replies show neither.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        is_planned: Option<bool>,
    },
}

impl TopologyChange {
    /// Values of the label `kind`; failovers have their own metric.
    pub const KINDS: [&str; 6] =
        ["joined", "left", "address_changed", "role_changed", "slots_moved", "cluster_replaced"];

    /// Stable short name.
    pub fn kind(&self) -> &'static str {
        match self {
            Self::Joined => "joined",
            Self::Left => "left",
            Self::AddressChanged { .. } => "address_changed",
            Self::RoleChanged { .. } => "role_changed",
            Self::SlotsMoved { .. } => "slots_moved",
            Self::ClusterReplaced { .. } => "cluster_replaced",
            Self::Failover { .. } => "failover",
        }
    }
}

/// A topology change of one node.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct NodeChange {
    /// Label of the node.
    pub node: Arc<str>,
    /// Id of the node.
    pub id: NodeId,
    /// What changed.
    pub change: TopologyChange,
}

impl NodeChange {
    /// Creates a change of this member.
    pub fn new(member: &Member, change: TopologyChange) -> Self {
        Self { node: member.label.clone(), id: member.id, change }
    }
}

//! The form of the event log in a state file. Events name their check by its code, which is looked up in the table of checks on loading.

use std::sync::Arc;

use itertools::Itertools;
use serde::{Deserialize, Serialize};

use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::event_log::flush_command::FlushCommand;
use rce_cluster::model::event_log::mass_eviction::MassEviction;
use rce_cluster::model::event_log::restart::Restart;
use rce_cluster::model::event_log::setting_event::SettingEvent;
use rce_cluster::model::event_log::stall::Stall;
use rce_cluster::model::event_log::{CloseReason, Event, EventLog, LoggedEvent, NodeChange};
use rce_cluster::model::finding::{Severity, Subject};
use rce_cluster::model::time::MonotonicTime;
use rce_diagnosis::checks::find_check;

/// The events with their times, oldest first.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct StoredEvents(Vec<(MonotonicTime, StoredEvent)>);

#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum StoredEvent {
    TopologyChanged(NodeChange),
    TrafficReturned {
        node: Arc<str>,
        id: NodeId,
        seconds: f64,
    },
    FindingOpened {
        check: String,
        severity: Severity,
        subject: Subject,
        summary: String,
    },
    FindingClosed {
        check: String,
        severity: Severity,
        subject: Subject,
        since: MonotonicTime,
        reason: CloseReason,
    },
    KeysFlushed {
        node: Arc<str>,
        id: NodeId,
        command: FlushCommand,
        keys: u64,
    },
    SettingChanged(SettingEvent),
    NodeStalled(Stall),
    NodeRestarted(Restart),
    KeysEvicted(MassEviction),
}

/// A second list, in which files up to version 0.13.0 have the restarts and the evictions, oldest first. No event is added to it.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct AddedEvents(Vec<(MonotonicTime, AddedEvent)>);

/// An event of the second list in a state file. Exactly one field is set.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
struct AddedEvent {
    #[serde(default, skip_serializing_if = "Option::is_none")]
    node_restarted: Option<Restart>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    keys_evicted: Option<MassEviction>,
}

pub(super) fn store_events(log: &EventLog) -> StoredEvents {
    let oldest_first = log.newest_first().into_iter().rev();
    StoredEvents(
        oldest_first.map(|logged| (logged.seen_at, StoredEvent::from_event(logged.event.clone()))).collect(),
    )
}

/// The log with the events of both lists, followed by the `newer` ones. Checks and kinds that this version lacks are left out.
pub(super) fn restore_events(stored: StoredEvents, added: AddedEvents, newer: &EventLog) -> EventLog {
    let stored = stored.0.into_iter().map(|(seen_at, event)| (seen_at, event.into_event()));
    let added = added.0.into_iter().map(|(seen_at, event)| (seen_at, event.into_event()));

    let mut log = EventLog::default();
    for (seen_at, event) in stored.merge_by(added, |one, other| one.0 <= other.0) {
        if let Some(event) = event {
            log.push(LoggedEvent { seen_at, event });
        }
    }
    for logged in newer.newest_first().into_iter().rev() {
        log.push(logged.clone());
    }
    log
}

impl AddedEvents {
    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
}

impl AddedEvent {
    fn into_event(self) -> Option<Event> {
        self.node_restarted.map(Event::NodeRestarted).or(self.keys_evicted.map(Event::KeysEvicted))
    }
}

impl StoredEvent {
    fn from_event(event: Event) -> Self {
        match event {
            Event::TopologyChanged(change) => Self::TopologyChanged(change),
            Event::SettingChanged(change) => Self::SettingChanged(change),
            Event::TrafficReturned { node, id, seconds } => Self::TrafficReturned { node, id, seconds },
            Event::KeysFlushed { node, id, command, keys } => Self::KeysFlushed { node, id, command, keys },
            Event::NodeStalled(stall) => Self::NodeStalled(stall),
            Event::NodeRestarted(restart) => Self::NodeRestarted(restart),
            Event::KeysEvicted(eviction) => Self::KeysEvicted(eviction),
            Event::FindingOpened { check, severity, subject, summary } => {
                Self::FindingOpened { check: check.to_owned(), severity, subject, summary }
            }
            Event::FindingClosed { check, severity, subject, since, reason } => {
                Self::FindingClosed { check: check.to_owned(), severity, subject, since, reason }
            }
        }
    }

    fn into_event(self) -> Option<Event> {
        Some(match self {
            Self::TopologyChanged(change) => Event::TopologyChanged(change),
            Self::SettingChanged(change) => Event::SettingChanged(change),
            Self::TrafficReturned { node, id, seconds } => Event::TrafficReturned { node, id, seconds },
            Self::KeysFlushed { node, id, command, keys } => Event::KeysFlushed { node, id, command, keys },
            Self::NodeStalled(stall) => Event::NodeStalled(stall),
            Self::NodeRestarted(restart) => Event::NodeRestarted(restart),
            Self::KeysEvicted(eviction) => Event::KeysEvicted(eviction),
            Self::FindingOpened { check, severity, subject, summary } => {
                Event::FindingOpened { check: find_check(&check)?.code, severity, subject, summary }
            }
            Self::FindingClosed { check, severity, subject, since, reason } => {
                Event::FindingClosed { check: find_check(&check)?.code, severity, subject, since, reason }
            }
        })
    }
}

//! The form of the event log in a state file. Events name their check by its code, which is looked up in the table of checks on loading.
//!
//! Stored files have two lists of events: [`StoredEvent`] and [`AddedEvent`]. A new kind of event is a new variant of [`StoredEvent`].

use std::sync::Arc;

use itertools::{Either, Itertools};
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
}

/// The events of the kinds that [`StoredEvent`] lacks, with their times, oldest first.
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

/// Converts an event log to the two lists of a state file.
pub(super) fn store_events(log: &EventLog) -> (StoredEvents, AddedEvents) {
    let mut stored = Vec::new();
    let mut added = Vec::new();
    for logged in log.newest_first().into_iter().rev() {
        match convert_event(logged.event.clone()) {
            Either::Left(event) => stored.push((logged.seen_at, event)),
            Either::Right(event) => added.push((logged.seen_at, event)),
        }
    }
    (StoredEvents(stored), AddedEvents(added))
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

fn convert_event(event: Event) -> Either<StoredEvent, AddedEvent> {
    let mut added = AddedEvent::default();
    let stored = match event {
        Event::TopologyChanged(change) => StoredEvent::TopologyChanged(change),
        Event::SettingChanged(change) => StoredEvent::SettingChanged(change),
        Event::TrafficReturned { node, id, seconds } => StoredEvent::TrafficReturned { node, id, seconds },
        Event::KeysFlushed { node, id, command, keys } => {
            StoredEvent::KeysFlushed { node, id, command, keys }
        }
        Event::NodeStalled(stall) => StoredEvent::NodeStalled(stall),
        Event::FindingOpened { check, severity, subject, summary } => {
            StoredEvent::FindingOpened { check: check.to_owned(), severity, subject, summary }
        }
        Event::FindingClosed { check, severity, subject, since, reason } => {
            StoredEvent::FindingClosed { check: check.to_owned(), severity, subject, since, reason }
        }
        Event::KeysEvicted(eviction) => {
            added.keys_evicted = Some(eviction);
            return Either::Right(added);
        }
        Event::NodeRestarted(restart) => {
            added.node_restarted = Some(restart);
            return Either::Right(added);
        }
    };
    Either::Left(stored)
}

impl AddedEvent {
    fn into_event(self) -> Option<Event> {
        self.node_restarted.map(Event::NodeRestarted).or(self.keys_evicted.map(Event::KeysEvicted))
    }
}

impl StoredEvent {
    fn into_event(self) -> Option<Event> {
        Some(match self {
            Self::TopologyChanged(change) => Event::TopologyChanged(change),
            Self::SettingChanged(change) => Event::SettingChanged(change),
            Self::TrafficReturned { node, id, seconds } => Event::TrafficReturned { node, id, seconds },
            Self::KeysFlushed { node, id, command, keys } => Event::KeysFlushed { node, id, command, keys },
            Self::NodeStalled(stall) => Event::NodeStalled(stall),
            Self::FindingOpened { check, severity, subject, summary } => {
                Event::FindingOpened { check: find_check(&check)?.code, severity, subject, summary }
            }
            Self::FindingClosed { check, severity, subject, since, reason } => {
                Event::FindingClosed { check: find_check(&check)?.code, severity, subject, since, reason }
            }
        })
    }
}

//! The event log as it is stored. The code of a check is a text in a file, and a row of the table in memory.

use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::checks::find_check;
use crate::model::cluster_nodes::NodeId;
use crate::model::event_log::flush_command::FlushCommand;
use crate::model::event_log::setting_event::SettingEvent;
use crate::model::event_log::stall::Stall;
use crate::model::event_log::{CloseReason, Event, EventLog, LoggedEvent, NodeChange};
use crate::model::finding::{Severity, Subject};
use crate::model::time::MonotonicTime;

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

impl StoredEvents {
    pub(super) fn from_log(log: &EventLog) -> Self {
        let events = log.newest_first().into_iter().rev();
        Self(events.map(|logged| (logged.seen_at, StoredEvent::from_event(logged.event.clone()))).collect())
    }

    /// The log with these events, followed by the `newer` ones. Events of checks that this version lacks are left out.
    pub(super) fn into_log(self, newer: &EventLog) -> EventLog {
        let mut log = EventLog::default();
        for (seen_at, stored) in self.0 {
            if let Some(event) = stored.into_event() {
                log.push(LoggedEvent { seen_at, event });
            }
        }
        newer.newest_first().into_iter().rev().for_each(|logged| log.push(logged.clone()));
        log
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
            Self::FindingOpened { check, severity, subject, summary } => {
                Event::FindingOpened { check: find_check(&check)?.code, severity, subject, summary }
            }
            Self::FindingClosed { check, severity, subject, since, reason } => {
                Event::FindingClosed { check: find_check(&check)?.code, severity, subject, since, reason }
            }
        })
    }
}

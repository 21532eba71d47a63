//! The events of an incident as lines of text. They stay when the event log has dropped their events.

use std::sync::Arc;

use itertools::Itertools;
use serde::{Deserialize, Serialize};

use rce_cluster::model::control_characters::replace_control_characters;
use rce_cluster::model::event_log::{EventLog, LoggedEvent};
use rce_cluster::model::finding::Severity;
use rce_cluster::model::time::MonotonicTime;

/// Maximum length of the text of an entry, in bytes.
const MAX_TEXT_BYTES: usize = 400;

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Entry {
    pub at: MonotonicTime,
    /// The kind of the event, or `alert_due`.
    pub kind: Box<str>,
    /// The code and the priority of a check, if the line is about its finding or alert.
    pub check: Option<(Box<str>, Severity)>,
    pub text: Box<str>,
}

impl Entry {
    /// Creates the entry for an event of the log. Returns `None` if the event is the opening or closing of a finding.
    pub(super) fn from_event(record: &LoggedEvent, log: &EventLog) -> Option<Self> {
        let text = record.event.to_phrase(log.find_cause_of_failover(record))?.to_string();
        Some(Self { at: record.seen_at, kind: record.event.kind().into(), check: None, text: shorten(&text) })
    }

    fn group(&self) -> (&str, Option<&str>) {
        (&self.kind, self.check.as_ref().map(|(code, _)| &**code))
    }
}

/// Lines in the order of their times.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Timeline {
    pub entries: Arc<Vec<Entry>>,
    pub omitted: u64,
}

impl Timeline {
    /// Adds a line. If there are then more than `limit`, the middle line of the most frequent kind is removed. So a flapping finding or a
    /// long reshard cannot push out a failover.
    pub(super) fn add(&mut self, entry: Entry, limit: usize) {
        let entries = Arc::make_mut(&mut self.entries);
        entries.insert(entries.partition_point(|other| other.at <= entry.at), entry);
        if entries.len() <= limit {
            return;
        }
        let order = (0..entries.len()).sorted_by_key(|index| entries[*index].group()).collect_vec();
        let groups = order.chunk_by(|one, other| entries[*one].group() == entries[*other].group());
        if let Some(largest) = groups.max_by_key(|group| group.len()) {
            entries.remove(largest[largest.len() / 2]);
            self.omitted += 1;
        }
    }

    /// Removes the lines from a time on, and returns them.
    pub(super) fn take_since(&mut self, since: MonotonicTime) -> Vec<Entry> {
        let entries = Arc::make_mut(&mut self.entries);
        entries.split_off(entries.partition_point(|entry| entry.at < since))
    }

    pub(super) fn remove_since(&mut self, since: MonotonicTime, kind: &str) {
        Arc::make_mut(&mut self.entries).retain(|entry| entry.at < since || &*entry.kind != kind);
    }
}

/// Replaces the control characters in a text, which may quote servers, and cuts it to `MAX_TEXT_BYTES`.
pub(super) fn shorten(text: &str) -> Box<str> {
    let text = replace_control_characters(text);
    if text.len() <= MAX_TEXT_BYTES {
        return text.into();
    }
    let kept = text.char_indices().take_while(|(index, c)| index + c.len_utf8() <= MAX_TEXT_BYTES);
    kept.map(|(_, c)| c).chain(['…']).collect()
}

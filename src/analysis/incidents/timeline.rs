//! The events of an incident as lines of text. They stay when the event log has dropped their events.

use std::sync::Arc;

use itertools::Itertools;
use serde::{Deserialize, Serialize};

use rce_cluster::model::control_characters::replace_control_characters;
use rce_cluster::model::event_log::{Event, EventLog, LoggedEvent, NodeChange, TopologyChange};
use rce_cluster::model::finding::Severity;
use rce_cluster::model::sorting::Ordered;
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
    /// The node of a restart or a failover, or the name of a changed setting. Lines with different topics are no repetitions.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) topic: Option<Box<str>>,
}

impl Entry {
    /// Creates the entry for an event of the log. Returns `None` if the event is the opening or closing of a finding.
    pub(super) fn from_event(record: &LoggedEvent, log: &EventLog) -> Option<Self> {
        let text = record.event.to_phrase(log.find_cause_of_failover(record))?.to_string();
        let has_topic = matches!(
            record.event,
            Event::NodeRestarted(_)
                | Event::SettingChanged(_)
                | Event::TopologyChanged(NodeChange { change: TopologyChange::Failover { .. }, .. })
        );

        let kind = record.event.kind().into();
        let topic = has_topic.then(|| shorten(record.event.topic()));
        Some(Self { at: record.happened_at(), kind, check: None, text: shorten(&text), topic })
    }

    /// A key that is equal for a line and its repetitions.
    fn group(&self) -> (&str, Option<&str>) {
        let code = self.check.as_ref().map(|(code, _)| &**code);
        (&self.kind, code.or(self.topic.as_deref()))
    }
}

/// Lines in the order of their times.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Timeline {
    pub entries: Arc<Vec<Entry>>,
    pub omitted: u64,
}

impl Timeline {
    /// Adds a line. If there are then more than `limit`, the middle one of the most frequent repetitions is removed, or else a line of the
    /// most frequent kind. So a flapping finding or a long reshard cannot push out a failover, and a crash loop no restart of another node.
    pub(super) fn add(&mut self, entry: Entry, limit: usize) {
        let entries = Arc::make_mut(&mut self.entries);
        entries.insert(entries.partition_point(|other| other.at <= entry.at), entry);
        if entries.len() <= limit {
            return;
        }
        let order = (0..entries.len()).ordered_by_key(|index| entries[*index].group()).collect_vec();
        let groups = order.chunk_by(|one, other| entries[*one].group() == entries[*other].group());
        let count_kind = |index: usize| entries.iter().filter(|it| it.kind == entries[index].kind).count();
        if let Some(largest) = groups.max_by_key(|group| (group.len(), count_kind(group[0]))) {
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

//! Copies events from the event log, such as failovers and reshards, into the timeline of an incident.

use super::PollFacts;
use super::incident::{Incident, MAX_CHANGES, MAX_EVENTS};
use super::timeline::{Entry, shorten};
use rce_cluster::model::event_log::TopologyChange;
use rce_trackers::migrations::Reshard;

impl Incident {
    /// Copies the events that the incident lacks from the log. A reshard is one line, however many polls have shown that slots moved.
    pub(super) fn add_events(&mut self, poll: &PollFacts<'_>) {
        let log = &poll.summary.event_log;
        let reshards = &poll.summary.transfers.reshards;
        let mut new = log.newest_first();
        new.retain(|record| record.seen_at > self.events_until && !log.is_part_of_failover(record));
        new.retain(|record| !reshards.iter().any(|reshard| reshard.includes(record)));
        for entry in new.into_iter().rev().filter_map(|record| Entry::from_event(record, log)) {
            self.add_entry(entry);
        }
        let known_until = std::mem::replace(&mut self.events_until, poll.view.polled_at);
        for reshard in reshards.iter().filter(|it| it.progressed_at > known_until && it.moved_slots > 0) {
            self.add_reshard(reshard);
        }
    }

    /// Adds the line of a reshard, in place of its earlier ones.
    fn add_reshard(&mut self, reshard: &Reshard) {
        let kind = TopologyChange::SlotsMoved { gained: 0, lost: 0 }.kind();
        for timeline in [&mut self.changes_before, &mut self.events] {
            timeline.remove_since(reshard.started_at, kind);
        }
        let text = shorten(&format!("reshard {}", reshard.describe()));
        self.add_entry(Entry { at: reshard.started_at, kind: kind.into(), check: None, text, topic: None });
    }

    fn add_entry(&mut self, entry: Entry) {
        if entry.at < self.started_at {
            self.changes_before.add(entry, MAX_CHANGES);
        } else {
            self.events.add(entry, MAX_EVENTS);
        }
    }
}

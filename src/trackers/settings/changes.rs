//! Finds the settings that have changed since a node last reported them, also by a restart. They are events, and no check reports them.

use std::collections::BTreeMap;
use std::sync::Arc;

use crate::per_node::PerNode;
use rce_cluster::commands::QUERIED_SETTINGS;
use rce_cluster::model::check_limits::risky_settings::{BACKLOG_SIZE, OUTPUT_BUFFER_LIMIT};
use rce_cluster::model::cluster_view::ClusterView;
use rce_cluster::model::event_log::Event;
use rce_cluster::model::event_log::setting_event::SettingEvent;
use rce_cluster::model::node_snapshot::{NodeSnapshot, Settings};
use rce_cluster::model::time::MonotonicTime;

/// Values in events are cut off after this many characters.
const MAX_VALUE_LENGTH: usize = 120;

#[derive(Clone, Debug, Default)]
pub(crate) struct SettingTracker {
    known: PerNode<Arc<Settings>>,
    pub(crate) events: Vec<Event>,
    /// For each node, the last poll that showed an increase of its replication backlog, or of its output buffer limit for replicas.
    pub(crate) enlarged_buffers: PerNode<MonotonicTime>,
}

impl SettingTracker {
    /// Adds a view, and creates an event for each changed setting. The same change on several nodes is one event.
    pub(crate) fn update(&mut self, view: &ClusterView) {
        let mut changes: BTreeMap<[String; 3], Vec<Arc<str>>> = BTreeMap::new();
        for member in &view.members {
            let Some(snapshot) = member.snapshot_with_info() else { continue };
            let before = self.known.get(&member.id);
            let Some(now) = find_new_settings(snapshot, before) else { continue };
            for change in before.iter().flat_map(|before| list_changes(before, &now)) {
                if is_larger_buffer(&change) {
                    self.enlarged_buffers.insert(member.id, view.polled_at);
                }
                changes.entry(change).or_default().push(Arc::clone(&member.label));
            }
            self.known.insert(member.id, now);
        }

        if self.known.len() > view.members.len() {
            self.known.forget_departed(view);
            self.enlarged_buffers.forget_departed(view);
        }

        for ([setting, before, now], nodes) in changes {
            self.events.push(Event::SettingChanged(SettingEvent { setting, before, now, nodes }));
        }
    }
}

/// Whether a change enlarges the replication backlog, or the hard limit of the output buffer for replicas.
fn is_larger_buffer([setting, before, now]: &[String; 3]) -> bool {
    let parse_size = |value: &str| match &**setting {
        BACKLOG_SIZE => value.parse::<u64>().ok(),
        OUTPUT_BUFFER_LIMIT => {
            let mut words = value.split(' ').skip_while(|word| !matches!(*word, "slave" | "replica"));
            words.nth(1)?.parse().ok()
        }
        _ => None,
    };
    parse_size(before).zip(parse_size(now)).is_some_and(|(before, now)| 0 < before && before < now)
}

/// Returns the settings of a node; `None` if they are still the `known` ones. Without CONFIG GET, it uses those that INFO shows.
fn find_new_settings(snapshot: &NodeSnapshot, known: Option<&Arc<Settings>>) -> Option<Arc<Settings>> {
    if let Ok(settings) = &snapshot.settings {
        return known.is_none_or(|known| !Arc::ptr_eq(known, settings)).then(|| Arc::clone(settings));
    }
    let is_known = |(name, value)| known.and_then(|known| known.get(name)) == Some(value);
    if snapshot.list_settings_in_info().all(is_known) {
        return None;
    }
    let settings = snapshot.list_settings_in_info().map(|(name, value)| (name.to_owned(), value.to_owned()));
    Some(Arc::new(Settings(settings.collect())))
}

/// Name, old value and new value of each changed setting. A proxy may reply with more settings than were queried, passwords
/// among them: these are left out.
fn list_changes(before: &Settings, now: &Settings) -> Vec<[String; 3]> {
    let mut changes = Vec::new();
    for name in QUERIED_SETTINGS {
        if let Some((old, new)) = before.get(name).zip(now.get(name)).filter(|(old, new)| old != new) {
            changes.push([name, old, new].map(|text| text.chars().take(MAX_VALUE_LENGTH).collect()));
        }
    }
    changes
}

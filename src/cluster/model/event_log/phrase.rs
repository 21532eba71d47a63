//! Describes events other than the opening or closing of a finding. A description consists of parts, which pages emphasise
//! differently. Incident records and the log show it as plain text.

use std::fmt;

use super::setting_event::SettingEvent;
use super::stall::Stall;
use super::{Event, NodeChange, TopologyChange};
use crate::model::formats::{format_seconds, join_first};
use crate::model::plural::format_count;
use crate::model::setting_values::format_setting_value;

/// Maximum number of nodes or subjects that one line names.
pub const MAX_NAMED: usize = 4;

pub enum Part {
    /// Words of the exporter.
    Words(String),
    /// What has happened, in a word or two.
    Keyword(String),
    /// The name of a node, or a value.
    Name(String),
    /// Text that contains names.
    Quoted(String),
    /// Further sentences, which a short list leaves out.
    Details(String),
}

pub struct Phrase(pub Vec<Part>);

impl fmt::Display for Phrase {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for part in &self.0 {
            let (Part::Words(text)
            | Part::Keyword(text)
            | Part::Name(text)
            | Part::Quoted(text)
            | Part::Details(text)) = part;
            f.write_str(text)?;
        }
        Ok(())
    }
}

impl Event {
    /// Describes the event; `None` for the change of a finding. `cause` is the stall that explains a failover.
    pub fn to_phrase(&self, cause: Option<&Stall>) -> Option<Phrase> {
        let titled = |title: &str, text| vec![keyword(title), words(": "), Part::Quoted(text)];
        Some(Phrase(match self {
            Self::TopologyChanged(change) => describe_topology_change(change, cause),
            Self::SettingChanged(change) => describe_setting_change(change),
            Self::TrafficReturned { node, seconds, .. } => {
                vec![
                    name(node),
                    words(format!(" had the traffic of its shard back within {}", format_seconds(*seconds))),
                ]
            }
            Self::KeysFlushed { node, command, keys, .. } => {
                let lost = format!(" lost {} to ", format_count(*keys, "key"));
                vec![name(node), words(lost), keyword(command.describe())]
            }
            Self::KeysEvicted(eviction) => titled("mass eviction", eviction.describe()),
            Self::NodeStalled(stall) => titled("stall", stall.describe()),
            Self::NodeRestarted(restart) => {
                let mut parts = titled("restart", restart.describe());
                parts.push(Part::Details(restart.describe_memory()));
                parts
            }
            Self::FindingOpened { .. } | Self::FindingClosed { .. } => return None,
        }))
    }

    /// The node or the setting that the event is about; empty for the change of a finding.
    pub fn topic(&self) -> &str {
        match self {
            Self::TopologyChanged(NodeChange { node, .. })
            | Self::TrafficReturned { node, .. }
            | Self::KeysFlushed { node, .. } => node,
            Self::SettingChanged(change) => &change.setting,
            Self::KeysEvicted(eviction) => &eviction.label,
            Self::NodeStalled(stall) => &stall.label,
            Self::NodeRestarted(restart) => &restart.label,
            Self::FindingOpened { .. } | Self::FindingClosed { .. } => "",
        }
    }
}

fn describe_setting_change(change: &SettingEvent) -> Vec<Part> {
    let values = [&*change.before, &*change.now];
    let [before, now] = values.map(|value| match value {
        "" => name("\"\""),
        value => Part::Name(format_setting_value(&change.setting, value, &values)),
    });
    let nodes = Part::Quoted(join_first(&change.nodes, MAX_NAMED));
    vec![keyword(&change.setting), words(" changed from "), before, words(" to "), now, words(" on "), nodes]
}

fn describe_topology_change(event: &NodeChange, cause: Option<&Stall>) -> Vec<Part> {
    let mut parts = vec![name(&event.node), words(" ")];
    match &event.change {
        TopologyChange::Joined => parts.push(words("joined")),
        TopologyChange::Left => parts.push(words("left")),
        TopologyChange::AddressChanged { before } => {
            parts.extend([words("changed its address, previously "), name(before)]);
        }
        TopologyChange::RoleChanged { now } => parts.push(words(format!("became a {}", now.as_str()))),
        TopologyChange::SlotsMoved { gained: 0, lost } => {
            parts.push(words(format!("lost {}", format_count(*lost, "slot"))));
        }
        TopologyChange::SlotsMoved { gained, lost: 0 } => {
            parts.push(words(format!("gained {}", format_count(*gained, "slot"))));
        }
        TopologyChange::SlotsMoved { gained, lost } => {
            parts.push(words(format!("gained {} and lost {lost}", format_count(*gained, "slot"))));
        }
        TopologyChange::ClusterReplaced { before } => {
            let text = "is in the cluster that the seeds now point to; previously polled: the cluster of ";
            parts.extend([words(text), name(before)]);
        }
        TopologyChange::Failover { before, is_planned, .. } => {
            let kind = match is_planned {
                Some(true) => "planned failover",
                Some(false) => "unplanned failover",
                None => "failover",
            };
            parts.extend([keyword(kind), words(": replaced "), name(before), words(" as primary")]);
        }
    }

    if let Some(stall) = cause {
        parts.extend([words(". "), Part::Quoted(stall.describe())]);
    }
    parts
}

fn words(text: impl Into<String>) -> Part {
    Part::Words(text.into())
}

fn keyword(text: impl Into<String>) -> Part {
    Part::Keyword(text.into())
}

fn name(text: &str) -> Part {
    Part::Name(text.to_owned())
}

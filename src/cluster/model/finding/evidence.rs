//! The values that prove a finding, and how people read them.

use std::fmt;
use std::sync::Arc;

use itertools::Itertools;

use crate::model::formats::{format_bytes, format_seconds};
use crate::model::slots::SlotSet;
use crate::model::time::WallTime;

/// Value of a piece of evidence.
#[derive(Clone, Debug, PartialEq)]
pub enum EvidenceValue {
    /// A count.
    Count(u64),
    /// Bytes.
    Bytes(u64),
    /// Seconds.
    Seconds(f64),
    /// A ratio.
    Ratio(f64),
    /// A rate per second.
    PerSecond(f64),
    /// Seconds since the Unix epoch.
    Time(f64),
    /// Yes or no.
    Flag(bool),
    /// Text: a state, a setting, a message of a server, the label of a node.
    Text(String),
    /// Slots.
    Slots(SlotSet),
    /// Several values.
    List(Vec<EvidenceValue>),
    /// Several values with names, for example one for each node.
    Map(Vec<(String, EvidenceValue)>),
}

impl EvidenceValue {
    /// Whether the formatted value equals `text`. A list matches if one of its items does, and a map if one of its names does.
    pub fn contains(&self, text: &str) -> bool {
        match self {
            Self::List(values) => values.iter().any(|value| value.contains(text)),
            Self::Map(values) => values.iter().any(|(name, _)| name == text),
            value => value.to_string() == text,
        }
    }

    /// Creates a list of texts.
    pub fn list(items: impl IntoIterator<Item: ToString>) -> Self {
        Self::List(items.into_iter().map(|item| Self::Text(item.to_string())).collect())
    }

    /// Creates a map from names and values.
    pub fn map(entries: impl IntoIterator<Item = (impl ToString, impl Into<Self>)>) -> Self {
        Self::Map(entries.into_iter().map(|(name, value)| (name.to_string(), value.into())).collect())
    }
}

impl From<bool> for EvidenceValue {
    fn from(flag: bool) -> Self {
        Self::Flag(flag)
    }
}

impl From<&str> for EvidenceValue {
    fn from(text: &str) -> Self {
        Self::Text(text.to_owned())
    }
}

impl From<String> for EvidenceValue {
    fn from(text: String) -> Self {
        Self::Text(text)
    }
}

impl From<&Arc<str>> for EvidenceValue {
    fn from(text: &Arc<str>) -> Self {
        Self::Text(text.to_string())
    }
}

impl From<SlotSet> for EvidenceValue {
    fn from(slots: SlotSet) -> Self {
        Self::Slots(slots)
    }
}

impl From<Vec<EvidenceValue>> for EvidenceValue {
    fn from(values: Vec<EvidenceValue>) -> Self {
        Self::List(values)
    }
}

impl From<Vec<(String, EvidenceValue)>> for EvidenceValue {
    fn from(values: Vec<(String, EvidenceValue)>) -> Self {
        Self::Map(values)
    }
}

/// Formats the value for people: `12.3 MB`, `1.52`, `0-5460 5462`, `2026-11-22 17:51:29 UTC`.
impl fmt::Display for EvidenceValue {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Count(n) => write!(f, "{n}"),
            Self::Bytes(n) => f.write_str(&format_bytes(*n)),
            Self::Seconds(s) => f.write_str(&format_seconds(*s)),
            Self::Ratio(r) => write!(f, "{r:.2}"),
            Self::PerSecond(r) => write!(f, "{r:.1}/s"),
            Self::Time(seconds) => {
                let (date, time) = WallTime::from_seconds(*seconds).to_date_and_time();
                write!(f, "{date} {time} UTC")
            }
            Self::Flag(flag) => f.write_str(if *flag { "yes" } else { "no" }),
            Self::Text(text) => f.write_str(text),
            Self::Slots(slots) => f.write_str(&slots.abbreviate()),
            Self::List(values) => f.write_str(&values.iter().join(", ")),
            Self::Map(values) => {
                f.write_str(&values.iter().map(|(name, value)| format!("{name}: {value}")).join(", "))
            }
        }
    }
}

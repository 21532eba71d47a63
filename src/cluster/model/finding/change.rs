//! A statistic of a server that rose when a finding opened. The rise is an observation, and need not be the cause.

use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::model::formats::{
    capitalize, format_busy, format_byte_rate, format_bytes, format_number, format_rounded_count,
};

/// The heading of the changes on pages and in records.
pub const CHANGED_AT_SAME_TIME: &str = "Changed at the same time";

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ChangeUnit {
    PerSecond,
    BytesPerSecond,
    /// A share of the elapsed time.
    TimeRatio,
    Bytes,
    Count,
}

/// A statistic of one node with two values: five to ten minutes before a finding, and when the finding opened.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Change {
    /// The label of the node.
    pub node: Arc<str>,
    /// The field of INFO or CLUSTER INFO.
    pub field: String,
    /// The name of the statistic within a sentence: `evictions`.
    pub words: String,
    pub unit: ChangeUnit,
    pub before: f64,
    pub now: f64,
}

impl Change {
    /// A sentence: `Evictions rose from 4,200 to 30,000 a second on 10.0.0.1:6379.`
    pub fn describe(&self) -> String {
        capitalize(&self.describe_as_clause())
    }

    /// Describes the change as the end of a sentence: `evictions rose from 4,200 to 30,000 a second on 10.0.0.1:6379.`
    pub fn describe_as_clause(&self) -> String {
        let format_value = |value: f64| match self.unit {
            ChangeUnit::PerSecond if value > 0.0 && value < 0.1 => format!("{value:.2}"),
            ChangeUnit::PerSecond if value > 0.0 && value < 10.0 => format_number(value),
            ChangeUnit::PerSecond | ChangeUnit::Count => format_rounded_count(value),
            ChangeUnit::BytesPerSecond => format_byte_rate(value),
            ChangeUnit::TimeRatio => format_busy(value.min(1.0)),
            ChangeUnit::Bytes => format_bytes(value as u64),
        };

        let before = format_value(self.before);
        let now = format_value(self.now);
        let unit = if self.unit == ChangeUnit::PerSecond { " a second" } else { "" };
        format!("{} rose from {before} to {now}{unit} on {}.", self.words, self.node)
    }
}

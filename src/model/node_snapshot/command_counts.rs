//! The numbers in INFO commandstats.

use std::ops::Range;
use std::sync::Arc;

use crate::model::info::{Info, InfoLayout};

/// The beginning of the key of each line.
const PREFIX: &str = "cmdstat_";

/// Stands for a field that a line lacks. An `Option` for each field would double the memory.
const MISSING: u64 = u64::MAX;

/// A field in the line of a command.
#[derive(Clone, Copy, Debug)]
pub(crate) enum CallField {
    /// `calls`: those that ran, with or without an error.
    Calls,
    /// `usec`: their time in microseconds.
    Micros,
    /// `rejected_calls`: those that the server refused or redirected before they ran. Redis 6.2 and later.
    Rejected,
    /// `failed_calls`: those that ran and returned an error. Redis 6.2 and later.
    Failed,
}

/// The counters of one command. Those of a command without a line are 0.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct CallCounts([u64; 4]);

impl CallCounts {
    fn parse(line: &str) -> Self {
        let mut counts = [MISSING; 4];
        for (key, count) in line.split(',').filter_map(|pair| pair.split_once('=')) {
            let field = match key {
                "calls" => CallField::Calls,
                "usec" => CallField::Micros,
                "rejected_calls" => CallField::Rejected,
                "failed_calls" => CallField::Failed,
                _ => continue,
            };
            counts[field as usize] = count.parse().unwrap_or(MISSING);
        }
        Self(counts)
    }

    /// `None` if the server does not report the field.
    pub(crate) fn get(self, field: CallField) -> Option<u64> {
        Some(self.0[field as usize]).filter(|count| *count != MISSING)
    }

    /// The same, with 0 for a field that is not reported.
    pub(crate) fn count(self, field: CallField) -> u64 {
        self.get(field).unwrap_or(0)
    }

    /// The calls that ran without an error.
    pub(crate) fn count_successes(self) -> u64 {
        self.count(CallField::Calls).saturating_sub(self.count(CallField::Failed))
    }
}

/// The counters of all commands that a node has run. The names stay in the layout of the reply, which later replies share.
#[derive(Debug)]
pub struct CommandCounts {
    layout: Arc<InfoLayout>,
    /// The lines of the commands. A recorded reply can have other sections, too.
    lines: Range<usize>,
    counts: Box<[CallCounts]>,
}

impl CommandCounts {
    /// Parses the lines of the commands.
    pub(crate) fn from_info(info: &Info) -> Self {
        let is_command = |(key, _): &(&str, &str)| key.starts_with(PREFIX);
        let first = info.iter().take_while(|line| !is_command(line)).count();
        let lines = info.iter().skip(first).take_while(is_command);
        let mut counts = Vec::with_capacity(info.layout().count_lines() - first);
        counts.extend(lines.map(|(_, line)| CallCounts::parse(line)));
        Self { layout: Arc::clone(info.layout()), lines: first..first + counts.len(), counts: counts.into() }
    }

    /// The counters of a command, such as `get` or `client|pause`; `None` if the node has not run it.
    pub(crate) fn find(&self, name: &str) -> Option<CallCounts> {
        self.find_key(&format!("{PREFIX}{name}"))
    }

    fn find_key(&self, key: &str) -> Option<CallCounts> {
        let line = self.layout.find_line(key).filter(|line| self.lines.contains(line))?;
        self.counts.get(line - self.lines.start).copied()
    }

    /// The name and the counters of each command, in the server's order.
    pub(crate) fn iter(&self) -> impl Iterator<Item = (&str, CallCounts)> {
        self.lines.clone().zip(&self.counts).map(|(line, counts)| (self.name_at(line), *counts))
    }

    /// The same, with the counters in an earlier reply.
    pub(crate) fn iter_with<'a>(
        &'a self,
        earlier: &Self,
    ) -> impl Iterator<Item = (&'a str, CallCounts, CallCounts)> {
        let has_same_lines = Arc::ptr_eq(&self.layout, &earlier.layout);
        self.lines.clone().zip(&self.counts).map(move |(line, counts)| {
            let before = match has_same_lines {
                true => earlier.counts.get(line - self.lines.start).copied(),
                false => earlier.find_key(self.layout.name_at(line as u32)),
            };
            (self.name_at(line), *counts, before.unwrap_or_default())
        })
    }

    /// Whether the server counts the failures of commands.
    pub(crate) fn has_failures(&self) -> bool {
        self.counts.first().is_some_and(|counts| counts.get(CallField::Rejected).is_some())
    }

    fn name_at(&self, line: usize) -> &str {
        self.layout.name_at(line as u32).get(PREFIX.len()..).unwrap_or_default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tells_missing_fields_from_zero_and_skips_other_sections() {
        let text =
            "a:1\r\ncmdstat_get:calls=7,usec=0,usec_per_call=0.00\r\ncmdstat_set:calls=x\r\nb:calls=2\r\n";
        let counts = CommandCounts::from_info(&Info::parse(text));
        let fields = [CallField::Calls, CallField::Micros, CallField::Failed];
        let all =
            Vec::from_iter(counts.iter().map(|(name, counts)| (name, fields.map(|field| counts.get(field)))));
        assert_eq!(all, [("get", [Some(7), Some(0), None]), ("set", [None; 3])]);
        assert!(!counts.has_failures() && counts.find("del").is_none());
    }

    #[test]
    fn pairs_commands_with_an_earlier_reply_of_the_same_and_of_another_layout() {
        let first = Info::parse("cmdstat_get:calls=1\r\ncmdstat_set:calls=2\r\n");
        let same = Info::parse_with_layout(first.layout(), "cmdstat_get:calls=3\r\ncmdstat_set:calls=4\r\n")
            .unwrap();
        let other = Info::parse("cmdstat_del:calls=5\r\ncmdstat_set:calls=6\r\n");
        let earlier = CommandCounts::from_info(&first);
        let pair = |info| {
            let now = CommandCounts::from_info(info);
            Vec::from_iter(
                now.iter_with(&earlier)
                    .map(|(_, now, before)| [now, before].map(|it| it.count(CallField::Calls))),
            )
        };
        assert_eq!((pair(&same), pair(&other)), (vec![[3, 1], [4, 2]], vec![[5, 0], [6, 2]]));
    }
}

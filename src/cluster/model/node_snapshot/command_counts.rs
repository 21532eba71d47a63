//! The numbers in INFO commandstats.

use std::sync::Arc;

use crate::model::command_kinds::CommandName;
use crate::model::info::{Info, InfoLayout, parse_digits};

/// The prefix of each key in INFO commandstats.
const PREFIX: &str = "cmdstat_";

/// Stands for a field that a line lacks. An `Option` for each field would double the memory.
const MISSING: u64 = u64::MAX;

/// A field in the line of a command, in the order of `CallCounts::parse`.
#[derive(Clone, Copy, Debug)]
pub enum CallField {
    /// `calls`: the calls that ran, with or without an error.
    Calls,
    /// `usec`: the total time of the calls in microseconds.
    Micros,
    /// `rejected_calls`: the calls that the server refused or redirected before they ran. Redis 6.2 and later.
    Rejected,
    /// `failed_calls`: the calls that ran and returned an error. Redis 6.2 and later.
    Failed,
}

/// The counters of one command. They are all 0 for a command that INFO commandstats does not list.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct CallCounts([u64; 4]);

impl CallCounts {
    /// Parses `calls=1,usec=2,…`. It reads bytes, because a poll can have 60 such lines for each node.
    fn parse(line: &str) -> Self {
        Self::parse_without_errors(line.as_bytes()).unwrap_or_else(|| Self::parse_fields(line))
    }

    /// Fast path for the line of a command that has never failed, which takes less than half the work; `None` for any other line.
    fn parse_without_errors(line: &[u8]) -> Option<Self> {
        let line = line.strip_suffix(b",rejected_calls=0,failed_calls=0")?;
        let (calls, rest) = split_off_number(line.strip_prefix(b"calls=")?)?;
        let (micros, _) = split_off_number(rest.strip_prefix(b"usec=")?)?;
        Some(Self([calls, micros, 0, 0]))
    }

    fn parse_fields(line: &str) -> Self {
        let mut counts = [MISSING; 4];
        let mut rest = line.as_bytes();
        while !rest.is_empty() {
            let mut fields =
                [&b"calls="[..], b"usec=", b"rejected_calls=", b"failed_calls="].into_iter().enumerate();
            let field = fields.find_map(|(field, key)| Some((field, rest.strip_prefix(key)?)));
            let value = field.map_or(rest, |(_, value)| value);
            let (value, more) =
                value.split_at(value.iter().position(|byte| *byte == b',').unwrap_or(value.len()));

            if let Some((field, _)) = field {
                counts[field] = parse_digits(value).unwrap_or(MISSING);
            }
            rest = more.get(1..).unwrap_or_default();
        }
        Self(counts)
    }

    /// The value of a field; `None` if the server does not report it.
    pub fn get(self, field: CallField) -> Option<u64> {
        Some(self.0[field as usize]).filter(|count| *count != MISSING)
    }

    /// The value of a field; 0 if the server does not report it.
    pub fn count(self, field: CallField) -> u64 {
        self.get(field).unwrap_or(0)
    }

    /// The calls that ran without an error.
    pub fn count_successes(self) -> u64 {
        self.count(CallField::Calls).saturating_sub(self.count(CallField::Failed))
    }
}

/// The number before the first comma, and the text after that comma. `None` from 19 digits on, which could overflow.
fn split_off_number(text: &[u8]) -> Option<(u64, &[u8])> {
    let mut number = 0;
    for (index, byte) in text.iter().enumerate().take(19) {
        match byte {
            b'0'..=b'9' => number = number * 10 + u64::from(byte - b'0'),
            b',' if index > 0 => return Some((number, &text[index + 1..])),
            _ => return None,
        }
    }
    None
}

/// The compact form of `CallCounts` for a command without errors: its calls and microseconds as 32-bit numbers, in a quarter of the
/// memory. Only the counters of the busiest commands are too large for it.
#[derive(Clone, Copy, Debug, Default)]
struct ShortCounts([u32; 2]);

impl ShortCounts {
    fn from_counts(counts: CallCounts) -> Option<Self> {
        let CallCounts([calls, micros, 0, 0]) = counts else { return None };
        Some(Self([calls.try_into().ok()?, micros.try_into().ok()?]))
    }

    fn to_counts(self) -> CallCounts {
        CallCounts([self.0[0].into(), self.0[1].into(), 0, 0])
    }
}

/// The counters of all commands that a node has run. Trackers keep those of several polls.
#[derive(Debug)]
pub struct CommandCounts {
    commands: Arc<CommandList>,
    /// The counters of each command; 0 for the commands in `full`.
    short: Box<[ShortCounts]>,
    /// The counters that have no short form, by the index of their command.
    full: Box<[(usize, CallCounts)]>,
}

/// The names of the commands in a reply to INFO commandstats. Later replies share this list until the node has run a new command.
#[derive(Debug)]
struct CommandList {
    layout: Arc<InfoLayout>,
    /// The number of the first line of the reply that is about a command. A recorded reply can have other sections, too.
    first_line: usize,
    names: Box<[CommandName]>,
}

impl CommandList {
    fn from_info(info: &Info, find_name: impl FnMut(&str) -> CommandName) -> Self {
        let first_line = info.iter().take_while(|(key, _)| !key.starts_with(PREFIX)).count();
        let names = info.iter().skip(first_line).map_while(|(key, _)| key.strip_prefix(PREFIX));
        Self { layout: Arc::clone(info.layout()), first_line, names: names.map(find_name).collect() }
    }
}

impl CommandCounts {
    /// Parses the lines of the commands. `find_name` is called only if they differ from those in the `previous` reply.
    pub(crate) fn from_info(
        info: &Info,
        previous: Option<&Self>,
        find_name: impl FnMut(&str) -> CommandName,
    ) -> Self {
        let commands = match previous.filter(|previous| Arc::ptr_eq(&previous.commands.layout, info.layout()))
        {
            Some(previous) => Arc::clone(&previous.commands),
            None => Arc::new(CommandList::from_info(info, find_name)),
        };

        let mut short = vec![ShortCounts::default(); commands.names.len()];
        let mut full = Vec::with_capacity(previous.map_or(0, |previous| previous.full.len()));
        for (index, place) in short.iter_mut().enumerate() {
            let counts = CallCounts::parse(info.value_at(commands.first_line + index));
            match ShortCounts::from_counts(counts) {
                Some(counts) => *place = counts,
                None => full.push((index, counts)),
            }
        }
        Self { commands, short: short.into(), full: full.into() }
    }

    fn get(&self, index: usize) -> Option<CallCounts> {
        match self.full.binary_search_by_key(&index, |(index, _)| *index) {
            Ok(position) => Some(self.full[position].1),
            Err(_) => Some(self.short.get(index)?.to_counts()),
        }
    }

    /// The counters of a command, such as `get` or `client|pause`; `None` if the node has not run it.
    pub fn find(&self, name: &str) -> Option<CallCounts> {
        let line = self.commands.layout.find_line(&[PREFIX, name].concat())?;
        self.get(line.checked_sub(self.commands.first_line)?)
    }

    /// The name and the counters of each command, in the server's order.
    pub fn iter(&self) -> impl ExactSizeIterator<Item = (&CommandName, CallCounts)> {
        let mut full = self.full.iter().peekable();
        self.commands.names.iter().zip(&self.short).enumerate().map(move |(index, (name, short))| {
            (name, full.next_if(|(at, _)| *at == index).map_or(short.to_counts(), |(_, counts)| *counts))
        })
    }

    /// The name and the counters of each command, together with its counters in an `earlier` reply.
    pub fn iter_with<'a>(
        &'a self,
        earlier: &Self,
    ) -> impl ExactSizeIterator<Item = (&'a CommandName, CallCounts, CallCounts)> {
        let mut same_lines = Arc::ptr_eq(&self.commands, &earlier.commands).then(|| earlier.iter());
        self.iter().map(move |(name, counts)| {
            let before = match &mut same_lines {
                Some(lines) => lines.next().map(|(_, before)| before),
                None => earlier.find(name),
            };
            (name, counts, before.unwrap_or_default())
        })
    }

    /// Whether the server counts the failures of commands.
    pub fn has_failures(&self) -> bool {
        self.get(0).is_some_and(|counts| counts.get(CallField::Rejected).is_some())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tells_missing_fields_from_zero_and_skips_other_sections() {
        let text =
            "a:1\r\ncmdstat_get:calls=7,usec=0,usec_per_call=0.00\r\ncmdstat_set:calls=x\r\nb:calls=2\r\n";

        let counts = CommandCounts::from_info(&Info::parse(text), None, CommandName::new);

        let fields = [CallField::Calls, CallField::Micros, CallField::Failed];
        let all = Vec::from_iter(
            counts.iter().map(|(name, counts)| (&**name, fields.map(|field| counts.get(field)))),
        );
        assert_eq!(all, [("get", [Some(7), Some(0), None]), ("set", [None; 3])]);
        assert!(!counts.has_failures());
        assert!(counts.find("del").is_none());
    }

    #[test]
    fn usual_line_gives_the_same_counts_in_both_parsers() {
        for calls in ["0", "7", "999999999999999999", "18446744073709551616", "", "x", "-1"] {
            let line = format!("calls={calls},usec=25,usec_per_call=3.57,rejected_calls=0,failed_calls=0");
            assert_eq!(CallCounts::parse(&line), CallCounts::parse_fields(&line), "{line}");
        }
    }

    #[test]
    fn gives_errors_to_their_commands_only() {
        let lines = [("a", 0), ("b", 1), ("c", 2), ("d", 0), ("e", 3), ("f", 0)];
        let text =
            lines.map(|(name, n)| format!("cmdstat_{name}:calls=9,rejected_calls=0,failed_calls={n}\r\n"));

        let counts = CommandCounts::from_info(&Info::parse(&text.concat()), None, CommandName::new);

        assert_eq!(
            Vec::from_iter(counts.iter().map(|(name, it)| (&**name, it.count(CallField::Failed)))),
            lines
        );

        assert_eq!(counts.iter_with(&counts).count(), lines.len());
        for (name, now, before) in counts.iter_with(&counts) {
            assert!(now == before, "{name:?}");
            assert!(counts.find(name) == Some(now), "{name:?}");
        }
    }

    #[test]
    fn keeps_counts_beyond_32_bits() {
        for numbers @ [calls, micros] in [[(1 << 32) - 1; 2], [1 << 32, 5], [5, 1 << 32]] {
            let text = format!("cmdstat_get:calls={calls},usec={micros},rejected_calls=0,failed_calls=0");

            let counts = CommandCounts::from_info(&Info::parse(&text), None, CommandName::new);

            let (_, listed) = counts.iter().next().unwrap();
            assert_eq!([CallField::Calls, CallField::Micros].map(|field| listed.count(field)), numbers);
            assert_eq!(counts.find("get"), Some(listed));
        }
    }

    #[test]
    fn pairs_commands_with_an_earlier_reply_of_the_same_and_of_another_layout() {
        let first = Info::parse("cmdstat_get:calls=1\r\ncmdstat_set:calls=2\r\n");
        let same = Info::parse_with_layout(first.layout(), "cmdstat_get:calls=3\r\ncmdstat_set:calls=4\r\n")
            .unwrap();
        let other = Info::parse("cmdstat_del:calls=5\r\ncmdstat_set:calls=6\r\n");
        let earlier = CommandCounts::from_info(&first, None, CommandName::new);
        let pair = |info| {
            let now = CommandCounts::from_info(info, Some(&earlier), CommandName::new);
            let pairs = now.iter_with(&earlier);
            Vec::from_iter(pairs.map(|(_, now, before)| [now, before].map(|it| it.count(CallField::Calls))))
        };

        assert_eq!(pair(&same), vec![[3, 1], [4, 2]]);
        assert_eq!(pair(&other), vec![[5, 0], [6, 2]]);
    }
}

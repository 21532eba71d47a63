//! Lines `key:value` of INFO and CLUSTER INFO. Values stay text and are found by key.

mod layout;

use std::sync::Arc;

use itertools::Either;

pub use layout::InfoLayout;
use layout::Values;

/// A number as the server wrote it.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Number {
    /// Without a fraction.
    Int(i64),
    /// With a fraction.
    Float(f64),
}

impl Number {
    /// The number as a float.
    pub fn as_f64(self) -> f64 {
        match self {
            Self::Int(n) => n as f64,
            Self::Float(n) => n,
        }
    }
}

/// Lines of INFO or CLUSTER INFO. If a key occurs twice, the first line counts.
///
/// Only the values are stored for each node. They are a third of the text; the rest is in the shared layout.
#[derive(Clone)]
pub struct Info {
    values: Box<str>,
    /// For each line, the position in `values` at which its value ends.
    ends: Box<[u32]>,
    layout: Arc<InfoLayout>,
    /// The parsed `run_id`, shared with the trackers. This field and the next two are cached, because each tracker reads all three to
    /// detect a restart or a reset of the statistics.
    pub(super) run_id: Option<Arc<str>>,
    pub(super) uptime: Option<u64>,
    pub(super) commands: Option<u64>,
}

impl Info {
    /// Parses a text. Lines without a colon, headings and empty lines are ignored.
    pub fn parse(text: &str) -> Self {
        let (layout, values) = InfoLayout::parse(text);
        Self::from_values(values, Arc::new(layout))
    }

    /// Parses a text of a known layout; `None` if the text has another layout.
    pub(crate) fn parse_with_layout(layout: &Arc<InfoLayout>, text: &str) -> Option<Self> {
        Some(Self::from_values(layout.extract_values(text)?, Arc::clone(layout)))
    }

    fn from_values(values: Values, layout: Arc<InfoLayout>) -> Self {
        let ends = values.ends.into_boxed_slice();
        let values = values.text.into_boxed_str();
        let info = Self { values, ends, layout, run_id: None, uptime: None, commands: None };
        Self {
            run_id: info.text("run_id").map(Arc::from),
            uptime: info.unsigned("uptime_in_seconds"),
            commands: info.unsigned("total_commands_processed"),
            ..info
        }
    }

    /// Returns a copy that has the same keys, and empty values.
    pub(crate) fn without_values(&self) -> Self {
        Self::from_values(
            Values { text: String::new(), ends: vec![0; self.ends.len()] },
            Arc::clone(&self.layout),
        )
    }

    /// A copy in which these fields have other values.
    #[must_use]
    pub fn with_values(&self, changed: &[(&str, String)]) -> Self {
        let changed_lines = Vec::from_iter(changed.iter().map(|(field, _)| self.layout.find_line(field)));
        let mut values = Values {
            text: String::with_capacity(self.values.len()),
            ends: Vec::with_capacity(self.ends.len()),
        };

        for line in 0..self.ends.len() {
            match changed_lines.iter().position(|changed| *changed == Some(line)) {
                Some(index) => values.push(&changed[index].1),
                None => values.push(self.value_at(line)),
            }
        }
        Self::from_values(values, Arc::clone(&self.layout))
    }

    /// The layout, with which similar texts can be parsed faster.
    pub fn layout(&self) -> &Arc<InfoLayout> {
        &self.layout
    }

    pub fn value_at(&self, line: usize) -> &str {
        let start = line.checked_sub(1).map_or(0, |previous| self.ends[previous]);
        self.values.get(start as usize..self.ends[line] as usize).unwrap_or_default()
    }

    /// The value as text.
    pub fn text(&self, field: &str) -> Option<&str> {
        Some(self.value_at(self.layout.find_line(field)?))
    }

    /// The value as a number, with or without a percent sign; `None` if it is not a number.
    pub fn number(&self, field: &str) -> Option<Number> {
        parse_number(self.text(field)?)
    }

    /// The value as an unsigned integer; `None` from 2^63 on, as in [`parse_number`].
    pub fn unsigned(&self, field: &str) -> Option<u64> {
        parse_unsigned(self.text(field)?)
    }

    /// All lines, in the server's order.
    pub fn iter(&self) -> impl Iterator<Item = (&str, &str)> {
        self.layout
            .keys
            .iter()
            .enumerate()
            .map(|(line, key)| (self.layout.key_name(*key), self.value_at(line)))
    }

    /// The lines whose keys begin with `prefix`: the rest of the key, and the value.
    pub fn with_prefix<'a>(&'a self, prefix: &'a str) -> impl Iterator<Item = (&'a str, &'a str)> {
        let Some(&initial) = prefix.as_bytes().first() else { return Either::Left(self.iter()) };
        Either::Right(self.layout.find_lines_by_initial(initial).filter_map(move |line| {
            let key = self.layout.key_name(self.layout.keys[line]);
            Some((key.strip_prefix(prefix)?, self.value_at(line)))
        }))
    }

    /// Whether the text has a heading that begins with `# name`, even without lines below it.
    pub fn has_section(&self, name: &str) -> bool {
        self.layout.sections.iter().any(|section| section.starts_with(name))
    }
}

impl std::fmt::Debug for Info {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "Info({} lines)", self.ends.len())
    }
}

impl PartialEq for Info {
    fn eq(&self, other: &Self) -> bool {
        let has_same_layout =
            Arc::ptr_eq(&self.layout, &other.layout) || self.layout.text == other.layout.text;
        has_same_layout && self.values == other.values && self.ends == other.ends
    }
}

/// Parses an integer or a decimal fraction, with or without `%`. `None` for integers from 2^63 on: servers write some negative
/// results as unsigned numbers (`18446744073709551000`).
pub fn parse_number(text: &str) -> Option<Number> {
    let text = text.strip_suffix('%').unwrap_or(text);
    if let Ok(n) = text.parse::<i64>() {
        return Some(Number::Int(n));
    }
    if text.parse::<u64>().is_ok() {
        return None;
    }
    let n = text.parse::<f64>().ok().filter(|n| n.is_finite())?;
    Some(Number::Float(n))
}

fn parse_unsigned(text: &str) -> Option<u64> {
    text.parse().ok().filter(|number| *number <= i64::MAX as u64)
}

/// Parses decimal digits; `None` without any, with another byte, or if the number is too large.
pub fn parse_digits(digits: &[u8]) -> Option<u64> {
    if digits.is_empty() {
        return None;
    }

    let mut number = 0u64;
    for digit in digits {
        if !digit.is_ascii_digit() {
            return None;
        }
        number = number.checked_mul(10)?.checked_add(u64::from(digit - b'0'))?;
    }
    Some(number)
}

/// Finds the value of `key` in `k=v,k=v`. Newer servers add keys.
pub fn sub_value<'a>(value: &'a str, key: &str) -> Option<&'a str> {
    value.split([',']).find_map(|pair| pair.strip_prefix(key)?.strip_prefix('='))
}

/// Adds up one field of the section keyspace, such as `keys` or `expires`, over all databases.
pub fn sum_databases(info: &Info, count: &str) -> u64 {
    let databases = info.with_prefix("db").filter(|(number, _)| number.parse::<u32>().is_ok());
    databases.filter_map(|(_, line)| sub_value(line, count)?.parse().ok()).fold(0, u64::saturating_add)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn finds_lines_by_key_and_by_prefix() {
        let info =
            Info::parse("# Memory\r\nused_memory:10\r\nratio:1.50\r\nperc:83.9%\r\n\r\ndb0:keys=5,x=1\r\n");

        assert_eq!(info.number("used_memory"), Some(Number::Int(10)));
        assert_eq!(info.number("ratio"), Some(Number::Float(1.5)));
        assert_eq!(info.number("perc"), Some(Number::Float(83.9)));
        assert_eq!(info.text("absent"), None);
        assert_eq!(info.with_prefix("db").collect::<Vec<_>>(), [("0", "keys=5,x=1")]);
        assert_eq!(sub_value("keys=5,x=1", "x"), Some("1"));

        let underflow = Info::parse("used_memory_dataset:18446744073709551000");
        let field = "used_memory_dataset";
        assert_eq!(underflow.unsigned(field), None);
        assert_eq!(underflow.number(field), None);
    }

    #[test]
    fn ignores_headings_and_lines_without_colon() {
        assert_eq!(Info::parse("").text("a"), None);

        let empty = Info::parse("# Server\r\n\r\nno colon\r\n# Keyspace");
        assert_eq!(empty.iter().count(), 0);
        assert_eq!(
            ["Server", "Keyspace", "no colon", "Memory"].map(|name| empty.has_section(name)),
            [true, true, false, false]
        );
    }

    #[test]
    fn known_layout_gives_the_same_result_as_parsing() {
        let first = "# A\r\nrole:master\r\nslaves:0\r\n\r\n# B\r\nempty:\r\nlast:a:b\r\n";
        let layout = Info::parse(first).layout().clone();

        let same = [
            first.to_owned(),
            first.replace("master", "slave"),
            first.replace("master", ""),
            first.replace("master", "ü€😀"),
        ];
        for text in same {
            let parsed = Info::parse(&text);
            let with_layout = Info::parse_with_layout(&layout, &text).unwrap();

            assert!(with_layout.iter().eq(parsed.iter()), "{text:?}");
            assert_eq!(with_layout, parsed, "{text:?}");
            assert_eq!(with_layout.text("last"), Some("a:b"));
        }

        let other = [
            String::new(),
            first.replace("slaves", "slave0"),
            first.replace("slaves:0\r\n", "slaves:0\n"),
            first.replace("# B", "# C"),
            format!("{first}more:1\r\n"),
            first.replace("last:a:b\r\n", ""),
            first.trim_end().to_owned(),
        ];
        for text in other {
            assert_eq!(Info::parse_with_layout(&layout, &text), None);
            assert_ne!(Info::parse(&text), Info::parse(first));
        }
    }
}

//! Reads the words and numbers of a `nodes.conf` as leniently as a server does.

use super::faults::{Fault, Servers};

/// Splits a line into words. Quotation marks can enclose the end of a word.
pub(super) fn split_line(line: &str) -> Result<Vec<String>, Fault> {
    let mut words = Vec::new();
    let mut rest = line.trim_ascii_start();

    while !rest.is_empty() {
        let end = rest.find(|c: char| c.is_ascii_whitespace() || c == '"' || c == '\'');
        let (plain, after) = rest.split_at(end.unwrap_or(rest.len()));
        let (quoted, after) = take_quoted(after)?;

        words.push(format!("{plain}{quoted}"));
        rest = after.trim_ascii_start();
    }
    Ok(words)
}

/// Returns what stands in quotation marks at the beginning of a text, and what follows it.
fn take_quoted(text: &str) -> Result<(&str, &str), Fault> {
    let Some(mark) = text.chars().next().filter(|c| matches!(c, '"' | '\'')) else { return Ok(("", text)) };
    let inside = text.strip_prefix(mark).unwrap_or(text);

    let (quoted, after) = inside.split_once(mark).ok_or(Fault::Quotes(Servers::ALL))?;
    if after.starts_with(|c: char| !c.is_ascii_whitespace()) {
        return Err(Fault::Quotes(Servers::ALL_BUT_VALKEY_9));
    }
    Ok((quoted, after))
}

/// The number at the beginning of a text, as `atoi` of C reads it: 12 for `12ab`, and 0 for `ab`.
pub(super) fn read_number(text: &str) -> i32 {
    let sign = if text.starts_with('-') { -1 } else { 1 };
    let digits = text.strip_prefix(['-', '+']).unwrap_or(text);

    let mut number: i64 = 0;
    for digit in digits.chars().map_while(|c| c.to_digit(10)) {
        number = number.saturating_mul(10).saturating_add(sign * i64::from(digit));
    }
    number as i32
}

//! Splits a pasted text into lines of words, without what terminals, chats, mail programs and Markdown add to it.

use itertools::Itertools;

use rce_cluster::model::text_encoding::{convert_to_utf8, is_invisible};

/// Escapes, and what they stand for. `redis-cli --no-raw`, JSON and client libraries print a reply as one line with `\n`.
const ESCAPES: [(&str, &str); 14] = [
    ("\\r", " "),
    ("\\n", "\n"),
    ("\\t", " "),
    ("\\_", "_"),
    ("\\[", "["),
    ("\\]", "]"),
    ("\\-", "-"),
    ("^M", " "),
    ("<br>", "\n"),
    ("<br/>", "\n"),
    ("&nbsp;", " "),
    ("&gt;", ">"),
    ("&lt;", "<"),
    ("&quot;", "\""),
];

/// Lines that only begin or end a block of code.
const FENCES: [&str; 8] = ["```", "~~~", "{code", "{noformat", "<pre>", "</pre>", "<details", "</details"];

/// Decodes a text, with `\n` at the ends of its lines. A carriage return ends a line only if the text has no line feed.
pub(super) fn decode(bytes: Vec<u8>) -> String {
    let text = String::from_utf8_lossy(&convert_to_utf8(bytes)).into_owned();
    if text.trim_end().contains('\n') { text } else { text.replace('\r', "\n") }
}

/// Removes colours, emphasis and invisible characters from a line, and replaces its escapes. The result can have several lines.
pub(super) fn clean_line(line: &str) -> String {
    let mut clean = String::with_capacity(line.len());
    let mut characters = line.chars();
    while let Some(c) = characters.next() {
        match c {
            // A sequence for a terminal ends with a letter.
            '\u{1b}' => drop(characters.find(char::is_ascii_alphabetic)),
            '\u{2010}'..='\u{2015}' | '\u{2212}' => clean.push('-'),
            _ if c.is_whitespace() => clean.push(' '),
            _ if is_invisible(c) => {}
            _ => clean.push(c),
        }
    }

    if clean.contains(['\\', '^', '<', '&']) {
        for (escape, meaning) in ESCAPES {
            clean = clean.replace(escape, meaning);
        }
    }

    if !clean.contains("**") {
        return clean;
    }
    // Two asterisks are Markdown emphasis, and are removed. Three or more are kept, because people mask addresses with them.
    let words = clean.split(' ');
    words.map(|word| if word.contains("***") { word.to_owned() } else { word.replace("**", "") }).join(" ")
}

/// Splits a line into words, without quotation marks, the `>` of a quoted mail and the `|` of a table.
pub(super) fn split_words(line: &str) -> impl Iterator<Item = &str> {
    let line = line.trim_start_matches(['>', ' ']);
    let is_fence =
        FENCES.iter().any(|fence| line.starts_with(fence)) && !line.trim_end().contains([' ', '_']);
    let line = if is_fence { "" } else { line };
    // Docker Compose prints the name of a service and a bar before each line.
    let prefix = line
        .split_once(" | ")
        .filter(|(name, _)| !name.trim().contains([' ', '>', ':']) && !name.eq_ignore_ascii_case("info"));
    let line = prefix.filter(|(name, _)| name.trim().len() < 40).map_or(line, |(_, rest)| rest);
    line.split(' ').map(trim_word).filter(|word| !word.is_empty())
}

fn trim_word(word: &str) -> &str {
    word.strip_suffix("\",").unwrap_or(word).trim_matches(['"', '\'', '`', '|', '“', '”'])
}

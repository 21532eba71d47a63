//! Replaces control characters in text from outside, such as names that nodes announce.

use std::borrow::Cow;

/// Replaces characters that can make a text look like another one with U+FFFD: control characters, and those that
/// change the direction of the text after them.
pub fn replace_control_characters(text: &str) -> Cow<'_, str> {
    if text.chars().any(is_misleading) {
        text.chars().map(|c| if is_misleading(c) { char::REPLACEMENT_CHARACTER } else { c }).collect()
    } else {
        Cow::Borrowed(text)
    }
}

/// Like `replace_control_characters`, for a text of several lines. It keeps the line feeds and tabs.
pub fn replace_in_lines(text: &str) -> String {
    let is_kept = |c: char| matches!(c, '\n' | '\t') || !is_misleading(c);
    text.replace("\r\n", "\n")
        .chars()
        .map(|c| if is_kept(c) { c } else { char::REPLACEMENT_CHARACTER })
        .collect()
}

/// Puts a name that contains spaces in quotation marks, so that it cannot be mistaken for a part of the exporter's sentence. For
/// example, an availability zone can have any name.
pub fn quote_free_text(name: &str) -> Cow<'_, str> {
    if !name.contains(char::is_whitespace) {
        return Cow::Borrowed(name);
    }
    Cow::Owned(format!("\"{}\"", name.replace(['"', '“', '”'], "'")))
}

/// Replaces misleading characters in a JSON text with `\u` escapes, which leaves its values unchanged. `serde_json` escapes only the
/// control characters below U+0020.
pub fn escape_in_json(json: &str) -> String {
    let mut escaped = String::with_capacity(json.len());
    for c in json.chars() {
        if c > ' ' && is_misleading(c) {
            escaped += &format!("\\u{:04x}", u32::from(c));
        } else {
            escaped.push(c);
        }
    }
    escaped
}

/// Whether a character can change a terminal, begin a line, or change the direction of the text after it.
pub fn is_misleading(c: char) -> bool {
    let changes_direction =
        matches!(c, '\u{61c}' | '\u{200e}' | '\u{200f}' | '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}');
    c.is_control() || changes_direction || matches!(c, '\u{2028}' | '\u{2029}')
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn escaped_json_has_the_same_values() {
        let value = serde_json::json!({ "zone": "a\u{1b}\u{7f}\u{9b}\u{202e}\\\u{2028}ü" });

        let escaped = escape_in_json(&format!("{value:#}"));

        assert_eq!(replace_in_lines(&escaped), escaped);
        assert_eq!(serde_json::from_str::<serde_json::Value>(&escaped).unwrap(), value);
    }

    #[test]
    fn replaces_only_misleading_characters() {
        for (text, expected) in [
            ("redis-0.redis:6379", "redis-0.redis:6379"),
            ("ü€😀 עברית", "ü€😀 עברית"),
            ("a\u{202e}b", "a\u{fffd}b"),
            ("a\r\nb\u{0}\u{1b}[2J", "a\u{fffd}\u{fffd}b\u{fffd}\u{fffd}[2J"),
        ] {
            assert_eq!(replace_control_characters(text), expected);
        }
    }
}

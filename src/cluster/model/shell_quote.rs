//! Quotes text for command lines that people paste into a shell.

use std::borrow::Cow;

use crate::model::control_characters::replace_control_characters;

/// Quotes a text so that a shell reads it as one word; text without special characters stays as it is. Nodes announce their
/// own names, and a name must not be able to run a command.
pub fn quote_for_shell(text: &str) -> Cow<'_, str> {
    let is_safe = text.chars().all(|c| c.is_ascii_alphanumeric() || ".:-+_/".contains(c));
    if !text.is_empty() && (text == "-" || !text.starts_with('-')) && is_safe {
        return Cow::Borrowed(text);
    }
    Cow::Owned(format!("'{}'", replace_control_characters(text).replace('\'', "'\\''")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn quotes_text_with_special_characters() {
        for (text, word) in [
            ("10.0.0.1", "10.0.0.1"),
            ("2001:db8::1", "2001:db8::1"),
            // A pattern for file names: zsh refuses the command if none matches.
            ("[2001:db8::1]:6379", "'[2001:db8::1]:6379'"),
            ("redis-0.redis:6379", "redis-0.redis:6379"),
            ("", "''"),
            ("-rf", "'-rf'"),
            ("+info", "+info"),
            ("+config|get", "'+config|get'"),
            ("a;reboot", "'a;reboot'"),
            ("$(reboot)`reboot`", "'$(reboot)`reboot`'"),
            ("it's", "'it'\\''s'"),
            ("a\nb", "'a\u{fffd}b'"),
        ] {
            assert_eq!(quote_for_shell(text), word);
        }
    }
}

//! The ACL rules that let the exporter read its watched keys, and no others.

use super::key_commands::KeyCommand;
use crate::model::control_characters::is_misleading;

/// Which rules a server accepts.
#[derive(Clone, Copy, Debug)]
pub struct AclSupport {
    /// `%R~`, which allows only reads of a key.
    pub has_read_patterns: bool,
    /// The command `CLIENT NO-TOUCH`.
    pub has_no_touch: bool,
}

impl AclSupport {
    /// The rules that allow the commands. Only a cluster that `has_schedules` needs `ZCOUNT`.
    pub fn list_command_rules(self, has_schedules: bool) -> Vec<String> {
        let mut rules = Vec::new();
        for command in KeyCommand::ALL {
            let is_needed = match command {
                KeyCommand::NoTouch => self.has_no_touch,
                KeyCommand::OverdueJobs => has_schedules,
                _ => true,
            };
            if is_needed {
                rules.push(format!("+{}", command.definition().name));
            }
        }
        rules
    }

    /// The rule that allows all keys, as `MEMORY USAGE` needs for a sample.
    pub fn choose_rule_for_all_keys(self) -> &'static str {
        if self.has_read_patterns { "%R~*" } else { "~*" }
    }

    /// The rule that allows one key. It is one word for `redis-cli`, whatever the name is.
    pub fn format_key_rule(self, name: &str) -> String {
        let mut rule = String::from(if self.has_read_patterns { "%R~" } else { "~" });
        for character in name.chars() {
            if matches!(character, '*' | '?' | '[' | ']' | '\\') {
                rule.extend(['\\', character]);
            } else if is_unsafe_in_rule(character) {
                // Each question mark stands for one byte.
                rule += &"?".repeat(character.len_utf8());
            } else {
                rule.push(character);
            }
        }
        rule
    }
}

/// Whether a character must not stand in the pattern of an ACL rule. Servers refuse a pattern with a space. `CONFIG REWRITE`
/// saves a quote without escaping it, and the server then does not start.
fn is_unsafe_in_rule(character: char) -> bool {
    character.is_whitespace() || is_misleading(character) || matches!(character, '"' | '\'')
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rule_for_a_key_is_no_pattern_and_one_word() {
        let newest = AclSupport { has_read_patterns: true, has_no_touch: true };

        for (name, rule) in [
            ("bull:{mail}:wait", "%R~bull:{mail}:wait"),
            ("*", r"%R~\*"),
            (r"a?[b]\", r"%R~a\?\[b\]\\"),
            ("x +@all\n", "%R~x?+@all?"),
            ("it's \"ü\"\u{202e}", "%R~it?s??ü????"),
        ] {
            assert_eq!(newest.format_key_rule(name), rule);
        }
    }
}

//! Makes nouns, verbs and pronouns agree with a number: `1 node sends`, `2 nodes send`.

use std::fmt::Display;

/// Returns a count with a noun whose plural adds an `s`: `1 node`, `2 nodes`.
pub fn format_count<N: Copy + Display + From<u8> + PartialEq>(count: N, singular: &str) -> String {
    format!("{count} {singular}{}", choose_form(count, "", "s"))
}

/// Returns a count with the words that agree with it: `1 primary has`, `2 primaries have`.
pub fn format_count_with<N: Copy + Display + From<u8> + PartialEq>(
    count: N,
    singular: &str,
    plural: &str,
) -> String {
    format!("{count} {}", choose_form(count, singular, plural))
}

/// Returns `singular` for a count of 1, and `plural` for every other count. For words that do not follow the number directly.
pub fn choose_form<'a, N: From<u8> + PartialEq>(count: N, singular: &'a str, plural: &'a str) -> &'a str {
    if count == N::from(1_u8) { singular } else { plural }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_one_is_singular() {
        assert_eq!(
            [0_usize, 1, 21].map(|count| format_count(count, "node")),
            ["0 nodes", "1 node", "21 nodes"]
        );
        assert_eq!(format_count_with(1_u32, "primary has", "primaries have"), "1 primary has");
        assert_eq!(format_count_with(2_u64, "primary has", "primaries have"), "2 primaries have");
    }
}

//! Replaces parts of the shipped files. People read and edit these files, so a part can change without notice.

use anyhow::ensure;

/// Replaces each occurrence of `part` in the text of a shipped file.
///
/// # Errors
/// The text lacks the part, so the exported file would lack the user's option.
pub(super) fn replace_part(text: &str, part: &str, replacement: &str) -> anyhow::Result<String> {
    ensure!(text.contains(part), "found no {part:?} in the shipped file");
    Ok(text.replace(part, replacement))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn replaces_all_occurrences_and_fails_without_one() {
        assert_eq!(replace_part("a b a", "a", "c").unwrap(), "c b c");

        let error = replace_part("a b a", "d", "c").unwrap_err();
        assert_eq!(error.to_string(), r#"found no "d" in the shipped file"#);
    }
}

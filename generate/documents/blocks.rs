//! Replaces the generated tables and code blocks of a document. The text around them is written by hand.

use anyhow::{Result, ensure};

/// Replaces the first table or code block below a heading.
pub(super) fn replace_block(document: &str, heading: &str, block: &str) -> Result<String> {
    let mut lines = document.lines();
    let mut before: Vec<&str> = Vec::new();
    let mut replaced = "";

    for line in lines.by_ref() {
        let is_below = before.contains(&heading);
        ensure!(!(is_below && line.starts_with('#')), "found no table or code block below `{heading}`");
        if is_below && (line.starts_with('|') || line.starts_with("```")) {
            replaced = line;
            break;
        }
        before.push(line);
    }
    ensure!(!replaced.is_empty(), "found no heading `{heading}` with a table or a code block");

    let is_table = replaced.starts_with('|');
    let mut after: Vec<&str> = lines
        .skip_while(|line| if is_table { line.starts_with('|') } else { !line.starts_with("```") })
        .collect();
    if !is_table {
        ensure!(!after.is_empty(), "the code block below `{heading}` has no end");
        after.remove(0);
    }

    Ok([before, block.lines().collect(), after].concat().join("\n") + "\n")
}

/// Formats a table. Vertical bars in cells are escaped.
pub(super) fn table<const N: usize>(head: [&str; N], rows: impl IntoIterator<Item = [String; N]>) -> String {
    let line =
        |cells: [String; N]| format!("| {} |\n", cells.map(|cell| cell.replace('|', "\\|")).join(" | "));
    let rows: String = rows.into_iter().map(line).collect();
    format!("{}|{}\n{rows}", line(head.map(str::to_owned)), "---|".repeat(N))
}

/// Formats words as code, separated by commas.
pub(super) fn codes<T: AsRef<str>>(words: impl IntoIterator<Item = T>) -> String {
    words.into_iter().map(|word| format!("`{}`", word.as_ref())).collect::<Vec<_>>().join(", ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn replaces_only_the_first_block_below_the_heading() {
        let document = "# A\n| a |\n\n## B\ntext\n\n| b |\n| b |\n\n| c |\n";
        assert_eq!(
            replace_block(document, "## B", "| new |").unwrap(),
            "# A\n| a |\n\n## B\ntext\n\n| new |\n\n| c |\n"
        );

        let document = "# A\n```sh\n| a |\n```\nend\n";
        assert_eq!(replace_block(document, "# A", "```\nb\n```\n").unwrap(), "# A\n```\nb\n```\nend\n");
    }

    #[test]
    fn refuses_a_document_without_the_block() {
        for document in ["# B\n| b |\n", "# A\ntext\n# B\n| b |\n", "# A\n```\nno end\n"] {
            let error = replace_block(document, "# A", "| new |").unwrap_err();

            assert!(error.to_string().contains("`# A`"), "{error}");
        }
    }
}

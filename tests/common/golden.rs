//! Compares texts with golden files, or writes these under `UPDATE=1`.

use std::fmt::Write as _;
use std::fs;

use super::paths::repository_root;

/// How many changed lines of each text a failure shows.
const SHOWN: usize = 12;

/// Compares `actual` with the file at `path`, relative to the repository. With `UPDATE=1` in the environment it writes the
/// file instead.
///
/// The name of the calling test must end with `_up_to_date`, because `make docs` runs only those tests.
pub fn golden(path: &str, actual: &str) {
    let file = repository_root().join(path);
    if std::env::var("UPDATE").is_ok_and(|update| update == "1") {
        fs::create_dir_all(file.parent().unwrap()).unwrap();
        fs::write(&file, actual).unwrap();
        return;
    }

    let expected = fs::read_to_string(&file)
        .unwrap_or_else(|error| panic!("{path}: {error}; write it with UPDATE=1 cargo test"));
    if let Some(difference) = difference(&expected, actual) {
        panic!("{path} differs; if the change is meant: UPDATE=1 cargo test\n{difference}");
    }
}

/// Like [`golden`], for the output below a command in a document. The output ends with its block of code.
pub fn golden_output(path: &str, command: &str, output: &str) {
    let page = fs::read_to_string(repository_root().join(path)).unwrap();
    let prompt = format!("$ {command}\n");
    let (before, rest) = page.split_once(&prompt).unwrap_or_else(|| panic!("{path} lacks {prompt}"));
    let (_, after) = rest.split_once("```\n").unwrap();

    golden(path, &format!("{before}{prompt}{output}```\n{after}"));
}

/// The first differing lines and the two before them: `-` is the file, `+` the new text.
fn difference(expected: &str, actual: &str) -> Option<String> {
    if expected == actual {
        return None;
    }

    let old: Vec<_> = expected.lines().collect();
    let new: Vec<_> = actual.lines().collect();
    let same = old.iter().zip(&new).take_while(|(a, b)| a == b).count();
    let tail = |lines: &[&str]| lines.len() - same;
    let after = old.iter().rev().zip(new.iter().rev()).take_while(|(a, b)| a == b).count();
    let after = after.min(tail(&old)).min(tail(&new));

    let mut text = String::new();
    for (number, line) in old.iter().enumerate().take(same).skip(same.saturating_sub(2)) {
        writeln!(text, "  {:>5} {line}", number + 1).unwrap();
    }

    for (sign, lines) in [('-', &old), ('+', &new)] {
        let changed = &lines[same..lines.len() - after];
        for (number, line) in changed.iter().enumerate().take(SHOWN) {
            writeln!(text, "{sign} {:>5} {line}", same + number + 1).unwrap();
        }
        if changed.len() > SHOWN {
            writeln!(text, "{sign}       … {} more lines", changed.len() - SHOWN).unwrap();
        }
    }

    if old == new {
        text.push_str("the lines are the same: the line ends differ\n");
    }
    Some(text)
}

#[test]
fn shows_changed_lines_with_two_lines_before() {
    assert_eq!(difference("a\nb\n", "a\nb\n"), None);

    let expected = "1\n2\n3\nold\n5\n6\n";
    let shown = difference(expected, "1\n2\n3\nnew\nmore\n5\n6\n").unwrap();
    assert_eq!(shown, "      2 2\n      3 3\n-     4 old\n+     4 new\n+     5 more\n");

    assert_eq!(difference("a\na\n", "a\n").unwrap(), "      1 a\n-     2 a\n");
    assert!(difference("a\n", "a").unwrap().contains("line ends"));
}

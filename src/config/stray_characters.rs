//! Finds characters that get into a configuration when it is copied from a web page, a chat or a word processor, such as typographic
//! quotes. Parsers take them for part of a key or value, or report an error at another place.

use rce_cluster::model::text_encoding::is_invisible;

/// Finds the first stray character in each line. Returns its offset, and what to do about it.
pub(super) fn find_stray_characters(text: &str) -> Vec<(usize, &'static str)> {
    let mut found = Vec::new();
    let mut start = 0;
    for line in text.split_inclusive('\n') {
        found.extend(find_in_line(line).map(|(offset, message)| (start + offset, message)));
        start += line.len();
    }
    found
}

/// Finds the first stray character in a line, and returns its offset and the advice. Comments and quoted text may contain
/// anything.
fn find_in_line(line: &str) -> Option<(usize, &'static str)> {
    if ["```", "~~~"].iter().any(|fence| line.trim_start().starts_with(fence)) {
        return Some((0, "a code fence of Markdown: remove this line"));
    }

    let mut quote = None;
    let mut previous = ' ';
    for (offset, c) in line.char_indices() {
        let begins_word = " \t[{,=".contains(previous);
        previous = c;
        match c {
            _ if quote.is_some() => quote = quote.filter(|quote| *quote != c),
            '"' | '\'' if begins_word => quote = Some(c),
            '#' if begins_word => return None,
            '“' | '”' | '„' | '‘' | '’' | '«' if begins_word => {
                return Some((offset, "a typographic quote, which counts as text: use \""));
            }
            '–' | '—' | '•' if line.trim_start().starts_with(c) => {
                return Some((offset, "a typographic dash or bullet: use -"));
            }
            '：' | '，' | '＝' => {
                return Some((offset, "a full-width sign, which counts as text: use that of ASCII"));
            }
            _ if !is_invisible(c) => {}
            _ if c.is_whitespace() => {
                return Some((offset, "a no-break space or another special one: use plain spaces"));
            }
            _ => return Some((offset, "an invisible character: type this line again")),
        }
    }
    None
}

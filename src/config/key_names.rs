//! Finds mistakes in the names of watched keys. They would go unnoticed, because a key that does not exist has the length 0, like an empty
//! queue.

/// The settings that list names of keys.
pub(super) const KEY_LISTS: [&str; 2] = ["watched_keys", "watched_schedules"];

/// The error for a name with a hash tag and without quotes.
pub(super) const NEEDS_QUOTES: &str =
    "YAML reads braces as a map: put the name of the key in quotes, as in \"{tag}key\"";

/// Finds the first unquoted `{` in `watched_keys` or `watched_schedules`, and returns its offset. YAML reads a hash tag without quotes, as
/// in `{tag}key`, as a map.
pub(super) fn find_unquoted_brace(text: &str) -> Option<usize> {
    let mut offset = 0;
    for line in text.split_inclusive('\n') {
        let code = line.split('#').next().unwrap_or_default();
        for setting in KEY_LISTS {
            let Some(position) = code.find(&format!("{setting}:")) else { continue };
            let start = offset + position + setting.len() + 1;
            if let Some(brace) = find_brace_in_value(text.get(start..)?) {
                return Some(start + brace);
            }
        }
        offset += line.len();
    }
    None
}

/// Finds the first unquoted brace in the value of a setting. `text` begins after the colon of the setting.
fn find_brace_in_value(text: &str) -> Option<usize> {
    let mut offset = 0;
    for line in text.split_inclusive('\n') {
        let value = line.trim_start();
        let start = offset + line.len() - value.len();
        let item = value.trim_start_matches(['-', ' ']);

        if value.starts_with('[') {
            return find_brace_in_brackets(text.get(start..)?).map(|brace| start + brace);
        }
        // A line with a key and a colon begins the next setting or the next cluster, so the list has ended.
        if !value.starts_with('#') && (item.contains(": ") || item.trim_end().ends_with(':')) {
            return None;
        }
        if item.starts_with('{') {
            return Some(offset + line.len() - item.len());
        }
        offset += line.len();
    }
    None
}

/// Finds the first unquoted brace in a list between brackets. There, YAML allows no brace anywhere in a name without quotes.
fn find_brace_in_brackets(text: &str) -> Option<usize> {
    // The character that ends the present quotation or comment.
    let mut end = None;
    for (offset, character) in text.char_indices() {
        match (end, character) {
            (Some(wanted), _) if character == wanted => end = None,
            (Some(_), _) => {}
            (None, '"' | '\'') => end = Some(character),
            (None, '#') => end = Some('\n'),
            (None, '{') => return Some(offset),
            (None, ']') => return None,
            (None, _) => {}
        }
    }
    None
}

/// Returns a warning if the name of a watched key looks like a mistake: `db0=name`, a pattern, or a name with the dash, bracket or quote of
/// a list.
pub(super) fn find_syntax_in_name(name: &str) -> Option<&'static str> {
    let database = name.split_once('=').and_then(|(database, _)| database.strip_prefix("db"));
    if database.is_some_and(|number| number.parse::<u32>().is_ok()) {
        return Some("a name has no database, unlike in redis_exporter: write only what follows the =");
    }
    if name.contains('*') {
        return Some("a name is never a pattern: only the key with exactly this name is watched");
    }
    if name.starts_with('-') {
        return Some("the dash is part of the name: in a list, a space must follow each dash");
    }
    if name.starts_with('[') || (name.ends_with(']') && !name.contains('[')) {
        return Some(
            "the bracket is part of the name: in a variable, write only the names with commas between them",
        );
    }
    if name.starts_with(['"', '\'']) {
        return Some("the quote is part of the name: in a variable, write the names without quotes");
    }
    None
}

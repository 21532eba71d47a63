//! The prefixes of a key. Each word before the first id ends one: `prod:reports:17` has the prefixes `prod:reports` and `prod`. The empty
//! prefix is the parent of all others.

use super::name_ids::cut_before_id;

/// The longest prefix in bytes.
const LONGEST_PREFIX: usize = 64;

/// The bytes of a name that are searched for ids. A mail address can begin in the prefix, and have its domain far behind it.
const SEARCHED_BYTES: usize = 256;

/// Returns the longest prefix of a key, without the braces of a hash tag. It is never the whole name.
///
/// Words end at each character that is no letter or digit, and at the `separator`. A separator with letters or digits becomes a colon.
pub fn find_prefix(name: &[u8], separator: &str) -> String {
    let mut text = String::from_utf8_lossy(name.get(..SEARCHED_BYTES).unwrap_or(name)).into_owned();
    if separator.contains(char::is_alphanumeric) {
        text = text.replace(separator, ":");
    }

    let (version, rest) = split_version(&text);
    let rest = remove_braces(rest);
    let words = cut_before_id(&rest).unwrap_or_else(|| remove_last_word(&rest));

    let whole = format!("{version}{words}");
    let mut prefix = whole.trim_end_matches(is_separator);
    while prefix.len() > LONGEST_PREFIX {
        prefix = find_parent(prefix);
    }
    prefix.to_owned()
}

/// Splits off the version that Django puts before each key of its cache, as in `:1:`. It is the same in all keys, and so no id.
fn split_version(name: &str) -> (&str, &str) {
    let version = name.strip_prefix(':').and_then(|rest| rest.split_once(':'));
    match version {
        Some((number, _)) if number.len() <= 2 && number.parse::<u8>().is_ok() => {
            name.split_at(number.len() + "::".len())
        }
        _ => ("", name),
    }
}

/// Removes the braces of hash tags. A brace between two words becomes a colon. A later tag of one character only chooses a slot, so it ends
/// the name like an id.
fn remove_braces(name: &str) -> String {
    let mut text = String::with_capacity(name.len());
    for part in name.split_inclusive(['{', '}']) {
        let words = part.trim_end_matches(['{', '}']);
        if text.ends_with(char::is_alphanumeric) && words.starts_with(char::is_alphanumeric) {
            text.push(':');
        }
        if !text.is_empty() && part.ends_with('}') && words.len() == 1 {
            return text + "0";
        }
        text += words;
    }
    text
}

/// Returns the next shorter prefix. That of `shop7` is `shop`, which is also the prefix of `shop12`.
pub fn find_parent(prefix: &str) -> &str {
    let without_number = prefix.trim_end_matches(|c: char| c.is_ascii_digit());
    let letters = without_number.len() - remove_last_word(without_number).len();
    if without_number.len() < prefix.len() && letters >= 3 {
        return without_number;
    }
    remove_last_word(prefix).trim_end_matches(is_separator)
}

/// Lists a prefix, its parent and so on. The last entry is the empty prefix.
pub fn list_with_ancestors(prefix: &str) -> impl Iterator<Item = &str> {
    std::iter::successors(Some(prefix), |prefix| (!prefix.is_empty()).then(|| find_parent(prefix)))
}

fn remove_last_word(text: &str) -> &str {
    text.trim_end_matches(char::is_alphanumeric)
}

fn is_separator(character: char) -> bool {
    !character.is_alphanumeric()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn prefix_ends_before_the_first_id_or_the_last_word() {
        for (name, prefix) in [
            (&b"session:4711"[..], "session"),
            (b"prod:reports:17", "prod:reports"),
            (b"bull:{mail}:81", "bull:mail"),
            (b"bull:{mail}:completed", "bull:mail"),
            (b"celery-task-meta-550e8400-e29b-41d4-a716-446655440000", "celery-task-meta"),
            (b"sess_81723", "sess"),
            (b":1:views.decorators.cache.cache_page.d41d8cd98f00", ":1:views.decorators.cache.cache_page"),
            (b":1:4711", ":1"),
            (b"{user:17}:cart", "user"),
            (b"{queue}jobs:7", "queue:jobs"),
            (b"lock:{b}:jobs:7", "lock"),
            (b"user:alice:cart", "user:alice"),
            (b"counter", ""),
            (b"ann@example.com:cart", ""),
            (b"+15555550123:7", ""),
            (b"\xff:1", ""),
            (b"image:\xff\x00abc:x", "image"),
        ] {
            assert_eq!(find_prefix(name, ":"), prefix);
        }
    }

    #[test]
    fn configured_separator_ends_words_too() {
        assert_eq!(find_prefix(b"shop::cart::7", "::"), "shop::cart");
        assert_eq!(find_prefix(b"shopXcartXalice", "X"), "shop:cart");
    }

    #[test]
    fn long_prefix_loses_whole_words() {
        assert_eq!(find_prefix("reports:".repeat(99).as_bytes(), ":").len(), 63);
    }

    #[test]
    fn ancestors_end_with_the_empty_prefix() {
        let list = |prefix| Vec::from_iter(list_with_ancestors(prefix));

        assert_eq!(list(":1:shop7..v2"), [":1:shop7..v2", ":1:shop7", ":1:shop", ":1", ""]);
        assert_eq!(list(""), [""]);
    }
}

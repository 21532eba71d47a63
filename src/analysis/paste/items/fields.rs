//! Recognises the fields and section headings of INFO and CLUSTER INFO, one in a line or many.

use super::Item;
use super::origins::{find_origin, is_heading};

const SECTIONS: [&str; 15] = [
    "Server",
    "Clients",
    "Memory",
    "Persistence",
    "Threads",
    "Stats",
    "Replication",
    "CPU",
    "Modules",
    "Commandstats",
    "Errorstats",
    "Latencystats",
    "Cluster",
    "Keyspace",
    "Keysizes",
];

/// The keys without an underscore, and without the number that some of them end with. All other keys have an underscore.
const SHORT_KEYS: [&str; 11] = [
    "os",
    "hz",
    "role",
    "loading",
    "maxmemory",
    "maxclients",
    "executable",
    "module",
    "listener",
    "slave",
    "db",
];

/// The items of a line with fields or a section heading; `None` for any other line, also for a sentence that quotes a field.
pub(super) fn find_fields(words: &[&str]) -> Option<Vec<Item>> {
    // Markdown shows a heading without its `#`.
    if let [word] = words
        && let Some(section) = find_section(word.trim_start_matches('#'))
    {
        return Some(vec![Item::Section(section)]);
    }

    let first = (0..words.len()).find(|at| find_item(words, *at).is_some())?;
    let (prefix, rest) = words.split_at(first);
    let mut items: Vec<Item> = (0..rest.len()).filter_map(|at| find_item(rest, at)).collect();
    if let [Item::Field(key, value)] = &items[..] {
        if is_heading(prefix) {
            return None;
        }
        if prefix.is_empty() && rest.len() > 3 && rest[1..4].iter().all(|word| is_plain_word(word)) {
            items = vec![Item::FieldInSentence(key.clone(), value.clone())];
        }
    }

    let origin = find_origin(prefix);
    if origin.is_none()
        && prefix.iter().any(|word| is_plain_word(word) && !word.starts_with("std") && word.len() > 1)
    {
        return None;
    }
    Some(origin.map(Item::Origin).into_iter().chain(items).collect())
}

/// The field or section heading that begins with this word.
fn find_item(words: &[&str], at: usize) -> Option<Item> {
    let next = words.get(at + 1).copied();
    if words[at] == "#" {
        let is_title = words.get(at + 2).is_some_and(|word| *word != "#" && split_field(word).is_none());
        if is_title {
            return None;
        }
        return find_section(next?).map(Item::Section);
    }

    let (key, value) = split_field(words[at])?;
    let value = match next.filter(|word| *word != "#" && split_field(word).is_none()) {
        // Client libraries print a space after the colon.
        Some(next) if value.is_empty() => next.to_owned(),
        // The field `os` keeps its second word, because managed services are recognised by the first two.
        Some(next) if key == "os" => format!("{value} {next}"),
        _ => value.to_owned(),
    };

    // Cuts off a remark that follows the value without a space.
    let value = value.split(|c: char| c == '#' || c == '<' || !c.is_ascii()).next().unwrap_or_default();
    Some(Item::Field(key.to_owned(), value.trim_end_matches([',', '}', '"', '\'']).to_owned()))
}

fn find_section(word: &str) -> Option<&'static str> {
    SECTIONS.into_iter().find(|section| *section == word)
}

fn split_field(word: &str) -> Option<(&str, &str)> {
    let (key, value) = word.split_once(':')?;
    let key = key.trim_matches(['{', '"', '\'']);
    let is_key = key.starts_with(|c: char| c.is_ascii_lowercase())
        && key.chars().all(|c| c.is_ascii_alphanumeric() || "_-|.".contains(c))
        && (key.contains('_') || SHORT_KEYS.contains(&key.trim_end_matches(|c: char| c.is_ascii_digit())));
    // A word that ends with `>` is a prompt, such as `my_host:6379>`, and not a field.
    (is_key && !value.ends_with('>')).then_some((key, value))
}

fn is_plain_word(word: &str) -> bool {
    word.chars().all(char::is_alphabetic)
}

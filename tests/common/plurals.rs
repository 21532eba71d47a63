//! Finds a plural noun after the number 1, as in "1 nodes send" and "1 more findings".

/// The things that texts count.
const PLURALS: [&str; 22] = [
    "batches",
    "bytes",
    "clients",
    "clusters",
    "commands",
    "events",
    "findings",
    "functions",
    "keys",
    "libraries",
    "nodes",
    "peers",
    "primaries",
    "replicas",
    "scripts",
    "settings",
    "shards",
    "slots",
    "steps",
    "syncs",
    "tables",
    "votes",
];

/// Words that can stand between a number and its noun.
const QUALIFIERS: [&str; 10] =
    ["connected", "full", "known", "live", "more", "node", "orphaned", "other", "risky", "voting"];

/// Words after which a number is a name and no count.
const NUMBERED: [&str; 5] = ["database", "epoch", "slot", "step", "version"];

/// Whether the number 1 stands before a plural noun. Only a word of its own is that number: `21`, `0.1`, `:1` and `-1` are not.
pub fn has_plural_after_one(text: &str) -> bool {
    if !text.contains("1 ") {
        return false;
    }

    let words: Vec<&str> = text.split_whitespace().collect();
    for (index, word) in words.iter().enumerate() {
        if word.trim_start_matches('(') != "1" {
            continue;
        }

        let before = if index == 0 { "" } else { words[index - 1].trim_start_matches('(') };
        if NUMBERED.iter().any(|numbered| numbered.eq_ignore_ascii_case(before)) {
            continue;
        }

        let noun = words[index + 1..].iter().copied().find(|word| !QUALIFIERS.contains(word)).unwrap_or("");
        if PLURALS.contains(&noun.trim_end_matches(['.', ',', ':', ';', '?', ')'])) {
            return true;
        }
    }

    false
}

/// Fails if the number 1 stands before a plural noun.
pub fn assert_singular_after_one(text: &str) {
    assert!(
        !has_plural_after_one(text),
        "a plural after the number 1, see src/cluster/model/plural.rs: {text}"
    );
}

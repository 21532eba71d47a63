//! Converts the name of a cluster into a safe stem for its file names.

use ring::digest::{SHA256, digest};

/// The most characters of a cluster name that are kept in the stem, before its hash.
const MAX_READABLE: usize = 64;

/// The number of bytes of the SHA-256 hash that are kept in the stem.
const HASH_BYTES: usize = 16;

/// Converts the name of a cluster into the stem of a file name. A simple name such as `orders-eu.1` stays as it is. Any other name gets a
/// `+` and a hash, and simple names contain no `+`. The result has no capital letters, because some file systems ignore case.
pub(crate) fn to_file_stem(cluster: &str) -> String {
    let is_simple = |c: char| matches!(c, 'a'..='z' | '0'..='9' | '-' | '_' | '.');
    if cluster.chars().all(is_simple) && cluster.starts_with(|c: char| c.is_ascii_alphanumeric()) {
        return cluster.to_owned();
    }

    let mut stem = String::new();
    for c in cluster.chars().take(MAX_READABLE) {
        stem.push(if c.is_ascii_alphanumeric() { c.to_ascii_lowercase() } else { '_' });
    }

    stem.push('+');
    for byte in digest(&SHA256, cluster.as_bytes()).as_ref().iter().take(HASH_BYTES) {
        stem += &format!("{byte:02x}");
    }
    stem
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    /// A change of the stems would lose the files of earlier versions.
    #[test]
    fn stems_never_change() {
        assert_eq!(to_file_stem("orders-eu.1"), "orders-eu.1");
        assert_eq!(to_file_stem("Orders EU"), "orders_eu+d190aaa599cd4be646994553dd5a6fe0");
    }

    #[test]
    fn different_names_get_different_stems_that_are_safe() {
        let long = ["ü".repeat(64), "a".repeat(128), "A".repeat(128), "A".repeat(127) + "B"];
        let short = [".", "..", "_", "-rf", "a", "A", "a b", "a_b", "a\\b", "ä", "ö", &to_file_stem("A")];
        let names = Vec::from_iter(long.iter().map(String::as_str).chain(short));

        let stems = BTreeSet::from_iter(names.iter().map(|name| to_file_stem(name)));

        assert_eq!(stems.len(), names.len());
        for stem in stems {
            assert!(stem.len() <= 128, "{stem}");
            assert!(!stem.starts_with(['.', '-']), "{stem}");
            assert!(stem.chars().all(|c| matches!(c, 'a'..='z' | '0'..='9' | '_' | '+')), "{stem}");
        }
    }
}

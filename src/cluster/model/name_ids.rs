//! Finds where the part of a name begins that tells one user, request or process from another. This is the only rule for such ids. It
//! serves the names of keys and of clients, which become labels only up to that place.

use super::control_characters::is_misleading;

/// The ways to write the `@` of a mail address.
const AT_SIGNS: [&str; 5] = ["@", "%40", "%2540", "_at_", "-at-"];

/// The characters of the random parts in the name of a Kubernetes pod.
const POD_ALPHABET: &str = "bcdfghjklmnpqrstvwxz2456789";

/// A word with more characters is an id, whatever it looks like.
const LONGEST_WORD: usize = 24;

/// Returns the text before the first id of a name; `None` if the name has no id.
pub(crate) fn cut_before_id(name: &str) -> Option<&str> {
    let host_or_binary = name.char_indices().find_map(|(index, character)| match character {
        '@' => Some(index + 1),
        _ => (is_misleading(character) || character == char::REPLACEMENT_CHARACTER).then_some(index),
    });

    let starts = [find_mail_address(name), find_id_word(name), host_or_binary];
    name.get(..starts.into_iter().flatten().min()?)
}

fn find_mail_address(name: &str) -> Option<usize> {
    let is_in_domain = |c: char| c.is_alphanumeric() || "-.%".contains(c);
    let is_in_mailbox = |c: char| c.is_alphanumeric() || "-.%_+'".contains(c);

    let signs = AT_SIGNS.iter().flat_map(|sign| name.match_indices(sign));
    let starts = signs.filter_map(|(index, sign)| {
        let domain = name.get(index + sign.len()..)?.split(|c| !is_in_domain(c)).next()?;
        if !domain.contains(['.', '%']) {
            return None;
        }
        Some(name.get(..index)?.trim_end_matches(is_in_mailbox).len())
    });
    starts.min()
}

fn find_id_word(name: &str) -> Option<usize> {
    let mut start = 0;
    let mut follows_hyphen = false;
    for part in name.split_inclusive(|c: char| !c.is_alphanumeric()) {
        let word = part.trim_end_matches(|c: char| !c.is_alphanumeric());
        if follows_hyphen && is_part_of_pod_name(word) {
            return Some(start);
        }

        if is_id(word) {
            // `worker12` keeps its letters, unless they may be the beginning of a hexadecimal number.
            let letters = word.trim_end_matches(|c: char| c.is_ascii_digit());
            let is_numbered_word =
                letters.chars().all(char::is_alphabetic) && !is_hexadecimal(letters) && !is_id(letters);
            return Some(if is_numbered_word { start + letters.len() } else { start });
        }

        start += part.len();
        follows_hyphen = part.ends_with('-');
    }
    None
}

/// Whether a word may be the suffix of a pod, which has 5 characters, or the hash of its template, which has up to 10.
fn is_part_of_pod_name(word: &str) -> bool {
    matches!(word.len(), 5 | 8..=10) && word.chars().all(|c| POD_ALPHABET.contains(c))
}

fn is_id(word: &str) -> bool {
    let length = word.chars().count();
    let has_id_digits = match word.chars().filter(|c| c.is_numeric()).count() {
        0 => is_hexadecimal(word) && length >= 8,
        1 => length == 1 || (is_hexadecimal(word) && length >= 4),
        _ => !matches!(word, "i18n" | "l10n"),
    };
    has_id_digits || length > LONGEST_WORD || has_random_case(word) || is_unpronounceable(word)
}

fn is_hexadecimal(word: &str) -> bool {
    word.bytes().all(|byte| byte.is_ascii_hexdigit())
}

/// Whether the case changes as often as in Base64. `getUserById` has 4 parts for its 11 characters, and `YWxpYUBleGEu` has 6 for 12.
fn has_random_case(word: &str) -> bool {
    let begins_part = |pair: &&[u8]| match pair {
        [before, next] => {
            let is_new_capital = next.is_ascii_uppercase() && !before.is_ascii_uppercase();
            is_new_capital || before.is_ascii_digit() != next.is_ascii_digit()
        }
        _ => false,
    };
    let ends_capitals = |three: &&[u8]| matches!(three, [b'A'..=b'Z', b'A'..=b'Z', b'a'..=b'z']);

    let bytes = word.as_bytes();
    let parts =
        1 + bytes.windows(2).filter(begins_part).count() + bytes.windows(3).filter(ends_capitals).count();
    let least_part_length = if word.len() < 16 { 2.7 } else { 3.2 };
    parts >= 4 && (word.len() as f64) < parts as f64 * least_part_length
}

/// Whether a long word has as few vowels as random letters have.
fn is_unpronounceable(word: &str) -> bool {
    let between_vowels = word.split(|c: char| "aeiouy".contains(c.to_ascii_lowercase()));
    let longest_run = between_vowels.clone().map(str::len).max().unwrap_or(0);
    let vowels = between_vowels.count() - 1;
    word.is_ascii() && word.len() >= 12 && (longest_run >= 7 || (longest_run >= 5 && vowels * 4 < word.len()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn words_are_no_ids() {
        for name in [
            "",
            "s3-sync-v2",
            "oauth2.i18n.k8s",
            "getUserById::OAuth2Token",
            "PrometheusMetricsStorage",
            "httprequest_healthchecks",
            "created_at_index",
            "orders-mysql",
            "größe:名前",
        ] {
            assert_eq!(cut_before_id(name), None, "{name}");
        }
    }

    #[test]
    fn name_ends_before_numbers_tokens_addresses_and_suffixes_of_pods() {
        for (name, kept) in [
            ("worker-7", "worker-"),
            ("worker12", "worker"),
            ("job:fa0912", "job:"),
            ("job:deadbeef", "job:"),
            ("550e8400-e29b-41d4-a716-446655440000", ""),
            ("sms:+1-555-555-0123", "sms:+"),
            ("token_4f9a1c7e2b8d6035", "token_"),
            ("key_qLyjWDarjtTzdpXc", "key_"),
            ("key_qlxjwdarjtzdpxc", "key_"),
            ("bull:e21haWx9", "bull:"),
            ("cart:ann.lee+shop@example.com:7", "cart:"),
            ("cart:ann_lee%40example%2Ecom", "cart:"),
            ("cart:ann_at_example.com", "cart:"),
            ("cart:YW5uQGV4YW1wbGUuY29t", "cart:"),
            ("celery@web", "celery@"),
            ("api-7d9f8b6c4-xkqzp", "api-"),
            ("api-dcfbbdwcx-xkqzp", "api-"),
            ("agent-xkqzp", "agent-"),
            ("agent-xkq42", "agent-"),
            ("a\nb", "a"),
        ] {
            assert_eq!(cut_before_id(name), Some(kept), "{name}");
        }
    }
}

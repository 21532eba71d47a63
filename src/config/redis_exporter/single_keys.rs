//! Converts `--check-single-keys` and `--check-single-streams` of redis_exporter into the key `watched_keys`.

use itertools::Itertools;
use percent_encoding::percent_decode_str;

use super::quote;
use rce_cluster::model::watched_keys::{MAX_KEYS, MAX_NAME_BYTES};

/// The flags that list keys.
pub(super) const FLAGS_WITH_KEYS: [&str; 2] = ["check-single-keys", "check-single-streams"];

/// The keys that the flags in `FLAGS_WITH_KEYS` list.
#[derive(Default)]
pub(super) struct SingleKeys {
    names: Vec<String>,
    /// A comment for each item that cannot be watched.
    left_out: Vec<String>,
}

impl SingleKeys {
    /// Adds a list such as `db0=celery,orders`. `origin` is its flag or variable.
    pub(super) fn add_list(&mut self, origin: &str, list: &str) {
        for item in list.split(',').map(str::trim).filter(|item| !item.is_empty()) {
            match parse_item(item) {
                Ok(name) if self.names.contains(&name) => {}
                Ok(name) if self.names.len() < MAX_KEYS => self.names.push(name),
                Ok(_) => self.leave_out(origin, item, &format!("at most {MAX_KEYS} keys can be watched")),
                Err(reason) => self.leave_out(origin, item, &reason),
            }
        }
    }

    fn leave_out(&mut self, origin: &str, item: &str, reason: &str) {
        self.left_out.push(format!("# {origin}, item {item:?}: {reason}.\n"));
    }

    /// Writes the setting `watched_keys` for one cluster. The text is empty if there are no keys.
    pub(super) fn to_setting(&self) -> String {
        if self.names.is_empty() {
            return String::new();
        }

        let names = self.names.iter().map(|name| quote(name)).join(", ");
        format!(
            "    # The lengths of these keys, and the consumer groups of streams. Values are not read, and a name is never a pattern.\n    \
             watched_keys: [{names}]\n"
        )
    }

    /// The comments about items that were not converted.
    pub(super) fn describe_left_out(&self) -> String {
        self.left_out.concat()
    }
}

/// Extracts the name of the key from `NAME` or `db0=NAME`, and decodes it. redis_exporter expects the name to be URL-encoded.
fn parse_item(item: &str) -> Result<String, String> {
    let (database, encoded) = item.split_once('=').unwrap_or(("0", item));
    let database = database.trim().trim_start_matches("db");
    if encoded.contains('=') || database.parse::<u32>().is_err() {
        return Err("wanted NAME or db0=NAME".to_owned());
    }
    if database != "0" {
        return Err("only keys of database 0 can be watched".to_owned());
    }

    let with_spaces = encoded.trim().replace('+', " ");
    match percent_decode_str(&with_spaces).decode_utf8() {
        Ok(name) if (1..=MAX_NAME_BYTES).contains(&name.len()) => Ok(name.into_owned()),
        _ => Err(format!("a name must have 1 to {MAX_NAME_BYTES} bytes in UTF-8")),
    }
}

//! Validation of the key `watched_keys` of a cluster.

use std::sync::Arc;

use crate::config::errors::Section;
use crate::config::key_names::find_syntax_in_name;
use rce_cluster::model::units::Text;
use rce_cluster::model::watched_keys::{MAX_KEYS, MAX_NAME_BYTES};

const KEY: &str = "watched_keys";

/// Validates the names, and returns each once. `None` is an item that could not be read.
pub(super) fn read_watched_keys(section: &mut Section<'_>, items: Vec<Option<Text>>) -> Vec<Arc<str>> {
    if items.len() > MAX_KEYS {
        section.invalid(KEY, format!("found {} keys, wanted at most {MAX_KEYS}", items.len()));
        return Vec::new();
    }

    let mut names = Vec::new();
    for (index, item) in items.into_iter().enumerate() {
        let Some(Text(name)) = item else { continue };
        let path = format!("{KEY}[{index}]");
        if name.is_empty() || name.len() > MAX_NAME_BYTES {
            section.invalid(&path, format!("found {} bytes, wanted 1 to {MAX_NAME_BYTES}", name.len()));
        } else if let Some(warning) = find_syntax_in_name(&name) {
            section.warn(&path, warning);
        }

        let name = Arc::from(name);
        if !names.contains(&name) {
            names.push(name);
        }
    }
    names
}

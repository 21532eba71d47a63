//! Validation of the keys `watched_keys` and `watched_schedules` of a cluster.

use std::sync::Arc;

use crate::errors::Section;
use crate::key_names::find_syntax_in_name;
use rce_cluster::model::units::Text;
use rce_cluster::model::watched_keys::{MAX_KEYS, MAX_NAME_BYTES};

/// Adds the names in `watched_schedules` to the watched keys, because their lengths are read, too.
pub(super) fn add_schedules(section: &mut Section<'_>, keys: &mut Vec<Arc<str>>, schedules: &[Arc<str>]) {
    for name in schedules {
        if !keys.contains(name) {
            keys.push(Arc::clone(name));
        }
    }

    if keys.len() > MAX_KEYS {
        let message =
            format!("found {} keys together with watched_keys, wanted at most {MAX_KEYS}", keys.len());
        section.invalid("watched_schedules", message);
    }
}

/// Validates the names of keys in `setting`, and returns them without duplicates. An item that is `None` could not be read, and is skipped.
pub(super) fn read_key_names(
    section: &mut Section<'_>,
    setting: &str,
    items: Vec<Option<Text>>,
) -> Vec<Arc<str>> {
    if items.len() > MAX_KEYS {
        section.invalid(setting, format!("found {} keys, wanted at most {MAX_KEYS}", items.len()));
        return Vec::new();
    }

    let mut names = Vec::new();
    for (index, item) in items.into_iter().enumerate() {
        let Some(Text(name)) = item else { continue };
        let path = format!("{setting}[{index}]");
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

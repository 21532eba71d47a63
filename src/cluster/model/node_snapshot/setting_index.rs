//! Finds a setting by its name without a search.
//!
//! Checks read dozens of settings of every node in every poll. Nodes often differ in one setting, such as their announced address,
//! and then do not share their [`Settings`]. A search would load the names of each node into the processor's cache.

use std::sync::Arc;

use super::Settings;
use crate::model::info::Info;

/// The settings of a node, and a copy of them as an `Info`, which finds a name by its hash. The copies of different nodes share the
/// memory for the names.
#[derive(Debug)]
pub struct SettingIndex {
    pub(crate) settings: Arc<Settings>,
    /// The copy as lines; `None` if a setting does not fit into one line, for example because its value has a line break.
    lines: Option<Info>,
}

impl SettingIndex {
    /// Builds the index. `parse_lines` parses a text whose lines have the form `name:value`.
    pub(crate) fn new(settings: Settings, parse_lines: impl FnOnce(&str) -> Info) -> Self {
        let pairs = settings.0.iter().map(|(name, value)| (name.as_str(), value.as_str()));
        let lines =
            parse_lines(&String::from_iter(pairs.clone().flat_map(|(name, value)| [name, ":", value, "\n"])));
        let lines = lines.iter().eq(pairs).then_some(lines);
        Self { settings: Arc::new(settings), lines }
    }

    /// Returns the copy of these `settings`; `None` if this index was built for other settings.
    pub(super) fn lines_of(&self, settings: &Arc<Settings>) -> Option<&Info> {
        if Arc::ptr_eq(&self.settings, settings) { self.lines.as_ref() } else { None }
    }
}

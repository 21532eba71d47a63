//! The modules that a node has loaded.

use std::collections::BTreeMap;

use super::Node;
use crate::model::info::sub_value;

/// Built-in components that INFO lists as modules: `lua` in Valkey 9.1, and `vectorset` in Redis 8.
pub const BUILT_IN_MODULES: [&str; 2] = ["lua", "vectorset"];

impl<'a> Node<'a> {
    /// The version of each module by name, from the lines `module:name=search,ver=20810,…`; `None` if INFO lacks their section.
    pub fn read_modules(&self) -> Option<BTreeMap<&'a str, &'a str>> {
        let info = self.member.info().filter(|info| info.has_section("Modules"))?;
        if info.text("module").is_none() {
            return Some(BTreeMap::new());
        }
        let lines = info.with_prefix("module").filter(|(rest, _)| rest.is_empty());
        Some(
            lines.filter_map(|(_, line)| Some((sub_value(line, "name")?, sub_value(line, "ver")?))).collect(),
        )
    }
}

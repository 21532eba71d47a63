//! Cache of parsed values, so that unchanged replies are not parsed again in the next poll.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use crate::model::address::Target;
use crate::model::cluster_nodes::NodeTable;
use crate::model::command_kinds::CommandName;
use crate::model::info::{Info, InfoLayout};
use crate::model::node_snapshot::setting_index::SettingIndex;

/// Values that were parsed from replies of the last poll.
#[derive(Clone, Debug, Default)]
pub struct ParseCache {
    pub(super) node_tables: NodeTables,
    pub(super) info_layouts: LayoutCache,
    pub(super) cluster_info_layouts: LayoutCache,
    pub(super) settings: KnownSettings,
    pub(super) setting_layouts: LayoutCache,
    pub(super) user_names: Interner<BTreeSet<String>>,
    command_names: BTreeSet<CommandName>,
}

impl ParseCache {
    /// Removes values that were not used since the last call.
    pub fn remove_unused(&mut self) {
        self.node_tables.remove_unused();
        self.info_layouts.remove_unused();
        self.cluster_info_layouts.remove_unused();
        self.settings.retain(|_, index| is_in_use(&index.settings));
        self.setting_layouts.remove_unused();
        self.user_names.remove_unused();
        self.command_names.retain(CommandName::is_shared);
    }

    /// Returns the interned name of a command, so that all nodes share one copy of it.
    pub(super) fn find_command_name(&mut self, text: &str) -> CommandName {
        if let Some(known) = self.command_names.get(text) {
            return known.clone();
        }
        let name = CommandName::new(text);
        self.command_names.insert(name.clone());
        name
    }
}

/// Known settings by fingerprint.
pub(super) type KnownSettings = BTreeMap<u64, Arc<SettingIndex>>;

/// Known node tables by fingerprint.
pub(super) type NodeTables = PollCache<u64, Arc<NodeTable>>;

/// Cache with the values used in the last poll and in the current one.
#[derive(Clone, Debug)]
pub(super) struct PollCache<K, V> {
    previous: BTreeMap<K, V>,
    current: BTreeMap<K, V>,
}

impl<K, V> Default for PollCache<K, V> {
    fn default() -> Self {
        Self { previous: BTreeMap::new(), current: BTreeMap::new() }
    }
}

impl<K: Ord, V: Clone> PollCache<K, V> {
    fn remove_unused(&mut self) {
        self.previous = std::mem::take(&mut self.current);
    }

    pub(super) fn get(&mut self, key: &K) -> Option<V> {
        if let Some(value) = self.current.get(key) {
            return Some(value.clone());
        }
        let (key, value) = self.previous.remove_entry(key)?;
        self.current.insert(key, value.clone());
        Some(value)
    }

    /// Any value; one of the current poll if there is one.
    pub(super) fn any_value(&self) -> Option<&V> {
        self.current.values().chain(self.previous.values()).next()
    }

    pub(super) fn insert(&mut self, key: K, value: V) -> V {
        self.current.insert(key, value.clone());
        value
    }
}

/// Layouts of the replies to one command: the last one of each node, and all that are in use.
#[derive(Clone, Debug, Default)]
pub(super) struct LayoutCache {
    last: PollCache<Target, Arc<InfoLayout>>,
    used: Vec<Arc<InfoLayout>>,
}

impl LayoutCache {
    /// Parses a reply. This is fast if it has the same layout as the node's last reply, or as the reply of another
    /// node.
    pub(super) fn parse_info(&mut self, target: &Target, text: &str) -> Info {
        let previous = self.last.get(target);
        if let Some(info) = previous.and_then(|layout| Info::parse_with_layout(&layout, text)) {
            return info;
        }
        let info =
            self.used.iter().find_map(|layout| Info::parse_with_layout(layout, text)).unwrap_or_else(|| {
                let info = Info::parse(text);
                self.used.push(Arc::clone(info.layout()));
                info
            });
        self.last.insert(target.clone(), Arc::clone(info.layout()));
        info
    }

    fn remove_unused(&mut self) {
        self.last.remove_unused();
        self.used.retain(is_in_use);
    }
}

/// Stores equal values of many nodes only once.
#[derive(Clone, Debug, Default)]
pub(super) struct Interner<T>(BTreeSet<Arc<T>>);

impl<T: Ord> Interner<T> {
    /// Returns the stored value that is equal to this one; stores it if there is none.
    pub(super) fn intern(&mut self, value: T) -> Arc<T> {
        if let Some(known) = self.0.get(&value) {
            return Arc::clone(known);
        }
        let new = Arc::new(value);
        self.0.insert(Arc::clone(&new));
        new
    }

    fn remove_unused(&mut self) {
        self.0.retain(is_in_use);
    }
}

/// Whether a node still uses the value: the cache itself holds one reference.
fn is_in_use<T>(value: &Arc<T>) -> bool {
    Arc::strong_count(value) > 1
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nodes_share_layouts_until_these_are_unused() {
        let mut layouts = LayoutCache::default();
        let target = |port| Target::Tcp(crate::model::address::Address::new("h", port));

        let a = layouts.parse_info(&target(1), "x:1\r\ny:2\r\n");
        let b = layouts.parse_info(&target(2), "x:3\r\ny:4\r\n");
        assert!(Arc::ptr_eq(a.layout(), b.layout()));

        layouts.remove_unused();
        let changed = layouts.parse_info(&target(1), "x:1\r\nz:2\r\n");
        assert_eq!(changed.text("z"), Some("2"));
        let same = layouts.parse_info(&target(1), "x:1\r\nz:5\r\n");
        assert!(Arc::ptr_eq(changed.layout(), same.layout()));

        drop((a, b, changed, same));
        layouts.remove_unused();
        layouts.remove_unused();
        assert!(layouts.used.is_empty(), "unused layouts are removed");
    }

    #[test]
    fn stores_equal_values_once() {
        let mut shared = Interner::default();

        let a = shared.intern("x");
        let b = shared.intern("x");
        let c = shared.intern("y");
        assert!(Arc::ptr_eq(&a, &b));
        assert!(*c == "y");

        drop(c);
        shared.remove_unused();
        assert_eq!(shared.0.len(), 1);
        assert!(Arc::ptr_eq(&a, &shared.intern("x")));
    }
}

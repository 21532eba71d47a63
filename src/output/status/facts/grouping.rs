//! Groups items for a report without changing their order.

use rce_cluster::model::sorting::Order;
use std::collections::BTreeMap;

/// Groups values with equal keys, in the order in which each key first occurs.
pub(in crate::status) fn group_by_key<K: Ord, V>(
    items: impl IntoIterator<Item = (K, V)>,
) -> Vec<(K, Vec<V>)> {
    let mut groups = BTreeMap::new();
    for (position, (key, value)) in items.into_iter().enumerate() {
        groups.entry(key).or_insert((position, Vec::new())).1.push(value);
    }
    let mut groups = Vec::from_iter(groups);
    groups.order_by_key(|(_, (first, _))| *first);
    groups.into_iter().map(|(key, (_, values))| (key, values)).collect()
}

//! Groups nodes whose node tables (CLUSTER NODES) agree, for the page and the API.

use super::grouping::group_by_key;
use rce_cluster::model::cluster_nodes::FailureFlag;
use rce_cluster::model::cluster_view::ClusterView;

/// Nodes whose tables show the same slot map and flag the same nodes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(in crate::status) struct AgreeingNodes {
    /// Indices of these nodes in the members of the view, ascending.
    pub(in crate::status) nodes: Vec<usize>,
    /// The slot map of these nodes, as index into the result of [`distinct_slot_maps`].
    pub(in crate::status) slot_map: usize,
    /// The health of every member according to these nodes, by index; `None` if it is not in their table.
    pub(in crate::status) health: Vec<Option<FailureFlag>>,
}

/// Groups the members whose node tables agree, ignoring differences in epochs. The group of the table that most voting primaries report
/// comes first.
pub(in crate::status) fn group_agreeing_nodes(view: &ClusterView) -> Vec<AgreeingNodes> {
    let maps = distinct_slot_maps(view);
    let tables = view.node_tables.iter().enumerate().map(|(table, held)| {
        let health = (0..view.members.len()).map(|member| Some(view.find_row(table, member)?.failure_flag));
        let slot_map = maps.iter().position(|(hash, _)| *hash == held.table.slot_map_hash).unwrap_or(0);
        ((slot_map, health.collect::<Vec<_>>()), &held.reported_by[..])
    });
    merge_nodes(tables).map(|((slot_map, health), nodes)| AgreeingNodes { nodes, slot_map, health }).collect()
}

/// Returns the distinct slot maps, each as its hash and the ascending indices of the members that report it. The map of the table that
/// most voting primaries report comes first.
pub(in crate::status) fn distinct_slot_maps(view: &ClusterView) -> Vec<(u64, Vec<usize>)> {
    merge_nodes(view.node_tables.iter().map(|held| (held.table.slot_map_hash, &held.reported_by[..])))
        .collect()
}

/// Merges the lists of nodes that have equal keys into ascending ones.
fn merge_nodes<'a, K: Ord>(
    lists: impl Iterator<Item = (K, &'a [usize])>,
) -> impl Iterator<Item = (K, Vec<usize>)> {
    group_by_key(lists).into_iter().map(|(key, lists)| {
        let mut nodes = lists.concat();
        nodes.sort_unstable();
        (key, nodes)
    })
}

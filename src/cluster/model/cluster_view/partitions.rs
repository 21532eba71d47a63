//! Finds network partitions: groups of members that report each other as healthy.

use std::collections::BTreeMap;

use super::ClusterView;
use crate::model::sorting::{Order, Ordered};

/// Groups the members that replied with a node table: members that report each other as healthy are in one group.
/// Largest group first, each ascending. A member that is missing in the tables of all others is a group of its own.
pub(super) fn find_partitions(view: &ClusterView) -> Vec<Vec<usize>> {
    let members = &view.members;
    let tables = &view.node_tables;
    let is_healthy = |table, member| view.find_row(table, member).is_some_and(|row| !row.is_flagged());

    let mut sets = DisjointSets((0..members.len()).collect());
    for (one, table) in tables.iter().enumerate() {
        for (other, other_table) in tables.iter().enumerate().skip(one) {
            // Members with the same table agree on who is healthy. So take the members of each table that the other table shows as
            // healthy: all of these report each other as healthy.
            let first = table.reported_by.iter().filter(|index| is_healthy(other, **index));
            let second = other_table.reported_by.iter().filter(|index| is_healthy(one, **index));
            sets.join_all(first, second);
        }
    }

    let mut groups: BTreeMap<usize, Vec<usize>> = BTreeMap::new();
    for index in tables.iter().flat_map(|reported| &reported.reported_by).copied().ordered() {
        groups.entry(sets.find_lowest(index)).or_default().push(index);
    }

    let mut groups: Vec<Vec<usize>> = groups.into_values().collect();
    groups.order_by_key(|group| (std::cmp::Reverse(group.len()), group[0]));
    groups
}

/// Disjoint sets of members (union-find). The entry of each member is the index of a lower member of the same set. The lowest member of
/// a set points to itself.
struct DisjointSets(Vec<usize>);

impl DisjointSets {
    /// Joins all members of both lists into one set; does nothing if one list is empty.
    fn join_all<'a>(
        &mut self,
        ones: impl Iterator<Item = &'a usize>,
        others: impl Iterator<Item = &'a usize> + Clone,
    ) {
        let Some(first) = others.clone().next() else { return };
        let mut ones = ones.peekable();
        if ones.peek().is_some() {
            for index in ones.chain(others) {
                self.join(*first, *index);
            }
        }
    }

    fn join(&mut self, a: usize, b: usize) {
        let a = self.find_lowest(a);
        let b = self.find_lowest(b);
        self.0[a.max(b)] = a.min(b);
    }

    /// The lowest index in the set of a member. Halves the path for the next search.
    fn find_lowest(&mut self, mut index: usize) -> usize {
        while self.0[index] != index {
            self.0[index] = self.0[self.0[index]];
            index = self.0[index];
        }
        index
    }
}

#[cfg(test)]
mod tests {
    use super::DisjointSets;

    #[test]
    fn joins_both_lists_unless_one_is_empty() {
        let mut sets = DisjointSets((0..6).collect());

        sets.join_all([0, 3].iter(), [4, 5].iter());
        sets.join_all([1, 2].iter(), [].iter());
        sets.join_all([].iter(), [1, 2].iter());

        assert_eq!([0, 1, 2, 3, 4, 5].map(|index| sets.find_lowest(index)), [0, 1, 2, 0, 0, 0]);
    }
}

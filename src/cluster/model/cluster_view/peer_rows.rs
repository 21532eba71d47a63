//! What the node tables of its peers contain about a node.
//!
//! While nodes fail, each of a thousand nodes can have another table. So the rows are indexed once for each view.

use itertools::Itertools;

use super::{ClusterView, Member, ReportedTable};
use crate::model::cluster_nodes::{NodeId, NodeRow};

/// How many distinct rows about one node are remembered while the index is built. A later row that equals one of them reuses its
/// position.
const MAX_COMPARED: usize = 4;
/// Marks that a node table has no row about a member.
const MISSING: RowPosition = RowPosition { table: u32::MAX, row: u32::MAX };

/// Where a row is stored: the index of its node table, and its index in that table.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct RowPosition {
    table: u32,
    row: u32,
}

/// The position of the row about each member in each node table. Equal rows share one position, so a search of all tables reads
/// little memory.
#[derive(Clone, Debug, Default)]
pub(super) struct RowIndex(Vec<RowPosition>);

impl RowIndex {
    pub(super) fn from_view(view: &ClusterView) -> Self {
        let count = view.node_tables.len();
        let mut positions = vec![MISSING; view.members.len() * count];
        let mut known = vec![[MISSING; MAX_COMPARED]; view.members.len()];

        for (number, reported) in view.node_tables.iter().enumerate() {
            let pairs = reported
                .table
                .rows
                .iter()
                .zip(0..)
                .merge_join_by(&view.by_id, |(row, _), (id, _)| row.id.cmp(id));
            for ((row, line), (_, member)) in pairs.filter_map(itertools::EitherOrBoth::both) {
                let mut position = RowPosition { table: number as u32, row: line };

                // If an equal row is known, its position is used. Otherwise this row is remembered for later comparisons, unless
                // `MAX_COMPARED` rows are remembered already.
                match known[*member]
                    .iter_mut()
                    .find(|at| view.find_row_at(**at).is_none_or(|other| other == row))
                {
                    Some(free @ &mut MISSING) => *free = position,
                    Some(equal) => position = *equal,
                    None => {}
                }
                positions[member * count + number] = position;
            }
        }
        Self(positions)
    }
}

impl ClusterView {
    fn find_row_at(&self, RowPosition { table, row }: RowPosition) -> Option<&NodeRow> {
        self.node_tables.get(table as usize)?.table.rows.get(row as usize)
    }

    /// The row about a member in a node table. `table` is an index into `node_tables`, and `member` an index into `members`.
    pub fn find_row(&self, table: usize, member: usize) -> Option<&NodeRow> {
        self.find_row_at(*self.rows.0.get(member * self.node_tables.len() + table)?)
    }

    /// Lists each distinct node table with its row about the node `id`; the row is `None` if the table lacks that node.
    pub fn list_rows(&self, id: NodeId) -> impl Iterator<Item = (&ReportedTable, Option<&NodeRow>)> {
        let member = self.index_of(id);
        self.node_tables.iter().enumerate().map(move |(number, reported)| {
            (reported, member.map_or_else(|| reported.table.row(id), |member| self.find_row(number, member)))
        })
    }

    /// Whether a peer flags a member. A peer that is FAIL itself does not count: while it is cut off, it flags all others.
    pub fn is_flagged(&self, member: &Member) -> bool {
        member.flagged_by > 0
            && self.matching_peer_rows(member.id, NodeRow::is_flagged).any(|(peer, _)| !peer.is_failed)
    }

    /// Whether at least one peer lists a member, and no peer flags it. If such a member does not reply, perhaps only the exporter
    /// cannot reach it.
    pub fn is_reported_healthy(&self, member: &Member) -> bool {
        member.flagged_by == 0 && self.peer_rows(member.id).any(|(_, row)| !row.is_flagged())
    }

    /// Number of peers that have a bus link to a node and do not flag it.
    pub fn count_connected_peers(&self, id: NodeId) -> usize {
        self.matching_peer_rows(id, |row| !row.is_flagged())
            .filter(|(peer, _)| !peer.is_disconnected_from(id))
            .count()
    }

    /// Lists the rows in which peers show a replying member as healthy, but at another address than the member announces. Either the
    /// node has several addresses, or another server has the same id.
    pub fn other_addresses(&self) -> impl Iterator<Item = &NodeRow> {
        let live = self.members.iter().filter(|member| member.is_up());
        live.flat_map(|member| {
            let rows = self.matching_peer_rows(member.id, |row| {
                !row.is_flagged() && row.address.is_some() && row.address != member.announced_address
            });
            rows.map(|(_, row)| row)
        })
    }

    /// Lists each peer whose node table has the node `id`, together with its row about that node.
    pub fn peer_rows(&self, id: NodeId) -> impl Iterator<Item = (&Member, &NodeRow)> {
        self.matching_peer_rows(id, |_| true)
    }

    /// The rows of [`Self::peer_rows`] that match. Each distinct table is tested once, so that a search of all healthy members takes
    /// linear time.
    pub fn matching_peer_rows(
        &self,
        id: NodeId,
        matches: impl Fn(&NodeRow) -> bool,
    ) -> impl Iterator<Item = (&Member, &NodeRow)> {
        let rows = self
            .list_rows(id)
            .filter_map(move |(reported, row)| Some((reported, row.filter(|row| matches(row))?)));
        rows.flat_map(move |(reported, row)| {
            let peers = reported.reported_by.iter().map(|index| &self.members[*index]);
            peers.filter(move |peer| peer.id != id).map(move |peer| (peer, row))
        })
    }
}

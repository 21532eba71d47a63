//! Whether the pasted node tables are complete. A missing row looks exactly like a node that the cluster has forgotten.

use super::nodes::PastedNode;
use rce_cluster::model::cluster_nodes::NodeTable;
use rce_cluster::model::plural::format_count;
use rce_cluster::model::slots::{SLOT_COUNT, SlotSet};

/// How certain it is that nothing is missing, from best to worst.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Certainty {
    #[default]
    Confirmed,
    /// Nothing shows whether something is missing.
    Unconfirmed,
    /// Something is missing. The string explains what shows that.
    Incomplete(String),
}

impl Certainty {
    pub(super) fn is_incomplete(&self) -> bool {
        matches!(self, Self::Incomplete(_))
    }
}

/// The completeness of a node table, or of the worst of several.
#[derive(Clone, Default)]
pub(super) struct Completeness {
    pub(super) rows: Certainty,
    /// Whether the table has all slot assignments of the cluster. That is certain if all 16384 slots are in it, even if rows are missing.
    pub(super) slots: Certainty,
}

impl Completeness {
    /// The completeness of the table of each node; `None` for a node without a table.
    pub(super) fn list(nodes: &[PastedNode]) -> Vec<Option<Self>> {
        let without_table = nodes.iter().filter(|node| node.table().is_none());
        let others = OtherReplies {
            known_nodes: without_table.filter_map(|node| node.cluster_number("cluster_known_nodes")).min(),
            single_rows: nodes
                .iter()
                .filter_map(PastedNode::table)
                .filter(|table| table.entries().count() == 1)
                .count(),
            has_all_slots: nodes.iter().any(|node| {
                node.table().is_none()
                    && node.cluster_number("cluster_slots_assigned") == Some(SLOT_COUNT.into())
            }),
        };

        let tables = nodes.iter().map(|node| (node, node.snapshot.cluster_nodes.as_ref().ok()));
        tables.map(|(node, reply)| Some(Self::from_table(node, &reply?.table, &others))).collect()
    }

    pub(super) fn find_worst<'a>(all: impl Iterator<Item = &'a Self> + Clone) -> Self {
        let rows = all.clone().map(|it| &it.rows).max();
        let slots = all.map(|it| &it.slots).max();
        Self { rows: rows.cloned().unwrap_or_default(), slots: slots.cloned().unwrap_or_default() }
    }

    fn from_table(node: &PastedNode, table: &NodeTable, others: &OtherReplies) -> Self {
        let assigned = SlotSet::union_of(table.rows.iter().map(|row| &row.slots)).len();
        let has_overlap = assigned != table.rows.iter().map(|row| row.slots.len()).sum::<u32>();
        let reported = node.cluster_number("cluster_slots_assigned");
        let rows = match reported {
            _ if has_overlap => Certainty::Incomplete(
                "two of its lines own the same slots, which no server prints".to_owned(),
            ),
            Some(reported) if reported != assigned => Certainty::Incomplete(format!(
                "it has {}, and CLUSTER INFO counts {reported}",
                format_count(assigned, "slot")
            )),
            _ => judge_rows(node, table, others, assigned),
        };

        let has_all_slots = !has_overlap && (assigned == u32::from(SLOT_COUNT) || reported == Some(assigned));
        let rows = match (rows, node.table()) {
            (Certainty::Incomplete(why), Some(part)) => {
                Certainty::Incomplete(format!("the node table in {} is incomplete: {why}", part.lines))
            }
            (rows, _) => rows,
        };
        Self { slots: if has_all_slots { Certainty::Confirmed } else { rows.clone() }, rows }
    }
}

struct OtherReplies {
    /// The fewest nodes that a CLUSTER INFO without a table counts.
    known_nodes: Option<u32>,
    /// Whether a CLUSTER INFO without a table counts all slots.
    has_all_slots: bool,
    /// The number of tables with a single row.
    single_rows: usize,
}

fn judge_rows(node: &PastedNode, table: &NodeTable, others: &OtherReplies, assigned: u32) -> Certainty {
    let Some(part) = node.table() else { return Certainty::Unconfirmed };
    let count = part.entries().count();

    let why = match node.cluster_number("cluster_known_nodes") {
        _ if part.own_id().is_none() => "no line has the flag myself",
        Some(known) if known as usize > count => {
            return Certainty::Incomplete(format!(
                "it has {}, and CLUSTER INFO counts {known}",
                format_count(count, "node")
            ));
        }
        Some(known) if known as usize == count => return Certainty::Confirmed,
        _ if part.is_filtered => "its command prints only some lines",
        _ if part.has_gap => "a line is damaged or left out",
        _ if table.rows.iter().filter_map(|row| row.primary).any(|id| table.row(id).is_none()) => {
            "a replica follows a primary that has no line"
        }
        _ if count == 1 && assigned > 0 && others.single_rows > 1 => {
            "it has only the line myself, like other tables in the text"
        }
        _ if others.known_nodes.is_some_and(|known| known as usize > count)
            || (others.has_all_slots && assigned < u32::from(SLOT_COUNT)) =>
        {
            "a CLUSTER INFO in the text counts more nodes or slots"
        }
        _ => return Certainty::Unconfirmed,
    };
    Certainty::Incomplete(why.to_owned())
}

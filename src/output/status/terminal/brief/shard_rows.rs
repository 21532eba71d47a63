//! Chooses the rows of the table of the shards. For a large cluster, these are the shards with a problem, and the worst shard in each
//! of memory, fragmentation, replication lag and gossip rate.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use super::node_names::describe_state;
use crate::status::facts::node_facts::{Fragmentation, NodeFacts};
use crate::status::facts::shards::{find_severities, group_by_shard};
use rce_analysis::poll_result::PollResult;
use rce_cluster::model::finding::Severity;

/// Up to this number of rows, all are shown.
const MAX_ROWS: usize = 8;

/// Maximum number of rows with a problem in a larger table.
const MAX_PROBLEM_ROWS: usize = 5;

/// Minimum number of rows of a larger table.
const MIN_ROWS: usize = 3;

/// The signals by which rows are compared. A higher value is worse.
const SIGNALS: [fn(&Row<'_>) -> Option<f64>; 4] =
    [measure_memory, measure_fragmentation, measure_lag, measure_gossip];

/// A primary with its replicas. A shard has two rows in a split brain, and one that begins with a replica if it has no primary.
pub(super) struct Row<'a> {
    pub(super) primary: NodeFacts<'a>,
    /// The replicas: first those with a fault, then those that lag most.
    pub(super) replicas: Vec<NodeFacts<'a>>,
    /// The worst severity of the findings about the row's shard.
    severity: Option<Severity>,
    /// Whether one of the row's nodes has a fault.
    has_fault: bool,
}

/// The rows that are shown, and the number of the others.
pub(super) struct ChosenRows<'a> {
    pub(super) rows: Vec<Row<'a>>,
    pub(super) hidden: usize,
    /// How many of the hidden rows have a problem.
    pub(super) hidden_problems: usize,
}

impl Row<'_> {
    fn has_problem(&self) -> bool {
        self.severity.is_some() || self.has_fault
    }
}

/// Returns the rows to show: those with the worst problems first, and the others in the order of their slots.
pub(super) fn choose_rows(result: &PollResult) -> ChosenRows<'_> {
    let mut all = list_rows(result);
    all.sort_by_key(|row| (!row.has_problem(), row.severity.unwrap_or(Severity::P3), !row.has_fault));
    if all.len() <= MAX_ROWS {
        return ChosenRows { rows: all, hidden: 0, hidden_problems: 0 };
    }

    let problems = all.iter().filter(|row| row.has_problem()).count();
    let mut positions = BTreeSet::from_iter(0..problems.min(MAX_PROBLEM_ROWS));
    for measure in SIGNALS {
        positions.extend(find_worst(&all, measure));
    }
    for position in 0..MIN_ROWS {
        if positions.len() < MIN_ROWS {
            positions.insert(position);
        }
    }

    let mut chosen = ChosenRows { rows: Vec::new(), hidden: 0, hidden_problems: 0 };
    for (position, row) in all.into_iter().enumerate() {
        if positions.contains(&position) {
            chosen.rows.push(row);
        } else {
            chosen.hidden += 1;
            chosen.hidden_problems += usize::from(row.has_problem());
        }
    }
    chosen
}

/// Returns the position of the first row with the highest value.
fn find_worst(rows: &[Row<'_>], measure: fn(&Row<'_>) -> Option<f64>) -> Option<usize> {
    let values = rows.iter().enumerate().filter_map(|(position, row)| Some((position, measure(row)?)));
    let (position, _) = values.min_by(|(_, one), (_, other)| other.total_cmp(one))?;
    Some(position)
}

fn list_rows(result: &PollResult) -> Vec<Row<'_>> {
    let view = &result.view;
    let severities = find_severities(result, Severity::P3);
    let has_fault = |node: &NodeFacts<'_>| describe_state(view, node.member).is_some();

    let mut rows: Vec<Row<'_>> = Vec::new();
    for shard in group_by_shard(view) {
        let first = rows.len();
        let severity = severities.get(&*shard.name).copied();

        for node in shard.members.iter().map(|index| NodeFacts::new(result, *index)) {
            // If a pasted table does not show which node it is from, that node is only a placeholder, and gets no row.
            if view.is_pasted && node.member.role.is_none() && node.memory_used.is_none() {
                continue;
            }

            if node.member.is_primary() || rows.len() == first {
                rows.push(Row { primary: node, replicas: Vec::new(), severity, has_fault: has_fault(&node) });
                continue;
            }

            let followed =
                rows[first..].iter().position(|row| Some(row.primary.member.id) == node.member.primary);
            let row = &mut rows[first + followed.unwrap_or(0)];
            row.has_fault |= has_fault(&node);
            row.replicas.push(node);
        }
    }

    for row in &mut rows {
        row.replicas.sort_by_key(|replica| (!has_fault(replica), Reverse(replica.lag.map(|lag| lag.bytes))));
    }
    rows
}

/// The used share of the memory of the primary, or its used bytes if it has no limit.
fn measure_memory(row: &Row<'_>) -> Option<f64> {
    Some(row.primary.memory_used? as f64 / row.primary.memory_limit.unwrap_or(1).max(1) as f64)
}

fn measure_fragmentation(row: &Row<'_>) -> Option<f64> {
    match row.primary.fragmentation? {
        Fragmentation::Ratio(ratio) => Some(ratio),
        Fragmentation::Low => None,
    }
}

fn measure_lag(row: &Row<'_>) -> Option<f64> {
    row.replicas.iter().filter_map(|replica| replica.lag).map(|lag| lag.bytes).max().map(|bytes| bytes as f64)
}

fn measure_gossip(row: &Row<'_>) -> Option<f64> {
    row.primary.bus_messages_per_second
}

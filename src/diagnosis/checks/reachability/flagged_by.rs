//! Which peers flag a node as PFAIL or FAIL.

use crate::checks::prelude::*;

/// Maximum number of peers listed by name. A cluster of 1000 nodes, split in halves, would otherwise list half a million.
pub(super) const MAX_NAMED: usize = 20;

pub(in crate::checks) struct FlaggedBy<'a> {
    pub(in crate::checks) count: usize,
    /// The peers that are listed by name, sorted by label. Each comes with its node table row of the flagged node.
    pub(in crate::checks) named: Vec<(&'a Member, &'a NodeRow)>,
}

impl FlaggedBy<'_> {
    /// Number of peers that are not listed; `None` if all are.
    pub(in crate::checks) fn unnamed_count(&self) -> Option<EvidenceValue> {
        let more = self.count - self.named.len();
        (more > 0).then_some(Count(more as u64))
    }

    pub(in crate::checks) fn labels(&self) -> EvidenceValue {
        EvidenceValue::list(self.named.iter().map(|(viewer, _)| viewer))
    }
}

/// The peers whose node table lists the node with this flag or a worse one.
pub(super) fn find_flagging_peers<'a>(
    context: &Context<'a>,
    id: NodeId,
    at_least: FailureFlag,
) -> FlaggedBy<'a> {
    let view = context.view;
    let mut all: Vec<(usize, &NodeRow)> = Vec::new();
    for (entry, row) in view.list_rows(id) {
        let Some(row) = row.filter(|row| row.failure_flag >= at_least) else { continue };
        all.extend(entry.reported_by.iter().map(|index| (*index, row)));
    }

    let own = view.index_of(id);
    all.retain(|(index, _)| Some(*index) != own);
    let count = all.len();

    // Members are sorted by label.
    if count > MAX_NAMED {
        all.select_nth_unstable_by_key(MAX_NAMED, |(index, _)| *index);
        all.truncate(MAX_NAMED);
    }
    all.sort_unstable_by_key(|(index, _)| *index);
    FlaggedBy { count, named: all.into_iter().map(|(index, row)| (&view.members[index], row)).collect() }
}

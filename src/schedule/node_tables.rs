//! Chooses which nodes a poll queries for CLUSTER NODES in large clusters. Each of N nodes sends a node table of N rows,
//! which costs the server more than all other commands together. Above 200 nodes, a poll therefore queries only
//!
//! - nodes without a known table, and nodes whose CLUSTER INFO, role, primary or process has changed;
//! - nodes whose CLUSTER INFO or table differs from that of most nodes;
//! - source and target of open slot migrations, and nodes that flag a peer as failing;
//! - the nodes with the oldest tables, so many that each table is at most five minutes old.
//!
//! If one of these tables has changed, all others are queried in the same poll. So only a change that a single node shows in
//! its table, and nowhere else, is noticed late: after five minutes at most.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use crate::model::address::Target;
use crate::model::cluster_nodes::Role;
use crate::model::cluster_view::ClusterView;
use crate::model::node_snapshot::NodeSnapshot;

/// In clusters of up to this many nodes, every poll queries all tables. At 100 nodes a table costs the server 0.25 ms.
const LARGE_CLUSTER_ABOVE: usize = 200;

/// Longest time between two queries of the same table.
const MAX_TABLE_AGE: Duration = Duration::from_secs(300);

/// How many of the oldest tables every poll queries at least.
const MIN_TABLES_PER_POLL: usize = 3;

/// Whether a cluster has too many nodes to query all tables with every poll.
pub(super) fn is_large_cluster(nodes: usize) -> bool {
    nodes > LARGE_CLUSTER_ABOVE
}

/// The nodes whose table is missing or may have changed. `snapshots` are those of this poll, still without new tables; `last` is
/// the view of the previous poll.
pub(super) fn find_outdated<'a>(
    snapshots: &'a [Arc<NodeSnapshot>],
    last: Option<&ClusterView>,
) -> Vec<&'a Target> {
    let previous = last.map(ClusterView::snapshots_by_target).unwrap_or_default();
    let reference = last.and_then(|last| last.reference_table.as_ref()).map(|table| table.fingerprint);
    let common = most_common_summary(snapshots);
    let mut migrating = BTreeSet::new();
    for own in snapshots.iter().flat_map(|snapshot| &snapshot.cluster_nodes) {
        migrating.extend(own.open_slots.iter().map(|open| open.peer));
    }
    let mut outdated = Vec::new();
    for snapshot in snapshots.iter().filter(|snapshot| snapshot.cluster_info.is_ok()) {
        let changed = previous.get(&snapshot.target).is_none_or(|previous| has_changed(previous, snapshot));
        let is_settled = snapshot.cluster_nodes.as_ref().is_ok_and(|own| {
            Some(own.table.fingerprint) == reference && !own.is_unstable() && !migrating.contains(&own.myself)
        });
        if changed || !is_settled || ClusterInfoSummary::from_snapshot(snapshot) != common {
            outdated.push(&snapshot.target);
        }
    }
    outdated
}

/// The nodes with the oldest tables: so many that none gets too old if there is a poll in each `interval`.
pub(super) fn find_oldest(snapshots: &[Arc<NodeSnapshot>], interval: Duration) -> Vec<&Target> {
    let mut by_age = Vec::new();
    for snapshot in snapshots {
        let Ok(own) = &snapshot.cluster_nodes else { continue };
        // Ids are random, so nodes with equal times are spread over the shards.
        by_age.push((own.queried_at, own.myself, &snapshot.target));
    }
    by_age.sort_unstable();
    let share = snapshots.len() as f64 * interval.as_secs_f64() / MAX_TABLE_AGE.as_secs_f64();
    by_age.truncate((share.ceil() as usize).max(MIN_TABLES_PER_POLL));
    by_age.into_iter().map(|(.., target)| target).collect()
}

/// The part of CLUSTER INFO that is the same on all nodes that agree.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct ClusterInfoSummary {
    state_ok: bool,
    known_nodes: u64,
    size: u64,
    current_epoch: u64,
    /// Number of slots that are assigned, ok, PFAIL and FAIL.
    slots: [Option<u64>; 4],
}

impl ClusterInfoSummary {
    fn from_snapshot(snapshot: &NodeSnapshot) -> Option<Self> {
        const SLOTS: [&str; 4] =
            ["cluster_slots_assigned", "cluster_slots_ok", "cluster_slots_pfail", "cluster_slots_fail"];
        let cluster = snapshot.cluster_info.as_ref().ok()?;
        Some(Self {
            state_ok: cluster.state_ok,
            known_nodes: cluster.known_nodes,
            size: cluster.size,
            current_epoch: cluster.current_epoch,
            slots: SLOTS.map(|field| cluster.lines.unsigned(field)),
        })
    }
}

fn most_common_summary(snapshots: &[Arc<NodeSnapshot>]) -> Option<ClusterInfoSummary> {
    let mut counts: BTreeMap<ClusterInfoSummary, usize> = BTreeMap::new();
    for summary in snapshots.iter().filter_map(|snapshot| ClusterInfoSummary::from_snapshot(snapshot)) {
        *counts.entry(summary).or_default() += 1;
    }
    counts.into_iter().max_by_key(|(_, count)| *count).map(|(summary, _)| summary)
}

/// Whether other replies of the node have changed in a way that suggests that its table has changed too.
fn has_changed(previous: &NodeSnapshot, now: &NodeSnapshot) -> bool {
    ClusterInfoSummary::from_snapshot(previous) != ClusterInfoSummary::from_snapshot(now)
        || node_state(previous) != node_state(now)
}

/// Configuration epoch, role, primary and `run_id` of a node.
fn node_state(snapshot: &NodeSnapshot) -> Option<(u64, Role, [Option<&str>; 3])> {
    const TEXTS: [&str; 3] = ["master_host", "master_port", "run_id"];
    let info = snapshot.info.as_ref().ok()?;
    let epoch = snapshot.cluster_info.as_ref().ok()?.my_epoch;
    Some((epoch, snapshot.replication.as_ref().ok()?.role, TEXTS.map(|field| info.text(field))))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Help texts and documents have these numbers as plain text.
    #[test]
    fn texts_name_the_limits() {
        let help = |name| {
            crate::metrics::all_metrics().find(|row| row.name == name).map(|row| row.help).unwrap_or_default()
        };
        let (nodes, minutes) =
            (format!("{LARGE_CLUSTER_ABOVE} nodes"), format!("{} minutes", MAX_TABLE_AGE.as_secs() / 60));
        let rules = include_str!("../../docs/how-it-decides.md");
        for (text, expected) in [
            (help("poll_duration_seconds"), [&*nodes; 2]),
            (help("view_age_seconds"), [&*nodes, &*minutes]),
            (rules, [&*nodes, &*minutes]),
        ] {
            assert!(expected.iter().all(|words| text.contains(words)), "{text}");
        }
    }
}

//! Remembers the last failed `MIGRATE` of each migration for as long as its slots are open. Tools stop at the first error, so the
//! counters show it only once. Reported by `migration_stalled` and `migration_slow`.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::calls::NodeCalls;
use super::causes::{MigrateError, find_cause};
use crate::per_node::PerNode;
use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::cluster_view::ClusterView;
use rce_cluster::model::grouping::group_by;
use rce_cluster::model::migration::{MigrationMechanism, OpenMigration};
use rce_cluster::model::time::MonotonicTime;

/// The source and the target of a migration.
type Ends = (NodeId, NodeId);

/// Seconds after a failure in which its cause may still be revised, because a busy target may run the received commands late.
const SETTLING_SECONDS: f64 = 30.0;

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct FailedMigrate {
    pub error: MigrateError,
    /// The poll that has shown the failure.
    pub at: MonotonicTime,
    /// Whether the failure is known to have happened just before the poll `at`. If not, it may be from an earlier migration.
    pub is_dated: bool,
    /// Whether the cause is final: the target was read more than `SETTLING_SECONDS` after the failure.
    is_settled: bool,
}

/// What `MIGRATE` has done since the slots of a migration were opened.
#[derive(Clone, Debug)]
pub enum MigrateCalls {
    Failed(FailedMigrate),
    /// Calls have succeeded since the last key has left the slots.
    Succeeding,
    Stopped,
}

/// What `MIGRATE` has done in each open migration, by source and target. A migration is missing if the counters of its source are unknown.
#[derive(Clone, Debug, Default)]
pub struct CallsByMigration(pub BTreeMap<Ends, MigrateCalls>);

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct MigrateTracker {
    #[serde(with = "rce_cluster::model::stored::pairs")]
    failures: BTreeMap<Ends, FailedMigrate>,
    #[serde(skip)]
    nodes: PerNode<NodeCalls>,
}

impl MigrateTracker {
    /// Adds a view, and returns what `MIGRATE` has done in each of the `open` migrations.
    pub(crate) fn update(&mut self, view: &ClusterView, open: &[OpenMigration]) -> CallsByMigration {
        self.nodes.forget_departed(view);
        for node in view.replying_nodes() {
            self.nodes.entry(node.member.id).or_default().update(node.snapshot, view.polled_at);
        }

        let open = open.iter().filter(|it| it.mechanism == MigrationMechanism::SetSlot && !it.is_left_over);
        let by_ends = group_by(open, |it| it.source.zip(it.target));
        let is_silent = |id| view.member(id).is_some_and(|member| member.cluster_nodes().is_none());
        self.failures.retain(|&(source, target), failure| match by_ends.get(&Some((source, target))) {
            Some(slots) => was_any_open_at(slots, failure.at),
            None => is_silent(source) || is_silent(target),
        });

        let mut calls = BTreeMap::new();
        for (ends, slots) in by_ends {
            let Some(ends) = ends else { continue };
            if let Some(failure) = self.find_new_failure(view, ends, &slots) {
                self.failures.insert(ends, failure);
            }
            if let Some(summary) = self.summarize(ends, &slots) {
                calls.insert(ends, summary);
            }
        }
        CallsByMigration(calls)
    }

    /// Finds a failed `MIGRATE` since the slots were opened. If a failure is already remembered, returns only a newer one, or the same one
    /// with a revised cause while that is not final.
    fn find_new_failure(
        &self,
        view: &ClusterView,
        ends: Ends,
        slots: &[&OpenMigration],
    ) -> Option<FailedMigrate> {
        let (source_id, target_id) = ends;
        let failure = self.nodes.get(&source_id)?.failure?;
        let at = failure.at?;
        if !was_any_open_at(slots, at) {
            return None;
        }

        let unread = NodeCalls::default();
        let target = self.nodes.get(&target_id).unwrap_or(&unread);
        if let Some(known) = self.failures.get(&ends) {
            let is_news = if known.at == at { !known.is_settled } else { failure.after.is_some() };
            let is_target_read = target.read_at.is_some_and(|read_at| read_at >= at);
            if !is_news || !is_target_read {
                return None;
            }
        }

        Some(FailedMigrate {
            error: find_cause(&failure, at, target, is_importing(view, ends)),
            at,
            is_dated: failure.after.is_some(),
            is_settled: target.read_at.is_some_and(|read| read.seconds_since(at) > SETTLING_SECONDS),
        })
    }

    fn summarize(&self, ends: Ends, slots: &[&OpenMigration]) -> Option<MigrateCalls> {
        if let Some(failure) = self.failures.get(&ends) {
            return Some(MigrateCalls::Failed(failure.clone()));
        }
        let source = self.nodes.get(&ends.0).filter(|source| source.has_failure_counts)?;
        let is_succeeding = slots.iter().any(|slot| source.succeeded_after >= slot.progressed_at);
        Some(if is_succeeding { MigrateCalls::Succeeding } else { MigrateCalls::Stopped })
    }
}

/// Whether one of the slots was already open at a time. A slot whose start is unknown counts as open.
fn was_any_open_at(slots: &[&OpenMigration], at: MonotonicTime) -> bool {
    slots.iter().any(|slot| slot.started_at.is_none_or(|started_at| started_at <= at))
}

/// Whether the target shows a slot as importing from the source. Also true if the target does not reply.
fn is_importing(view: &ClusterView, (source, target): Ends) -> bool {
    let reply = view.member(target).and_then(|target| target.cluster_nodes());
    reply.is_none_or(|reply| reply.open_slots.iter().any(|open| open.peer == source))
}

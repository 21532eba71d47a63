//! Detects nodes that come back after `CLUSTER FORGET`, because their server still runs. Reported by `nodes_misplaced`.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::cluster_view::ClusterView;
use rce_cluster::model::time::MonotonicTime;

/// A forgotten node counts as returned only this many seconds after it first disappeared. On Valkey 8.1, it appears and disappears in node
/// tables during the minute for which `CLUSTER FORGET` bans it.
const MIN_ABSENCE: f64 = 30.0;

/// Seconds for which a forgotten node is remembered. If it returns to a node table later, somebody has probably added it on purpose.
const MAX_ABSENCE: f64 = 600.0;

/// Seconds for which the return of a node is remembered. This is longer than the hold time of the check.
const MAX_AGE: f64 = 7200.0;

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct ForgottenNodes {
    forgotten_at: BTreeMap<NodeId, MonotonicTime>,
    pub(crate) returned_at: BTreeMap<NodeId, MonotonicTime>,
}

impl ForgottenNodes {
    /// Compares a view with that of the `last` poll.
    pub(crate) fn update(&mut self, view: &ClusterView, last: &ClusterView) {
        let (Some(table), Some(before)) = (&view.reference_table, &last.reference_table) else { return };
        let Self { forgotten_at, returned_at } = self;
        let now = view.polled_at;

        if table.fingerprint != before.fingerprint {
            let gone = before
                .rows
                .iter()
                .filter(|row| table.row(row.id).is_none() && row.slots.is_empty() && !row.handshake);
            for row in gone {
                forgotten_at.entry(row.id).or_insert(now);
            }
        }

        forgotten_at.retain(|_, since| now.seconds_since(*since) < MAX_ABSENCE);
        for (id, since) in forgotten_at.iter() {
            let is_back = before.row(*id).is_none() && table.row(*id).is_some();
            if is_back && now.seconds_since(*since) >= MIN_ABSENCE {
                returned_at.insert(*id, now);
            }
        }
        returned_at.retain(|id, at| table.row(*id).is_some() && now.seconds_since(*at) < MAX_AGE);
    }
}

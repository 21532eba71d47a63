//! Logs the slots that nodes gain and lose. A reshard changes them in every poll, so each node gets a line for its first change, and
//! one for the sum of all further changes.

use std::collections::BTreeMap;
use std::sync::Arc;

use rce_cluster::model::event_log::{NodeChange, TopologyChange};
use rce_cluster::model::log_message;
use rce_cluster::model::time::MonotonicTime;

/// Seconds without a change after which the sum of a node's changes is logged.
const QUIET_SECONDS: f64 = 30.0;
/// Seconds after which the sum of a node's changes is logged even if its slots are still changing.
const MAX_SECONDS: f64 = 1800.0;

#[derive(Debug, PartialEq, Eq)]
struct MovedSlotsLine {
    node: Arc<str>,
    gained: u32,
    lost: u32,
}

/// The changes of one node that are not logged yet.
struct Sum {
    line: MovedSlotsLine,
    logged_at: MonotonicTime,
    changed_at: MonotonicTime,
}

/// The nodes whose slots have changed lately, by label.
#[derive(Default)]
pub(super) struct SlotMoveLog(BTreeMap<Arc<str>, Sum>);

impl SlotMoveLog {
    /// Adds the changes of a poll, and logs what is due.
    pub(super) fn log_changes(&mut self, cluster: &str, changes: &[NodeChange], now: MonotonicTime) {
        for MovedSlotsLine { node, gained, lost } in self.find_due(changes, now) {
            tracing::info!(
                event = log_message::SLOTS_MOVED,
                cluster,
                node = &*node,
                gained,
                lost,
                "slots moved"
            );
        }
    }

    fn find_due(&mut self, changes: &[NodeChange], now: MonotonicTime) -> Vec<MovedSlotsLine> {
        let mut due = Vec::new();
        for NodeChange { node, change, .. } in changes {
            let TopologyChange::SlotsMoved { gained, lost } = *change else { continue };
            if let Some(sum) = self.0.get_mut(node) {
                sum.line.gained = sum.line.gained.saturating_add(gained);
                sum.line.lost = sum.line.lost.saturating_add(lost);
                sum.changed_at = now;
                continue;
            }

            due.push(MovedSlotsLine { node: node.clone(), gained, lost });
            let line = MovedSlotsLine { node: node.clone(), gained: 0, lost: 0 };
            self.0.insert(node.clone(), Sum { line, logged_at: now, changed_at: now });
        }

        let has_ended = |sum: &Sum| {
            now.seconds_since(sum.changed_at) >= QUIET_SECONDS
                || now.seconds_since(sum.logged_at) >= MAX_SECONDS
        };
        let (ended, open): (BTreeMap<_, _>, _) =
            std::mem::take(&mut self.0).into_iter().partition(|(_, sum)| has_ended(sum));
        self.0 = open;
        due.extend(ended.into_values().map(|sum| sum.line).filter(|line| line.gained > 0 || line.lost > 0));
        due
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use rce_cluster::model::cluster_nodes::NodeId;

    #[test]
    fn reshard_has_two_lines_for_each_node_that_add_up_to_its_slots() {
        let id = NodeId::parse(&[b'a'; 40]).unwrap();
        let change = |node: &str, gained, lost| NodeChange {
            node: node.into(),
            id,
            change: TopologyChange::SlotsMoved { gained, lost },
        };

        let mut log = SlotMoveLog::default();
        let mut lines = Vec::new();
        for poll in 0..60 {
            let changes =
                if poll < 50 { vec![change("a:1", 0, 20), change("b:1", 20, 0)] } else { Vec::new() };
            lines.extend(log.find_due(&changes, MonotonicTime::from_seconds(f64::from(poll) * 5.0)));
        }

        let lines = Vec::from_iter(lines.iter().map(|line| (&*line.node, line.gained, line.lost)));
        assert_eq!(lines, [("a:1", 0, 20), ("b:1", 20, 0), ("a:1", 0, 980), ("b:1", 980, 0)]);
    }
}

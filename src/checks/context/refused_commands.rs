//! The commands that nodes have refused since the previous poll, by their error counts (INFO errorstats).

use super::refused_pings::subtract_pings;
use super::refusing_primaries::allows_reads;
use crate::checks::prelude::*;
use crate::model::impact::{COMMANDS_OF_REPLICA, CommandShare};

/// Error, INFO field with its count, the situation in the runbook, and whether only writes get the error.
pub(in crate::checks) const REFUSALS: [(&str, &str, &str, bool); 4] = [
    ("CLUSTERDOWN", "errorstat_CLUSTERDOWN", "slots_have_no_live_owner", false),
    ("OOM", "errorstat_OOM", "memory_is_full", true),
    ("MISCONF", "errorstat_MISCONF", "saving_fails", true),
    ("NOREPLICAS", "errorstat_NOREPLICAS", "replicas_are_missing", true),
];

impl Context<'_> {
    /// Commands of clients per second that got the error which this field of INFO counts.
    pub(in crate::checks) fn rate_of_refusals(&self, node: Node<'_>, field: &str) -> Option<f64> {
        let (count, span) = self.new_errors(node, field)?;
        let has_pings = count > 0 && field == "errorstat_MISCONF";
        Some(if has_pings { subtract_pings(self, node, count) } else { count } as f64 / span)
    }

    /// The writes that the owners of other than the `failing` slots refuse, as a share of the commands sent to these owners.
    /// `None` if they refuse none.
    pub(super) fn share_of_refused_writes(&self, failing: &SlotSet) -> Option<CommandShare> {
        let owners = self.replying_nodes().filter(|node| node.member.owns_slots());
        let owners = owners.filter(|node| node.member.slots.is_disjoint(failing)).collect_vec();
        let mut per_second = 0.0;
        for node in &owners {
            for (_, field, _, is_for_writes) in REFUSALS {
                if is_for_writes || allows_reads(node.member) {
                    per_second += self.rate_of_refusals(*node, field).unwrap_or(0.0);
                }
            }
        }
        if per_second <= 0.0 {
            return None;
        }
        // Servers do not count a refused command as processed.
        let processed: f64 = owners.iter().filter_map(|node| self.rate_of_client_commands(*node)).sum();
        Some(CommandShare { ratio: per_second / (per_second + processed), per_second })
    }

    /// Commands per second that a primary has processed since the previous poll, without those of replicas and this exporter.
    fn rate_of_client_commands(&self, node: Node<'_>) -> Option<f64> {
        let all = self.rate_since_last_poll(node, "total_commands_processed")?;
        let own = self.previous.rate(node.index, node.snapshot, |snapshot| Some(snapshot.exporter_commands));
        let replicas = node.member.replication()?.replicas.len() as f64 * COMMANDS_OF_REPLICA;
        Some((all - own.unwrap_or(0.0) - replicas).max(0.0))
    }
}

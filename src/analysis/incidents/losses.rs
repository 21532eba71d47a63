//! Gives each loss of keys or writes to one incident, so that no two records count it.
//!
//! A loss is identified by the time of the poll that first showed it. That matches the findings: all findings that a check opens in one
//! poll belong to one incident.

use std::sync::Arc;

use super::PollFacts;
use super::incident::Incident;
use super::observed_losses::{Loss, list_losses};
use super::samples::LOOKBACK;
use rce_cluster::model::time::MonotonicTime;
use rce_diagnosis::checks::reports_losses;

/// Gives each new loss to the incident that has its finding. If its check is turned off, the newest incident gets it.
pub(super) fn assign_losses(incidents: &mut [Arc<Incident>], poll: &PollFacts<'_>) {
    let losses = list_losses(poll.view, poll.summary);
    for loss in &losses {
        if incidents.iter().any(|incident| incident.own_losses.contains(&loss.seen_at)) {
            continue;
        }

        let open =
            incidents.iter_mut().filter(|it| it.takes_events(poll.view.polled_at) && it.is_in_time(loss));
        let Some(chosen) = open.max_by_key(|incident| incident.find_last_loss_finding()) else { continue };

        let own = &mut Arc::make_mut(chosen).own_losses;
        own.retain(|seen_at| losses.iter().any(|present| present.seen_at == *seen_at));
        own.push(loss.seen_at);
    }
}

impl Incident {
    /// Whether a loss was seen late enough to belong to this incident.
    fn is_in_time(&self, loss: &Loss) -> bool {
        !self.is_final && loss.seen_at >= self.started_at.minus(LOOKBACK)
    }

    /// When the newest open finding about a loss began in this incident.
    fn find_last_loss_finding(&self) -> Option<MonotonicTime> {
        let parts = self.parts.iter().filter(|(code, _)| reports_losses(code));
        parts.flat_map(|(_, part)| &part.open).copied().max()
    }

    /// Updates the lost keys and writes of the incident to the highest numbers that were missing at the same time. Also records whether
    /// there was a split brain, and whether a loss would have been seen.
    pub(super) fn count_lost_keys(&mut self, poll: &PollFacts<'_>) {
        let mut keys: u64 = 0;
        let mut minor_keys: u64 = 0;
        let mut writes: u64 = 0;
        for loss in list_losses(poll.view, poll.summary) {
            if self.own_losses.contains(&loss.seen_at) {
                keys = keys.saturating_add(loss.keys);
                minor_keys = minor_keys.saturating_add(loss.minor_keys);
                writes = writes.saturating_add(loss.writes);
            } else if self.is_in_time(&loss) {
                self.has_loss_elsewhere = true;
            }
        }

        self.lost_keys = self.lost_keys.max(keys);
        self.missing_keys = self.missing_keys.max(minor_keys);
        self.lost_writes = self.lost_writes.max(writes);
        self.had_split_brain |=
            poll.summary.slot_conflicts.lasting_for(poll.split_brain_polls).next().is_some();

        let view = poll.view;
        let is_every_shard_back =
            view.coverage.count_uncovered() == 0 && view.owners().all(|owner| owner.keys().is_some());
        self.are_keys_compared = self.is_start_known && is_every_shard_back;
    }
}

//! How long failovers take, and whether one is under way.

use crate::checks::prelude::*;

impl Context<'_> {
    /// Seconds that a failover may take, from the failure of the primary to the promotion of a replica.
    pub(in crate::checks) fn failover_timeout(&self) -> f64 {
        self.limits.failover_timeout_factor * self.node_timeout() + self.limits.failover_grace_seconds
    }

    /// Seconds since a primary failed: the longest time that the exporter or a peer has observed.
    pub(in crate::checks) fn seconds_since_failure(&self, primary: &Member) -> Option<f64> {
        let since_pong =
            self.seconds_since_last_pong(primary.id, |row| row.failure_flag == FailureFlag::Fail);
        match self.first_failure(primary.id) {
            Seen { age, .. } => Some(since_pong.map_or(age, |since| since.max(age))),
            NeverSeen => since_pong,
        }
    }

    /// Why it is not known yet whether a failover takes too long: an owner had failed before the first poll. A peer that was
    /// restarted, or has heard of a later pong, reports a shorter time.
    pub(in crate::checks) fn find_failure_of_unknown_age(&self) -> Option<String> {
        let observed = self.observed_seconds();
        let is_older =
            |owner: &&Member| matches!(self.first_failure(owner.id), Seen { age, .. } if age >= observed);
        let owner = self.view.owners().find(is_older).filter(|_| observed <= self.failover_timeout())?;
        self.replicas_of(owner).next()?;
        Some(format!("{owner} had failed before the first poll, and a failover may be under way"))
    }

    /// Whether a failover may be under way: the owner of uncovered slots failed less than the timeout ago.
    pub(in crate::checks) fn is_failover_under_way(&self) -> bool {
        let uncovered = &self.view.coverage.owner_failed;
        let owners = self.view.members.iter().filter(|member| !member.slots.is_disjoint(uncovered));
        let mut waited = owners.filter_map(|owner| self.seconds_since_failure(owner));
        waited.any(|waited| waited <= self.failover_timeout())
    }
}

//! What the trackers forget after an absence of the exporter.

use std::time::Duration;

use super::Trackers;
use super::failover::TrafficTracker;
use super::memory::HitRateTracker;
use super::migrations::{MigrateTracker, MigrationTracker};

/// Longest absence of the exporter after which migrations, gaps and traffic count as going on.
pub const SHORT_ABSENCE: Duration = Duration::from_secs(600);

/// Longest absence of the exporter after which the keys of a new process are compared with the stored ones. After a longer one,
/// clients may have deleted them.
const MAX_COMPARED_ABSENCE: Duration = Duration::from_secs(6 * 3600);

impl Trackers {
    /// Prepares stored trackers for the first poll after an absence of the exporter: forgets what is too old to judge by.
    pub fn resume(&mut self, absence: Duration) {
        if absence > SHORT_ABSENCE {
            self.topology.is_outdated = true;
            self.orphaned_keys.clear();
            self.absences.mark_unobserved();
            self.migration_progress = MigrationTracker::default();
            self.migrate_calls = MigrateTracker::default();
            self.traffic = TrafficTracker::default();
            self.hit_rates = HitRateTracker::default();
            self.gaps.forget_open_gaps();
            self.requests.forget_levels();
        }

        if absence > MAX_COMPARED_ABSENCE {
            self.key_histories.clear();
            self.data_loss.forget_keys();
            self.moves.forget_keys();
            self.flushes.forget_keys();
        }
    }
}

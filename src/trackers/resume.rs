//! Decides what the trackers forget when they are restored after the exporter was not running.

use std::time::Duration;

use super::Trackers;
use super::failover::TrafficTracker;
use super::memory::HitRateTracker;
use super::migrations::{MigrateTracker, MigrationTracker};

/// If the exporter was down for longer than this, the stored migrations, open gaps and traffic are forgotten.
pub const SHORT_ABSENCE: Duration = Duration::from_secs(600);

/// If the exporter was down for longer than this, the stored numbers of keys are forgotten, because clients may have deleted keys since.
const MAX_COMPARED_ABSENCE: Duration = Duration::from_secs(6 * 3600);

impl Trackers {
    /// Prepares restored trackers for the first poll, by forgetting what is too old. `absence` is how long the exporter was down.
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

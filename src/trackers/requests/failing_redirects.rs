//! Finds the redirects that are failed requests. Usually a client sends a redirected request again, and then succeeds. Two kinds of
//! redirects count as failures:
//!
//! - `MOVED` replies that exceed the requests which all other nodes ran. Their share alone proves nothing: a healthy `redis-cli -c`
//!   that is started for each command gets a redirect for two requests in three.
//! - `TRYAGAIN` replies on a node whose migration makes no progress.
//!
//! Both must last for a minute.

use std::time::Duration;

use super::facts::FailingRedirects;
use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::cluster_view::ClusterView;
use rce_cluster::model::error_codes::{MOVED, TRYAGAIN};
use rce_cluster::model::migration::{MigrationMechanism, OpenMigration};
use rce_cluster::model::time::MonotonicTime;

/// Redirects count as failures only after they have gone on for this many seconds. A migration counts as idle after the same time without
/// progress.
const MIN_SECONDS: f64 = 60.0;
/// Seconds without a redirect after which a streak of redirects has ended.
const MAX_PAUSE: f64 = 12.0;
/// Share of a node's `MOVED` replies by which they must exceed the commands that all other nodes have handled. The margin is needed because
/// the counters of two nodes are not read at the same moment. For example, 1000 redirects count as failing only if the other nodes have
/// handled at most 900 commands.
const MIN_EXCESS_SHARE: f64 = 0.1;

#[derive(Clone, Copy, Debug, Default)]
pub(super) struct RedirectRates {
    pub(super) seconds: f64,
    /// The commands that the node ran, or refused with an error that is no redirect.
    pub(super) handled: f64,
    pub(super) moved: f64,
    pub(super) try_again: f64,
}

/// Redirects of one kind that have gone on without a longer pause.
#[derive(Clone, Copy, Debug)]
struct Streak {
    since: MonotonicTime,
    until: MonotonicTime,
    count: f64,
    /// Further `MOVED` replies that clients may have followed, and that are therefore not in `count`. Each report resets this number.
    doubtful: f64,
    is_reported: bool,
}

#[derive(Clone, Copy, Debug, Default)]
pub(super) struct RedirectTracker {
    moved: Option<Streak>,
    try_again: Option<Streak>,
}

impl RedirectTracker {
    /// Whether the node has a streak of redirects that count as failures, or may come to count as failures.
    pub(super) fn is_watching(&self) -> bool {
        self.moved.is_some() || self.try_again.is_some()
    }

    /// Returns the last poll before the present streak of `MOVED` replies, while that streak does not count as failing yet.
    pub(super) fn find_doubtful_since(&self) -> Option<MonotonicTime> {
        self.moved.filter(|streak| !streak.is_reported).map(|streak| streak.since)
    }

    /// Adds a poll, and returns the redirects that count as failed requests. A failure needs `min_rate` redirects per second.
    ///
    /// `step` is the activity of the node since its previous reply, and `recent` is that of the last seconds. `elsewhere` has the
    /// commands that the other nodes have handled in the same two times; `None` if they are not known.
    pub(super) fn update(
        &mut self,
        [step, recent]: [RedirectRates; 2],
        elsewhere: Option<[f64; 2]>,
        has_idle_migration: bool,
        min_rate: f64,
        now: MonotonicTime,
    ) -> Option<FailingRedirects> {
        let new_excess = elsewhere.map_or(0.0, |[in_step, _]| step.moved - in_step);
        let excess = elsewhere.map_or(0.0, |[_, in_recent]| recent.moved - in_recent);
        let is_excess = excess >= min_rate.max(MIN_EXCESS_SHARE * recent.moved);
        let moved = if is_excess { new_excess.max(0.0) } else { 0.0 };

        extend(&mut self.moved, moved, step.seconds, now);
        if is_excess && let Some(streak) = &mut self.moved {
            streak.doubtful += (step.moved - moved) * step.seconds;
        }

        extend(&mut self.try_again, step.try_again, step.seconds, now);
        if has_idle_migration && let Some(streak) = &mut self.try_again {
            let stalled = streak.report(TRYAGAIN, step.try_again, step.seconds, min_rate);
            if stalled.is_some() {
                return stalled;
            }
        }

        self.moved.as_mut()?.report(MOVED, moved, step.seconds, min_rate)
    }
}

/// Adds a poll with `rate` redirects per second to a streak. The poll can also begin a streak, or end one after a pause.
fn extend(streak: &mut Option<Streak>, rate: f64, seconds: f64, now: MonotonicTime) {
    if rate <= 0.0 {
        streak.take_if(|streak| now.seconds_since(streak.until) >= MAX_PAUSE);
        return;
    }

    let since = now.minus(Duration::from_secs_f64(seconds));
    let streak =
        streak.get_or_insert(Streak { since, until: now, count: 0.0, doubtful: 0.0, is_reported: false });
    streak.until = now;
    streak.count += rate * seconds;
}

impl Streak {
    /// Returns the streak as failed requests, if it has lasted for long enough. `rate` and `seconds` are those of the last poll. The
    /// first report includes all earlier redirects.
    fn report(
        &mut self,
        code: &'static str,
        rate: f64,
        seconds: f64,
        min_rate: f64,
    ) -> Option<FailingRedirects> {
        let duration = self.until.seconds_since(self.since);
        // Polls start slightly early or late.
        if duration < MIN_SECONDS - 1.0 || (!self.is_reported && self.count < min_rate * duration) {
            return None;
        }

        let is_new = !self.is_reported;
        self.is_reported = true;
        Some(FailingRedirects {
            code,
            since: self.since,
            mean_rate: self.count / duration,
            rate,
            seconds,
            earlier: if is_new { self.count - rate * seconds } else { 0.0 },
            doubtful: std::mem::take(&mut self.doubtful),
        })
    }
}

/// Whether a migration with `CLUSTER SETSLOT` has moved no key for a minute. It is false if the source has keys in other databases,
/// because those keys are not counted and may have moved.
pub fn is_idle(migration: &OpenMigration, view: &ClusterView) -> bool {
    let source = migration.source.and_then(|id| view.member(id)?.snapshot_with_info());
    migration.mechanism == MigrationMechanism::SetSlot
        && migration.keys_remaining.is_some()
        && source.is_some_and(|source| !source.has_keys_in_other_databases())
        && migration.progressed_at.is_some_and(|at| view.polled_at.seconds_since(at) >= MIN_SECONDS - 1.0)
}

/// The sources and targets of the idle migrations.
pub(crate) fn list_idle_ends(migrations: &[OpenMigration], view: &ClusterView) -> Vec<NodeId> {
    let idle = migrations.iter().filter(|open| !open.is_left_over && is_idle(open, view));
    idle.flat_map(|open| [open.source, open.target]).flatten().collect()
}

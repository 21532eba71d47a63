//! Measures whether the full sync of a replica makes progress, and when it will end. Reported by `replica_link_down`.
//!
//! Each phase of a full sync has its own counter of work. The elapsed time of a phase is not used, because it also grows while the process
//! hangs.

use super::facts::Pace;
use crate::counters::measure_growth;
use crate::recent::Recent;
use rce_cluster::model::cluster_view::{ClusterView, Member};
use rce_cluster::model::replying_node::Node;
use rce_cluster::model::time::MonotonicTime;

/// Seconds over which the rate of a phase is measured.
const RATE_SECONDS: f64 = 60.0;

/// A transfer or a load counts as stalled once its count of bytes has not changed for this many seconds.
const MAX_BYTE_PAUSE: f64 = 10.0;

/// A child process reports its progress only once per this many keys.
const KEYS_PER_REPORT: f64 = 1024.0;

/// Bytes of memory that a child process writes per second on a very slow host.
const SLOW_SAVE_RATE: f64 = 2e6;

/// A save never counts as stalled before its child process has reported no progress for this many seconds.
const MIN_REPORT_PAUSE: f64 = 60.0;
/// A save counts as stalled after this many seconds without reported progress, however large its keys are.
const MAX_REPORT_PAUSE: f64 = 600.0;

/// The phases of a full sync, in their order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum SyncPhase {
    /// The replica waits for a child process of its primary, which writes the keys.
    Save,
    /// The replica receives the keys. In a diskless sync, the child process still runs.
    Transfer,
    Load,
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub struct SyncProgress {
    pub phase: SyncPhase,
    pub pace: Pace,
}

/// The work of a phase in one poll, in keys or in bytes.
struct WorkReading {
    phase: SyncPhase,
    /// The work that is done so far; `None` if the server does not report it.
    done: Option<u64>,
    total: Option<u64>,
    /// Seconds for which `done` may stay the same before the phase counts as stalled.
    max_pause: f64,
    /// Seconds for which the server reports that `done` has stood still.
    reported_pause: f64,
}

#[derive(Clone, Debug)]
struct RunningPhase {
    phase: SyncPhase,
    /// The values of the phase's counter, each with the first poll that showed it, oldest first.
    values: Recent<(MonotonicTime, u64)>,
    /// Whether the polls have shown the phase begin, or its counter grow.
    has_advanced: bool,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct SyncHistory {
    running: Option<RunningPhase>,
}

impl SyncHistory {
    /// Adds a poll. Returns `None` if the node is in no full sync, or if the polls show neither progress nor a stall yet.
    pub(crate) fn update(
        &mut self,
        view: &ClusterView,
        member: &Member,
        last: Option<&ClusterView>,
    ) -> Option<SyncProgress> {
        member.replication()?;
        if member.link().is_none_or(|link| link.up) {
            self.running = None;
            return None;
        }

        let replica = view.replying_node(member.id)?;
        let primary = member.primary.and_then(|id| view.replying_node(id));
        let Some(work) = read_work(view, replica, primary) else {
            // The phase is kept if the primary has missed this poll, because it may still be saving.
            if primary.is_some() {
                self.running = None;
            }
            return None;
        };

        let now = view.polled_at;
        let mut running = match self.running.take() {
            Some(running) if running.is_continued_by(&work) => running,
            earlier => {
                let is_step_forward = match earlier {
                    Some(earlier) => earlier.phase < work.phase,
                    None => !may_have_missed_start(last, member),
                };
                let has_advanced = is_step_forward && work.reported_pause <= work.max_pause;
                RunningPhase { phase: work.phase, values: Recent::default(), has_advanced }
            }
        };
        running.add_value(work.done.unwrap_or(0), now);

        let pace = running.measure_pace(&work, now);
        self.running = Some(running);
        Some(SyncProgress { phase: work.phase, pace: pace? })
    }
}

impl RunningPhase {
    /// Whether a reading belongs to the same phase of the same attempt.
    fn is_continued_by(&self, work: &WorkReading) -> bool {
        let done = work.done.unwrap_or(0);
        self.phase == work.phase && self.values.back().is_some_and(|(_, before)| done >= *before)
    }

    fn add_value(&mut self, done: u64, now: MonotonicTime) {
        match self.values.back() {
            Some((_, before)) if *before == done => return,
            Some(_) => self.has_advanced = true,
            None => {}
        }

        self.values.push_covering((now, done), RATE_SECONDS);
    }

    fn measure_pace(&self, work: &WorkReading, now: MonotonicTime) -> Option<Pace> {
        let (changed_at, _) = self.values.back()?;
        let pause = now.seconds_since(*changed_at);
        if pause > work.max_pause {
            return Some(if work.done.is_some() {
                Pace::Stalled { seconds: pause }
            } else {
                Pace::Unmeasured
            });
        }

        self.has_advanced.then(|| Pace::Advancing { seconds_left: self.estimate_seconds_left(work) })
    }

    fn estimate_seconds_left(&self, work: &WorkReading) -> Option<f64> {
        let (_, first) = *self.values.front()?;
        let (_, last) = *self.values.back()?;
        let growth = measure_growth(last, first).filter(|growth| *growth > 0)?;

        let left = work.total?.saturating_sub(last);
        Some(left as f64 / growth as f64 * self.values.span_seconds())
    }
}

/// Whether the exporter may have missed the start of a phase that this poll is the first to show. That is so in the first poll, and
/// if the replica has missed the previous poll.
fn may_have_missed_start(last: Option<&ClusterView>, replica: &Member) -> bool {
    let Some(last) = last else { return true };
    last.member(replica.id).is_some_and(|before| before.query_error().is_some())
}

/// Finds the current phase of the full sync and its progress. If the replies show several phases, the latest counts.
fn read_work(view: &ClusterView, replica: Node<'_>, primary: Option<Node<'_>>) -> Option<WorkReading> {
    let read_bytes = |phase, done, total_field| {
        let reported = replica.unsigned(total_field).filter(|total| *total > 0);
        let total = reported.or_else(|| estimate_diskless_size(primary?, done));
        WorkReading { phase, done: Some(done), total, max_pause: MAX_BYTE_PAUSE, reported_pause: 0.0 }
    };

    if let Some(loaded) = replica.unsigned("loading_loaded_bytes") {
        return Some(read_bytes(SyncPhase::Load, loaded, "loading_total_bytes"));
    }

    let link = replica.member.link()?;
    if link.sync_in_progress && link.sync_read_bytes > 0 {
        return Some(read_bytes(SyncPhase::Transfer, link.sync_read_bytes, "master_sync_total_bytes"));
    }

    let primary = primary?;
    let is_waiting = view.connection_at_primary(replica.member)?.state == "wait_bgsave";
    (is_waiting && primary.has_child_process()).then(|| read_save(primary))
}

fn read_save(primary: Node<'_>) -> WorkReading {
    let done = primary.unsigned("current_save_keys_processed");
    let total = primary.unsigned("current_save_keys_total").filter(|total| *total > 0);

    // Estimates the time between two progress reports. For example, a child process with 500 keys in 300 MB reports nothing until it ends,
    // which may take 150 s. The same holds for a server without a counter of saved keys.
    let share_per_report = match (done, total) {
        (Some(_), Some(total)) => (KEYS_PER_REPORT / total as f64).min(1.0),
        _ => 1.0,
    };
    let seconds_per_report = primary.amount("used_memory") as f64 * share_per_report / SLOW_SAVE_RATE;

    WorkReading {
        phase: SyncPhase::Save,
        done,
        total,
        max_pause: seconds_per_report.clamp(MIN_REPORT_PAUSE, MAX_REPORT_PAUSE),
        reported_pause: primary.amount("current_cow_size_age") as f64,
    }
}

/// Estimates the bytes of a diskless sync, whose size the primary does not announce, by extrapolating from the keys sent so far. The result
/// is capped at the memory of the primary, because it is far too high until the child process has reported twice.
fn estimate_diskless_size(primary: Node<'_>, sent_bytes: u64) -> Option<u64> {
    let memory = primary.unsigned("used_memory")?;
    let sent_keys = primary.amount("current_save_keys_processed");
    if sent_keys == 0 {
        return Some(memory);
    }

    let bytes_per_key = sent_bytes as f64 / sent_keys as f64;
    let by_keys = bytes_per_key * primary.amount("current_save_keys_total") as f64;
    Some(memory.min(by_keys as u64))
}

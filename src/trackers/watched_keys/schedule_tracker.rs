//! Counts the overdue jobs of a sorted set whose scores are times.
//!
//! Job libraries use different units of time. For times since 2001, the scores of different units do not overlap, so the range of each unit
//! is counted and the unit needs no setting. For example, 1,800,000,000 can only be seconds, and 1,800,000,000,000 only milliseconds.

use std::sync::Arc;

use rce_cluster::model::reply::Reply;
use rce_cluster::model::time::WallTime;
use rce_cluster::model::watched_keys::key_commands::{KeyArguments, KeyCall, KeyCommand};
use rce_cluster::model::watched_keys::{LONG_OVERDUE_SECONDS, OverdueJobs};

/// The increase of a BullMQ score in one second. BullMQ has room for 4096 jobs in each millisecond.
const BULLMQ_UNIT: f64 = 4096e3;

/// The increase of a score in one second, for each unit of time: seconds, milliseconds, microseconds, that of BullMQ,
/// nanoseconds.
const UNITS: [f64; 5] = [1.0, 1e3, 1e6, BULLMQ_UNIT, 1e9];

/// The Unix time of September 2001, in seconds. For each unit except seconds, the range of scores begins at this time.
const EARLIEST_TIME: f64 = 1e9;

#[derive(Clone, Debug, Default)]
pub(super) struct ScheduleTracker {
    pub(super) overdue: Option<OverdueJobs>,
    /// The units in which the schedule has had overdue jobs. Only these units are queried for long overdue jobs.
    used_units: Vec<f64>,
}

impl ScheduleTracker {
    /// The calls that count all overdue jobs, followed by those that count the long overdue ones.
    pub(super) fn list_reads(&self, key: &Arc<str>, server_time: WallTime) -> Vec<KeyCall> {
        let now = server_time.as_seconds();
        let all = UNITS.iter().map(|unit| count_until(key, *unit, now));
        let long = self.used_units.iter().map(|unit| count_until(key, *unit, now - LONG_OVERDUE_SECONDS));
        all.chain(long).collect()
    }

    /// Adds the replies to the calls of `list_reads`, and ignores other replies. Returns whether the key must be read again, because the
    /// calls were not sent yet or a new unit has overdue jobs.
    pub(super) fn add_replies(&mut self, replies: &[(KeyCall, Reply)]) -> bool {
        self.overdue = None;
        let own_replies = replies.iter().filter(|(call, _)| call.command == KeyCommand::OverdueJobs);
        let counts: Option<Vec<u64>> = own_replies.map(|(_, reply)| reply.unsigned()).collect();
        let Some(counts) = counts else { return false };
        let Some((all, long)) = counts.split_at_checked(UNITS.len()) else { return true };

        let known_units = self.used_units.len();
        for (unit, count) in UNITS.iter().zip(all) {
            if *count > 0 && !self.used_units.contains(unit) {
                self.used_units.push(*unit);
            }
        }
        if self.used_units.len() > known_units {
            return true;
        }

        let add_up = |counts: &[u64]| counts.iter().copied().fold(0, u64::saturating_add);
        self.overdue = Some(OverdueJobs { all: add_up(all), long: add_up(long) });
        false
    }
}

/// The call that counts the scores of one unit up to a time. A score such as 0 means "at once", and counts as seconds.
fn count_until(key: &Arc<str>, unit: f64, seconds: f64) -> KeyCall {
    let min = if unit > 1.0 { ((EARLIEST_TIME * unit) as u64).to_string() } else { "-inf".to_owned() };
    let max = (seconds * unit).to_string();
    KeyCall {
        command: KeyCommand::OverdueJobs,
        arguments: KeyArguments::Scores { key: Arc::clone(key), min, max },
    }
}

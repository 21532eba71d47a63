//! Decides when a node is queried for INFO commandstats between the slow polls: while INFO shows something that only the counts by command
//! explain, such as new errors. The counts are read one poll after that sign. Nothing is missed, because they only grow.

use std::time::Duration;

use rce_cluster::model::cluster_nodes::Role;
use rce_cluster::model::cluster_view::count_acknowledging_replicas;
use rce_cluster::model::node_snapshot::{ClusterInfo, NodeSnapshot};
use rce_cluster::model::time::MonotonicTime;
use rce_trackers::counters::{count_growth, measure_growth};
use rce_trackers::load::ThreadTime;

/// Time for which INFO commandstats is read after a node's last new error, its first reply or a change of its role. It is longer than the
/// window of the error rates, so the last reading shows a whole window without errors.
const READING_TIME: Duration = Duration::from_secs(20);

/// Shortest time between two readings within `READING_TIME`, unless there are new errors.
const QUIET_INTERVAL: Duration = Duration::from_millis(4500);

/// A change of load makes INFO commandstats due only if the rate of commands doubles or halves, and changes by more than this many commands
/// per second.
const MIN_RATE_CHANGE: f64 = 20.0;

/// A node counts as busy if its main thread has worked for this share of the time between two replies.
const MIN_BUSY: f64 = 0.3;

/// A reply counts as late if it takes this many seconds more than twice the previous response time.
const MIN_DELAY: f64 = 0.03;

/// Time for which the counts of a primary are read after one of its replicas has stopped acknowledging. They show which writes that
/// replica lacks, if it is promoted.
const UNREPLICATED_TIME: Duration = Duration::from_secs(600);

/// The counters of INFO that are compared from poll to poll.
#[derive(Clone, Copy, Debug, Default)]
struct Signs {
    at: MonotonicTime,
    /// Error replies, without redirects.
    errors: u64,
    keys: u64,
    commands: u64,
    /// The commands that this exporter has sent. `commands` includes them.
    own_commands: u64,
    /// Seconds in which the main thread has worked.
    busy: f64,
    /// The response time in seconds.
    response: f64,
    /// Number of manual failovers that the node has requested from its primary.
    handover_requests: u64,
    is_replica: bool,
    is_link_up: bool,
    has_open_slot: bool,
    /// Whether clients are blocked, and only the count of CLIENT PAUSE can rule out a pause.
    may_be_paused: bool,
    /// Number of the node's replicas that have just acknowledged data.
    replicas: usize,
}

impl Signs {
    fn from_snapshot(snapshot: &NodeSnapshot) -> Option<Self> {
        let (keys, _) = snapshot.count_keys()?;
        let count = |field| snapshot.unsigned(field).unwrap_or(0);
        let replication = snapshot.replication.as_ref().ok();
        let has_blocked_clients = snapshot.count_possibly_paused_clients().is_some_and(|clients| clients > 0);

        Some(Self {
            at: snapshot.queried_at,
            errors: snapshot.count_errors_without_redirects(),
            keys,
            commands: count("total_commands_processed"),
            own_commands: snapshot.exporter_commands,
            busy: ThreadTime::from_snapshot(snapshot).map_or(0.0, |time| time.seconds()),
            response: snapshot.response_time.unwrap_or_default().as_secs_f64(),
            handover_requests: snapshot.cluster_info.as_ref().map_or(0, ClusterInfo::count_handover_requests),
            is_replica: replication.is_some_and(|it| it.role == Role::Replica),
            is_link_up: replication.and_then(|it| it.link.as_ref()).is_some_and(|link| link.up),
            has_open_slot: snapshot.cluster_nodes.as_ref().is_ok_and(|reply| !reply.open_slots.is_empty()),
            may_be_paused: has_blocked_clients && snapshot.count_pause_calls().is_some(),
            replicas: replication.map_or(0, count_acknowledging_replicas),
        })
    }
}

/// Decides from poll to poll whether one node is queried for INFO commandstats.
#[derive(Debug, Default)]
pub(super) struct CommandStatsSchedule {
    last: Option<Signs>,
    /// Commands per second between the last two replies of the node.
    rate: Option<f64>,
    read_until: MonotonicTime,
    next_reading: MonotonicTime,
    /// Number of replicas that are expected to acknowledge data.
    expected_replicas: usize,
    /// The last poll in which all expected replicas acknowledged data.
    fully_replicated_at: MonotonicTime,
    /// Whether the counts are read in this poll.
    pub(super) is_due: bool,
}

impl CommandStatsSchedule {
    /// Decides whether the counts are due, by the node's snapshot of the previous poll. Without that snapshot, the last decision
    /// stays.
    pub(super) fn update(&mut self, previous: Option<&NodeSnapshot>) {
        if let Some(signs) = previous.and_then(Signs::from_snapshot) {
            self.add_signs(signs);
        }
    }

    fn add_signs(&mut self, now: Signs) {
        let last = self.last.replace(now);
        let has_new_errors = last.is_none_or(|last| measure_growth(now.errors, last.errors) != Some(0));
        let has_new_role = last.is_some_and(|last| last.is_replica != now.is_replica);
        // A change of role restarts the request rates of the node, so they need new readings.
        if has_new_errors || has_new_role {
            self.read_until = now.at.plus(READING_TIME);
        }
        self.update_expected_replicas(&now);

        let is_watched = now.at < self.read_until || now.replicas < self.expected_replicas;
        self.is_due = is_watched && (has_new_errors || self.next_reading <= now.at);
        if self.is_due {
            self.next_reading = now.at.plus(QUIET_INTERVAL);
        }
        // The calls of MIGRATE and RESTORE-ASKING show whether keys move.
        self.is_due |= now.has_open_slot && !now.is_replica;
        self.is_due |= now.may_be_paused && !now.is_replica;

        let Some(last) = last.filter(|last| last.at < now.at) else { return };
        // The calls of CLUSTER FAILOVER show whether a promotion was a handover.
        self.is_due |= now.handover_requests != last.handover_requests || has_new_role;
        // When the link of a replica has just come up, the calls of DUMP show whether somebody saved the keys of this former primary before
        // the sync replaced them.
        self.is_due |= now.is_link_up && !last.is_link_up;
        self.compare_load(&last, &now);
    }

    /// Updates how many replicas are expected to acknowledge data. If a primary loses a replica, the higher number stays for
    /// `UNREPLICATED_TIME`.
    fn update_expected_replicas(&mut self, now: &Signs) {
        if now.replicas >= self.expected_replicas
            || now.is_replica
            || now.at.duration_since(self.fully_replicated_at) > UNREPLICATED_TIME
        {
            self.expected_replicas = now.replicas;
            self.fully_replicated_at = now.at;
        }
    }

    /// Makes a reading due if the node's load has changed, if it is busy or late, or if it has lost half of its keys.
    fn compare_load(&mut self, last: &Signs, now: &Signs) {
        let commands = measure_growth(now.commands, last.commands);
        let busy = measure_growth(now.busy, last.busy);
        let (Some(commands), Some(busy)) = (commands, busy) else {
            // The counters were reset, by a restart or CONFIG RESETSTAT, so the counts by command are read again.
            self.is_due = true;
            return;
        };

        let seconds = now.at.seconds_since(last.at);
        let own_commands = count_growth(now.own_commands, last.own_commands);
        let rate = commands.saturating_sub(own_commands) as f64 / seconds;
        let has_other_load = self.rate.is_some_and(|before| {
            let low = before.min(rate);
            let high = before.max(rate);
            high > 2.0 * low && high - low > MIN_RATE_CHANGE
        });
        self.rate = Some(rate);

        let is_busy = busy >= MIN_BUSY * seconds;
        let is_late = now.response > 2.0 * last.response + MIN_DELAY;
        let has_lost_keys = now.keys < last.keys / 2;
        self.is_due |= has_other_load || is_busy || is_late || has_lost_keys;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The polls, five seconds apart, after which the counts are due. `counters` gives errors, keys and commands at each poll.
    fn due_after(counters: fn(u64) -> (u64, u64, u64)) -> Vec<u64> {
        let mut schedule = CommandStatsSchedule::default();
        let mut due = Vec::new();

        for poll in 0..20 {
            let (errors, keys, commands) = counters(poll);
            schedule.add_signs(Signs {
                at: MonotonicTime(poll * 5_000_000),
                errors,
                keys,
                commands,
                ..Signs::default()
            });
            if schedule.is_due {
                due.push(poll);
            }
        }
        due
    }

    #[test]
    fn steady_node_is_read_only_at_first() {
        assert_eq!(due_after(|poll| (7, 1000 - poll, poll * 5000)), [0, 1, 2, 3]);
    }

    #[test]
    fn short_poll_interval_does_not_read_a_quiet_node_more_often() {
        let mut schedule = CommandStatsSchedule::default();
        let mut due = Vec::new();

        for second in 0..40 {
            schedule.add_signs(Signs { at: MonotonicTime(second * 1_000_000), ..Signs::default() });
            if schedule.is_due {
                due.push(second);
            }
        }

        assert_eq!(due, [0, 5, 10, 15]);
    }

    #[test]
    fn is_due_for_a_while_after_an_error() {
        assert_eq!(due_after(|poll| (u64::from(poll >= 10), 0, 0))[4..], [10, 11, 12, 13]);
    }

    #[test]
    fn is_due_while_the_thread_is_busy_and_after_a_late_reply() {
        let mut schedule = CommandStatsSchedule::default();
        let mut due = Vec::new();

        for poll in 0..20_u32 {
            let busy = f64::from(poll.clamp(8, 10)) * 4.0;
            let response = if poll == 15 { 0.3 } else { 0.1 };
            let at = MonotonicTime::from_seconds(f64::from(poll) * 5.0);
            schedule.add_signs(Signs { at, busy, response, ..Signs::default() });
            if schedule.is_due {
                due.push(poll);
            }
        }

        assert_eq!(due[4..], [9, 10, 15]);
    }

    #[test]
    fn is_due_once_after_a_request_for_a_handover_and_for_a_while_after_a_promotion() {
        let mut schedule = CommandStatsSchedule::default();
        let mut due = Vec::new();

        for poll in 0..20 {
            let at = MonotonicTime(poll * 5_000_000);
            let handover_requests = u64::from(poll >= 10);
            schedule.add_signs(Signs { at, handover_requests, is_replica: poll < 15, ..Signs::default() });
            if schedule.is_due {
                due.push(poll);
            }
        }

        assert_eq!(due[4..], [10, 15, 16, 17, 18]);
    }

    #[test]
    fn is_due_while_a_replica_is_missing_and_once_when_a_link_is_up() {
        let mut schedule = CommandStatsSchedule::default();
        let mut due = Vec::new();

        for poll in 0..200 {
            let at = MonotonicTime(poll * 5_000_000);
            let has_replica = !(10..13).contains(&poll) && poll < 50;
            let replicas = usize::from(has_replica);
            schedule.add_signs(Signs { at, replicas, is_link_up: poll >= 20, ..Signs::default() });
            if schedule.is_due {
                due.push(poll);
            }
        }

        let expected = Vec::from_iter([10, 11, 12, 20].into_iter().chain(50..170));
        assert_eq!(due[4..], expected);
    }

    #[test]
    fn is_due_while_clients_of_a_primary_may_be_paused() {
        let mut schedule = CommandStatsSchedule::default();
        let mut due = Vec::new();

        for poll in 0..20 {
            let at = MonotonicTime(poll * 5_000_000);
            schedule.add_signs(Signs { at, may_be_paused: (10..13).contains(&poll), ..Signs::default() });
            if schedule.is_due {
                due.push(poll);
            }
        }

        assert_eq!(due[4..], [10, 11, 12]);
    }

    #[test]
    fn is_due_once_after_keys_or_load_have_halved() {
        assert_eq!(due_after(|poll| (0, if poll < 10 { 1000 } else { 3 }, 0))[4..], [10]);
        assert_eq!(due_after(|poll| (0, 0, poll.min(10) * 5000))[4..], [11]);
    }
}

//! Times the regular PINGs to one node, so that they show how long a client waits at a random moment.
//!
//! A reply is timed by the kernel, so a busy or stopped exporter does not look like a slow server. A connection has only one PING on its
//! way. So each PING that is due while a reply is late counts as if it had been sent. For example, a stall of 700 ms counts as waits of 700,
//! 500, 300 and 100 ms if a PING is due every 200 ms.

use std::time::Duration;

use rce_cluster::model::node_snapshot::pings::{Scope, Wait};
use rce_cluster::model::time::{MonotonicTime, WallTime};

/// If sending a PING takes longer than this, the exporter was interrupted. The further time is no part of the wait.
const LONGEST_SEND: Duration = Duration::from_millis(1);

/// The most PINGs that are remembered during one wait, and between two polls. At the highest rate, they take about an hour.
const MAX_PINGS: usize = 20_000;

/// The clocks around the sending of a PING.
#[derive(Clone, Copy, Debug)]
pub(super) struct SendTimes {
    pub(super) started_at: MonotonicTime,
    /// The same moment by the wall clock, which is the clock of the kernel's timestamps.
    pub(super) wall_time: WallTime,
    pub(super) ended_at: MonotonicTime,
}

#[derive(Debug, Default)]
pub(super) struct PingTimer {
    /// The regular PING whose reply the kernel will time.
    sent: Option<SendTimes>,
    /// When the PINGs were due that only the end of the present wait can time.
    held_up: Vec<MonotonicTime>,
    /// Whether the kernel has timed any reply. Otherwise only the late PINGs would count.
    has_timestamps: bool,
    /// The results that no poll has collected yet.
    times: Vec<Duration>,
}

impl PingTimer {
    pub(super) fn start(&mut self, sent: SendTimes) {
        self.sent = Some(sent);
    }

    pub(super) fn is_running(&self) -> bool {
        self.sent.is_some()
    }

    /// Adds the time at which the kernel has received the reply. A time that is not between the sending and `now` is dropped, because
    /// somebody has set the wall clock.
    pub(super) fn add_arrival(&mut self, arrived_at: WallTime, now: MonotonicTime) {
        let Some(sent) = self.sent.take() else { return };
        let Some(micros) = arrived_at.0.checked_sub(sent.wall_time.0) else { return };
        let time = Duration::from_micros(micros);
        if time > now.duration_since(sent.started_at) + LONGEST_SEND {
            return;
        }

        let interruption = sent.ended_at.duration_since(sent.started_at).saturating_sub(LONGEST_SEND);
        self.has_timestamps = true;
        self.add_time(time.saturating_sub(interruption));
    }

    /// Notes that the kernel will not time the reply, for example because a poll has taken over the connection.
    pub(super) fn give_up_timestamp(&mut self) {
        if let Some(sent) = self.sent.take() {
            self.add_held_up(sent.ended_at);
        }
    }

    /// Adds a PING that was due while an earlier reply was missing.
    pub(super) fn add_held_up(&mut self, due_at: MonotonicTime) {
        if self.has_timestamps && self.held_up.len() < MAX_PINGS {
            self.held_up.push(due_at);
        }
    }

    /// Times the PINGs that a wait has held up. Those that were due after `missing_until` are dropped, because the reply may have been there
    /// already. A round trip takes at least the `usual` time.
    pub(super) fn end_wait(&mut self, wait: Wait, missing_until: MonotonicTime, usual: Duration) {
        for due_at in std::mem::take(&mut self.held_up) {
            if due_at < missing_until && wait.scope != Scope::OneConnection {
                self.add_time(wait.end.duration_since(due_at).max(usual));
            }
        }
    }

    fn add_time(&mut self, time: Duration) {
        if self.times.len() < MAX_PINGS {
            self.times.push(time);
        }
    }

    pub(super) fn take_times(&mut self) -> Vec<Duration> {
        std::mem::take(&mut self.times)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(millis: u64) -> MonotonicTime {
        MonotonicTime(millis * 1000)
    }

    fn wall(millis: u64) -> WallTime {
        WallTime((9_000_000 + millis) * 1000)
    }

    /// A timer whose PING went out between these times.
    fn send(started: u64, ended: u64) -> PingTimer {
        let mut timer = PingTimer::default();
        timer.start(SendTimes { started_at: at(started), wall_time: wall(started), ended_at: at(ended) });
        timer
    }

    fn take_millis(timer: &mut PingTimer) -> Vec<u128> {
        timer.take_times().iter().map(Duration::as_millis).collect()
    }

    fn wait_until(end: u64, scope: Scope) -> Wait {
        Wait { replied_at: at(0), start: at(0), end: at(end), scope }
    }

    #[test]
    fn pauses_of_the_exporter_are_no_part_of_the_time() {
        let mut late_reader = send(0, 0);
        let mut interrupted_sender = send(0, 501);

        late_reader.add_arrival(wall(3), at(20_000));
        interrupted_sender.add_arrival(wall(503), at(600));

        assert_eq!(take_millis(&mut late_reader), [3]);
        assert_eq!(take_millis(&mut interrupted_sender), [3]);
    }

    #[test]
    fn change_of_the_wall_clock_gives_no_time() {
        for arrival in [0, 5000] {
            let mut timer = send(100, 100);

            timer.add_arrival(wall(arrival), at(110));

            assert!(timer.take_times().is_empty(), "{arrival}");
        }
    }

    #[test]
    fn stall_counts_for_each_ping_that_was_due_in_it() {
        let mut timer = send(0, 0);
        timer.add_arrival(wall(700), at(710));
        for due in [200, 400, 600, 705] {
            timer.add_held_up(at(due));
        }

        timer.end_wait(wait_until(700, Scope::Node), at(690), Duration::ZERO);

        assert_eq!(take_millis(&mut timer), [700, 500, 300, 100]);
    }

    #[test]
    fn late_pings_do_not_count_where_prompt_ones_cannot_be_timed() {
        let mut timer = send(0, 0);

        timer.give_up_timestamp();
        timer.end_wait(wait_until(700, Scope::Node), at(690), Duration::ZERO);

        assert!(timer.take_times().is_empty());
    }
}

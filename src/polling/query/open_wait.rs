//! Decides whether a late reply was held up by the node or by the network.
//!
//! While the reply is missing, PINGs go out on further connections, one after the other. A blocked server replies to all of them at the
//! same instant. TCP repeats a lost packet after a fixed time, so those replies come one after the other. A single further connection is
//! not enough: with 5 % loss, both would lose a packet every half minute.

use std::time::Duration;

use itertools::Itertools;

use rce_cluster::model::node_snapshot::pings::{Scope, Wait};
use rce_cluster::model::time::MonotonicTime;

/// Time between two looks for a late reply.
pub(crate) const LOOK_INTERVAL: Duration = Duration::from_millis(10);
/// The time before each further PING. The kernel rounds long timers, so after seconds it can repeat the first two together.
const DELAYS: [Duration; 3] =
    [Duration::from_millis(60), Duration::from_millis(60), Duration::from_millis(1300)];
/// The longest time between replies that come together.
const TOGETHER: Duration = Duration::from_millis(15);
/// Delay within which TCP has repeated each of the first three requests.
const FIRST_REPETITIONS: Duration = Duration::from_millis(450);
/// The shortest time that puts two events in a certain order.
const MARGIN: Duration = Duration::from_millis(30);
/// Time in which a server replies if nothing holds it up.
const PROMPT: Duration = Duration::from_millis(5);
/// Time for which the other replies are awaited after the first one, in addition to two round trips.
pub(crate) const GRACE: Duration = Duration::from_millis(200);

/// A request with its reply.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub(crate) struct RoundTrip {
    pub(crate) sent_at: MonotonicTime,
    pub(crate) replied_at: MonotonicTime,
}

#[derive(Clone, Copy, Debug, PartialEq)]
enum Outcome {
    Pending,
    Failed,
    Replied(RoundTrip),
}

impl Outcome {
    fn to_round_trip(self) -> Option<RoundTrip> {
        if let Self::Replied(trip) = self { Some(trip) } else { None }
    }
}

/// Identifies a further PING.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct PingId {
    /// Its connection may be opened only after this time.
    started_at: MonotonicTime,
}

/// A wait whose scope is not decided yet.
#[derive(Debug)]
pub(crate) struct OpenWait {
    /// Its end is the last time at which all replies were certainly missing.
    wait: Wait,
    /// The usual time of a round trip.
    path: Duration,
    /// The last two looks. The exporter may have paused before the last one, so only the previous one proves that a reply was missing.
    looked_at: MonotonicTime,
    certain_at: MonotonicTime,
    /// The request on the connection of the polls, and whether that connection was lost.
    first: Outcome,
    was_disconnected: bool,
    further: Vec<(PingId, Outcome)>,
    have_others_replied: bool,
}

impl OpenWait {
    pub(super) fn new(replied_at: MonotonicTime, start: MonotonicTime, path: Duration) -> Self {
        Self {
            wait: Wait { replied_at, start, end: start, scope: Scope::Unknown },
            path,
            looked_at: start,
            certain_at: start,
            first: Outcome::Pending,
            was_disconnected: false,
            further: Vec::new(),
            have_others_replied: false,
        }
    }

    pub(super) fn is_first_pending(&self) -> bool {
        self.first == Outcome::Pending
    }

    pub(crate) fn has_reply(&self) -> bool {
        self.list_replies().next().is_some()
    }

    /// The time for which all replies were certainly missing, beyond the usual time.
    pub(super) fn measure_delay(&self) -> Duration {
        self.wait.end.duration_since(self.wait.start).saturating_sub(self.path)
    }

    /// Adds the reply on the connection of the polls, or the loss of that connection.
    pub(super) fn end_first(&mut self, replied_at: Option<MonotonicTime>) {
        if self.first.to_round_trip().is_none() {
            let trip = replied_at.map(|replied_at| RoundTrip { sent_at: self.wait.start, replied_at });
            self.first = trip.map_or(Outcome::Failed, Outcome::Replied);
            self.was_disconnected |= trip.is_none();
        }
    }

    /// Records that all replies were read that the runtime knows of.
    pub(super) fn add_look(&mut self, now: MonotonicTime) {
        self.certain_at = std::mem::replace(&mut self.looked_at, now);
        if !self.has_reply() {
            self.wait.end = self.wait.end.max(self.certain_at);
        }
    }

    /// The time until the next look. The length of a long wait needs less precision.
    pub(crate) fn choose_pause(&self, now: MonotonicTime) -> Duration {
        let until_late = self.wait.start.plus(self.path + DELAYS[0]).duration_since(now);
        until_late.max(LOOK_INTERVAL).max(self.measure_delay() / 200)
    }

    pub(crate) fn needs_further_ping(&self) -> bool {
        let last = self.further.last().map_or(self.wait.start.plus(self.path), |(id, _)| id.started_at);
        !self.has_reply()
            && DELAYS.get(self.further.len()).is_some_and(|delay| self.wait.end >= last.plus(*delay))
    }

    pub(crate) fn start_further_ping(&mut self, started_at: MonotonicTime) -> PingId {
        self.further.push((PingId { started_at }, Outcome::Pending));
        PingId { started_at }
    }

    /// Adds the reply to a further PING, or its failure. That of an earlier wait is ignored.
    pub(crate) fn end_further_ping(&mut self, id: PingId, trip: Option<RoundTrip>) {
        if let Some((_, outcome)) = self.further.iter_mut().find(|(known, _)| *known == id) {
            *outcome = trip.map_or(Outcome::Failed, Outcome::Replied);
        }
    }

    /// Whether it may be a stall, and no other node has shown yet that the exporter's own path works.
    pub(crate) fn needs_other_nodes(&self) -> bool {
        self.further.len() > 1 && !self.have_others_replied
    }

    pub(crate) fn add_other_node(&mut self, trip: RoundTrip) {
        self.have_others_replied |=
            trip.sent_at >= self.wait.start.plus(MARGIN) && trip.replied_at.plus(MARGIN) <= self.wait.end;
    }

    /// The wait with its scope; `None` until the replies show it.
    pub(super) fn decide(&self) -> Option<Wait> {
        let is_complete = self.list_outcomes().all(|outcome| outcome != Outcome::Pending);
        let Some(earliest) = self.list_replies().map(|trip| trip.replied_at).min() else {
            return is_complete.then_some(self.wait);
        };
        let is_overtaken = self.is_first_pending() && earliest.plus(MARGIN) <= self.certain_at;
        let has_failure = self.further.iter().any(|(_, outcome)| *outcome == Outcome::Failed);
        let scope = if self.has_prompt_reply() {
            Scope::OneConnection
        } else if self.have_replies_come_together() {
            let were_all_sent = !has_failure && self.list_replies().all(|trip| trip.sent_at <= self.wait.end);
            if were_all_sent && self.have_others_replied { Scope::Node } else { Scope::NodeOrPath }
        } else if is_overtaken {
            Scope::OneConnection
        } else if !is_complete && self.certain_at < earliest.plus(self.path * 2 + GRACE) {
            return None;
        } else if self.further.len() < 2 || has_failure || self.was_disconnected {
            Scope::Unknown
        } else {
            Scope::EachConnection
        };
        Some(Wait { end: self.wait.end.plus(LOOK_INTERVAL * 2).min(earliest), scope, ..self.wait })
    }

    fn list_outcomes(&self) -> impl Iterator<Item = Outcome> {
        std::iter::once(self.first).chain(self.further.iter().map(|(_, outcome)| *outcome))
    }

    fn list_replies(&self) -> impl Iterator<Item = RoundTrip> {
        self.list_outcomes().filter_map(Outcome::to_round_trip)
    }

    /// Whether the node has served one of the first two PINGs at once. A new connection may have waited for its TLS handshake instead.
    fn has_prompt_reply(&self) -> bool {
        self.further.iter().take(2).any(|(id, outcome)| {
            let Some(trip) = outcome.to_round_trip() else { return false };
            let was_sent_in_time = trip.sent_at <= self.wait.end && !self.was_disconnected;
            let since = if was_sent_in_time { trip.sent_at } else { id.started_at };
            trip.replied_at.duration_since(since) <= self.path.mul_f64(1.1) + PROMPT
        })
    }

    /// Whether three requests have waited, and their replies came together. Two repeated packets can do that by chance, mostly
    /// at their first repetition or after seconds. In between, two replies are enough, because the third one may be lost.
    fn have_replies_come_together(&self) -> bool {
        let find_waiting = |index: usize, time| {
            self.further.get(index).filter(|(id, _)| id.started_at.plus(self.path + time) <= self.wait.end)
        };
        if find_waiting(1, MARGIN).is_none() {
            return false;
        }
        let last = find_waiting(2, DELAYS[2]).map(|(_, outcome)| outcome.to_round_trip());
        let requests = self.list_outcomes().take(if last.is_some() { 4 } else { 3 });
        let replies =
            requests.filter_map(Outcome::to_round_trip).sorted_by_key(|trip| trip.replied_at).collect_vec();
        let needed = if last.is_some() || self.measure_delay() < FIRST_REPETITIONS { 3 } else { 2 };
        replies.windows(needed).any(|group| {
            group[needed - 1].replied_at.duration_since(group[0].replied_at) <= TOGETHER
                && last.is_none_or(|last| last.is_some_and(|last| group.contains(&last)))
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(millis: u64) -> MonotonicTime {
        MonotonicTime(millis * 1000)
    }

    /// The scope and the length of a wait whose requests get their replies at these times. The further PINGs go out at 70, 140
    /// and 1450 ms. The exporter does not run during the `pause`.
    fn simulate(replies: &[u64], do_others_reply: bool, pause: std::ops::Range<u64>) -> (Scope, u64) {
        let mut wait = OpenWait::new(at(0), at(0), Duration::ZERO);
        let mut pending = Vec::new();
        for now in (1..10_000).filter(|now| !pause.contains(now)) {
            if now >= replies[0] {
                wait.end_first(Some(at(now)));
            }
            for (id, _) in pending.extract_if(.., |(_, due): &mut (PingId, u64)| *due <= now) {
                wait.end_further_ping(id, Some(RoundTrip { sent_at: id.started_at, replied_at: at(now) }));
            }
            if now % 10 == 0 {
                wait.add_look(at(now));
            }
            if do_others_reply {
                wait.add_other_node(RoundTrip { sent_at: at(140), replied_at: at(150) });
            }
            if wait.needs_further_ping() {
                pending.push((wait.start_further_ping(at(now)), replies[wait.further.len()]));
            }
            if let Some(decided) = wait.decide() {
                return (decided.scope, decided.end.0 / 1000);
            }
        }
        panic!("{wait:?}");
    }

    #[test]
    fn replies_that_come_together_are_a_stall_even_if_one_is_lost() {
        for replies in [[800, 800, 801], [1004, 800, 801], [800, 1004, 801]] {
            assert_eq!(simulate(&replies, true, 0..0), (Scope::Node, 800), "{replies:?}");
        }
        assert_eq!(simulate(&[6500; 4], true, 0..0), (Scope::Node, 6500));
    }

    #[test]
    fn lost_packets_are_no_stall() {
        for (replies, scope) in [
            (&[408, 71][..], Scope::OneConnection),
            (&[274, 274, 141], Scope::OneConnection),
            (&[408, 274, 344], Scope::OneConnection),
            (&[408, 478, 548], Scope::EachConnection),
            (&[350, 478, 344], Scope::EachConnection),
            (&[1650, 1720, 1790, 1654], Scope::EachConnection),
            (&[6500, 6500, 6500, 7900], Scope::EachConnection),
        ] {
            assert_eq!(simulate(replies, true, 0..0).0, scope, "{replies:?}");
        }
    }

    #[test]
    fn wait_for_all_nodes_may_be_that_for_a_proxy() {
        assert_eq!(simulate(&[800; 3], false, 0..0).0, Scope::NodeOrPath);
    }

    #[test]
    fn pause_of_the_exporter_is_no_part_of_a_wait() {
        assert_eq!(simulate(&[160; 3], true, 150..5000), (Scope::EachConnection, 150));
    }
}

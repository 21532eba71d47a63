//! Decides whether a late reply was held up by the node or by the network.
//!
//! While the reply is missing, PINGs go out on further connections, one after the other. A blocked server replies to all of them at the
//! same instant. Lost packets are retransmitted after a fixed time each, so their replies come one after the other. A single further
//! connection is not enough: with 5 % loss, both connections would lose a packet every half minute.

use std::time::Duration;

use itertools::Itertools;

use rce_cluster::model::node_snapshot::pings::{Scope, Wait};
use rce_cluster::model::time::MonotonicTime;

/// Time between two checks whether a late reply has arrived.
pub(crate) const LOOK_INTERVAL: Duration = Duration::from_millis(10);
/// The delay before each further PING, counted from the previous request. The third PING is sent much later, because the kernel rounds long
/// timers: after some seconds, it can retransmit the first two at the same instant.
const DELAYS: [Duration; 3] =
    [Duration::from_millis(60), Duration::from_millis(60), Duration::from_millis(1300)];
/// Number of further PINGs that go out early in a wait. The last one follows after more than a second.
const EARLY_PINGS: usize = 2;
/// In a long wait, the time between two checks for the reply is the delay so far divided by this: 50 ms after 10 s.
const LOOKS_PER_DELAY: u32 = 200;
/// Factor by which a prompt reply may exceed the usual time of a round trip.
const PATH_TOLERANCE: f64 = 1.1;
/// Replies that arrive within this time count as simultaneous.
const TOGETHER: Duration = Duration::from_millis(15);
/// Time within which TCP has retransmitted each of the first three requests once, if their packets were lost.
const FIRST_REPETITIONS: Duration = Duration::from_millis(450);
/// Two events must be this far apart for their order to be certain.
const MARGIN: Duration = Duration::from_millis(30);
/// Time in which a server replies if nothing holds it up.
const PROMPT: Duration = Duration::from_millis(5);
/// Time for which the other replies are awaited after the first one, in addition to two round trips.
pub(crate) const GRACE: Duration = Duration::from_millis(200);
/// The longest stall whose end can be measured.
pub(crate) const LONGEST_WAIT: Duration = Duration::from_secs(60);

#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub(crate) struct RoundTrip {
    pub(crate) sent_at: MonotonicTime,
    pub(crate) replied_at: MonotonicTime,
}

#[derive(Clone, Copy, Debug, PartialEq)]
enum RequestState {
    Pending,
    Failed,
    Replied(RoundTrip),
}

impl RequestState {
    fn to_round_trip(self) -> Option<RoundTrip> {
        if let Self::Replied(trip) = self { Some(trip) } else { None }
    }
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct PingId {
    /// When the PING was started. It is sent later if a connection has to be opened first.
    started_at: MonotonicTime,
}

/// A PING on a further connection.
#[derive(Debug)]
struct FurtherPing {
    id: PingId,
    state: RequestState,
}

/// A wait for the reply of a node, while it is still unknown whether the node or the network delays the reply.
#[derive(Debug)]
pub(crate) struct OpenWait {
    /// The wait so far. Its end is the last time at which all replies were certainly missing.
    wait: Wait,
    /// The usual time of a round trip.
    path: Duration,
    /// When the connections were last checked for replies.
    looked_at: MonotonicTime,
    /// When the connections were checked before `looked_at`. A reply is certain to have been missing only up to this time, because the
    /// exporter itself may have paused before the last check.
    certain_at: MonotonicTime,
    /// The request on the connection of the polls.
    first: RequestState,
    /// Whether the connection of the polls was lost during the wait.
    was_disconnected: bool,
    further: Vec<FurtherPing>,
    /// Whether another node has served a request during the wait.
    have_others_replied: bool,
}

impl OpenWait {
    pub(super) fn new(replied_at: MonotonicTime, start: MonotonicTime, path: Duration) -> Self {
        Self {
            wait: Wait { replied_at, start, end: start, scope: Scope::Unknown },
            path,
            looked_at: start,
            certain_at: start,
            first: RequestState::Pending,
            was_disconnected: false,
            further: Vec::new(),
            have_others_replied: false,
        }
    }

    pub(super) fn is_first_pending(&self) -> bool {
        self.first == RequestState::Pending
    }

    pub(crate) fn has_reply(&self) -> bool {
        self.list_replies().next().is_some()
    }

    /// The last time at which all replies were certainly missing.
    pub(super) fn missing_until(&self) -> MonotonicTime {
        self.wait.end
    }

    /// The time for which all replies were certainly missing, minus the usual round-trip time.
    pub(super) fn measure_delay(&self) -> Duration {
        self.wait.end.duration_since(self.wait.start).saturating_sub(self.path)
    }

    /// Adds the reply on the connection of the polls, or the loss of that connection.
    pub(super) fn end_first(&mut self, replied_at: Option<MonotonicTime>) {
        if matches!(self.first, RequestState::Replied(_)) {
            return;
        }

        if let Some(replied_at) = replied_at {
            self.first = RequestState::Replied(RoundTrip { sent_at: self.wait.start, replied_at });
        } else {
            self.first = RequestState::Failed;
            self.was_disconnected = true;
        }
    }

    /// Notes that the node has replied to a later poll first, so only the connection of the first request was held up.
    pub(super) fn mark_as_overtaken(&mut self) {
        self.wait.scope = Scope::OneConnection;
    }

    /// Records a check for replies at `now`. If there is still no reply, the wait is extended to the time of the previous check.
    pub(super) fn add_look(&mut self, now: MonotonicTime) {
        self.certain_at = self.looked_at;
        self.looked_at = now;
        if !self.has_reply() {
            self.wait.end = self.wait.end.max(self.certain_at);
        }
    }

    /// The time until the next check for replies. It grows with the delay, because a long wait needs less precision.
    pub(crate) fn choose_pause(&self, now: MonotonicTime) -> Duration {
        let until_late = self.wait.start.plus(self.path + DELAYS[0]).duration_since(now);
        until_late.max(LOOK_INTERVAL).max(self.measure_delay() / LOOKS_PER_DELAY)
    }

    pub(crate) fn needs_further_ping(&self) -> bool {
        if self.has_reply() {
            return false;
        }
        let Some(delay) = DELAYS.get(self.further.len()) else { return false };

        let since = match self.further.last() {
            Some(ping) => ping.id.started_at,
            None => self.wait.start.plus(self.path),
        };
        self.wait.end >= since.plus(*delay)
    }

    pub(crate) fn start_further_ping(&mut self, started_at: MonotonicTime) -> PingId {
        let id = PingId { started_at };
        self.further.push(FurtherPing { id, state: RequestState::Pending });
        id
    }

    /// Adds the reply to a further PING, or its failure. A PING that belongs to an earlier wait is ignored.
    pub(crate) fn end_further_ping(&mut self, id: PingId, trip: Option<RoundTrip>) {
        if let Some(ping) = self.further.iter_mut().find(|ping| ping.id == id) {
            ping.state = trip.map_or(RequestState::Failed, RequestState::Replied);
        }
    }

    /// Whether the wait may be a stall, and no other node has shown yet that the exporter's own path works.
    pub(crate) fn needs_other_nodes(&self) -> bool {
        self.further.len() >= EARLY_PINGS && !self.have_others_replied
    }

    /// Adds a round trip to another node. It counts only if it lies clearly within the wait.
    pub(crate) fn add_other_node(&mut self, trip: RoundTrip) {
        if trip.sent_at >= self.wait.start.plus(MARGIN) && trip.replied_at.plus(MARGIN) <= self.wait.end {
            self.have_others_replied = true;
        }
    }

    /// Returns the finished wait, with what has delayed the reply. Returns `None` while missing replies can still change that answer.
    pub(super) fn decide(&self) -> Option<Wait> {
        let Some(earliest_reply) = self.list_replies().map(|trip| trip.replied_at).min() else {
            return if self.has_pending_request() { None } else { Some(self.wait) };
        };

        let scope = self.decide_scope(earliest_reply)?;
        // `wait.end` is up to two checks earlier than the reply, so that time is added. A longer gap is not added, because it may be a
        // pause of the exporter.
        let end = self.wait.end.plus(LOOK_INTERVAL * 2).min(earliest_reply);
        Some(Wait { end, scope, ..self.wait })
    }

    /// What has held up the replies; `None` while a missing reply can still change the answer.
    fn decide_scope(&self, earliest_reply: MonotonicTime) -> Option<Scope> {
        if self.has_prompt_reply() {
            return Some(Scope::OneConnection);
        }

        let has_failure = self.further.iter().any(|ping| ping.state == RequestState::Failed);
        if self.have_replies_come_together() {
            let were_all_sent = !has_failure && self.list_replies().all(|trip| trip.sent_at <= self.wait.end);
            if were_all_sent && self.have_others_replied {
                return Some(Scope::Node);
            }
            return Some(Scope::NodeOrPath);
        }

        let is_first_overtaken = self.is_first_pending() && earliest_reply.plus(MARGIN) <= self.certain_at;
        if is_first_overtaken {
            return Some(Scope::OneConnection);
        }

        if self.has_pending_request() && self.certain_at < earliest_reply.plus(self.path * 2 + GRACE) {
            return None;
        }
        if self.further.len() < EARLY_PINGS || has_failure || self.was_disconnected {
            return Some(Scope::Unknown);
        }
        Some(Scope::EachConnection)
    }

    fn has_pending_request(&self) -> bool {
        self.list_states().any(|state| state == RequestState::Pending)
    }

    fn list_states(&self) -> impl Iterator<Item = RequestState> {
        std::iter::once(self.first).chain(self.further.iter().map(|ping| ping.state))
    }

    fn list_replies(&self) -> impl Iterator<Item = RoundTrip> {
        self.list_states().filter_map(RequestState::to_round_trip)
    }

    /// Whether the node has replied to one of the early further PINGs within the usual time, which shows that it was not stalled.
    fn has_prompt_reply(&self) -> bool {
        for ping in self.further.iter().take(EARLY_PINGS) {
            let RequestState::Replied(trip) = ping.state else { continue };
            // The time normally counts from sending the PING. But a new connection may have spent the stall in its TLS handshake, so for a
            // PING that was sent only afterwards, the time counts from the start of connecting.
            let was_sent_in_time = trip.sent_at <= self.wait.end && !self.was_disconnected;
            let since = if was_sent_in_time { trip.sent_at } else { ping.id.started_at };
            if trip.replied_at.duration_since(since) <= self.path.mul_f64(PATH_TOLERANCE) + PROMPT {
                return true;
            }
        }
        false
    }

    /// Whether at least three requests were delayed and their replies arrived at the same instant, as at the end of a stall.
    ///
    /// TCP can retransmit two lost packets together by chance, mostly at their first retransmission or after seconds. So short and long
    /// waits need three simultaneous replies. For a wait in between, such as 800 ms, two are enough, because the third may be lost.
    fn have_replies_come_together(&self) -> bool {
        let Some(last_early_ping) = self.further.get(EARLY_PINGS - 1) else { return false };
        if !self.has_waited(last_early_ping, MARGIN) {
            return false;
        }

        // After seconds, the kernel can retransmit all early requests together. So the reply to the late PING must be one of the three.
        if let Some(late_ping) = self.further.get(EARLY_PINGS)
            && self.has_waited(late_ping, DELAYS[EARLY_PINGS])
        {
            let RequestState::Replied(late_reply) = late_ping.state else { return false };
            let replies = sort_replies(self.list_states());
            return replies.windows(3).any(|group| are_together(group) && group.contains(&late_reply));
        }

        let early_replies = sort_replies(self.list_states().take(1 + EARLY_PINGS));
        let needed = if self.measure_delay() < FIRST_REPETITIONS { 3 } else { 2 };
        early_replies.windows(needed).any(are_together)
    }

    /// Whether the reply to a PING was certainly missing for `delay` beyond the usual time of a round trip.
    fn has_waited(&self, ping: &FurtherPing, delay: Duration) -> bool {
        ping.id.started_at.plus(self.path + delay) <= self.wait.end
    }
}

/// The replies to these requests, in the order of their arrival.
fn sort_replies(requests: impl Iterator<Item = RequestState>) -> Vec<RoundTrip> {
    requests.filter_map(RequestState::to_round_trip).sorted_by_key(|trip| trip.replied_at).collect_vec()
}

/// Whether several replies, in the order of their arrival, came at nearly the same instant.
fn are_together(replies: &[RoundTrip]) -> bool {
    let [first, .., last] = replies else { return false };
    last.replied_at.duration_since(first.replied_at) <= TOGETHER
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

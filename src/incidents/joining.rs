//! Decides which incident a new finding belongs to. Problems share a record if one follows from the other, or if they make requests
//! fail at the same time. A problem that harms no client joins no others.

use std::time::Duration;

use super::check_part::CheckPart;
use super::incident::Incident;
use super::{PollFacts, UrgentFinding};
use crate::alerts::RecordQuery;
use crate::checks::{Check, find_check};
use crate::model::finding::Severity;
use crate::model::time::MonotonicTime;

/// The longest time between two events that count as one moment. Checks notice the same fault after different times.
const SAME_TIME: Duration = Duration::from_secs(45);

/// What a finding has in common with an incident, from the weakest relation to the strongest.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Relation {
    /// Both are about nodes that have gone or returned at the same time.
    Moment,
    /// One follows from the other in the same shard, or it is a relapse.
    Problem,
    /// Both make requests fail now.
    Harm,
}

impl Incident {
    /// How a new finding is related to it, if at all.
    pub(super) fn find_relation(&self, new: &UrgentFinding<'_>, poll: &PollFacts<'_>) -> Option<Relation> {
        let now = poll.view.polled_at;
        let parts = self
            .list_parts()
            .filter(|(_, part)| now.duration_since(part.seen.until) <= self.relapse_time(poll));
        parts.filter_map(|(check, part)| self.relate_to_part(new, check, part, poll)).max()
    }

    fn relate_to_part(
        &self,
        new: &UrgentFinding<'_>,
        check: &Check,
        part: &CheckPart,
        poll: &PollFacts<'_>,
    ) -> Option<Relation> {
        let (now, own) = (poll.view.polled_at, new.result.check);
        let has_failures = self.harm.affected.is_some_and(|period| is_now(period.until, poll));
        let is_harmful = has_failures || (check.hurts_clients && is_now(part.find_last_change(), poll));
        if own.hurts_clients && is_harmful && may_cause_failures(check, part, poll) {
            return Some(Relation::Harm);
        }
        let is_in_shard = part.concerns(new.finding.subject.shard_in(poll.view).unwrap_or_default());
        if own.is(check) && is_in_shard && !new.result.since.iter().any(|since| part.open.contains(since)) {
            return Some(Relation::Problem);
        }
        // An old finding keeps its incident open only for its own relapse.
        if !part.is_young(now) {
            return None;
        }
        let is_outage = |check: &Check, severity| check.follows_absences() || severity == Severity::P1;
        let are_outages = is_outage(own, new.result.severity) && is_outage(check, part.severity);
        let has_missing_node = check.reports_failed_nodes || own.reports_failed_nodes;
        let is_linked = own.is(check)
            || own.explains.contains(&check.code)
            || check.explains.contains(&own.code)
            || new.finding.caused_by == Some(check.code)
            || (are_outages && has_missing_node);
        if is_linked && is_in_shard {
            return Some(Relation::Problem);
        }
        let is_alike = own.is(check)
            || (are_outages && (is_in_shard || has_missing_node || new.finding.group.is_some()));
        (is_alike && is_now(part.find_last_change(), poll)).then_some(Relation::Moment)
    }

    /// Whether requests can fail because of its problems.
    pub(super) fn may_cause_failures(&self, poll: &PollFacts<'_>) -> bool {
        self.list_parts().any(|(check, part)| may_cause_failures(check, part, poll))
    }

    /// Whether it had the finding of an alert when that was last seen.
    pub(super) fn had_finding(&self, query: RecordQuery<'_>) -> bool {
        let part = self.parts.get(query.check).filter(|part| part.concerns(query.shard));
        part.is_some_and(|part| (part.seen.from..=part.seen.until).contains(&query.last_seen))
    }

    fn list_parts(&self) -> impl Iterator<Item = (&'static Check, &CheckPart)> {
        self.parts.iter().filter_map(|(code, part)| Some((find_check(code)?, part)))
    }
}

/// A missing node harms clients only while it goes or returns.
fn may_cause_failures(check: &Check, part: &CheckPart, poll: &PollFacts<'_>) -> bool {
    let is_present = !part.open.is_empty() && check.hurts_clients;
    is_present || ((check.hurts_clients || check.follows_absences()) && is_now(part.find_last_change(), poll))
}

fn is_now(at: MonotonicTime, poll: &PollFacts<'_>) -> bool {
    poll.view.polled_at.duration_since(at) <= SAME_TIME.max(poll.interval * 2)
}

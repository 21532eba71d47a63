//! Decides which incident a finding belongs to. Problems share a record if they are in one group, if one follows from the other, or
//! if they make requests fail at the same time. A problem that harms no client joins no others.

use std::sync::Arc;
use std::time::Duration;

use super::PollFacts;
use super::check_part::CheckPart;
use super::incident::{Incident, MAX_EVENTS};
use super::timeline::Entry;
use crate::alerts::RecordQuery;
use rce_cluster::model::cluster_view::Member;
use rce_cluster::model::finding::Severity;
use rce_cluster::model::sorting::Order;
use rce_cluster::model::time::MonotonicTime;
use rce_diagnosis::checks::{Check, CheckResult, find_check};
use rce_diagnosis::problems::OpenFinding;

/// The longest time between two events that count as one moment. Checks notice the same fault after different times.
const SAME_TIME: Duration = Duration::from_secs(45);

/// What a finding has in common with an incident, from the weakest relation to the strongest.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Relation {
    /// The finding and the incident are about nodes that have gone or returned at the same time.
    Moment,
    /// The finding and the incident both make requests fail now.
    Harm,
    /// The finding and the incident are cause and effect in the same shard, or the finding is a relapse.
    Problem,
    /// The finding is in the same group as a finding of the incident.
    Group,
    /// The finding harms clients while the incident counts failures. The failures of one time cannot be divided between two records.
    Overlap,
}

impl Incident {
    /// Finds how a new finding is related to this incident, if at all. `all` are the findings of the poll.
    pub(super) fn find_relation(
        &self,
        new: &OpenFinding<'_>,
        all: &[OpenFinding<'_>],
        poll: &PollFacts<'_>,
    ) -> Option<Relation> {
        let now = poll.view.polled_at;
        if self.harm.is_ongoing() && self.may_cause_failures(poll) && is_harmful_now(new, poll) {
            return Some(Relation::Overlap);
        }
        if all.iter().any(|other| new.shares_group(other) && self.has_young(other, now)) {
            return Some(Relation::Group);
        }

        let parts = self
            .list_parts()
            .filter(|(_, part)| now.duration_since(part.seen.until) <= self.relapse_time(poll));
        parts
            .filter_map(|(check, part)| {
                self.relate_by_harm(new, check, part, poll).max(relate_by_cause(new, check, part, poll))
            })
            .max()
    }

    fn has_young(&self, urgent: &OpenFinding<'_>, now: MonotonicTime) -> bool {
        self.has(urgent) && self.parts.get(urgent.result.check.code).is_some_and(|part| part.is_young(now))
    }

    fn relate_by_harm(
        &self,
        new: &OpenFinding<'_>,
        check: &Check,
        part: &CheckPart,
        poll: &PollFacts<'_>,
    ) -> Option<Relation> {
        let has_failures = self.harm.affected.is_some_and(|period| is_now(period.until, poll));
        let is_harmful = has_failures || (check.hurts_clients && is_now(part.find_last_change(), poll));
        (new.result.check.hurts_clients && is_harmful && may_cause_failures(check, part, poll))
            .then_some(Relation::Harm)
    }

    /// Moves a finding to the incident `home`, together with the other findings that its check opened in the same poll.
    fn move_finding(&mut self, urgent: &OpenFinding<'_>, home: &mut Self, poll: &PollFacts<'_>) {
        let CheckResult { check, severity, .. } = urgent.result;
        let Some(part) = self.parts.get_mut(check.code) else { return };
        part.open.retain(|since| *since != urgent.since);
        if part.open.is_empty() {
            self.parts.remove(check.code);
        }

        home.add_finding(urgent, poll);
        home.started_at = home.started_at.min(urgent.since);

        let text =
            format!("The finding goes on in the incident of {}.", poll.view.format_time(home.started_at));
        let at = poll.view.polled_at;
        let check = Some((check.code.into(), *severity));
        self.events.add(
            Entry { at, kind: "finding_closed".into(), check, text: text.into(), topic: None },
            MAX_EVENTS,
        );
    }

    /// Whether requests can fail now because of the problems of this incident.
    pub(super) fn may_cause_failures(&self, poll: &PollFacts<'_>) -> bool {
        self.list_parts().any(|(check, part)| may_cause_failures(check, part, poll))
    }

    /// Whether the incident has a recent finding about absent nodes, from a check that does not itself report harm to clients.
    pub(super) fn has_new_absence(&self, poll: &PollFacts<'_>) -> bool {
        let mut parts =
            self.list_parts().filter(|(check, _)| check.follows_absences() && !check.hurts_clients);
        parts.any(|(_, part)| is_now(part.find_last_change(), poll))
    }

    /// Whether the incident had the finding of an alert at the time when that finding was last seen.
    pub(super) fn had_finding(&self, query: RecordQuery<'_>) -> bool {
        let part = self.parts.get(query.check).filter(|part| part.concerns(query.shard));
        part.is_some_and(|part| (part.seen.from..=part.seen.until).contains(&query.last_seen))
    }

    fn list_parts(&self) -> impl Iterator<Item = (&'static Check, &CheckPart)> {
        self.parts.iter().filter_map(|(code, part)| Some((find_check(code)?, part)))
    }
}

/// Whether a new finding harms clients now. A finding about a missing owner counts, too, because it comes before any finding that
/// reports the harm.
fn is_harmful_now(new: &OpenFinding<'_>, poll: &PollFacts<'_>) -> bool {
    let check = new.result.check;
    let shard = new.finding.subject.shard_in(poll.view);
    let is_missing = |owner: &Member| shard.is_none_or(|shard| *shard == *owner.shard) && !owner.is_up();
    check.hurts_clients || (check.follows_absences() && poll.view.owners().any(is_missing))
}

fn relate_by_cause(
    new: &OpenFinding<'_>,
    check: &Check,
    part: &CheckPart,
    poll: &PollFacts<'_>,
) -> Option<Relation> {
    let now = poll.view.polled_at;
    let own = new.result.check;
    let is_in_shard = part.concerns(new.finding.subject.shard_in(poll.view).unwrap_or_default());
    let mut of_own_check = poll.problems.list_findings_of(own);
    if own.is(check) && is_in_shard && !of_own_check.any(|open| part.open.contains(&open.since)) {
        return Some(Relation::Problem);
    }

    // A check whose findings are old attracts only its own relapse, which is handled above, and no findings of other checks.
    if !part.is_young(now) {
        return None;
    }

    let is_outage = |check: &Check, severity| check.follows_absences() || severity == Severity::P1;
    let are_outages = is_outage(own, new.result.severity) && is_outage(check, part.severity);
    let has_missing_node = check.causes.reports_failed_nodes || own.causes.reports_failed_nodes;
    let is_linked = own.is(check) || new.is_linked_to(check) || (are_outages && has_missing_node);
    if is_linked && is_in_shard {
        return Some(Relation::Problem);
    }

    let is_alike =
        own.is(check) || (are_outages && (is_in_shard || has_missing_node || new.finding.group.is_some()));
    (is_alike && is_now(part.find_last_change(), poll)).then_some(Relation::Moment)
}

/// Moves the findings of each group into one incident. They can have opened before their group was known.
pub(super) fn gather_groups(incidents: &mut [Arc<Incident>], all: &[OpenFinding<'_>], poll: &PollFacts<'_>) {
    let now = poll.view.polled_at;
    let mut open = Vec::from_iter(incidents.iter_mut().filter(|incident| !incident.is_final));
    // The incident that takes over a group comes first: the one that is counting failures, or else one that has had an alert.
    open.order_by_key(|incident| (!incident.harm.is_ongoing(), incident.first_alert.is_none()));

    for carrier in all.iter().filter(|urgent| urgent.finding.carries_group) {
        let group = Vec::from_iter(all.iter().filter(|urgent| carrier.shares_group(urgent)));
        let mut holders = open.iter_mut().filter(|it| group.iter().any(|urgent| it.has_young(urgent, now)));
        let Some(home) = holders.next() else { continue };
        for other in holders {
            for urgent in &group {
                if other.has_young(urgent, now) {
                    Arc::make_mut(other).move_finding(urgent, Arc::make_mut(home), poll);
                }
            }
        }
    }
}

/// Whether the findings of a check can make requests fail now. A missing node harms clients only while it goes or returns.
fn may_cause_failures(check: &Check, part: &CheckPart, poll: &PollFacts<'_>) -> bool {
    let is_present = !part.open.is_empty() && check.hurts_clients;
    is_present || ((check.hurts_clients || check.follows_absences()) && is_now(part.find_last_change(), poll))
}

fn is_now(at: MonotonicTime, poll: &PollFacts<'_>) -> bool {
    poll.view.polled_at.duration_since(at) <= SAME_TIME.max(poll.interval * 2)
}

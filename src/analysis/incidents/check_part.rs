//! Follows the findings of one check within an incident, and their alert.

use std::collections::BTreeSet;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::PollFacts;
use super::harm::Period;
use crate::alerts::AlertPlace;
use rce_cluster::model::finding::Severity;
use rce_cluster::model::plural::format_count;
use rce_cluster::model::time::MonotonicTime;
use rce_diagnosis::problems::OpenFinding;

/// Age after which the findings of a check count as old. New findings of other checks do not join an incident because of old findings.
const MAX_JOINING_AGE: Duration = Duration::from_secs(3600);

/// Maximum number of shards that are stored for a check. Beyond it, the check's findings count as being in all shards.
const MAX_SHARDS: usize = 16;

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct CheckPart {
    pub(super) severity: Severity,
    /// The time from the check's first finding, even before a relapse, to the last poll that showed a finding.
    pub(super) seen: Period,
    /// Since when each of the present findings has been open. All findings that a check opens in one poll belong to one incident.
    pub(super) open: Vec<MonotonicTime>,
    /// The shards of the check's findings. An empty name stands for all shards.
    #[serde(default)]
    shards: BTreeSet<Box<str>>,
    /// Whether the timeline has a line for the present findings.
    is_listed: bool,
    /// Whether the timeline has a line for the alert of the present findings.
    pub(super) is_alert_listed: bool,
}

impl CheckPart {
    /// Creates the part for the first finding of a check. The caller must still add that finding.
    pub(super) fn new(first: &OpenFinding<'_>) -> Self {
        let severity = first.result.severity;
        let seen = Period { from: first.since, until: first.since };
        Self {
            severity,
            seen,
            open: Vec::new(),
            shards: BTreeSet::new(),
            is_listed: false,
            is_alert_listed: false,
        }
    }

    /// Adds a finding, with the others that its check has opened in the same poll.
    pub(super) fn add(&mut self, urgent: &OpenFinding<'_>, poll: &PollFacts<'_>) {
        self.open.push(urgent.since);

        let view = poll.view;
        let findings = poll.problems.list_findings_of(urgent.result.check);
        for OpenFinding { finding, .. } in findings.filter(|open| open.since == urgent.since) {
            let shard = if self.shards.len() < MAX_SHARDS { finding.subject.shard_in(view) } else { None };
            self.shards.insert(shard.unwrap_or_default().into());
        }
    }

    /// Whether the check has had a finding in this shard. An empty name stands for the whole cluster.
    pub(super) fn concerns(&self, shard: &str) -> bool {
        shard.is_empty() || self.shards.is_empty() || self.shards.contains("") || self.shards.contains(shard)
    }

    /// When one of the findings last opened. If none is open, it is when the last one closed.
    pub(super) fn find_last_change(&self) -> MonotonicTime {
        self.open.iter().copied().max().unwrap_or(self.seen.until)
    }

    pub(super) fn is_young(&self, now: MonotonicTime) -> bool {
        now.duration_since(self.seen.from) <= MAX_JOINING_AGE
    }

    /// Updates this part with the check's `present` findings in a poll. Returns the new lines for the timeline, each as time, kind and
    /// text.
    pub(super) fn follow(
        &mut self,
        present: &[&OpenFinding<'_>],
        poll: &PollFacts<'_>,
    ) -> Vec<(MonotonicTime, &'static str, String)> {
        let now = poll.view.polled_at;
        let mut lines = Vec::new();
        if !poll.is_resuming {
            self.open.retain(|since| present.iter().any(|urgent| urgent.since == *since));
        }

        let Some(first) = present.first() else {
            if self.open.is_empty() && self.is_listed {
                self.is_listed = false;
                lines.push((now, "finding_closed", "The finding ended.".to_owned()));
                self.is_alert_listed = false;
            }
            return lines;
        };

        self.severity = first.result.severity;
        self.seen.until = now;

        let new = Vec::from_iter(present.iter().filter(|urgent| !self.is_listed || urgent.since == now));
        if let [urgent, others @ ..] = &new[..] {
            let mut text = urgent.finding.summary();
            if !others.is_empty() {
                text += &format!(" The check has {}.", format_count(others.len(), "more finding"));
            }
            lines.push((urgent.since, "finding_opened", text));
        }
        self.is_listed = true;

        if !self.is_alert_listed && present.iter().any(|urgent| has_due_alert(urgent, poll)) {
            self.is_alert_listed = true;
            lines.push((now, "alert_due", "The alert became due.".to_owned()));
        }
        lines
    }
}

fn has_due_alert(urgent: &OpenFinding<'_>, poll: &PollFacts<'_>) -> bool {
    let check = urgent.result.check;
    let mut due = poll.alerts.iter().filter(|alert| alert.is_due && alert.is_planned != Some(true));
    due.any(|alert| {
        alert.check == check.code && alert.place == AlertPlace::from_finding(check, urgent.finding, poll.view)
    })
}

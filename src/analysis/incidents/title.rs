//! Chooses the title of an incident, which names its cause, and the worst moment of the incident.

use super::PollFacts;
use super::incident::{Incident, Title, TitleExtent, WorstMoment};
use super::timeline::shorten;
use crate::alerts::CLEARLY_WORSE;
use rce_cluster::model::finding::Severity;
use rce_diagnosis::problems::OpenFinding;

/// By how much the share of failing requests must differ for one moment to be worse than another.
const SHARE_TOLERANCE: f64 = 0.05;

/// Whether the check that names an incident has more findings than before, or a clearly worse one.
fn has_grown(before: &TitleExtent, now: &TitleExtent) -> bool {
    if now.check != before.check || now.others < before.others {
        return false;
    }

    now.others > before.others || (now.others > 0 && now.magnitude > before.magnitude * CLEARLY_WORSE)
}

impl Incident {
    /// Takes the title from a problem that weighs more than the earlier problems. Among the problems with an alert, a P1 weighs most,
    /// then a split brain, and then the largest group. Until an alert is due, the problem that has lasted longest weighs most.
    pub(super) fn update_title(&mut self, own: &[OpenFinding<'_>], poll: &PollFacts<'_>) {
        if own.is_empty() {
            return;
        }

        let mut heaviest = None;
        for urgent in own {
            let OpenFinding { result, finding, since, .. } = urgent;
            let is_due = self.parts.get(result.check.code).is_some_and(|part| part.is_alert_listed);
            let weight = [
                u64::from(is_due) + u64::from(is_due && result.severity == Severity::P1),
                u64::from(result.check.steps.ends_split_brain),
                finding.group.as_ref().map_or(0, |group| group.nodes.len() as u64),
                if is_due { 0 } else { poll.view.polled_at.duration_since(*since).as_secs() },
            ];
            if heaviest.is_none_or(|(most, _)| weight > most) {
                heaviest = Some((weight, urgent));
            }
        }

        let Some((weight, urgent)) = heaviest else { return };
        let OpenFinding { result, finding: root, .. } = poll.problems.find_root(*urgent, poll.view);

        // The findings of a check are sorted worst first.
        let mut alike = own.iter().filter(|it| it.result.check.is(result.check) && !it.is_consequence());
        let first = alike.next().map_or(root, |it| it.finding);
        let worst = if root.group.is_some() { root } else { first };
        let extent =
            TitleExtent { check: result.check.code, others: alike.count(), magnitude: worst.magnitude };

        let is_better = self.title.as_ref().is_none_or(|title| {
            weight > title.weight || (weight == title.weight && has_grown(&title.extent, &extent))
        });
        if !is_better {
            return;
        }

        let mut text = result.check.write_title_of_group(worst, poll.view);
        if extent.others > 0 {
            text += &format!(" and {} more", extent.others);
        }
        self.title = Some(Title { text: shorten(&text), weight, extent });
    }

    /// Copies the `changes` (metrics that rose) from the finding of the worst moment. Until that finding has any, they come from the most
    /// urgent other finding.
    pub(super) fn update_changes(&mut self, own: &[OpenFinding<'_>]) {
        let with_changes = own.iter().filter(|urgent| !urgent.finding.changes.is_empty());
        let worst = with_changes
            .clone()
            .find(|it| *it.result.check.code == *self.worst.check && it.since <= self.worst.at);
        let other = if self.changes.is_empty() {
            with_changes.min_by_key(|urgent| urgent.result.rank())
        } else {
            None
        };

        if let Some(urgent) = worst.or(other) {
            self.changes.clone_from(&urgent.finding.changes);
        }
    }

    /// Makes this poll the worst moment if its priority is higher, or if clearly more requests fail. Among equally bad polls, the first
    /// with a due alert wins, because the first polls of a fault show only a part of it.
    pub(super) fn update_worst_moment(&mut self, own: &[OpenFinding<'_>], poll: &PollFacts<'_>) {
        let worst = self.worst.severity.unwrap_or(self.severity);
        let Some((severity, _)) = self.rank.filter(|(severity, _)| *severity <= worst) else {
            return;
        };

        let share = self.harm.last_share();
        let is_alert_due = self.parts.values().any(|part| part.is_alert_listed && part.severity == severity);
        let is_as_bad = share >= self.worst.share - SHARE_TOLERANCE;
        let is_worse = severity < worst
            || share > self.worst.share + SHARE_TOLERANCE
            || (is_as_bad && is_alert_due && !self.worst.is_alert_due);
        if !is_worse {
            return;
        }

        let first = own.iter().min_by_key(|urgent| urgent.rank_causes_first());
        let Some(OpenFinding { result, finding, .. }) = first else { return };

        self.worst = WorstMoment {
            at: poll.view.polled_at,
            check: result.check.code.into(),
            summary: shorten(&finding.summary()),
            share,
            is_alert_due,
            severity: Some(severity),
        };
        if self.first_alert.is_none() {
            self.severity = severity;
        }
    }
}

//! The steps that must still be done when their finding has ended, such as a restore, or setting a value back.
//!
//! The exporter cannot see whether somebody has done them. So the record keeps them as the finding last showed them.

use std::sync::Arc;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::timeline::shorten;
use super::{PollFacts, UrgentFinding};
use crate::advice::{self, Causes, Step};
use crate::model::control_characters::replace_control_characters;
use crate::model::time::MonotonicTime;

/// Number of steps in a record, and of the findings whose steps are read in one poll.
const MAX_STEPS: usize = 12;

/// Bytes of the commands of one step.
const MAX_COMMAND_BYTES: usize = 1500;

/// Time after which the steps of a finding are read again.
const RENEWAL_TIME: Duration = Duration::from_secs(15);

/// Time for which the status page must show a finding before somebody can have followed its steps. A repair causes such brief
/// findings itself, and their steps would name files that nobody has saved.
const MIN_TIME_SHOWN: Duration = Duration::from_secs(12);

/// One step.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct FollowUp {
    /// The check of its finding, and since when that finding was open.
    pub(crate) check: Box<str>,
    since: MonotonicTime,
    /// The last poll in which it was read.
    pub(crate) at: MonotonicTime,
    /// Whether its finding has ended. Until then the status page has it, after the steps that must come first.
    is_due: bool,
    /// Plain text, with the comments of its commands.
    pub(crate) text: Box<str>,
    /// As people read them.
    pub(crate) commands: Vec<Box<str>>,
}

impl FollowUp {
    /// Keeps all commands of a step or none, because a part of them can do harm.
    fn new(urgent: &UrgentFinding<'_>, step: &Step, at: MonotonicTime) -> Self {
        let mut text = shorten(&advice::to_plain_text(&step.text).replace('`', "")).into_string();
        if let Some(caution) = step.commands.iter().find(|command| advice::is_caution(&command.comment)) {
            text += &format!(" ({})", shorten(&caution.comment));
        }
        let lines = step.commands.iter().filter(|command| !command.line.is_empty());
        let mut commands: Vec<Box<str>> =
            lines.map(|it| replace_control_characters(&it.line).into()).collect();
        if commands.iter().map(|line| line.len()).sum::<usize>() > MAX_COMMAND_BYTES {
            commands.clear();
            text += " Its commands are too long for this record: see the runbook.";
        }
        let check = urgent.result.check.code.into();
        Self { check, since: urgent.since, at, is_due: false, text: text.into(), commands }
    }

    fn belongs_to(&self, urgent: &UrgentFinding<'_>) -> bool {
        *self.check == *urgent.result.check.code && self.since == urgent.since
    }

    fn is_like(&self, other: &Self) -> bool {
        self.text == other.text && self.commands == other.commands
    }
}

/// The steps of one incident, oldest first.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct FollowUps {
    steps: Arc<Vec<FollowUp>>,
    /// Whether steps were left out because of the limit.
    pub(crate) is_incomplete: bool,
    #[serde(skip)]
    renewed_at: Option<MonotonicTime>,
}

impl FollowUps {
    /// The steps whose findings have ended.
    pub(crate) fn list_due(&self) -> Vec<&FollowUp> {
        self.steps.iter().filter(|step| step.is_due).collect()
    }

    /// Follows the findings of the incident in a poll.
    pub(super) fn update(&mut self, own: &[UrgentFinding<'_>], poll: &PollFacts<'_>) {
        let now = poll.view.polled_at;
        // The status page shows this poll until the next one.
        let min_age = MIN_TIME_SHOWN.saturating_sub(poll.interval);
        let lasting = Vec::from_iter(own.iter().copied().filter(|urgent| urgent.since.plus(min_age) <= now));
        let needs_reading = self.renewed_at.is_none_or(|at| {
            now.duration_since(at) >= RENEWAL_TIME || lasting.iter().any(|it| it.since.plus(min_age) > at)
        });
        if !lasting.is_empty() && needs_reading {
            self.renewed_at = Some(now);
            self.replace_steps(read_steps(&lasting, poll));
        }
        let is_due = |step: &FollowUp| !own.iter().any(|urgent| step.belongs_to(urgent));
        if !poll.is_resuming && self.steps.iter().any(|step| step.is_due != is_due(step)) {
            Arc::make_mut(&mut self.steps).iter_mut().for_each(|step| step.is_due = is_due(step));
        }
    }

    /// Replaces the steps of the findings that have new ones. The others keep theirs: a cause may have taken their place. A step
    /// that is listed already keeps its position, because a restore that overtakes a rejoin brings back older values.
    fn replace_steps(&mut self, new: Vec<FollowUp>) {
        if new.is_empty() {
            return;
        }
        let steps = Arc::make_mut(&mut self.steps);
        steps.retain(|old| {
            let is_renewed = new.iter().any(|step| step.check == old.check && step.since == old.since);
            !is_renewed || new.iter().any(|step| step.is_like(old))
        });
        for (index, step) in new.iter().enumerate() {
            let (earlier, later) = new.split_at(index);
            if earlier.iter().any(|other| other.is_like(step)) {
                continue;
            }
            if let Some(known) = steps.iter_mut().find(|known| known.is_like(step)) {
                known.clone_from(step);
            } else if steps.len() < MAX_STEPS {
                let next = steps.iter().position(|known| later.iter().any(|other| other.is_like(known)));
                steps.insert(next.unwrap_or(steps.len()), step.clone());
            } else {
                self.is_incomplete = true;
            }
        }
    }
}

/// The steps that outlast these findings. A consequence of another finding has none.
fn read_steps(own: &[UrgentFinding<'_>], poll: &PollFacts<'_>) -> Vec<FollowUp> {
    let causes = Causes::new(poll.check_results, poll.view);
    let shown = own.iter().filter(|urgent| causes.find_explanation(urgent.result, urgent.finding).is_none());
    let mut steps = Vec::new();
    for urgent in shown.take(MAX_STEPS) {
        let marked = causes.find_safe_steps(urgent.result, urgent.finding);
        let outlasting = marked.iter().filter(|marked| marked.outlasts_finding);
        steps.extend(outlasting.map(|marked| FollowUp::new(urgent, &marked.step, poll.view.polled_at)));
    }
    steps
}

#[cfg(test)]
mod tests {
    use super::*;

    fn list(check: &str, texts: &[&str]) -> Vec<FollowUp> {
        let (since, at) = Default::default();
        let step = |text: &&str| FollowUp {
            check: check.into(),
            since,
            at,
            is_due: false,
            text: (*text).into(),
            commands: Vec::new(),
        };
        texts.iter().map(step).collect()
    }

    #[test]
    fn step_keeps_its_position_when_another_finding_has_it_too() {
        let mut follow_ups = FollowUps::default();
        follow_ups.replace_steps(list("first", &["obsolete", "restore"]));
        follow_ups.replace_steps(list("first", &["rejoin", "restore"]));
        follow_ups.replace_steps(list("second", &["rejoin"]));
        follow_ups.replace_steps(list("second", &["rejoin", "set back"]));
        assert!(follow_ups.steps.iter().map(|step| &*step.text).eq(["rejoin", "restore", "set back"]));
    }
}

//! One step that the record of an incident keeps after its finding.

use serde::{Deserialize, Serialize};

use super::PollFacts;
use super::restore_reasons::is_restore_without_reason;
use super::timeline::shorten;
use rce_cluster::model::control_characters::replace_control_characters;
use rce_cluster::model::time::MonotonicTime;
use rce_diagnosis::advice::{self, EffectKind, MarkedStep, StepEffect};
use rce_diagnosis::problems::OpenFinding;

/// The most bytes that the commands of one step may take.
const MAX_COMMAND_BYTES: usize = 10_000;

/// A step that may still help after its finding has ended.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct FollowUp {
    /// The code of the check whose finding had the step.
    pub check: Box<str>,
    /// Since when the finding of the step was open.
    pub(super) since: MonotonicTime,
    /// The last poll in which a finding had this step.
    pub at: MonotonicTime,
    /// Whether no open finding has the step any more.
    pub(super) is_due: bool,
    /// Plain text, with the comments of its commands.
    pub text: Box<str>,
    /// The commands of the step, in their form for people.
    pub commands: Vec<Box<str>>,
    #[serde(default)]
    pub(crate) effect: StepEffect,
    /// Whether the servers show that the step is done, or that nothing is left to do.
    #[serde(default)]
    pub is_done: bool,
    /// Whether the step is a restore for which no poll has shown a reason.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_only_possible: bool,
}

impl FollowUp {
    /// Converts a step of a finding to its stored form. If its commands are too long, all are left out, because running only some of them
    /// can do harm.
    pub(super) fn new(urgent: &OpenFinding<'_>, marked: &MarkedStep, poll: &PollFacts<'_>) -> Self {
        let step = &marked.step;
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
        let effect = marked.effect.clone();
        let at = poll.view.polled_at;
        let new =
            Self { check, since: urgent.since, at, text: text.into(), commands, effect, ..Self::default() };
        Self { is_only_possible: new.lacks_reason(poll), ..new }
    }

    /// Whether the step is a restore for which this poll shows no reason.
    pub(super) fn lacks_reason(&self, poll: &PollFacts<'_>) -> bool {
        is_restore_without_reason(&self.effect, &self.check, self.since, poll.view, poll.summary)
    }

    /// Whether this step makes the `other` step needless.
    pub(super) fn includes(&self, other: &Self) -> bool {
        self.effect.includes(&other.effect) || (self.text == other.text && self.commands == other.commands)
    }

    /// Whether the step restores keys. A person must decide on such a step, because it brings deleted keys back.
    pub fn is_restore(&self) -> bool {
        self.effect.kind == EffectKind::Restore
    }
}

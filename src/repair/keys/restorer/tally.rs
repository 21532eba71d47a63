//! Counts what has become of the keys of a restore.

use std::fmt;

use crate::error::{RepairError, Result};
use crate::key_file::batch::{SavedKey, describe_vanished, quote_key};
use crate::keys::owner::Outcome;
use rce_cluster::model::formats::{format_keys, format_with_commas};
use rce_cluster::model::plural::format_count_with;
use rce_operations::decision::Refusal;

/// The outcomes so far.
#[derive(Default)]
pub(crate) struct Tally {
    pub(crate) restored: u64,
    pub(crate) existing: u64,
    /// The keys that `--if-lost` has left out.
    pub(crate) skipped: u64,
    expired: u64,
    pub(super) libraries: u64,
    rejected: u64,
    first_rejection: Option<String>,
}

impl Tally {
    /// Counts the outcomes in `results`, and leaves in `keys` only the keys to try again. Returns why these keys were postponed.
    /// The keys that the cluster had already are added to `existing`.
    pub(super) fn add<'a>(
        &mut self,
        keys: &mut Vec<&'a SavedKey>,
        existing: &mut Vec<&'a SavedKey>,
        results: Vec<(Vec<usize>, Result<Vec<Outcome>>)>,
    ) -> Result<Option<String>> {
        let mut postponed = Vec::new();
        let mut obstacle = None;
        let mut failure = None;

        for (indices, result) in results {
            let outcomes = match result {
                Ok(outcomes) => outcomes,
                Err(RepairError::NoReply { node, reason }) => {
                    vec![Outcome::Postponed(format!("{node} does not reply: {reason}")); indices.len()]
                }
                Err(error) => {
                    failure = Some(error);
                    continue;
                }
            };

            for (index, outcome) in indices.into_iter().zip(outcomes) {
                match outcome {
                    Outcome::Restored => self.restored += 1,
                    Outcome::Existing => {
                        self.existing += 1;
                        existing.push(keys[index]);
                    }
                    Outcome::Refused(text) => failure = Some(Refusal::Risk(text).into()),
                    Outcome::Expired => self.expired += 1,
                    Outcome::Rejected(reason) => {
                        self.reject(format!("the key {}: {reason}", quote_key(&keys[index].name)));
                    }
                    Outcome::Failed(reason) => failure = Some(RepairError::Failed(reason)),
                    Outcome::Postponed(reason) => {
                        postponed.push(keys[index]);
                        obstacle = Some(reason);
                    }
                }
            }
        }

        *keys = postponed;
        failure.map_or(Ok(obstacle), Err)
    }

    pub(super) fn reject(&mut self, description: String) {
        self.rejected += 1;
        self.first_rejection.get_or_insert(description);
    }

    /// The number of keys that were restored, existed already, had expired or were skipped. Rejected keys are not included.
    pub(crate) fn count(&self) -> u64 {
        self.restored + self.existing + self.expired + self.skipped
    }

    /// The sentence about announced keys that a running server no longer had when they were read; empty if there are none.
    pub(crate) fn describe_rest(&self, announced: u64) -> String {
        describe_vanished(announced, self.count())
    }

    /// Fails if anything was rejected.
    pub(crate) fn check(&self) -> Result<()> {
        let Some(first) = &self.first_rejection else { return Ok(()) };
        Err(RepairError::Failed(format!(
            "{} not restored, such as {first}.",
            format_count_with(self.rejected, "item was", "items were")
        )))
    }
}

impl fmt::Display for Tally {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} restored", format_keys(self.restored))?;
        if self.existing > 0 {
            write!(f, ", {} in the cluster already and left unchanged", format_with_commas(self.existing))?;
        }
        if self.expired > 0 {
            write!(f, ", {} expired", format_with_commas(self.expired))?;
        }
        if self.skipped > 0 {
            write!(f, ", {} left out by --if-lost", format_with_commas(self.skipped))?;
        }
        if self.libraries > 0 {
            write!(
                f,
                ", {} loaded",
                format_count_with(self.libraries, "function library", "function libraries")
            )?;
        }

        f.write_str(".")?;
        if self.existing > 0 {
            f.write_str(" The saved values of the unchanged keys may differ from those in the cluster.")?;
        }
        Ok(())
    }
}

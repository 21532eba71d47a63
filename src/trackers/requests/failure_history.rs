//! Adds up the failed requests of a node over five minutes, however they are spread. The rates of the last seconds forget a failure before
//! the next one comes, for example if writes are refused for four seconds of each minute.
//!
//! A *step* is the time between two replies with counts by command. A *run* is a series of steps in which requests have failed. Refusals
//! and the errors of the requests themselves form separate runs, so that steady errors do not join separate refusals.

use std::collections::BTreeSet;
use std::sync::Arc;

use super::facts::failure_runs::{Counts, FailureRun, FailureRuns, RequestKind};
use super::facts::{CommandRates, RequestRates, is_own_error};
use super::old_errors::{NewErrors, OldErrors};
use crate::recent::{Dated, Recent};
use rce_cluster::model::check_limits::Limits;
use rce_cluster::model::command_kinds::CommandName;
use rce_cluster::model::error_codes::REPORTED_ELSEWHERE;
use rce_cluster::model::level::Level;
use rce_cluster::model::time::MonotonicTime;

/// The seconds over which failures add up.
const WINDOW: f64 = 300.0;

/// The seconds for which a run is remembered. It is longer than [`WINDOW`], so that the end of a long run does not look like a short run.
const MEMORY: f64 = 600.0;

/// The rate of a shorter run is computed over this many seconds. A single error is then no high rate.
const MIN_RUN_SECONDS: f64 = 10.0;

#[derive(Clone, Debug)]
struct CountedStep {
    /// The end of the step.
    at: MonotonicTime,
    seconds: f64,
    successful: Counts,
    /// The rates, with only the commands that had errors or are known for old errors; `None` if there is neither an error nor such a command.
    rates: Option<Arc<RequestRates>>,
}

impl Dated for CountedStep {
    fn at(&self) -> MonotonicTime {
        self.at
    }
}

/// The steps of one node in the last ten minutes.
#[derive(Clone, Debug, Default)]
pub(super) struct FailureHistory {
    steps: Recent<CountedStep>,
}

impl FailureHistory {
    /// Adds the step that ends at this time, and returns the runs; `None` if there is none.
    pub(super) fn add_step(
        &mut self,
        at: MonotonicTime,
        rates: &RequestRates,
        old_errors: &OldErrors,
        limits: &Limits,
    ) -> Option<FailureRuns> {
        let is_kept = |command: &&CommandRates| {
            command.failed > 0.0 || command.refused > 0.0 || old_errors.knows(&command.name)
        };
        let commands = Vec::from_iter(rates.commands.iter().filter(is_kept).cloned());
        let has_details = !commands.is_empty() || !rates.errors.is_empty();

        self.steps.forget_older(at, MEMORY);
        self.steps.push_back(CountedStep {
            at,
            seconds: rates.seconds,
            successful: Counts::from_rates(
                rates.successful,
                &rates.commands,
                |it| it.successful,
                rates.seconds,
            ),
            rates: has_details.then(|| Arc::new(RequestRates { commands, ..rates.clone() })),
        });

        let has_errors = self.steps.iter().flat_map(|step| &step.rates).any(|rates| !rates.errors.is_empty());
        if !has_errors {
            return None;
        }

        let runs = self.find_runs(at, old_errors, limits);
        let has_run = !runs.refusals.is_empty() || !runs.own_errors.is_empty();
        has_run.then_some(runs)
    }

    fn find_runs(&self, now: MonotonicTime, old_errors: &OldErrors, limits: &Limits) -> FailureRuns {
        let is_recent = |step: &CountedStep| now.seconds_since(step.at) < WINDOW;
        let old_commands = self.find_old_commands(old_errors);
        let min_share = Level::Sampled.lower(limits.failed_requests_ratio);

        let mut refusals = RunList::new(|code| REPORTED_ELSEWHERE.contains(&code), min_share);
        let mut own_errors = RunList::new(is_own_error, min_share);
        let mut requests = Counts::default();
        let mut seconds = 0.0;
        for step in self.steps.iter() {
            let counts = step.count_requests(&old_commands);
            refusals.add_step(step, counts.refused, counts.all, is_recent(step));
            own_errors.add_step(step, counts.new_errors, counts.all, is_recent(step));

            if is_recent(step) {
                requests.add(counts.all);
                seconds += step.seconds;
            }
        }

        FailureRuns {
            refusals: refusals.finish(limits),
            own_errors: own_errors.finish(limits),
            seconds,
            requests,
        }
    }

    /// Finds the commands whose errors are old over all steps together. A job that has always had errors may have all of them in one step.
    fn find_old_commands(&self, old_errors: &OldErrors) -> BTreeSet<CommandName> {
        old_errors.find_old_commands(self.steps.iter().filter_map(|step| step.rates.as_deref()))
    }
}

/// The requests of one step.
struct StepCounts {
    all: Counts,
    refused: Counts,
    new_errors: Counts,
}

impl CountedStep {
    fn count_requests(&self, old_commands: &BTreeSet<CommandName>) -> StepCounts {
        let mut all = self.successful;
        let Some(rates) = &self.rates else {
            return StepCounts { all, refused: Counts::default(), new_errors: Counts::default() };
        };

        let refused =
            Counts::from_rates(rates.refused_by_state(), &rates.commands, |it| it.refused, self.seconds);
        all.add(refused);
        all.add(Counts::from_rates(rates.sum_own_errors(), &rates.commands, |it| it.failed, self.seconds));

        let new = NewErrors::without_old(rates, |command| old_commands.contains(&command.name));
        let new_errors = Counts::from_rates(new.sum, &new.commands, |it| it.failed, self.seconds);
        StepCounts { all, refused, new_errors }
    }
}

/// Joins the steps with one class of errors into runs.
struct RunList {
    runs: Vec<FailureRun>,
    is_of_class: fn(&str) -> bool,
    /// The share of failures from which a step belongs to a run. Rarer failures would join runs that are separate.
    min_share: f64,
}

impl RunList {
    fn new(is_of_class: fn(&str) -> bool, min_share: f64) -> Self {
        Self { runs: Vec::new(), is_of_class, min_share }
    }

    fn add_step(&mut self, step: &CountedStep, failed: Counts, all: Counts, is_recent: bool) {
        let ongoing = self.runs.last_mut().filter(|run| run.is_ongoing);
        let Some(new) = Self::start_run(step, failed, all, self.is_of_class, self.min_share) else {
            if let Some(run) = ongoing {
                run.is_ongoing = false;
            }
            return;
        };

        let new = if is_recent { new } else { FailureRun { recent: Counts::default(), ..new } };
        match ongoing {
            Some(run) => run.append(new),
            None => self.runs.push(new),
        }
    }

    /// Makes a run of one step; `None` if too few of its requests have failed.
    fn start_run(
        step: &CountedStep,
        failed: Counts,
        all: Counts,
        is_of_class: fn(&str) -> bool,
        min_share: f64,
    ) -> Option<FailureRun> {
        let count = failed.get(RequestKind::All);
        let (_, share) = failed.find_largest_share(all);
        if count <= 0.0 || share < min_share {
            return None;
        }

        let rates = step.rates.as_ref()?;
        let &(code, _) = rates.errors.iter().find(|(code, _)| is_of_class(code))?;
        Some(FailureRun {
            first_at: step.at,
            last_at: step.at,
            is_ongoing: true,
            code,
            worst_rates: Arc::clone(rates),
            worst_count: count,
            count,
            recent: failed,
        })
    }

    /// Returns the runs, without those that have fewer than `errors_per_second`.
    fn finish(mut self, limits: &Limits) -> Vec<FailureRun> {
        self.runs.retain(|run| run.count >= limits.errors_per_second * run.seconds().max(MIN_RUN_SECONDS));
        self.runs
    }
}

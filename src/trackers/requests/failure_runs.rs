//! Adds up the failed requests of a node over five minutes, however they are spread. The rates of the last seconds forget a failure before
//! the next one comes, for example if writes are refused for four seconds of each minute.
//!
//! A *step* is the time between two replies with counts by command. A *run* is a series of steps in which requests have failed. Refusals
//! and the errors of the requests themselves form separate runs, so that steady errors do not join separate refusals.

use std::collections::BTreeSet;
use std::sync::Arc;

use super::facts::{CommandRates, RequestRates, divide, is_own_error};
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

/// If a node was watched for less than this many seconds, its requests are extrapolated to that time. A failure in the first seconds would
/// otherwise be a large share.
const MIN_WINDOW: f64 = 180.0;

/// The rate of a shorter run is computed over this many seconds. A single error is then no high rate.
const MIN_RUN_SECONDS: f64 = 10.0;

/// The requests of which a share is computed. Many reads would hide that writes fail, and the commands inside scripts that scripts fail.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RequestKind {
    All,
    Writes,
    Scripts,
}

impl RequestKind {
    const ALL: [Self; 3] = [Self::All, Self::Writes, Self::Scripts];
}

/// A number of requests for each kind, in the order of [`RequestKind::ALL`].
#[derive(Clone, Copy, Debug, Default)]
struct Counts([f64; 3]);

impl Counts {
    /// Converts rates into counts. `all` is the rate of all requests, and `read_rate` returns that of one command.
    fn from_rates(
        all: f64,
        commands: &[CommandRates],
        read_rate: fn(&CommandRates) -> f64,
        seconds: f64,
    ) -> Self {
        let writes: f64 = commands.iter().filter(|command| command.name.is_write()).map(read_rate).sum();
        let scripts: f64 = commands.iter().filter(|command| command.name.is_script()).map(read_rate).sum();
        Self([all, writes.min(all), scripts.min(all)].map(|rate| rate * seconds))
    }

    fn get(self, kind: RequestKind) -> f64 {
        self.0[kind as usize]
    }

    fn add(&mut self, other: Self) {
        for (sum, count) in self.0.iter_mut().zip(other.0) {
            *sum += count;
        }
    }

    /// Finds the kind of which these requests are the largest share of the `whole`, and that share. The first of equal kinds wins.
    fn find_largest_share(self, whole: Self) -> (RequestKind, f64) {
        let shares =
            RequestKind::ALL.into_iter().rev().map(|kind| (kind, divide(self.get(kind), whole.get(kind))));
        shares.max_by(|one, other| one.1.total_cmp(&other.1)).unwrap_or((RequestKind::All, 0.0))
    }
}

/// Polls in a row in which requests have failed.
#[derive(Clone, Debug)]
pub struct FailureRun {
    /// The first poll that has shown the failures.
    pub first_at: MonotonicTime,
    /// The last poll that has shown the failures.
    pub last_at: MonotonicTime,
    /// Whether the newest counts of the node still show failures.
    pub is_ongoing: bool,
    /// The most frequent error code in `worst_rates`.
    pub code: &'static str,
    /// The rates of the step with the most failures. They list only the commands that had errors.
    pub worst_rates: Arc<RequestRates>,
    /// The failures in the step of `worst_rates`.
    worst_count: f64,
    /// The failures of the whole run.
    count: f64,
    /// The failures within [`WINDOW`].
    recent: Counts,
}

/// The runs of one node in the last ten minutes, oldest first.
#[derive(Clone, Debug)]
pub struct FailureRuns {
    /// The runs of errors that a state of the server causes, such as `OOM`.
    pub refusals: Vec<FailureRun>,
    /// The runs of errors that concern the requests themselves, without the old errors.
    pub own_errors: Vec<FailureRun>,
    /// The seconds in which the requests were counted: [`WINDOW`], or less after a start.
    pub seconds: f64,
    /// The successful and the failed requests in that time.
    requests: Counts,
}

/// The failures of some runs within the last five minutes, for the kind of requests of which they are the largest share.
#[derive(Clone, Copy, Debug)]
pub struct FailedShare {
    pub kind: RequestKind,
    pub count: f64,
    pub share: f64,
    /// The share to compare with a limit. It is lower than `share` while the node was watched for less than three minutes.
    pub judged_share: f64,
}

impl FailureRuns {
    pub fn measure_share(&self, runs: &[&FailureRun]) -> FailedShare {
        let mut failed = Counts::default();
        for run in runs {
            failed.add(run.recent);
        }

        let (kind, share) = failed.find_largest_share(self.requests);
        let judged_share = share * (self.seconds / MIN_WINDOW).min(1.0);
        FailedShare { kind, count: failed.get(kind), share, judged_share }
    }
}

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

impl FailureRun {
    /// The seconds from the first to the last poll with failures.
    pub fn seconds(&self) -> f64 {
        self.last_at.seconds_since(self.first_at)
    }

    /// The failed requests within the last five minutes.
    pub fn count_recent(&self) -> f64 {
        self.recent.get(RequestKind::All)
    }

    fn append(&mut self, next: Self) {
        self.last_at = next.last_at;
        self.count += next.count;
        self.recent.add(next.recent);

        if next.worst_count > self.worst_count {
            self.worst_count = next.worst_count;
            self.code = next.code;
            self.worst_rates = next.worst_rates;
        }
    }
}

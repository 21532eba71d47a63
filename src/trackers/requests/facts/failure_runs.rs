//! The failed requests of a node in the last minutes. A *run* is a series of polls in which requests have failed.

use std::sync::Arc;

use super::{CommandRates, RequestRates, divide};
use rce_cluster::model::time::MonotonicTime;

/// If a node was watched for less than this many seconds, its requests are extrapolated to that time. A failure in the first seconds would
/// otherwise be a large share.
const MIN_WINDOW: f64 = 180.0;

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
pub(in crate::requests) struct Counts([f64; 3]);

impl Counts {
    /// Converts rates into counts. `all` is the rate of all requests, and `read_rate` returns that of one command.
    pub(in crate::requests) fn from_rates(
        all: f64,
        commands: &[CommandRates],
        read_rate: fn(&CommandRates) -> f64,
        seconds: f64,
    ) -> Self {
        let writes: f64 = commands.iter().filter(|command| command.name.is_write()).map(read_rate).sum();
        let scripts: f64 = commands.iter().filter(|command| command.name.is_script()).map(read_rate).sum();
        Self([all, writes.min(all), scripts.min(all)].map(|rate| rate * seconds))
    }

    pub(in crate::requests) fn get(self, kind: RequestKind) -> f64 {
        self.0[kind as usize]
    }

    pub(in crate::requests) fn add(&mut self, other: Self) {
        for (sum, count) in self.0.iter_mut().zip(other.0) {
            *sum += count;
        }
    }

    /// Finds the kind of which these requests are the largest share of the `whole`, and that share. The first of equal kinds wins.
    pub(in crate::requests) fn find_largest_share(self, whole: Self) -> (RequestKind, f64) {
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
    pub(in crate::requests) worst_count: f64,
    /// The failures of the whole run.
    pub(in crate::requests) count: f64,
    /// The failures within the last five minutes.
    pub(in crate::requests) recent: Counts,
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

    pub(in crate::requests) fn append(&mut self, next: Self) {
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

/// The runs of one node in the last ten minutes, oldest first.
#[derive(Clone, Debug)]
pub struct FailureRuns {
    /// The runs of errors that a state of the server causes, such as `OOM`.
    pub refusals: Vec<FailureRun>,
    /// The runs of errors that concern the requests themselves, without the old errors.
    pub own_errors: Vec<FailureRun>,
    /// The seconds in which the requests were counted: five minutes, or less after a start.
    pub seconds: f64,
    /// The successful and the failed requests in that time.
    pub(in crate::requests) requests: Counts,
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

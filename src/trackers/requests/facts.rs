//! How a node serves the requests of applications, as `command_kinds` defines them.

pub(super) mod failure_runs;

use std::collections::BTreeMap;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::rate_before_fault::RateBeforeFault;
use failure_runs::FailureRuns;
use rce_cluster::model::cluster_view::Member;
use rce_cluster::model::command_kinds::CommandName;
use rce_cluster::model::error_codes::{NOAUTH, NOSCRIPT, PERMANENT_REFUSALS, REPORTED_ELSEWHERE};
use rce_cluster::model::time::MonotonicTime;

/// The load of a node is reported only if it was measured for at least this many seconds.
const MIN_LOAD_SECONDS: f64 = 3.0;

/// The requests of a node have *collapsed* if at most this share of its usual requests succeeds.
pub(super) const COLLAPSED: f64 = 0.1;
/// A stop of a shard's requests is reported only if the shard usually has at least this many requests per second.
pub(super) const MIN_STOPPED_REQUESTS: f64 = 10.0;

/// What a node did per second within some time.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct RequestRates {
    /// Length of the measured time, in seconds.
    pub seconds: f64,
    /// Requests that got no error.
    pub successful: f64,
    /// Failed requests by the code of their error, most first. Errors that are part of normal operation are left out.
    pub errors: Vec<(&'static str, f64)>,
    /// The part of the code `ERR` that answered commands which the server does not have.
    pub unknown_commands: f64,
    /// The part of the code `ERR` that answered calls of functions, on a node that lacks a function library.
    pub(crate) missing_functions: f64,
    /// The requests by command; empty if the node does not report them.
    pub commands: Vec<CommandRates>,
    /// An upper limit of the redirects that answered `DUMP` or `RESTORE`. Those commands come from tools that copy keys, not from
    /// applications.
    pub redirected_copies: f64,
    pub(crate) logins: f64,
    /// Logins with a wrong user or password, without those of this exporter.
    pub wrong_logins: f64,
    /// Errors of which it is not known whether they are failed requests.
    pub unattributed_errors: f64,
    /// Reads from the network. They grow with the commands that clients send, and not with those inside scripts.
    pub(crate) reads: f64,
    /// Calls of `CLUSTER SLOTS` and `CLUSTER SHARDS`. Monitoring tools send `CLUSTER NODES`, so that command is left out.
    pub(crate) slot_lookups: f64,
    /// The processed commands, without those of this exporter and of the replicas, as far as INFO alone shows.
    pub(crate) processed: f64,
    /// A lower limit of the whole requests among the successful commands. The other commands may be parts of scripts or transactions.
    pub(crate) whole_requests: f64,
    /// Transactions of which a command was refused.
    pub aborted_transactions: f64,
}

/// The successful requests of a node in the last seconds.
#[derive(Clone, Copy, Debug)]
pub struct Successes {
    pub per_second: f64,
    pub seconds: f64,
}

/// The calls of one command per second.
#[derive(Clone, Debug, PartialEq)]
pub struct CommandRates {
    pub name: CommandName,
    pub(crate) successful: f64,
    /// The calls that have certainly failed with one of the [`RequestRates::own_errors`].
    pub failed: f64,
    /// The calls that ran and returned an error, except for a missing script or function. Unlike `failed`, this includes errors that a
    /// script has caught or that applications expect.
    pub(crate) failed_calls: f64,
    /// An upper limit of the calls that the node has refused because of its state.
    pub(crate) refused: f64,
    /// Whether any call has succeeded since the server started.
    pub(crate) has_ever_succeeded: bool,
}

/// The calls of all scripts and functions per second.
#[derive(Clone, Copy, Debug, Default)]
pub struct ScriptRates {
    pub(crate) successful: f64,
    pub failed: f64,
}

impl ScriptRates {
    pub fn failed_share(self) -> f64 {
        divide(self.failed, self.failed + self.successful)
    }
}

impl CommandRates {
    pub fn failed_share(&self) -> f64 {
        divide(self.failed, self.failed + self.successful)
    }

    /// Adds up the rates of those `commands` that run a script or a function, such as `EVALSHA` and `FCALL`.
    pub fn sum_scripts(commands: &[Self]) -> ScriptRates {
        let mut sum = ScriptRates::default();
        for script in commands.iter().filter(|command| command.name.is_script()) {
            sum.successful += script.successful;
            sum.failed += script.failed;
        }
        sum
    }
}

impl RequestRates {
    pub fn failed(&self) -> f64 {
        self.errors.iter().fold(0.0, |sum, (_, rate)| sum + rate)
    }

    pub fn to_successes(&self) -> Successes {
        Successes { per_second: self.successful, seconds: self.seconds }
    }

    pub(crate) fn total(&self) -> f64 {
        self.successful + self.failed()
    }

    /// Returns `rate` as a share of all requests.
    pub fn share(&self, rate: f64) -> f64 {
        divide(rate, self.total())
    }

    pub fn failed_with(&self, code: &str) -> f64 {
        self.errors.iter().find(|(name, _)| *name == code).map_or(0.0, |(_, rate)| *rate)
    }

    /// The errors that concern the request itself, and neither the state of the server nor the login.
    pub fn own_errors(&self) -> impl Iterator<Item = (&'static str, f64)> + Clone {
        self.errors.iter().copied().filter(|(code, _)| is_own_error(code))
    }

    /// The sum of the [`Self::own_errors`].
    pub fn sum_own_errors(&self) -> f64 {
        self.own_errors().map(|(_, rate)| rate).sum()
    }

    /// Requests that failed with a code that proves a refusal.
    pub(crate) fn refused_permanently(&self) -> f64 {
        PERMANENT_REFUSALS.iter().map(|code| self.failed_with(code)).sum()
    }

    /// Requests that were refused, or that need a script, function or command which the node lacks.
    pub(crate) fn failed_with_known_cause(&self) -> f64 {
        self.refused_permanently()
            + self.failed_with(NOSCRIPT)
            + self.missing_functions
            + self.unknown_commands
    }

    /// Requests that the node refused because of its state, such as full memory.
    pub fn refused_by_state(&self) -> f64 {
        REPORTED_ELSEWHERE.iter().map(|code| self.failed_with(code)).sum()
    }

    /// Wrong logins, and requests without a login.
    pub fn refused_logins(&self) -> f64 {
        self.wrong_logins + self.failed_with(NOAUTH)
    }
}

/// Whether an error concerns the request itself.
pub(crate) fn is_own_error(code: &str) -> bool {
    code != NOAUTH && !REPORTED_ELSEWHERE.contains(&code)
}

/// Computes a share. Returns 0 if `whole` is 0.
pub fn divide(part: f64, whole: f64) -> f64 {
    if whole > 0.0 { part / whole } else { 0.0 }
}

/// How much applications suffer from the errors of a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum ErrorLevel {
    /// The errors may be normal for this application, or those of one forgotten client.
    Tolerated,
    /// A notable share of the requests fails, or a command that worked.
    Notable,
    /// About half of the requests fail, which explains that fewer succeed than usual.
    Severe,
}

#[derive(Clone, Debug, PartialEq)]
pub enum Failure {
    Requests,
    Scripts,
    /// Most calls of this command.
    Command(CommandName),
    Logins,
}

/// Errors of a node that are worth a finding.
#[derive(Clone, Debug, PartialEq)]
pub struct RequestErrors {
    pub level: ErrorLevel,
    pub failure: Failure,
    /// The first poll that showed the errors; `None` if they may be older than the first reply of the node.
    pub since: Option<MonotonicTime>,
}

/// The successful requests per second of a node before a sign of trouble rose, and now.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct RequestFall {
    pub before: f64,
    pub now: f64,
}

/// Successful requests have almost stopped.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub struct TrafficStop {
    /// The first poll that showed the stop.
    pub seen_at: MonotonicTime,
    /// The usual requests per second before the stop.
    pub before: f64,
}

/// Redirects that clients do not follow with success.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct FailingRedirects {
    /// `MOVED` or `TRYAGAIN`.
    pub code: &'static str,
    /// The last poll before the redirects began.
    pub since: MonotonicTime,
    /// Redirects per second since `since`.
    pub mean_rate: f64,
    /// Redirects per second since the previous reply.
    pub rate: f64,
    /// Seconds since the previous reply.
    pub seconds: f64,
    /// The number of redirects from `since` up to the previous reply. It is set only in the first poll that counts the redirects as
    /// failures, and is 0 afterwards, so that they are added to totals once.
    pub earlier: f64,
    /// The number of further `MOVED` replies that may or may not have failed. Other nodes ran as many requests, but it is unknown whether
    /// those were the redirected requests or unrelated ones.
    pub doubtful: f64,
}

#[derive(Clone, Debug, Default)]
pub struct NodeRequests {
    /// The rates of the last 15 to 45 seconds; `None` until the node has replied twice.
    pub recent: Option<Arc<RequestRates>>,
    /// The rates between the last two replies with counts by command, if the later one is from this poll. They do not list the
    /// commands.
    pub latest: Option<Arc<RequestRates>>,
    /// The node's usual successful requests per second, and when they were last measured.
    pub usual: Option<(f64, MonotonicTime)>,
    /// The node's usual errors per second.
    pub usual_errors: f64,
    /// The successful requests per second since the node's previous reply, and the seconds since then; `None` without a reply now.
    pub since_last_reply: Option<(f64, f64)>,
    pub errors: Option<RequestErrors>,
    /// The failures of the last ten minutes; `None` if there were none.
    pub failure_runs: Option<Arc<FailureRuns>>,
    pub stop: Option<TrafficStop>,
    pub before_fault: Option<RateBeforeFault>,
    pub redirects: Option<FailingRedirects>,
    /// The last poll before a run of `MOVED` replies that clients may not be following, while that run is still too short to count as
    /// failing.
    pub doubtful_redirects_since: Option<MonotonicTime>,
    /// Whether requests may fail although no failure is counted: they have stopped, logins are refused, or redirects may not be followed.
    pub may_fail_uncounted: bool,
    /// Whether some clients wait for the node or do not reach it, so that its requests do not show what applications want.
    pub is_impaired: bool,
    /// Whether there is a sign that requests hang or do not arrive, so that missing requests count as failed. Slow replies are no
    /// such sign. Neither are lookups of the slot map, because many libraries repeat them while they are idle.
    pub loses_requests: bool,
    /// For each error code that shows a bad state of the server, such as `OOM`, since when the node has been refusing requests with it.
    pub refusing_since: Vec<(&'static str, MonotonicTime)>,
    /// Requests since the exporter started. Between two replies with counts by command, their growth is estimated.
    pub successful_total: f64,
    pub failed_total: f64,
    /// Failed requests and refused logins since the exporter started, by the code of their error.
    pub error_totals: Vec<(&'static str, f64)>,
}

impl NodeRequests {
    /// Updates `refusing_since` from the recent rates. An error code with which the node has begun to refuse requests gets the time
    /// `now`, and a code that has stopped occurring is removed.
    pub(super) fn follow_refusals(&mut self, now: MonotonicTime) {
        let earlier = std::mem::take(&mut self.refusing_since);
        for &(code, _) in self.recent.iter().flat_map(|rates| &rates.errors) {
            if REPORTED_ELSEWHERE.contains(&code) {
                self.refusing_since
                    .push(earlier.iter().copied().find(|it| it.0 == code).unwrap_or((code, now)));
            }
        }
    }

    /// All requests per second; `None` until they were measured for some seconds.
    pub fn load(&self) -> Option<f64> {
        self.recent.as_ref().filter(|rates| rates.seconds >= MIN_LOAD_SECONDS).map(|rates| rates.total())
    }

    /// Whether applications suffer from errors that concern their requests or logins.
    pub fn has_notable_errors(&self) -> bool {
        self.errors.as_ref().is_some_and(|errors| errors.level > ErrorLevel::Tolerated)
    }

    /// Whether applications suffer because their logins fail.
    pub fn is_locked_out(&self) -> bool {
        self.has_notable_errors()
            && self.errors.as_ref().is_some_and(|errors| errors.failure == Failure::Logins)
    }

    /// Returns the wrong logins per second in `rates` that count as failed requests: all of them while applications are locked out, else
    /// none.
    pub fn count_failed_logins(&self, rates: &RequestRates) -> f64 {
        if self.is_locked_out() { rates.wrong_logins } else { 0.0 }
    }

    pub(super) fn add_errors_to(&self, sums: &mut BTreeMap<&'static str, u64>) {
        for &(code, total) in &self.error_totals {
            let sum = sums.entry(code).or_default();
            *sum = sum.saturating_add(total as u64);
        }
    }

    pub(super) fn count_errors(&mut self, code: &'static str, count: f64) {
        match self.error_totals.iter_mut().find(|(known, _)| *known == code) {
            _ if count <= 0.0 => {}
            Some((_, total)) => *total += count.round(),
            None => self.error_totals.push((code, count.round())),
        }
    }
}

/// Whether a node owns slots, or is a replica from which applications read. A lookup of the slot map is no read: clients send it to any node.
pub fn serves_clients(member: &Member, requests: &NodeRequests) -> bool {
    let count_reads = |rates: &RequestRates| (rates.successful - rates.slot_lookups) * rates.seconds;
    member.owns_slots() || requests.recent.as_deref().is_some_and(|rates| count_reads(rates).round() > 0.0)
}

//! Recognises *old* errors: those that applications already got before the exporter first saw the cluster, and probably expect.
//!
//! The counters of a server since its start show which share of the calls of each command has failed, but not when. So a command's errors
//! count as old only up to twice that share. Keys move between shards, so the same share applies to all nodes. It is the share of the
//! whole cluster, or that of a single node with many errors if that is higher.
//!
//! Errors do not count as old if the successful requests fell when they rose: see `fall`.
//! Refusals are never old. Neither are errors about a missing script, function library or command.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::attribution::measure_requests;
use super::baseline::MAX_COMMANDS;
use super::facts::{CommandRates, RequestRates, divide};
use super::reading::RequestReading;
use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::cluster_view::ClusterView;
use rce_cluster::model::command_kinds::CommandName;
use rce_cluster::model::time::MonotonicTime;

/// A command gets an old share of errors only if it has failed at least this often in the whole cluster. Fewer calls may have been typed
/// by hand.
const MIN_FAILED_CALLS: f64 = 5.0;
/// The share of failed calls on a single node is used only if the command has failed at least this often on that node.
const MIN_FAILED_CALLS_OF_NODE: f64 = 20.0;
/// A command counts as always failing if at least this share of its calls fails.
const ALWAYS: f64 = 0.9;
/// Errors stay old if they exceed their expected number by at most this many standard deviations. That matters for commands with few
/// calls.
const CHANCE_DEVIATIONS: f64 = 4.0;
/// Seconds without an old error after which that error counts as new again. The errors of a weekly job thus stay old.
const MAX_ABSENT_SECONDS: f64 = 8.0 * 86_400.0;

#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
struct OldShare {
    share: f64,
    /// When the command last failed with at least half of its old share.
    seen_at: MonotonicTime,
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct OldErrors {
    /// The nodes of the first poll whose counters were not read yet; `None` before that poll.
    unread: Option<BTreeSet<NodeId>>,
    /// The old share of failed calls, by command.
    shares: BTreeMap<Box<str>, OldShare>,
}

/// The calls and failures of each command since the servers started, added up over the nodes that this poll has read for the first time.
#[derive(Default)]
pub(super) struct Lifetimes(BTreeMap<Box<str>, Lifetime>);

#[derive(Default)]
struct Lifetime {
    calls: f64,
    failed: f64,
    highest_share: f64,
}

impl Lifetimes {
    pub(super) fn add(&mut self, reading: &RequestReading) {
        for command in measure_requests(&reading.measure_lifetime(), &BTreeMap::new()).commands {
            let share =
                if command.failed_calls >= MIN_FAILED_CALLS_OF_NODE { find_share(&command) } else { 0.0 };
            let sum = self.0.entry(Box::from(&*command.name)).or_default();
            sum.calls += command.failed_calls + command.successful;
            sum.failed += command.failed_calls;
            sum.highest_share = sum.highest_share.max(share);
        }
    }
}

/// The errors of a node that are not old, per second.
pub(super) struct NewErrors {
    pub(super) sum: f64,
    /// The scripts, and the other requests that have failed. Calls with old errors count as successful.
    pub(super) commands: Vec<CommandRates>,
}

impl NewErrors {
    /// All errors of a node, as if none were old.
    pub(super) fn from_all(rates: &RequestRates) -> Self {
        let is_needed = |it: &&CommandRates| it.failed > 0.0 || it.failed_calls > 0.0 || it.name.is_script();
        let commands = Vec::from_iter(rates.commands.iter().filter(is_needed).cloned());
        Self { sum: rates.sum_own_errors(), commands }
    }

    /// The errors of a node, without those of the commands for which `is_old` is true.
    pub(super) fn without_old(rates: &RequestRates, is_old: impl Fn(&CommandRates) -> bool) -> Self {
        let Self { sum: all, mut commands } = Self::from_all(rates);

        let mut old_calls = 0.0;
        for command in commands.iter_mut().filter(|command| command.failed_calls > 0.0 && is_old(command)) {
            let failed = command.failed.min(command.failed_calls);
            old_calls += command.failed_calls;
            command.failed -= failed;
            command.successful += failed;
        }

        // The new errors are the highest of three estimates, because each may be too low. Subtracting the old calls removes too much if
        // some of them were never failed requests. The sum by command misses the errors that cannot be tied to a command.
        let certain = commands.iter().map(|command| command.failed).sum();
        let sum = (all - old_calls).max(certain).max(rates.failed_with_known_cause()).min(all);
        Self { sum, commands }
    }

    /// Lowers the errors to at most `most` per second.
    pub(super) fn limit_to(&mut self, most: f64) {
        self.sum = self.sum.min(most);
        for command in &mut self.commands {
            command.failed = command.failed.min(most);
        }
    }
}

impl OldErrors {
    /// Records the nodes of the first poll, and forgets the errors that no longer occur.
    pub(super) fn update(&mut self, view: &ClusterView) {
        if view.has_reply() {
            let unread =
                self.unread.get_or_insert_with(|| view.members.iter().map(|member| member.id).collect());
            unread.retain(|id| view.member(*id).is_some());
        }
        self.shares.retain(|_, old| view.polled_at.seconds_since(old.seen_at) < MAX_ABSENT_SECONDS);
    }

    /// Lets the next poll count as the first one, after a long absence of the exporter.
    pub(super) fn read_again(&mut self) {
        self.unread = None;
    }

    /// Marks a node of the first poll as read, if `reading` has counts by command. Returns whether the node was unread until now.
    pub(super) fn take_unread(&mut self, id: NodeId, reading: &RequestReading) -> bool {
        reading.has_commands() && self.unread.as_mut().is_some_and(|unread| unread.remove(&id))
    }

    /// Stores the share of failed calls of each command in `lifetimes` as its old share. A known share is never lowered.
    pub(super) fn learn(&mut self, lifetimes: Lifetimes, now: MonotonicTime) {
        for (name, sum) in lifetimes.0.into_iter().filter(|(_, sum)| sum.failed >= MIN_FAILED_CALLS) {
            let known = self.shares.get(&name).map(|old| old.share);
            if known.is_some() || self.shares.len() < MAX_COMMANDS {
                let share = divide(sum.failed, sum.calls).max(sum.highest_share).max(known.unwrap_or(0.0));
                self.shares.insert(name, OldShare { share, seen_at: now });
            }
        }
    }

    /// Records which old errors still occur, and returns the errors that are not old. If a command was seen `working` on this node
    /// and now always fails, its errors are never old.
    pub(super) fn find_new_errors(
        &mut self,
        rates: &RequestRates,
        working: &BTreeMap<CommandName, f32>,
        now: MonotonicTime,
    ) -> NewErrors {
        let is_broken =
            |command: &CommandRates| working.contains_key(&*command.name) && find_share(command) >= ALWAYS;

        for command in
            rates.commands.iter().filter(|command| command.failed_calls > 0.0 && !is_broken(command))
        {
            if let Some(old) = self.shares.get_mut(&*command.name)
                && find_share(command) >= old.share / 2.0
            {
                old.seen_at = now;
            }
        }

        NewErrors::without_old(rates, |command| {
            !is_broken(command) && self.is_old(&command.name, CallCounts::new(command, rates.seconds))
        })
    }

    /// Whether a command had errors before the exporter first saw the cluster.
    pub(super) fn knows(&self, command: &str) -> bool {
        self.shares.contains_key(command)
    }

    /// Finds the commands whose errors are old in the sum of several measurements.
    pub(super) fn find_old_commands<'a>(
        &self,
        measurements: impl Iterator<Item = &'a RequestRates>,
    ) -> BTreeSet<CommandName> {
        let mut sums: BTreeMap<&CommandName, CallCounts> = BTreeMap::new();
        for rates in measurements {
            for command in &rates.commands {
                let calls = CallCounts::new(command, rates.seconds);
                let sum = sums.entry(&command.name).or_default();
                sum.failed += calls.failed;
                sum.all += calls.all;
            }
        }

        let old = sums.into_iter().filter(|(name, calls)| self.is_old(name, *calls));
        old.map(|(name, _)| name.clone()).collect()
    }

    /// Whether at most twice the old share of a command's calls has failed, or no more than chance explains. For example, with an old share
    /// of 10 %, up to 200 of 1000 calls may fail.
    fn is_old(&self, command: &str, calls: CallCounts) -> bool {
        let Some(OldShare { share, .. }) = self.shares.get(command) else { return false };

        let expected = share * calls.all;
        let by_chance = CHANCE_DEVIATIONS * (expected * (1.0 - share)).sqrt();
        calls.failed <= expected + expected.max(by_chance)
    }
}

/// The calls of one command in some time.
#[derive(Clone, Copy, Default)]
struct CallCounts {
    failed: f64,
    all: f64,
}

impl CallCounts {
    fn new(command: &CommandRates, seconds: f64) -> Self {
        let failed = command.failed_calls * seconds;
        Self { failed, all: failed + command.successful * seconds }
    }
}

fn find_share(command: &CommandRates) -> f64 {
    divide(command.failed_calls, command.failed_calls + command.successful)
}

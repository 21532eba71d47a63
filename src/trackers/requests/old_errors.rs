//! The errors that applications got before the exporter first saw the cluster, and probably expect.
//!
//! The counters of a server since its start show which share of the calls of each command has failed. They do not show when, so
//! errors are old only up to twice that share. Keys move between shards, so the highest share of any node counts for all nodes.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::attribution::measure_requests;
use super::facts::{CommandRates, RequestRates, divide};
use super::reading::Reading;
use crate::model::cluster_nodes::NodeId;
use crate::model::cluster_view::ClusterView;
use crate::model::time::MonotonicTime;

/// Failed calls on one node from which their share counts. Fewer may have been typed by hand.
const MIN_FAILED_CALLS: f64 = 5.0;
/// Standard deviations by which chance may raise the errors among few calls.
const CHANCE_DEVIATIONS: f64 = 4.0;
/// Seconds without an old error after which it would be new again. A weekly job returns in time.
const MAX_ABSENT_SECONDS: f64 = 8.0 * 86_400.0;
const MAX_COMMANDS: usize = 200;

#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
struct OldShare {
    share: f64,
    /// When the command last failed at least half as often.
    seen_at: MonotonicTime,
}

/// The old errors of a cluster.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct OldErrors {
    /// The nodes of the first poll whose counters were not read yet; `None` before that poll.
    unread: Option<BTreeSet<NodeId>>,
    /// By command.
    shares: BTreeMap<Box<str>, OldShare>,
}

/// The errors of a node that are not old, per second.
pub(super) struct NewErrors {
    pub(super) sum: f64,
    /// The requests by command. Calls with old errors count as successful.
    pub(super) commands: Vec<CommandRates>,
}

impl NewErrors {
    /// Lowers the errors to at most so many per second.
    pub(super) fn limit_to(&mut self, most: f64) {
        self.sum = self.sum.min(most);
        self.commands.iter_mut().for_each(|command| command.failed = command.failed.min(most));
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

    /// Whether a reading is the first one with counts by command from a node of the first poll.
    pub(super) fn take_unread(&mut self, id: NodeId, reading: &Reading) -> bool {
        reading.has_commands() && self.unread.as_mut().is_some_and(|unread| unread.remove(&id))
    }

    /// Learns from all that a node has counted.
    pub(super) fn add_lifetime(&mut self, reading: &Reading, now: MonotonicTime) {
        let lifetime = measure_requests(&reading.measure_lifetime(), &BTreeMap::new());
        for command in lifetime.commands.into_iter().filter(|it| it.failed_calls >= MIN_FAILED_CALLS) {
            let known = self.shares.get(&command.name).map(|old| old.share);
            if known.is_some() || self.shares.len() < MAX_COMMANDS {
                let share = find_share(&command).max(known.unwrap_or(0.0));
                self.shares.insert(command.name, OldShare { share, seen_at: now });
            }
        }
    }

    /// Records which old errors still occur, and returns the errors that are not old.
    pub(super) fn find_new_errors(&mut self, rates: &RequestRates, now: MonotonicTime) -> NewErrors {
        let (mut commands, mut old_calls) = (rates.commands.clone(), 0.0);
        for command in commands.iter_mut().filter(|command| command.failed_calls > 0.0) {
            let Some(old) = self.shares.get_mut(&command.name) else { continue };
            if find_share(command) >= old.share / 2.0 {
                old.seen_at = now;
            }
            if is_within_share(command, old.share, rates.seconds) {
                let failed = command.failed.min(command.failed_calls);
                old_calls += command.failed_calls;
                command.failed -= failed;
                command.successful += failed;
            }
        }
        // Each of the three may be too low: old calls may be no failed requests, and some errors belong to no certain command.
        let (all, certain) = (rates.sum_own_errors(), commands.iter().map(|command| command.failed).sum());
        let sum = (all - old_calls).max(certain).max(rates.failed_with_known_cause()).min(all);
        NewErrors { sum, commands }
    }
}

fn find_share(command: &CommandRates) -> f64 {
    divide(command.failed_calls, command.failed_calls + command.successful)
}

/// Whether at most twice this share of the calls fails, or no more than chance explains.
fn is_within_share(command: &CommandRates, share: f64, seconds: f64) -> bool {
    let expected = share * (command.failed_calls + command.successful) * seconds;
    let by_chance = CHANCE_DEVIATIONS * (expected * (1.0 - share)).sqrt();
    command.failed_calls * seconds <= expected + expected.max(by_chance)
}

//! Replays restarts and replaced nodes with shifted polls. The diagnosis must not depend on when a poll falls.
//!
//! `ShiftedPolls` accompanies every scenario. [`poll_at_every_offset`] is for scenarios that describe each second.

use std::collections::BTreeSet;
use std::time::Duration;

use rce_analysis::history::History;
use rce_analysis::poll_result::PollResult;
use rce_cluster::commands::Replies;
use rce_cluster::model::address::Target;
use rce_cluster::model::cluster_view::ClusterView;
use rce_cluster::model::errors::QueryError;
use rce_cluster::model::finding::Placeholder;

use super::{Analyzer, CheckedPoll};
use crate::simulated_cluster::Cluster;

/// Number of polls for which each replay is followed.
const FOLLOWED_POLLS: usize = 4;

/// The checks that report what restarts and replaced nodes cause.
const COMPARED: [&str; 7] = [
    "data_lost",
    "failover_happened",
    "replicas_missing",
    "resync_loop",
    "slots_flapping",
    "slots_interrupted",
    "slots_uncovered",
];

/// What must not depend on the times of the polls.
#[derive(Debug, PartialEq)]
struct Diagnosis {
    /// Check and situation of each finding, and the servers outside of the cluster that its steps name.
    findings: Vec<(&'static str, &'static str, Vec<Target>)>,
    restarts: usize,
}

impl Diagnosis {
    fn new(result: &PollResult, is_compared: impl Fn(&str) -> bool) -> Self {
        let mut findings = Vec::new();
        for check_result in result.problems.check_results().iter().filter(|it| is_compared(it.check.code)) {
            for finding in check_result.state.findings() {
                let servers = finding.roles.entries().iter().flat_map(|(_, placeholder)| match placeholder {
                    Placeholder::Servers(targets) => targets.clone(),
                    _ => Vec::new(),
                });
                findings.push((check_result.check.code, finding.situation, servers.collect()));
            }
        }
        Self { findings, restarts: result.history.restarts.len() }
    }
}

/// An exporter with one more poll, which came a moment before a new process listened.
struct EarlyExporter {
    history: History,
    node: Target,
    polls: usize,
}

/// The exporters that accompany one scenario.
#[derive(Default)]
pub(super) struct ShiftedPolls(Vec<EarlyExporter>);

impl ShiftedPolls {
    /// Compares the `full` result of a poll with the results of the other exporters. `before` is the history before this poll, and
    /// `poll` analyses replies with a history.
    pub(super) fn compare(
        &mut self,
        full: &PollResult,
        before: &History,
        replies: &[Replies],
        poll: impl Fn(&[Replies], &mut History) -> PollResult,
    ) {
        self.0.retain(|exporter| exporter.polls < FOLLOWED_POLLS);
        if let Some(node) = before.last_view.as_ref().and_then(|last| find_new_process(last, &full.view)) {
            let mut history = before.clone();
            poll(&refuse_connection(replies, &node), &mut history);
            self.0.push(EarlyExporter { history, node, polls: 0 });
        }

        for EarlyExporter { history, node, polls } in &mut self.0 {
            let node = &*node;
            *polls += 1;

            let is_queried = full.view.members.iter().any(|member| member.target.as_ref() == Some(node))
                || full.view.non_members.iter().any(|other| other.is_seed && other.target == *node)
                || is_known(history, node);
            let replies =
                Vec::from_iter(replies.iter().filter(|it| is_queried || it.target != *node).cloned());
            let result = poll(&replies, history);

            let is_compared = |code: &str| COMPARED.contains(&code);
            let shifted = Diagnosis::new(&result, is_compared);
            let expected = Diagnosis::new(full, is_compared);
            assert_eq!(shifted, expected, "{polls} polls after one that came just before {node} was back");
        }
    }
}

fn is_known(history: &History, target: &Target) -> bool {
    history.last_view.as_ref().is_some_and(|view| view.known_addresses().contains(&target))
}

/// An address at which a member replied in the last poll, and a new process replies now.
fn find_new_process(last: &ClusterView, view: &ClusterView) -> Option<Target> {
    for before in &last.members {
        let Some(old) = before.snapshot_with_info() else { continue };
        let now = view.member(before.id).and_then(|member| member.snapshot_with_info());
        let is_restarted = now.is_some_and(|now| now.target == old.target && now.run_id() != old.run_id());
        // A node that all peers have forgotten was removed, so its address is not followed.
        let is_replaced = view.member(before.id).is_some()
            && view.non_members.iter().any(|node| node.is_alone && node.target == old.target);
        if is_restarted || is_replaced {
            return Some(old.target.clone());
        }
    }
    None
}

fn refuse_connection(replies: &[Replies], node: &Target) -> Vec<Replies> {
    let mut replies = replies.to_vec();
    for early in replies.iter_mut().filter(|it| it.target == *node) {
        let error = QueryError::Connect("Connection refused (os error 111)".to_owned());
        *early = Replies::from_error(node.clone(), early.queried_at, early.duration, error);
    }
    replies
}

/// Polls a cluster every five seconds up to the `last` one, once for each second at which the polls can begin. Fails unless all runs
/// end with the same diagnosis. Returns the last result of each run, and the checks of which any run had an alert that notifies.
pub fn poll_at_every_offset(
    last: u64,
    cluster_at: impl Fn(u64) -> Cluster,
) -> (Vec<CheckedPoll>, BTreeSet<&'static str>) {
    let mut results: Vec<CheckedPoll> = Vec::new();
    let mut alerts = BTreeSet::new();

    for offset in 0..5 {
        let mut analyzer = Analyzer::new();
        let mut result = None;
        for second in (offset..=last).step_by(5) {
            let cluster = cluster_at(second).later(Duration::from_secs(second));
            let mut replies = cluster.replies();
            replies.retain(|it| cluster.is_listed(&it.target) || is_known(&analyzer.history, &it.target));

            // One run is enough for the other replays, which take most of the time.
            let polled = match offset {
                0 => analyzer.replies(&replies).0,
                _ => analyzer.analyze_without_replays(&replies),
            };

            let due = polled.alerts.iter().filter(|alert| alert.is_due && alert.is_planned != Some(true));
            alerts.extend(due.map(|alert| alert.check));
            result = Some(CheckedPoll(polled));
        }
        results.extend(result);

        let shifted = Diagnosis::new(&results.last().expect("a poll").0, |_| true);
        let first = Diagnosis::new(&results[0].0, |_| true);
        assert_eq!(shifted, first, "with polls that are {offset} s later");
    }

    (results, alerts)
}

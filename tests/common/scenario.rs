//! Runs simulated clusters through the checks and returns which of them fire, with what evidence. Each scenario is also
//! replayed without its history, with a missed poll, with shifted polls, and with hostile names. The steps are checked in
//! each of these polls.

pub mod first_operation;
mod five_rules;
pub mod headlines;
pub mod hostile_names;
mod missed_poll;
mod named_impact;
pub mod replay;
pub mod shifted_polls;
pub mod step_rules;
pub mod steps;
pub mod transcript;
pub mod true_metrics;

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use rce_analysis::history::History;
use rce_analysis::poll_result::{self, AnalysisSettings, PollResult};
use rce_cluster::commands::Replies;
use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::cluster_view::SeedAddress;
use rce_cluster::model::finding::{CheckState, EvidenceValue, Finding};
use rce_cluster::model::node_snapshot::NodeSnapshot;
use rce_cluster::model::read_failure::ReadFailure;
use rce_cluster::model::time::{MonotonicTime, WallClock};
use rce_cluster::parse::parse_blocked_clients;
use rce_diagnosis::advice::{self, MarkedStep, Reader, Step};
use rce_diagnosis::checks::CHECKS;
use rce_diagnosis::problems::OpenFinding;

use super::plurals::assert_singular_after_one;
use super::recommended_commands::{CHANGING, HARMLESS};
use super::simulated_cluster::{Cluster, START};

/// Polls one cluster several times in a row, and keeps the history that checks need.
pub struct Analyzer {
    pub setup: AnalysisSettings,
    /// Other configured clusters: name, and ids of their nodes.
    pub others: Vec<(Arc<str>, Arc<BTreeSet<NodeId>>)>,
    /// Addresses of the configured seeds; `None` for recorded replies, where every node that replies belongs to the
    /// cluster.
    pub seeds: Option<Vec<SeedAddress>>,
    /// Adds to each snapshot what a live poll knows without a reply, such as the result of its probe.
    pub add_to_snapshot: Option<SnapshotChange>,
    pub history: History,
    /// What any node replies to CLIENT LIST just after a poll.
    pub client_list: Result<String, ReadFailure>,
    /// For how long the exporter does not run at the beginning of each poll.
    pub own_pause: Duration,
    /// The wall clock of the exporter.
    pub wall_clock: WallClock,
    replay: replay::Replay,
    missed_polls: missed_poll::MissedPolls,
    shifted_polls: shifted_polls::ShiftedPolls,
    unnamed_impact: named_impact::UnnamedImpact,
    metrics: true_metrics::MetricJudge,
    /// The history of the same cluster with hostile names.
    hostile_history: History,
    /// Number of polls of a simulated cluster so far.
    simulated_polls: usize,
}

type SnapshotChange = Box<dyn Fn(&mut NodeSnapshot)>;

/// Number of polls of each scenario that are repeated with hostile names.
const HOSTILE_POLLS: usize = 6;

impl Analyzer {
    pub fn new() -> Self {
        let setup = AnalysisSettings {
            cluster: Arc::from("c"),
            interval: Duration::from_secs(5),
            ..AnalysisSettings::default()
        };
        Self {
            setup,
            others: Vec::new(),
            seeds: None,
            add_to_snapshot: None,
            history: History::default(),
            client_list: Ok(String::new()),
            own_pause: Duration::ZERO,
            wall_clock: WallClock::default(),
            replay: Default::default(),
            missed_polls: Default::default(),
            shifted_polls: Default::default(),
            unnamed_impact: Default::default(),
            metrics: Default::default(),
            hostile_history: History::default(),
            simulated_polls: 0,
        }
    }

    /// Polls a simulated cluster.
    pub fn poll(&mut self, cluster: &Cluster) -> CheckedPoll {
        if self.simulated_polls < HOSTILE_POLLS && self.seeds.is_none() {
            let replies = cluster.clone().with_hostile_names(hostile_names::HOSTILE).replies();
            let mut history = std::mem::take(&mut self.hostile_history);
            let result = self.analyze(&replies, &|_| (), &mut history);
            self.hostile_history = history;

            hostile_names::assert_names_stay_text(&result);
        }
        self.simulated_polls += 1;

        self.replies(&cluster.replies())
    }

    /// Polls with recorded replies.
    pub fn replies(&mut self, replies: &[Replies]) -> CheckedPoll {
        self.poll_with(replies, &|_| ())
    }

    /// Polls with recorded replies, and applies a change to each snapshot of this poll.
    pub fn poll_with(&mut self, replies: &[Replies], change: &dyn Fn(&mut NodeSnapshot)) -> CheckedPoll {
        let mut history = std::mem::take(&mut self.history);
        let before = history.clone();
        let result = self.analyze(replies, change, &mut history);

        let mut missed_polls = std::mem::take(&mut self.missed_polls);
        missed_polls
            .compare(&result, &before, replies, |replies, other| self.analyze(replies, change, other));
        self.missed_polls = missed_polls;

        let mut shifted = std::mem::take(&mut self.shifted_polls);
        shifted.compare(&result, &before, replies, |replies, other| self.analyze(replies, change, other));
        self.shifted_polls = shifted;

        let mut replay = std::mem::take(&mut self.replay);
        replay.compare(&result, &history, |late| self.analyze(replies, change, late));
        self.replay = replay;
        self.history = history;

        transcript::add_poll(&result, &self.history);
        assert_no_plural_after_one(&result);
        assert_causes_exist(&result);
        headlines::assert_headlines_follow_the_rules(&result);
        self.unnamed_impact.add_poll(&result);
        self.metrics.add_poll(&result);
        CheckedPoll(result)
    }

    /// Continues as an exporter that starts at this time with the state file of this one.
    pub fn restart(&mut self, now: MonotonicTime) {
        self.history = replay::restart(&self.history, now).expect("a state");

        self.replay = Default::default();
        self.missed_polls = Default::default();
        self.shifted_polls = Default::default();
        self.unnamed_impact = Default::default();
        self.metrics = Default::default();
    }

    pub fn analyze_without_replays(&mut self, replies: &[Replies]) -> PollResult {
        let mut history = std::mem::take(&mut self.history);
        let result = self.analyze(replies, &|_| (), &mut history);
        self.history = history;

        transcript::add_poll(&result, &self.history);
        headlines::assert_headlines_follow_the_rules(&result);
        self.unnamed_impact.add_poll(&result);
        self.metrics.add_poll(&result);
        result
    }

    fn analyze(
        &self,
        replies: &[Replies],
        change: &dyn Fn(&mut NodeSnapshot),
        history: &mut History,
    ) -> PollResult {
        let at = replies.iter().map(|replies| replies.queried_at).max().unwrap_or(START);
        let History { parse_cache, last_view, .. } = history;
        let mut nodes = poll_result::parse_all_nodes(replies, parse_cache, last_view.as_deref());
        for node in nodes.iter_mut().map(Arc::make_mut) {
            if let Some(add_to_snapshot) = &self.add_to_snapshot {
                add_to_snapshot(node);
            }
            change(node);
        }

        let snapshots = poll_result::Snapshots {
            nodes,
            seeds: self.seeds.clone(),
            other_clusters: self.others.clone(),
            polled_at: at,
            duration: Duration::from_millis(5),
            wall_clock: self.wall_clock,
            own_pauses: Vec::from([at..at.plus(self.own_pause)]),
            ..Default::default()
        };
        let result = poll_result::analyze_snapshots(&self.setup, snapshots, history);

        for id in &result.history.write_pauses.to_list {
            let clients = self.client_list.clone().map(|list| parse_blocked_clients(list.as_bytes()));
            history.add_blocked_clients(*id, clients);
        }

        steps::assert_steps_can_be_followed(&result);
        result
    }
}

/// One poll without earlier polls.
pub fn analyze(cluster: &Cluster) -> CheckedPoll {
    Analyzer::new().poll(cluster)
}

/// Two polls; returns the result of the second.
pub fn analyze_second(before: &Cluster, after: &Cluster) -> CheckedPoll {
    let mut analyzer = Analyzer::new();
    analyzer.poll(before);
    analyzer.poll(after)
}

/// The result of one poll, with the result of every check.
pub struct CheckedPoll(pub PollResult);

impl CheckedPoll {
    #[must_use]
    pub fn check_state(&self, code: &str) -> &CheckState {
        let found = self.0.problems.find_result(code);
        &found.unwrap_or_else(|| panic!("no check {code}")).state
    }

    /// Codes of the checks that fire, in the order of the table. Fails if a finding recommends a command that no test has
    /// tried.
    pub fn firing(&self) -> Vec<&'static str> {
        steps::assert_steps_can_be_followed(&self.0);

        let mut lines = Vec::new();
        for check_result in self.0.problems.check_results() {
            for finding in check_result.state.findings() {
                let steps = advice::find_steps(check_result, finding, &self.0.view);
                lines.extend(steps.into_iter().flat_map(|step| step.commands).map(|command| command.line));
            }
        }

        self.assert_no_command_can_hang(&lines);
        for command in lines.iter().flat_map(|line| line.split(['|', '&', ')'])).map(remove_time_limit) {
            let is_known = HARMLESS.iter().chain(CHANGING).any(|words| command.contains(words));
            // At the end of a pipeline, `redis-cli` reads its commands from the part before.
            let has_only_address = command.starts_with("redis-cli -h") && command.split(' ').count() <= 6;
            let reads_commands = has_only_address || command.contains(" -n ");
            assert!(
                is_known || reads_commands || !command.starts_with("redis-cli"),
                "not in the lists of recommended_commands.rs: {command}"
            );
        }

        let firing =
            self.0.problems.check_results().iter().filter(|result| !result.state.findings().is_empty());
        firing.map(|check_result| check_result.check.code).collect()
    }

    /// Fails if a command without a time limit goes to a node that does not reply, or to all nodes.
    fn assert_no_command_can_hang(&self, lines: &[String]) {
        let unlimited = Vec::from_iter(lines.iter().filter(|line| !line.contains("timeout ")));
        for line in &unlimited {
            assert!(!line.contains(" --cluster "), "{unlimited:#?}");
            assert!(!line.contains("until "), "{unlimited:#?}");
        }

        let silent =
            self.0.view.members.iter().filter(|node| node.snapshot.is_some() && node.info().is_none());
        for node in silent.filter(|node| node.query_error().is_some_and(|error| error.kind() == "timeout")) {
            let target = format!("-h {} ", node.label.replace(':', " -p "));
            assert!(unlimited.iter().all(|line| !line.contains(&target)), "{node}: {unlimited:#?}");
        }
    }

    /// The codes among `codes` whose checks fire.
    #[must_use]
    pub fn firing_of(&self, codes: &[&str]) -> Vec<&'static str> {
        self.firing().into_iter().filter(|code| codes.contains(code)).collect()
    }

    #[must_use]
    pub fn is_clear(&self, code: &str) -> bool {
        *self.check_state(code) == CheckState::Clear
    }

    /// Whether a check that also compares rates has found nothing, in a poll that may have no rates yet.
    #[must_use]
    pub fn is_clear_so_far(&self, code: &str) -> bool {
        self.is_clear(code) || self.unknown(code) == "rates are measured over several polls"
    }

    /// Whether an alert of a check is due; `None` if nothing is decided.
    #[must_use]
    pub fn is_due(&self, code: &str) -> Option<bool> {
        self.0.alerts.iter().filter(|alert| alert.check == code).map(|alert| alert.is_due).max()
    }

    /// The texts of the steps that pages show for the one finding of a check.
    #[must_use]
    pub fn shown_steps(&self, code: &str) -> Vec<String> {
        if let Some(cause) = self.0.problems.find_replacement(self.open_finding(code), &self.0.view) {
            return vec![format!("See {}", cause.check.code)];
        }

        self.safe_steps(code).into_iter().map(|marked| marked.step.text).collect()
    }

    /// The steps for the one finding of a check, without those that are withheld.
    pub fn safe_steps(&self, code: &str) -> Vec<MarkedStep> {
        self.0.problems.find_safe_steps(self.open_finding(code), &self.0.view, Reader::Person)
    }

    /// The code of the check whose steps come before those of a finding: its cause, or a guard of the last copy.
    #[must_use]
    pub fn preceding_check(&self, open: OpenFinding<'_>) -> Option<&'static str> {
        let preceding = open.explained_by.or_else(|| self.0.problems.find_withholding(open, &self.0.view));
        preceding.map(|result| result.check.code)
    }

    /// The commands that pages show in the steps for the one finding of a check.
    pub fn shown_commands(&self, code: &str) -> Vec<String> {
        let steps = self.safe_steps(code).into_iter();
        steps.flat_map(|it| it.step.commands).map(|it| it.line).filter(|line| !line.is_empty()).collect()
    }

    /// Fails unless the steps that are shown for a check begin with these words, in this order.
    pub fn assert_steps(&self, code: &str, beginnings: &[&str]) {
        let steps = self.shown_steps(code);

        assert_eq!(steps.len(), beginnings.len(), "{code}: {steps:#?}");
        for (step, words) in steps.iter().zip(beginnings) {
            assert!(step.starts_with(words), "{code}: {steps:#?}");
        }
    }

    #[must_use]
    pub fn findings(&self, code: &str) -> &[Finding] {
        self.check_state(code).findings()
    }

    /// The one finding of a code.
    pub fn finding(&self, code: &str) -> &Finding {
        self.open_finding(code).finding
    }

    /// The findings of a check, with their relations.
    pub fn open_findings(&self, code: &str) -> Vec<OpenFinding<'_>> {
        let result = self.0.problems.find_result(code).unwrap_or_else(|| panic!("no check {code}"));
        self.0.problems.list_findings_of(result.check).collect()
    }

    /// The one finding of a check, with its relations.
    pub fn open_finding(&self, code: &str) -> OpenFinding<'_> {
        match self.open_findings(code)[..] {
            [one] => one,
            ref findings => panic!("{code} has {} findings: {:#?}", findings.len(), self.check_state(code)),
        }
    }

    /// Why the result of a check is unknown; empty if it is known.
    #[must_use]
    pub fn unknown(&self, code: &str) -> &str {
        match self.check_state(code) {
            CheckState::Unknown(why) => why,
            _ => "",
        }
    }

    /// Why a check does not apply to these servers; empty if it does.
    #[must_use]
    pub fn not_applicable(&self, code: &str) -> &str {
        match self.check_state(code) {
            CheckState::NotApplicable(why) => why,
            _ => "",
        }
    }
}

/// Fails if a finding names a check as its cause that does not exist.
fn assert_causes_exist(result: &PollResult) {
    let findings =
        result.problems.check_results().iter().flat_map(|check_result| check_result.state.findings());
    for cause in findings.filter_map(|finding| finding.caused_by) {
        assert!(CHECKS.iter().any(|check| check.code == cause), "no check {cause}");
    }
}

/// Fails on words such as "1 nodes" in a finding, in a note, or in the reason why a check has no result.
fn assert_no_plural_after_one(result: &PollResult) {
    let mut findings: Vec<&Finding> = result.notes.iter().map(|note| &note.content).collect();
    for check_result in result.problems.check_results() {
        findings.extend(check_result.state.findings());
        if let CheckState::Unknown(why) | CheckState::NotApplicable(why) = &check_result.state {
            assert_singular_after_one(why);
        }
    }

    for finding in findings {
        assert_singular_after_one(&finding.summary());
        for (_, value) in &finding.evidence {
            assert_no_plural_in_evidence(value);
        }
    }
}

fn assert_no_plural_in_evidence(value: &EvidenceValue) {
    match value {
        EvidenceValue::Text(text) => assert_singular_after_one(text),
        EvidenceValue::List(values) => {
            for value in values {
                assert_no_plural_in_evidence(value);
            }
        }
        EvidenceValue::Map(entries) => {
            for (_, value) in entries {
                assert_no_plural_in_evidence(value);
            }
        }
        _ => {}
    }
}

/// A command without the `timeout SECONDS` before it.
fn remove_time_limit(command: &str) -> &str {
    let limited = command.trim_start().strip_prefix("timeout ").and_then(|rest| rest.split_once(' '));
    limited.map_or(command.trim_start(), |(_, command)| command)
}

/// The commands in the steps for the one finding of a check.
pub fn commands(checked: &CheckedPoll, code: &str) -> Vec<String> {
    let steps = steps(checked, code);
    steps.into_iter().flat_map(|step| step.commands).map(|command| command.line).collect()
}

/// The steps for the one finding of a check.
pub fn steps(checked: &CheckedPoll, code: &str) -> Vec<Step> {
    let check_result = checked.0.problems.find_result(code).expect("the check exists");
    advice::find_steps(check_result, checked.finding(code), &checked.0.view)
}

/// A piece of evidence as text; empty if the finding has none of that name.
pub fn evidence(finding: &Finding, name: &str) -> String {
    let found = finding.evidence.iter().find(|(known, _)| *known == name);
    found.map(|(_, value)| EvidenceValue::to_string(value)).unwrap_or_default()
}

//! The data that checks read, and the helpers that most checks use. A helper for one subject is in the folder of that subject.

use std::cell::OnceCell;
use std::sync::{Arc, LazyLock};
use std::time::Duration;

use super::cache::AnswerCache;
use crate::checks::CheckSettings;
use crate::checks::prelude::*;
use rce_cluster::commands::CommandId;
use rce_cluster::model::check_limits::{Expect, Limits};
use rce_cluster::model::errors::CommandError;
use rce_cluster::model::hosts::Hosts;
use rce_cluster::model::service::SELF_HOSTED;
use rce_cluster::model::time::MonotonicTime;
use rce_trackers::HistorySummary;
use rce_trackers::counter_rates::Counter;
use rce_trackers::previous_poll::PreviousPoll;

/// The data of one evaluation: a cluster view, its history and the configuration.
pub struct Context<'a> {
    /// The snapshots of all nodes, joined.
    pub view: &'a ClusterView,
    /// The previous poll.
    pub previous: &'a PreviousPoll,
    /// What the earlier polls contribute.
    pub history: &'a HistorySummary,
    /// Thresholds of the checks.
    pub limits: &'a Limits,
    /// The expected size of the cluster.
    pub expect: &'a Expect,
    /// Time between polls.
    pub interval: Duration,
    /// The name and the node ids of each other configured cluster. Clusters that share no node with this view may be left out.
    pub other_clusters: &'a [(Arc<str>, Arc<BTreeSet<NodeId>>)],
    /// How the checks are configured.
    overrides: &'a BTreeMap<String, CheckSettings>,
    /// Whether the evaluation decides if findings go on that are reported already.
    has_lower_limits: bool,
    /// The number of voting primaries with a node table in this poll, and the number of all voting primaries. Most checks need both.
    voter_counts: (usize, usize),
    /// `cluster-node-timeout`, in seconds.
    node_timeout: f64,
    /// The replying nodes by host; computed on first use.
    hosts: OnceCell<Hosts<'a>>,
    pub(in crate::checks) cache: AnswerCache,
}

/// Counts the voting primaries with a node table in this poll, and all voting primaries. If no primary owns slots, all primaries count as
/// voters, so that a cluster without slots can be evaluated.
fn count_voters(view: &ClusterView) -> (usize, usize) {
    let mut voters = view.voting_primaries().collect_vec();
    if voters.is_empty()
        && let Some(table) = &view.reference_table
    {
        voters.extend(table.rows.iter().filter(|row| row.role == Some(Role::Primary)));
    }
    (voters.iter().filter_map(|row| view.member(row.id)?.cluster_nodes()).count(), voters.len())
}

impl<'a> Context<'a> {
    /// Creates the context of one poll.
    pub fn new(
        view: &'a ClusterView,
        previous: &'a PreviousPoll,
        history: &'a HistorySummary,
        limits: &'a Limits,
        expect: &'a Expect,
        interval: Duration,
        other_clusters: &'a [(Arc<str>, Arc<BTreeSet<NodeId>>)],
    ) -> Self {
        Self {
            view,
            previous,
            history,
            limits,
            expect,
            interval,
            other_clusters,
            overrides: const { &BTreeMap::new() },
            has_lower_limits: false,
            voter_counts: count_voters(view),
            node_timeout: view.node_timeout(),
            hosts: OnceCell::new(),
            cache: AnswerCache::default(),
        }
    }

    /// Adds how the checks are configured.
    pub fn with_overrides(self, overrides: &'a BTreeMap<String, CheckSettings>) -> Self {
        Self { overrides, ..self }
    }

    /// Whether a check sends a page: it is enabled, and its configured severity is P1.
    pub(in crate::checks) fn pages_for(&self, check: &Check) -> bool {
        check.find_severity(self.overrides) == Some(Severity::P1)
    }

    /// Whether the configuration lets a check run.
    pub(in crate::checks) fn is_enabled(&self, check: &Check) -> bool {
        check.find_severity(self.overrides).is_some()
    }

    /// Whether the configuration lets the check with this code run. Use it for a check in a subject that the caller must not import.
    pub(in crate::checks) fn is_code_enabled(&self, code: &str) -> bool {
        self.overrides.get(code).and_then(|configured| configured.enabled).unwrap_or(true)
    }

    /// The configured hold of a check.
    pub(in crate::checks) fn find_hold(&self, check: &Check) -> Duration {
        check.find_hold(self.overrides)
    }

    /// Creates a context with default limits and no previous poll, for callers that need neither.
    pub fn without_settings(view: &'a ClusterView, history: &'a HistorySummary) -> Self {
        static DEFAULTS: LazyLock<(PreviousPoll, Limits, Expect)> = LazyLock::new(Default::default);
        let (previous, limits, expect) = &*DEFAULTS;
        Self::new(view, previous, history, limits, expect, Duration::ZERO, &[])
    }

    /// Returns a copy of this context with another previous poll.
    pub(in crate::checks) fn with_previous<'b>(&'b self, previous: &'b PreviousPoll) -> Context<'b> {
        let Self { view, history, limits, expect, interval, other_clusters, overrides, .. } = *self;
        let context = Context::new(view, previous, history, limits, expect, interval, other_clusters);
        Context { overrides, has_lower_limits: self.has_lower_limits, ..context }
    }

    /// Returns a copy of this context for findings that are reported already.
    pub(in crate::checks) fn with_lower_limits(&self) -> Context<'_> {
        Context { has_lower_limits: true, ..self.with_previous(self.previous) }
    }

    /// Returns the limit with which a check compares a measured level: `limit` to begin a finding, and a lower level to end it.
    pub(in crate::checks) fn choose_limit(&self, level: Level, limit: f64) -> f64 {
        level.choose_limit(limit, self.has_lower_limits)
    }

    /// Like [`Self::choose_limit`], for a number of bytes or of events.
    pub(in crate::checks) fn choose_whole_limit(&self, level: Level, limit: u64) -> u64 {
        self.choose_limit(level, limit as f64).round() as u64
    }

    /// Returns why results about the whole cluster are unknown, or `None` if a majority of the voting primaries replied to CLUSTER NODES.
    /// On a service without gossip, one reply is enough, because the service provides the node table. For pasted text, one node table is
    /// enough.
    pub fn find_no_majority(&self) -> Option<String> {
        match self.voter_counts {
            (replied, voters) if replied * 2 > voters => None,
            (1.., _) if !self.view.facts.has_gossip => None,
            _ if self.view.is_pasted && !self.view.node_tables.is_empty() => None,
            (_, 0) => Some("no node reported the voting primaries".to_owned()),
            (replied, voters) => {
                let voters = format_count_with(voters, "voting primary", "voting primaries");
                Some(format!("only {replied} of {voters} replied"))
            }
        }
    }

    /// Why results about nodes are unknown; `None` if any node replied to every required command.
    pub(in crate::checks) fn find_no_reply(&self) -> Option<&'static str> {
        if self.view.members.iter().any(Member::is_up) {
            return None;
        }

        match self.replying_nodes().next() {
            Some(_) => Some("no node replies to all required commands"),
            None => Some("no node replies"),
        }
    }

    /// Whether there is no earlier poll to compare with.
    pub(in crate::checks) fn is_first_poll(&self) -> bool {
        self.previous.view.is_none()
    }

    /// Converts a time into a value for the evidence of a finding.
    pub(in crate::checks) fn time(&self, at: MonotonicTime) -> EvidenceValue {
        EvidenceValue::Time(self.view.wall_clock.to_wall_time(at).as_seconds())
    }

    /// The result of a check whose findings need no majority: firing if there are any; clear only if a majority of the
    /// voting primaries replied, else unknown.
    pub(in crate::checks) fn clear_only_with_majority(
        &self,
        findings: impl IntoIterator<Item = Finding>,
    ) -> CheckState {
        CheckState::from_findings(findings).or_unknown(self.find_no_majority())
    }

    /// The nodes that replied to INFO.
    pub(in crate::checks) fn replying_nodes(&self) -> impl Iterator<Item = Node<'a>> + use<'a> {
        self.view.replying_nodes()
    }

    /// The replying nodes, grouped by host.
    pub(in crate::checks) fn hosts(&self) -> &Hosts<'a> {
        self.hosts.get_or_init(|| Hosts::new(self.view, self.limits))
    }

    /// The primaries that replied to INFO.
    pub(in crate::checks) fn replying_primaries(&self) -> impl Iterator<Item = Node<'a>> {
        self.replying_nodes().filter(|node| node.member.is_primary())
    }

    /// Whether a node refuses a command to everybody: it does not have it, or no user can be given the right to run it.
    pub(in crate::checks) fn lacks_command(&self, node: Node<'_>, command: CommandId) -> bool {
        let name = command.definition().name;
        let snapshot = node.snapshot;
        let is_denied = snapshot.denied_commands.iter().any(|denied| denied.command == name);
        snapshot.executed_commands.iter().any(|sent| sent.command == name && sent.succeeded.is_none())
            || (!self.view.facts.can_grant_rights && is_denied)
    }

    /// Whether CONFIG is disabled on a node whose operator could enable it.
    pub(in crate::checks) fn has_disabled_config(&self, node: Node<'_>) -> bool {
        let facts = &self.view.facts;
        matches!(node.snapshot.settings, Err(CommandError::Unsupported))
            && facts.can_grant_rights
            && facts.service.name == SELF_HOSTED.name
    }

    /// Evaluates every node that replied and combines the results. Nodes without a reply are left to other checks.
    pub(in crate::checks) fn evaluate_nodes(
        &self,
        evaluate: impl Fn(&Self, Node<'a>) -> CheckState,
    ) -> CheckState {
        CheckState::combine(self.replying_nodes().map(|node| evaluate(self, node)))
    }

    /// Like `evaluate_nodes`, for a check that compares counters between polls. The result is unknown instead of clear if a node cannot be
    /// evaluated because it has no earlier reply, as after its restart.
    pub(in crate::checks) fn evaluate_counters(
        &self,
        evaluate: impl Fn(&Self, Node<'a>) -> CheckState,
    ) -> CheckState {
        let mut states = Vec::new();
        let mut pending = None;
        for node in self.replying_nodes() {
            let state = evaluate(self, node);
            if let Unknown(why) = &state
                && self.previous.snapshots.get(node.index).is_none_or(Option::is_none)
            {
                pending.get_or_insert_with(|| why.clone());
            }
            states.push(state);
        }

        CheckState::combine(states).or_unknown(pending)
    }

    /// Growth of an INFO field per second, since the previous reply. `None` as in [`PreviousPoll::growth`].
    pub(in crate::checks) fn rate_since_last_reply(&self, node: Node<'_>, field: &str) -> Option<f64> {
        self.previous.rate(node.index, node.snapshot, |snapshot| snapshot.unsigned(field))
    }

    /// Counts the error replies with `code` that a node has sent since its previous reply. Returns that count and the seconds between the
    /// two replies. `None` as in [`PreviousPoll::growth_since_reset`], and if the node does not count errors.
    pub(in crate::checks) fn new_errors(&self, node: Node<'_>, code: &str) -> Option<(u64, f64)> {
        self.previous
            .growth_since_reset(node.index, node.snapshot, |snapshot| snapshot.error_counts.get(code))
    }

    /// Growth of a counter per second, over the last minute; `None` until there are some seconds of history.
    pub(in crate::checks) fn rate_of_last_minute(&self, node: Node<'_>, counter: Counter) -> Option<f64> {
        self.history.counter_rates.get(node.index)?.get(counter)
    }

    /// The node with this id, if it replied to INFO.
    pub fn replying_node(&self, id: NodeId) -> Option<Node<'a>> {
        self.view.replying_node(id)
    }

    /// The label of a node, or its id if no node table contains it.
    pub(in crate::checks) fn label(&self, id: NodeId) -> Arc<str> {
        self.view.member(id).map_or_else(|| Arc::from(id.to_string()), |member| member.label.clone())
    }

    /// The label of the source or the target of a migration; `?` if that node is not known.
    pub fn end_label(&self, end: Option<NodeId>) -> Arc<str> {
        end.map_or_else(|| Arc::from("?"), |id| self.label(id))
    }

    /// `cluster-node-timeout`, in seconds, as in [`ClusterView::node_timeout`].
    pub(in crate::checks) fn node_timeout(&self) -> f64 {
        self.node_timeout
    }

    /// The nodes of the same shard that reply, replicas first.
    pub(in crate::checks) fn nodes_of_shard(&self, member: &Member) -> Vec<Node<'a>> {
        let nodes = self.replying_nodes().filter(|node| node.member.shard == member.shard);
        nodes.ordered_by_key(|node| node.member.is_primary()).collect()
    }

    /// Returns the bytes by which a node may grow before its host reaches `memory_used_ratio`. The nodes on one machine share the free
    /// memory equally. Returns `None` if the memory of the host is not known.
    pub(in crate::checks) fn free_memory(&self, member: &Member) -> Option<u64> {
        let (used, size) = self.hosts().host_memory(member)?;
        let nodes =
            self.hosts().host(member).filter(|host| host.is_machine).map_or(1, |host| host.nodes.len());
        let allowed = (size as f64 * self.limits.memory_used_ratio) as u64;
        Some(allowed.saturating_sub(used) / nodes.max(1) as u64)
    }
}

//! The text of an alert that outlasts its problem: what has ended, for how long clients were affected, and what else was open.
//!
//! A resolved notification shows the last text of its alert. But the same text can be sent while the alert still fires, so it does not use
//! the word "resolved". It can also be sent an hour later, so it has only facts about the past, and never states that no problem is open.

use std::sync::Arc;
use std::time::Duration;

use super::changed_limits::ChangedLimits;
use super::root_problems::{RootProblem, name_problems};
use super::text_format::Parts;
use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::cluster_view::ClusterView;
use rce_cluster::model::finding::{Finding, NodeGroup, Severity, Subject};
use rce_cluster::model::formats::join_first;
use rce_cluster::model::time::MonotonicTime;
use rce_diagnosis::checks::Check;
use rce_diagnosis::problems::Problems;

/// The first words of the text about an end: this constant if the replies show the end, and the next constant if they do not.
const ENDED: &str = "Ended at ";
const NOT_REPORTED: &str = "No longer reported since ";

/// Begins the last sentence, which has the id of the record.
const RECORD: &str = "Record of the incident: ";

/// The most nodes that a sentence names.
const MAX_NAMED: usize = 2;

#[derive(Clone, Copy)]
pub(crate) struct RecordQuery<'a> {
    /// The id of the record, if the record was found before.
    pub(crate) id: Option<u64>,
    pub(crate) check: &'a str,
    /// The shard of the problem; empty if the problem was in no single shard.
    pub(crate) shard: &'a str,
    pub(crate) last_seen: MonotonicTime,
}

/// What the text takes from the record of an incident.
pub(crate) struct IncidentReference {
    pub(crate) id: u64,
    /// A sentence about the time for which clients were affected.
    pub(crate) clients: String,
    pub(crate) has_remaining_steps: bool,
}

#[derive(Clone, Debug)]
pub(super) struct Problem {
    check: &'static Check,
    title: String,
    subject: Subject,
    shard: String,
    nodes: Vec<NodeId>,
    /// The largest group that the problem was a part of. A group shrinks while its nodes return.
    group: Option<Arc<NodeGroup>>,
    last_seen: MonotonicTime,
    /// The first poll that did not show the problem after it was last seen.
    ended_at: Option<MonotonicTime>,
    /// Whether the replies have proven that the problem ended. It stays true if one of the problem's nodes stops replying later.
    is_end_seen: bool,
    /// The other problems that the text names, and when they were found open.
    others: Option<(String, MonotonicTime)>,
    record: Option<u64>,
}

impl Problem {
    pub(super) fn new(check: &'static Check, finding: &Finding, view: &ClusterView) -> Self {
        Self {
            check,
            title: check.write_title(finding, view),
            subject: finding.subject.clone(),
            shard: finding.subject.shard_in(view).unwrap_or_default().to_owned(),
            nodes: finding.list_members(view).map(|node| node.id).collect(),
            group: finding.group.clone(),
            last_seen: view.polled_at,
            ended_at: None,
            is_end_seen: false,
            others: None,
            record: None,
        }
    }

    /// Adds a poll that shows the problem. The problem keeps its title, because during a repair the last polls show only what is left of
    /// it.
    pub(super) fn follow(&mut self, finding: &Finding, view: &ClusterView) {
        let group =
            [finding.group.clone(), self.group.take()].into_iter().flatten().max_by_key(|it| it.nodes.len());
        if self.subject.nodes != finding.subject.nodes {
            *self = Self::new(self.check, finding, view);
        }

        self.group = group;
        self.last_seen = view.polled_at;
        self.ended_at = None;
        self.is_end_seen = false;
        self.others = None;
        self.record = None;
    }

    /// Adds a poll that does not show the problem, and returns the time since the problem was last seen.
    pub(super) fn add_poll_without(&mut self, now: MonotonicTime) -> Duration {
        self.ended_at.get_or_insert(now);
        now.duration_since(self.last_seen)
    }

    /// Writes the text about the end. `open` has the P1 and P2 problems of this poll.
    pub(super) fn describe_end(
        &mut self,
        problems: &Problems,
        open: &[RootProblem],
        view: &ClusterView,
        limits: &ChangedLimits,
        find_record: &dyn Fn(RecordQuery<'_>) -> Option<IncidentReference>,
    ) -> Parts {
        let findings = Vec::from_iter(problems.list_findings_of(self.check).map(|own| own.finding));
        // A finding about the same nodes may be this problem in another place, because the name of a shard can change.
        let has_moved =
            findings.iter().any(|it| it.list_members(view).any(|node| self.nodes.contains(&node.id)));
        let silent = self.list_silent_nodes(view);
        let ended_at = self.ended_at.unwrap_or(view.polled_at);
        let changed_key = limits.find_key(self.check, ended_at);
        let may_go_on =
            self.check.alerting.expiry.is_some() || has_moved || !silent.is_empty() || changed_key.is_some();
        self.is_end_seen |= !may_go_on;

        let start = if self.is_end_seen { ENDED } else { NOT_REPORTED };
        let when = view.format_time(ended_at);
        let headline = format!("{start}{when}: {}.", self.choose_title(&findings, view));

        let mut sentences = Vec::new();
        if !self.is_end_seen {
            sentences.extend(describe_doubt(changed_key, &silent));
        }

        let query = RecordQuery {
            id: self.record,
            check: self.check.code,
            shard: &self.shard,
            last_seen: self.last_seen,
        };
        let record = find_record(query);
        sentences.extend(record.as_ref().map(|record| record.clients.clone()));
        sentences.extend(self.describe_others(open, view));

        if let Some(record) = record {
            self.record = Some(record.id);
            if record.has_remaining_steps {
                sentences.push("Steps may remain: see the record.".to_owned());
            }
            sentences.push(format!("{RECORD}{}.", record.id));
        }

        Parts::new(&headline, &sentences.join(" "), &[])
    }

    /// Writes a sentence that names the other open problems, with a time at which they were open. The time is updated only when these
    /// problems change, because each new text is a new series in Prometheus.
    fn describe_others(&mut self, open: &[RootProblem], view: &ClusterView) -> Option<String> {
        // The problem itself is left out. Its finding can still be open after its alert, if it sums up past events.
        let others = open.iter().filter(|other| !other.check.is(self.check) || other.subject != self.subject);
        let open = name_problems(others);

        if self.others.as_ref().is_some_and(|(known, _)| *known != open) {
            self.others = None;
        }
        if open.is_empty() {
            return None;
        }

        let (_, at) = self.others.get_or_insert_with(|| (open.clone(), view.polled_at));
        Some(format!("Open at {}: {open}.", view.format_time(*at)))
    }

    /// Lists the problem's nodes that do not reply, because the problem may go on unseen there. The list is empty if the problem's slots
    /// are served again, since that proves the end without these nodes. This exception does not apply to a split brain.
    fn list_silent_nodes<'a>(&self, view: &'a ClusterView) -> Vec<&'a str> {
        let is_served = self
            .subject
            .slots
            .as_ref()
            .is_some_and(|slots| slots.difference(&view.coverage.covered).is_empty());
        if is_served && !self.check.steps.ends_split_brain {
            return Vec::new();
        }

        let nodes = self.nodes.iter().filter_map(|id| view.member(*id));
        nodes.filter(|node| !node.is_up()).map(|node| &*node.label).collect()
    }

    /// Chooses the title of the text about the end. A problem that was part of a group is named after the group once it has ended on all
    /// nodes of the group. `findings` are the present findings of the check.
    fn choose_title(&self, findings: &[&Finding], view: &ClusterView) -> String {
        let Some(group) = &self.group else { return self.title.clone() };
        let is_left =
            findings.iter().any(|it| it.list_members(view).any(|node| group.nodes.contains(&node.id)));
        let mut nodes = group.nodes.iter().filter_map(|id| view.member(*id));
        let are_back = nodes.all(|node| node.is_up() && !node.is_failed);
        if is_left || (!are_back && self.check.severity != Severity::P1) {
            self.title.clone()
        } else if are_back && !self.check.steps.ends_split_brain {
            group.title.clone()
        } else {
            format!("{} ({})", self.check.name_problem(), group.name)
        }
    }
}

/// Writes a sentence on why the problem may go on although its finding has closed: a changed limit, or nodes that do not reply.
fn describe_doubt(changed_key: Option<&str>, silent: &[&str]) -> Option<String> {
    let reason = match changed_key {
        Some(key) => format!("{key} was changed in the exporter's configuration"),
        None if silent.is_empty() => return None,
        None => format!("the exporter got no reply from {}", join_first(silent, MAX_NAMED)),
    };

    Some(format!("It may have gone on, because {reason}."))
}

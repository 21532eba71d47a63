//! Results of checks. They are typed: text, JSON and metrics are generated from them and never parsed again.

mod change;
mod evidence;
mod fluctuation;
mod group;
pub mod role;
mod roles;
pub mod situation;
mod text;

use std::fmt;
use std::sync::Arc;

use itertools::Itertools;
use serde::{Deserialize, Serialize};

use super::address::Target;
use super::cluster_nodes::NodeId;
use super::cluster_view::{ClusterView, Member};
use super::impact::Impact;
use super::slots::SlotSet;
use super::time::MonotonicTime;

pub use super::severity::Severity;
pub use change::{CHANGED_AT_SAME_TIME, Change, ChangeUnit};
pub use evidence::EvidenceValue;
pub use fluctuation::Fluctuation;
pub use group::NodeGroup;
pub use roles::{Placeholder, Roles};

/// Result of one check in one poll. A check cannot fail, and *unknown* is never treated as *clear*.
#[derive(Clone, Debug, PartialEq)]
pub enum CheckState {
    /// The check ran and found nothing.
    Clear,
    /// The check found problems; there is at least one finding.
    Firing(Vec<Finding>),
    /// The check could not run, for this reason.
    Unknown(String),
    /// What the check needs does not exist on these servers, for this reason. Unlike an unknown result, it is no gap in the
    /// monitoring.
    NotApplicable(String),
}

impl CheckState {
    /// Firing with these findings, or clear if there are none.
    pub fn from_findings(findings: impl IntoIterator<Item = Finding>) -> Self {
        let findings = Vec::from_iter(findings);
        if findings.is_empty() { Self::Clear } else { Self::Firing(findings) }
    }

    /// Combines the results of several nodes: firing if there is any finding, unknown if no node could be evaluated.
    pub fn combine(states: impl IntoIterator<Item = Self>) -> Self {
        let mut findings = Vec::new();
        let mut without_result = None;
        let mut is_any_clear = false;
        for state in states {
            match state {
                Self::Clear => is_any_clear = true,
                Self::Firing(found) => findings.extend(found),
                Self::Unknown(_) | Self::NotApplicable(_) => without_result = without_result.or(Some(state)),
            }
        }

        match without_result {
            Some(state) if findings.is_empty() && !is_any_clear => state,
            _ => Self::from_findings(findings),
        }
    }

    /// Turns a clear result into an unknown one if a `reason` is given. A firing result stays, because its findings hold despite
    /// missing data.
    #[must_use]
    pub fn or_unknown(self, reason: Option<impl Into<String>>) -> Self {
        match (self, reason) {
            (Self::Clear, Some(reason)) => Self::Unknown(reason.into()),
            (state, _) => state,
        }
    }

    /// The findings; empty unless firing.
    pub fn findings(&self) -> &[Finding] {
        match self {
            Self::Firing(findings) => findings,
            _ => &[],
        }
    }
}

impl From<Finding> for CheckState {
    fn from(finding: Finding) -> Self {
        Self::Firing(vec![finding])
    }
}

/// A problem that a check reports, with its evidence.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Finding {
    /// The nodes, shard or slots that are affected.
    pub subject: Subject,
    /// One short sentence with the node and the figure.
    pub headline: String,
    /// The further sentences about the problem, with the values. They follow the headline in the [summary](Self::summary).
    pub details: String,
    /// How bad the finding is, compared with the other findings of its check: more is worse. The value is 0 if the check has no such
    /// measure.
    pub magnitude: f64,
    /// What the problem costs clients now; only findings about slots have an impact.
    pub impact: Option<Impact>,
    /// Observed values by name, in a fixed order.
    pub evidence: Vec<(&'static str, EvidenceValue)>,
    /// The situation that the finding describes: the section of the check's runbook with the steps. Empty if the runbook has the same
    /// steps for all findings.
    pub situation: &'static str,
    /// The values for the placeholders in the steps of the runbook, such as the nodes that `REPLICA` stands for.
    pub roles: Roles,
    /// Whether the keys of the finding's shard may exist in one place only. While that is so, other findings leave out the steps that
    /// could delete this last copy.
    pub guards_last_copy: bool,
    /// The code of a check that explains this finding if it fires in the same shard. It is for a cause that explains only some findings
    /// of this check. The steps of the cause are then shown. Alertmanager does not inhibit this finding's alert, but a P2 or P3 alert
    /// does not begin while the alert of the cause is due.
    pub caused_by: Option<&'static str>,
    /// Another finding, in any shard, whose steps also repair this finding. While the other finding is open, this finding counts as
    /// its consequence and shows no competing steps. Unlike `caused_by`, this field holds back no alert.
    pub repaired_by: Option<OtherFinding>,
    /// How the measured value fluctuates, if a healthy cluster can cross the limit for a moment. Several polls must then confirm the
    /// finding.
    pub fluctuation: Option<Fluctuation>,
    /// Whether the finding reports nothing but planned work.
    pub planning: Planning,
    /// If the finding sums up events, when the first of them began. The record of its incident begins there.
    pub first_event_at: Option<MonotonicTime>,
    /// The time of the last event, if the finding only sums up events that are over. From then on, the finding explains no new
    /// problem, and is no new problem itself.
    pub over_since: Option<MonotonicTime>,
    /// If the finding warns of a limit, the seconds in which the measured growth reaches it. A short time ends the hold of its alert.
    pub seconds_to_limit: Option<f64>,
    /// Whether the finding sums up a period that proves a lasting problem. Its alert then needs no hold.
    pub covers_hold: bool,
    /// A specific title for this finding, if the title of its check is too general.
    pub title: Option<&'static str>,
    /// If the finding only reports a consequence of a node's failure: the label of that node, and the time of the consequence.
    pub after_failure: Option<(Arc<str>, MonotonicTime)>,
    /// The larger problem that the finding is a part of.
    pub group: Option<Arc<NodeGroup>>,
    /// Whether this finding represents its `group`, and so shows the summary and the steps of the whole group.
    pub carries_group: bool,
    /// The statistics of the finding's nodes that rose when the finding opened, the largest rise first.
    pub changes: Vec<Change>,
    /// Whether the summary states that no cause is known. The first of the `changes` is then added to it.
    pub lacks_cause: bool,
}

/// Describes a finding of another check, which may or may not be open.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OtherFinding {
    pub check: &'static str,
    /// The label of a node in its subject; `None` if any finding of the check fits.
    pub node: Option<Arc<str>>,
}

impl OtherFinding {
    /// Whether a finding of the check with this code fits the description.
    pub fn matches(&self, check: &str, finding: &Finding) -> bool {
        self.check == check && self.node.as_ref().is_none_or(|node| finding.subject.nodes.contains(node))
    }
}

/// Whether a finding reports nothing but planned work, for which nobody needs a notification.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Planning {
    /// The finding reports a problem, or may do so.
    #[default]
    Unplanned,
    /// One of the next polls decides whether the work is planned. Until then the finding's alert neither begins nor changes.
    Undecided,
    /// The finding reports only work that is confirmed as planned.
    Planned,
}

impl Finding {
    /// Creates a finding without details and evidence.
    pub fn new(subject: Subject, headline: impl Into<String>) -> Self {
        Self { subject, headline: headline.into(), ..Self::default() }
    }

    /// Sets how bad the finding is. All findings of a check use the same unit.
    #[must_use]
    pub fn with_magnitude(self, magnitude: f64) -> Self {
        Self { magnitude, ..self }
    }

    /// Sets what the problem costs clients now.
    #[must_use]
    pub fn with_impact(mut self, impact: Impact) -> Self {
        self.impact = Some(impact);
        self
    }

    /// Adds a piece of evidence.
    #[must_use]
    pub fn with_evidence(mut self, name: &'static str, value: impl Into<EvidenceValue>) -> Self {
        self.evidence.push((name, value.into()));
        self
    }

    /// Adds a piece of evidence if it has a value.
    #[must_use]
    pub fn with_optional_evidence(self, name: &'static str, value: Option<impl Into<EvidenceValue>>) -> Self {
        match value {
            Some(value) => self.with_evidence(name, value),
            None => self,
        }
    }

    /// Adds a list of texts as evidence, such as nodes.
    #[must_use]
    pub fn with_list(self, name: &'static str, items: impl IntoIterator<Item: ToString>) -> Self {
        self.with_evidence(name, EvidenceValue::list(items))
    }

    /// Adds values with names as evidence, for example one for each node.
    #[must_use]
    pub fn with_map(
        self,
        name: &'static str,
        entries: impl IntoIterator<Item = (impl ToString, impl Into<EvidenceValue>)>,
    ) -> Self {
        self.with_evidence(name, EvidenceValue::map(entries))
    }

    /// Marks the finding as one about a fluctuating value, which several polls must confirm.
    #[must_use]
    pub fn with_fluctuation(self, fluctuation: impl Into<Option<Fluctuation>>) -> Self {
        Self { fluctuation: fluctuation.into(), ..self }
    }

    /// Sets the seconds in which the measured growth reaches the limit that the finding warns of.
    #[must_use]
    pub fn with_seconds_to_limit(self, seconds_to_limit: Option<f64>) -> Self {
        Self { seconds_to_limit, ..self }
    }

    /// States that the steps of another check repair this finding, too. With a node, only a finding about that node counts.
    #[must_use]
    pub fn with_repair_by(self, check: &'static str, node: Option<&Member>) -> Self {
        let node = node.map(|node| Arc::clone(&node.label));
        Self { repaired_by: Some(OtherFinding { check, node }), ..self }
    }

    /// Sets the situation, which selects the steps of the runbook.
    #[must_use]
    pub fn in_situation(mut self, situation: &'static str) -> Self {
        self.situation = situation;
        self
    }

    /// Sets the nodes that a role in the steps of the runbook stands for, in place of those set before.
    #[must_use]
    pub fn with_nodes<'a>(mut self, role: &'static str, nodes: impl IntoIterator<Item = &'a Member>) -> Self {
        self.roles = self.roles.with_nodes(role, nodes);
        self
    }

    /// As [`Self::with_nodes`], for servers that are not in the cluster.
    #[must_use]
    pub fn with_servers(mut self, role: &'static str, servers: Vec<Target>) -> Self {
        self.roles = self.roles.with_servers(role, servers);
        self
    }

    /// Sets a word in the commands of the runbook. It must be quoted for the shell, unless it has no special characters.
    #[must_use]
    pub fn with_word(self, name: &'static str, word: impl ToString) -> Self {
        self.with_words(name, vec![word.to_string()])
    }

    /// Sets several values for a word in the commands of the runbook. The command is repeated for each value.
    #[must_use]
    pub fn with_words(mut self, name: &'static str, words: Vec<String>) -> Self {
        self.roles = self.roles.with_words(name, words);
        self
    }

    /// The nodes that this placeholder in the steps stands for; empty if it is not set.
    pub fn nodes_with_role(&self, role: &str) -> &[NodeId] {
        self.roles.nodes(role)
    }

    /// Joins these findings into one problem. The first finding gets the headline and the details of the whole group, and its former
    /// summary becomes evidence.
    pub fn join(
        findings: Vec<&mut Self>,
        group: NodeGroup,
        headline: &str,
        details: &str,
        view: &ClusterView,
    ) {
        let group = Arc::new(group);
        for (position, finding) in findings.into_iter().enumerate() {
            finding.group = Some(Arc::clone(&group));
            finding.carries_group = position == 0;
            if finding.carries_group {
                let own = finding.summary();
                *finding = std::mem::take(finding).with_headline(headline).with_details(details);
                finding.add_host_names(view);

                let nodes = view.members.iter().filter(|node| group.nodes.contains(&node.id));
                finding.evidence.extend([("own_summary", own.into()), ("group", EvidenceValue::list(nodes))]);
            }
        }
    }

    /// The members in the subject of the finding.
    pub fn list_members<'a>(&self, view: &'a ClusterView) -> impl Iterator<Item = &'a Member> {
        self.subject.nodes.iter().filter_map(|label| view.member_by_label(label))
    }

    /// States that the keys of the finding's shard may exist in one place only.
    #[must_use]
    pub fn guarding_last_copy(mut self) -> Self {
        self.guards_last_copy = true;
        self
    }
}

/// What a finding is about. Only the parts that apply are set; without any it is the whole cluster.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Subject {
    /// The name of the affected shard.
    pub shard: Option<Arc<str>>,
    /// Labels of the nodes.
    pub nodes: Vec<Arc<str>>,
    /// The affected slots.
    pub slots: Option<SlotSet>,
}

impl Subject {
    /// The whole cluster.
    pub fn cluster() -> Self {
        Self::default()
    }

    /// One node, and its shard.
    pub fn node(member: &Member) -> Self {
        Self { shard: Some(member.shard.clone()), nodes: vec![member.label.clone()], slots: None }
    }

    /// Several nodes.
    pub fn nodes(nodes: impl IntoIterator<Item: ToString>) -> Self {
        Self { nodes: nodes.into_iter().map(|node| node.to_string().into()).collect(), ..Self::default() }
    }

    /// One shard.
    pub fn shard(shard: &Arc<str>) -> Self {
        Self { shard: Some(shard.clone()), ..Self::default() }
    }

    /// Slots, with the nodes that they concern.
    pub fn slots(slots: SlotSet, nodes: impl IntoIterator<Item: ToString>) -> Self {
        Self { slots: Some(slots), ..Self::nodes(nodes) }
    }

    /// The one shard that is affected: the shard of the subject, else the shard that all its nodes are in. `None` if there are
    /// several shards, or none.
    pub fn shard_in<'a>(&'a self, view: &'a ClusterView) -> Option<&'a str> {
        if let Some(shard) = &self.shard {
            return Some(shard);
        }
        let shards = self.nodes.iter().map(|label| Some(&*view.member_by_label(label)?.shard));
        shards.dedup().exactly_one().ok()?
    }

    /// Identifies the subject from poll to poll: by shard and nodes, but not by slots, whose ranges can change while
    /// the problem lasts.
    pub fn key(&self) -> String {
        let nodes = self.nodes.join(",");
        format!("{}|{nodes}", self.shard.as_deref().unwrap_or_default())
    }
}

impl fmt::Display for Subject {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut parts =
            Vec::from_iter(self.slots.as_ref().map(|slots| format!("slots {}", slots.abbreviate())));
        match &self.shard {
            Some(shard) if self.nodes.is_empty() => parts.push(format!("shard {shard}")),
            _ => parts.extend(self.nodes.iter().map(ToString::to_string)),
        }
        if parts.is_empty() { f.write_str("cluster") } else { f.write_str(&parts.join(", ")) }
    }
}

/// The evidence that people are shown. Empty lists and empty texts are left out; only the JSON has them.
pub fn list_shown_evidence(finding: &Finding) -> impl Iterator<Item = (&'static str, &EvidenceValue)> {
    let shown = finding.evidence.iter().filter(|(_, value)| !value.to_string().is_empty());
    shown.map(|(key, value)| (name_evidence(key), value))
}

/// Returns the name under which a key of the evidence is shown to people. `lost` and `lost_limit` mean wasted memory, but must keep
/// their names in the JSON for compatibility.
fn name_evidence(key: &'static str) -> &'static str {
    match key {
        "lost" => "wasted",
        "lost_limit" => "wasted_limit",
        _ => key,
    }
}

//! Defines a check as a row of the table `CHECKS`. All properties of a check are in its row, so no other module lists checks by code.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use super::away_nodes::AwayNodes;
use super::denied_settings::SettingsUse;
use super::paste_use::{Clearing, ClusterStateUse, Reads};
use super::source::Source;
use crate::checks::Context;
use rce_cluster::model::check_limits::Limits;
use rce_cluster::model::cluster_view::ClusterView;
use rce_cluster::model::finding::{CheckState, Finding, Severity};
use rce_cluster::model::formats::join_first;
use rce_cluster::model::units;

/// Which nodes must have replied before a check is evaluated; its result is unknown otherwise.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RequiredReplies {
    /// No node: the check also evaluates missing replies.
    Nothing,
    /// At least one node.
    AnyNode,
    /// A majority of the voting primaries.
    Majority,
}

/// A question about a cluster, whose answer is yes if all its checks are clear. `docs/reference/alerts.md` has a section for each question.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Question {
    ApplicationsServed,
    OnePrimaryPerSlot,
    DataSafe,
    SurvivesNextFailure,
    NodesConnected,
    RepliesFast,
    FarFromLimits,
    MonitoringWorks,
}

/// One check: a row of the table.
#[derive(Debug)]
pub struct Check {
    /// Stable name; never reused.
    pub code: &'static str,
    /// How soon somebody must act, unless the configuration sets another severity.
    pub severity: Severity,
    /// How long the check must fire before its alert is due, unless the configuration sets another hold.
    pub hold: Duration,
    /// What is wrong and what that means for clients: the summary of the alert. It contains no values.
    pub summary: &'static str,
    /// The question that the check helps to answer.
    pub question: Question,
    /// Codes of the checks that this one explains while it fires: their alerts are inhibited, and the status page folds them
    /// under this one. This holds within a shard: see [`Check::explains_in_every_shard`].
    pub explains: &'static [&'static str],
    /// What to do, in Markdown: the page in `docs/runbooks`, followed by the templates of the steps.
    pub runbook: &'static str,
    /// Which nodes must have replied.
    pub required_replies: RequiredReplies,
    /// The data that the check reads and that some servers do not provide. On such servers the check is not applicable.
    pub sources: &'static [Source],
    /// Evaluates the check.
    pub evaluate: fn(&Context<'_>) -> CheckState,
    /// The keys below `limits` that the check reads, and `expect` if it reads that section.
    pub limits: &'static [&'static str],
    /// The metrics that show the problem of the check, without the prefix `rediscluster_`.
    pub metrics: &'static [&'static str],
    /// Whether commands of clients fail or wait while the check fires. Among checks of one priority, such checks come first.
    pub hurts_clients: bool,
    /// What happens to requests while the check fires, even if no request is known to fail.
    pub uncounted_harm: UncountedHarm,
    pub causes: CauseRules,
    pub alerting: AlertRules,
    pub steps: StepRules,
    pub inputs: Inputs,
}

/// How the findings of a check relate to other findings.
#[derive(Debug)]
pub struct CauseRules {
    /// Whether the check explains findings in every shard.
    pub is_cluster_wide: bool,
    /// Whether a finding of the check is explained only by findings in the same shard, even if their check is cluster-wide.
    pub has_local_causes: bool,
    /// Whether each finding of the check is about the state of its own node. Such a finding does not explain the state of another
    /// node.
    pub is_about_own_node: bool,
    /// Decides whether a group of nodes that failed together explains a finding, so that the steps for that group repair it.
    pub is_explained_by: Option<fn(&Finding, &AwayNodes<'_>) -> bool>,
    /// Merges findings of the check that are one problem, even if no node has failed.
    pub join_findings: Option<fn(&Context<'_>, &mut [Finding])>,
    /// Decides whether a finding has a cause of its own, so that the given check does not explain it despite its `explains` list.
    pub has_own_cause: fn(&Finding, &Check) -> bool,
    /// Whether the alert of the check reports that the nodes of its findings have failed.
    pub reports_failed_nodes: bool,
    /// What the findings are about. The symptom limits which recent changes are shown with the findings.
    pub symptom: Symptom,
}

impl CauseRules {
    pub(in crate::checks) const DEFAULT: Self = Self {
        is_cluster_wide: false,
        has_local_causes: false,
        is_about_own_node: false,
        is_explained_by: None,
        join_findings: None,
        has_own_cause: |_, _| false,
        reports_failed_nodes: false,
        symptom: Symptom::Other,
    };
}

/// How the alert of a check begins, ends and is sent.
#[derive(Debug)]
pub struct AlertRules {
    /// The check that reports the same problem if both have a finding in one shard. Either alert can be the first, so neither can
    /// inhibit the other. They share a group in Alertmanager.
    pub shares_page_with: Option<&'static str>,
    /// The check that reports the same problem at a lower threshold. Both checks share a group in Alertmanager, so that a growing problem
    /// stays one incident.
    pub escalates: Option<&'static str>,
    /// Whether the check reports shards without a live node. Exporters can name such a shard differently, so the alert rule renames
    /// the shard by `rediscluster_shard_alias_timestamp_seconds`.
    pub follows_shard_alias: bool,
    /// How long the check must be clear before its alert ends. It is set for checks whose values fluctuate around their limit, and
    /// for checks that cannot evaluate a node while it saves its dataset.
    pub min_clear_time: Duration,
    /// Whether the alert fires only while no other exporter finds the check clear.
    pub needs_all_exporters: bool,
    /// Whether some findings of the check report only planned work. Their alerts have the label `planned`.
    pub reports_planned_work: bool,
    /// Set if a finding of the check can close just because it is old, although its problem has not ended. The function writes when it
    /// closes with the limits in force, in Markdown.
    pub expiry: Option<fn(&Limits) -> String>,
}

impl AlertRules {
    pub(in crate::checks) const DEFAULT: Self = Self {
        shares_page_with: None,
        escalates: None,
        follows_shard_alias: false,
        min_clear_time: Duration::ZERO,
        needs_all_exporters: false,
        reports_planned_work: false,
        expiry: None,
    };
}

/// Where the steps of a check come from, and when they are shown.
#[derive(Debug)]
pub struct StepRules {
    /// The check whose runbook has the steps for the situations that this check's runbook lacks.
    pub shares_steps_of: Option<&'static str>,
    /// Whether the steps are written for slots with two primaries.
    pub ends_split_brain: bool,
    /// Whether the steps restore the quorum for failovers. Such steps are shown even if they endanger the last copy of some keys.
    pub restores_votes: bool,
    /// Whether the status page keeps the steps that outlast a finding even if the finding is a P3, which belongs to no incident.
    pub has_follow_ups_as_advice: bool,
}

impl StepRules {
    pub(in crate::checks) const DEFAULT: Self = Self {
        shares_steps_of: None,
        ends_split_brain: false,
        restores_votes: false,
        has_follow_ups_as_advice: false,
    };
}

/// The data that a check needs, and how the check behaves if some of it is missing.
#[derive(Debug)]
pub struct Inputs {
    /// Whether a problem counts only if two polls in a row show it. The check is unknown if a node has missed the first of them.
    pub needs_two_polls: bool,
    /// Whether the check is evaluated without a majority if the cluster has dissolved: its nodes reply, but none knows another node.
    pub reports_dissolved_cluster: bool,
    /// The additional query that polls send only because of this check.
    pub extra_query: Option<ExtraQuery>,
    /// What the check does if the exporter may not run CONFIG GET.
    pub without_settings: Option<SettingsUse>,
    /// What the check needs from pasted text, and when it is clear there. `None` if the check needs a second poll, the settings or all
    /// nodes.
    pub in_paste: Option<(Reads, Clearing)>,
    /// What a pasted `cluster_state` shows about the check.
    pub cluster_state: ClusterStateUse,
}

impl Inputs {
    pub(in crate::checks) const DEFAULT: Self = Self {
        needs_two_polls: false,
        reports_dissolved_cluster: false,
        extra_query: None,
        without_settings: None,
        in_paste: None,
        cluster_state: ClusterStateUse::Unrelated,
    };
}

/// What the findings of a check are about.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Symptom {
    /// Clients wait. Work on the node that takes little time does not count as a cause of that.
    Slowness,
    /// A replica lacks data. Forks and syncs are consequences of that, and not causes.
    Replication,
    Other,
}

/// Harm to clients that the share of failed requests does not show: the values of `rediscluster_uncounted_harm`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum UncountedHarm {
    Nothing = 0,
    /// Requests wait.
    Delayed = 1,
    /// Requests may fail, or their writes may be lost.
    AtRisk = 2,
}

/// A query that polls send only for some checks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ExtraQuery {
    /// The statistics per slot, from the nodes that the findings of the check name.
    HotSlots,
    /// The clients that a previous primary redirects, if the check is enabled.
    RedirectedClients,
    /// The names of the users, if the check is enabled.
    UserNames,
}

/// Changes to a check by the configuration. Entry of `checks:`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, serde::Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct CheckSettings {
    /// `false`: the check is neither evaluated nor shown.
    #[serde(deserialize_with = "units::switch")]
    pub enabled: Option<bool>,
    /// Replaces the severity of the table.
    #[serde(deserialize_with = "units::severity")]
    pub severity: Option<Severity>,
    /// Replaces the hold of the table.
    #[serde(deserialize_with = "units::hold")]
    pub hold: Option<Duration>,
}

/// The tolerance with which a hold counts as complete. Polls start a little late, so a poll that is due exactly at the end of a hold would
/// otherwise miss it by milliseconds every other time.
pub const POLL_JITTER: Duration = Duration::from_millis(500);

impl Check {
    /// The section *Steps* of the check's runbook, which has the templates of the steps.
    pub fn step_templates(&self) -> &'static str {
        self.runbook.split_once("\n## Steps\n").map_or("", |(_, templates)| templates)
    }

    /// The check's runbook without its section `Steps`, which holds the templates that the exporter fills in.
    pub(crate) fn runbook_without_templates(&self) -> &'static str {
        self.runbook.split_once("\n## Steps\n").map_or(self.runbook, |(page, _)| page)
    }

    /// Whether `other` is the same check.
    pub fn is(&self, other: &Self) -> bool {
        self.code == other.code
    }

    /// The name of the check's problem, such as `Split brain`. The summary of each check begins with such a name.
    pub fn name_problem(&self) -> &'static str {
        self.summary.split(':').next().unwrap_or(self.code)
    }

    /// Writes a title with the problem of a finding and its nodes, such as `Failed node (10.0.0.1:6379)`. The title has no verb, so it also
    /// fits after the problem has ended.
    pub fn write_title(&self, finding: &Finding, view: &ClusterView) -> String {
        let name = finding.title.unwrap_or(self.name_problem());
        let owners = view.owners().filter(|owner| Some(&owner.shard) == finding.subject.shard.as_ref());
        let nodes = match &finding.subject.nodes[..] {
            [] => join_first(owners, 2),
            labels => join_first(labels, 2),
        };
        match view.add_host_names(&nodes) {
            named if named.is_empty() => name.to_owned(),
            named if named == nodes => format!("{name} ({nodes})"),
            named => format!("{name}: {named}"),
        }
    }

    /// Returns the title of the finding's group, or the finding's own title if it has no group.
    pub fn write_title_of_group(&self, finding: &Finding, view: &ClusterView) -> String {
        finding.group.as_ref().map_or_else(|| self.write_title(finding, view), |group| group.title.clone())
    }

    /// Whether a group of nodes that failed together can explain findings of this check.
    pub fn follows_absences(&self) -> bool {
        self.causes.is_explained_by.is_some()
    }

    /// The configured severity of the check; `None` if the check is disabled.
    pub fn find_severity(&self, overrides: &BTreeMap<String, CheckSettings>) -> Option<Severity> {
        let configured = overrides.get(self.code).copied().unwrap_or_default();
        configured.enabled.unwrap_or(true).then(|| configured.severity.unwrap_or(self.severity))
    }

    /// The configured hold of the check.
    pub fn find_hold(&self, overrides: &BTreeMap<String, CheckSettings>) -> Duration {
        overrides.get(self.code).and_then(|configured| configured.hold).unwrap_or(self.hold)
    }

    /// Whether Alertmanager has a rule by which alerts of this check inhibit those of `target`.
    pub fn can_inhibit(&self, target: &Self) -> bool {
        self.explains.contains(&target.code)
    }

    /// Whether this check explains findings of `effect` in every shard. All other causes explain only findings in their own
    /// shard, and those that concern no single shard.
    pub fn explains_in_every_shard(&self, effect: &Self) -> bool {
        self.causes.is_cluster_wide && !effect.causes.has_local_causes
    }

    /// Whether this check explains findings of `effect` only on the same node.
    pub(crate) fn explains_only_own_node(&self, effect: &Self) -> bool {
        self.causes.is_about_own_node && effect.causes.is_about_own_node
    }

    /// Whether a finding of this check in any of these `shards` explains a finding of `effect` in `effect_shard`.
    pub fn explains_from(&self, shards: &BTreeSet<&str>, effect: &Self, effect_shard: &str) -> bool {
        let closest = shards.get(effect_shard).or(shards.first());
        closest.is_some_and(|shard| self.explains_finding(shard, effect, effect_shard))
    }

    /// Whether a finding of this check explains one of `effect`. The shards are empty for findings that concern no single
    /// shard.
    pub fn explains_finding(&self, shard: &str, effect: &Self, effect_shard: &str) -> bool {
        let same_shard = effect_shard.is_empty() || effect_shard == shard;
        self.explains.contains(&effect.code) && (same_shard || self.explains_in_every_shard(effect))
    }
}

/// Creates a row of the table. The first six fields are required. A nested field is set as in `alerting.reports_planned_work: true`.
///
/// By default, a check explains no other check, needs the reply of any node, and applies to all servers. The build fails if the runbook of
/// the check is missing, or the file with the templates of its steps.
macro_rules! check {
    (
        code: $code:literal, severity: $severity:expr, hold: $hold:expr, summary: $summary:expr,
        question: $question:expr, evaluate: $evaluate:expr, $($($field:ident).+: $value:expr,)*
    ) => {
        {
            #[allow(unused_mut, reason = "a row may have only the required fields")]
            let mut check = Check {
                code: $code,
                severity: $severity,
                hold: $hold,
                summary: $summary,
                question: $question,
                evaluate: $evaluate,
                runbook: concat!(
                    include_str!(concat!(env!("CARGO_MANIFEST_DIR"), "/../../docs/runbooks/", $code, ".md")),
                    "\n## Steps\n\nThis section has the details of a finding, and the ",
                    "[templates](procedures.md#how-to-read-the-steps) from which the exporter writes its steps.\n\n",
                    include_str!(concat!($code, ".steps.md")),
                ),
                explains: &[],
                limits: &[],
                metrics: &[],
                required_replies: RequiredReplies::AnyNode,
                sources: &[],
                hurts_clients: matches!($severity, Severity::P1),
                uncounted_harm: $crate::checks::framework::row::UncountedHarm::Nothing,
                causes: $crate::checks::framework::row::CauseRules::DEFAULT,
                alerting: $crate::checks::framework::row::AlertRules::DEFAULT,
                steps: $crate::checks::framework::row::StepRules::DEFAULT,
                inputs: $crate::checks::framework::row::Inputs::DEFAULT,
            };
            $(check.$($field).+ = $value;)*
            check
        }
    };
}
pub(in crate::checks) use check;

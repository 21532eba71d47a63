//! A setting makes failures of this cluster more expensive than necessary. The evidence has one entry per setting: nodes and
//! values, why they are risky, what to set instead, and what that costs.
//!
//! - `maxmemory 0`: only if the nodes of the host already use more than half of its memory, or if a node uses more than 1 GB
//!   and `host_memory_bytes` is not set: then `memory_exhaustion` cannot see the limit of a container. With little data there
//!   is nothing to limit, and 0 is the default. Limits that add up to more than 95 % of the host are as good as none. If the
//!   limit of one node is that high, it is reported however little the node uses.
//! - `repl-backlog-size`: only if it holds less than the configured seconds of the shard's writes. An interruption of the
//!   link that lasts longer than the backlog costs a full sync.
//! - `client-output-buffer-limit` of replicas: only if a replica exceeds it during a full sync of this dataset, or (before
//!   Redis 7.0) with a full backlog. It is disconnected then, and starts again.
//!
//!   Both only if the hosts have the memory for larger buffers.
//! - `cluster-node-timeout` below 2 s (a slow fork or script causes a failover) or above 60 s (failovers start that late,
//!   and for that long an isolated primary accepts writes that will be lost).
//! - `min-replicas-to-write`: only if a primary has no more replicas than that, and `min-replicas-max-lag` is not 0. The loss
//!   of one then stops all writes.
//!
//! A long `repl-diskless-sync-delay` has a finding of its own for each node: see `sync_delay`.
//!
//! `cluster-require-full-coverage` is not checked: `yes`, the default, stops all slots when one is uncovered, `no` serves
//! the others. Which is right depends on the application, and `slots_uncovered` works with both.
//! `cluster-replica-validity-factor 0` is such a choice, too, and some operators enforce it. It is a note.
//!
//! `ignored_risky_settings` turns single rules off, and the note.

mod rules;

use std::sync::Arc;

use super::known_settings::{find_disabled_config, nodes_with_settings};
use super::sync_delay::find_held_syncs;
use crate::checks::Note;
use crate::checks::framework::remembered::find_missing_rates;
use crate::checks::framework::setting_change::{SettingChange, with_changes};
use crate::checks::prelude::*;
use rce_cluster::commands::CommandId;
use rce_cluster::model::check_limits::risky_settings::{BACKLOG_SIZE, OUTPUT_BUFFER_LIMIT, VALIDITY_FACTOR};
use rce_cluster::model::formats::join_first;
use rules::{RULES, Risk, Rule};

pub(in crate::checks) static CHECK: Check = check! {
    code: "config_risky",
    severity: Severity::P3,
    hold: minutes(10),
    summary: "Risky settings: a failure will cost more time or data than necessary.",
    question: Question::SurvivesNextFailure,
    evaluate: |context| evaluate(context).or_unknown(find_unknown(context)),
    sources: &[Source::Command(CommandId::ConfigGet)],
    inputs.without_settings: Some(SettingsUse::new(
        "It finds a risky value of `maxmemory` or `repl-backlog-size`.",
    )),
    limits: &["backlog_write_seconds", "ignored_risky_settings"],
};

struct RiskySetting<'a> {
    rule: &'static Rule,
    nodes: BTreeMap<Arc<str>, (String, Risk<'a>)>,
}

/// The note about nodes that may be promoted however old their data is. Primaries count, because a failover makes them replicas.
pub(in crate::checks) fn note_unlimited_replica_age(context: &Context<'_>) -> Option<Note> {
    if !is_on(context, VALIDITY_FACTOR) {
        return None;
    }

    let nodes = context.replying_nodes();
    let nodes = nodes.filter(|node| node.snapshot.unsigned_setting(VALIDITY_FACTOR) == Some(0));
    let members = nodes.map(|node| node.member).collect_vec();
    let place = match members.as_slice() {
        [] => return None,
        [one] => one.to_string(),
        several => format!("{} nodes", several.len()),
    };

    let summary = format!(
        "{VALIDITY_FACTOR} is 0 on {place}: a replica is promoted however old its data is, and the writes that it has missed are lost"
    );
    let content = Finding::new(Subject::nodes(&members), summary);
    Some(Note { code: "replica_age_unlimited", content, shell_commands: Vec::new() })
}

/// Whether the configuration leaves the rule or note for a setting on.
fn is_on(context: &Context<'_>, setting: &str) -> bool {
    !context.limits.ignored_risky_settings.iter().any(|ignored| ignored == setting)
}

/// Returns why the result is unknown if there is no finding: CONFIG is disabled, or the write rates are missing with which the
/// replication buffers are compared.
fn find_unknown(context: &Context<'_>) -> Option<String> {
    if let Some(reason) = find_disabled_config(context) {
        return Some(reason);
    }

    let has_settings = context.view.snapshots().any(|snapshot| snapshot.settings.is_ok());
    let needs_rates = has_settings && (is_on(context, BACKLOG_SIZE) || is_on(context, OUTPUT_BUFFER_LIMIT));
    if !needs_rates {
        return None;
    }
    find_missing_rates(context).map(str::to_owned)
}

fn evaluate(context: &Context<'_>) -> CheckState {
    let nodes: Vec<_> = nodes_with_settings(context).collect();
    if nodes.is_empty() {
        return Unknown("no node reports its settings".to_owned());
    }

    let mut by_situation: BTreeMap<&'static str, Vec<RiskySetting<'_>>> = BTreeMap::new();
    for rule in RULES.iter().filter(|rule| is_on(context, rule.setting)) {
        let risky = nodes.iter().filter_map(|node| {
            let risk = (rule.find_risk)(context, *node)?;
            let value = node.setting(rule.setting).unwrap_or_default().to_owned();
            Some((node.member.label.clone(), (value, risk)))
        });
        for (situation, nodes) in group_by(risky, |(_, (_, risk))| risk.situation) {
            by_situation
                .entry(situation)
                .or_default()
                .push(RiskySetting { rule, nodes: BTreeMap::from_iter(nodes) });
        }
    }

    let mut findings = find_held_syncs(context);
    for (situation, settings) in by_situation {
        findings.extend(build_finding(context, settings, situation));
    }
    CheckState::from_findings(findings)
}

fn build_finding(
    context: &Context<'_>,
    risky: Vec<RiskySetting<'_>>,
    situation: &'static str,
) -> Option<Finding> {
    let labels: BTreeSet<Arc<str>> = risky.iter().flat_map(|setting| setting.nodes.keys().cloned()).collect();

    let count = format_count(risky.len(), "risky setting");
    let nodes = join_first(&labels, 1);
    let (headline, details) = match &risky[..] {
        [only] => {
            let (_, risk) = only.nodes.values().next()?;
            (format!("{count} on {nodes}: {}.", only.rule.setting), format!("Risk: {}.", risk.why))
        }
        _ => {
            let risks = risky.iter().filter_map(describe).join("; ");
            (format!("{count} on {nodes}."), format!("Risks: {risks}."))
        }
    };

    let evidence: Vec<_> = risky.iter().map(list_nodes).collect();
    let needs_rates =
        risky.iter().all(|risky| [BACKLOG_SIZE, OUTPUT_BUFFER_LIMIT].contains(&risky.rule.setting));
    let fluctuation = needs_rates.then(|| classify_write_rate(context, &labels));

    let mut changes: Vec<SettingChange<'_>> = Vec::new();
    for change in risky.into_iter().flat_map(|setting| setting.nodes).flat_map(|(_, (_, risk))| risk.changes)
    {
        // Several rules, and several nodes of a shard, can lead to the same change.
        if !changes.iter().any(|known| known.node.id == change.node.id && known.setting == change.setting) {
            changes.push(change);
        }
    }

    let finding = Finding::new(Subject::nodes(labels), headline)
        .with_details(details)
        .with_evidence("settings", evidence)
        .with_fluctuation(fluctuation);
    Some(with_changes(finding, &changes).in_situation(situation))
}

/// Decides whether the write rate of the last minute on these primaries still goes on, by comparing it with the rate since the previous
/// poll.
fn classify_write_rate(context: &Context<'_>, labels: &BTreeSet<Arc<str>>) -> Fluctuation {
    let mut last_minute = 0.0;
    let mut latest = 0.0;
    for node in context.replying_primaries().filter(|node| labels.contains(&node.member.label)) {
        last_minute +=
            context.history.replication.write_rates.get(node.index).copied().flatten().unwrap_or(0.0);
        latest += context.rate_since_last_reply(node, "master_repl_offset").unwrap_or(0.0);
    }
    Fluctuation::from_rates(last_minute, Some(latest))
}

fn describe(setting: &RiskySetting<'_>) -> Option<String> {
    let (label, (_, risk)) = setting.nodes.first_key_value()?;
    let more = match setting.nodes.len() {
        1 => String::new(),
        nodes => format!(" and {} more", nodes - 1),
    };
    Some(format!("{} on {label}{more} ({})", setting.rule.setting, risk.why))
}

fn list_nodes(RiskySetting { rule, nodes }: &RiskySetting<'_>) -> (String, EvidenceValue) {
    let nodes = nodes.iter().map(|(label, (value, risk))| {
        (label, EvidenceValue::map([("value", value.as_str()), ("why", &risk.why)]))
    });
    let facts =
        [("nodes", EvidenceValue::map(nodes)), ("set", rule.set.into()), ("costs", rule.costs.into())];
    (rule.setting.to_owned(), EvidenceValue::map(facts))
}

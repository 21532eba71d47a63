//! Finds settings that still have the temporary value from the repair of an outage, such as `cluster-require-full-coverage no`.
//!
//! A value is left over if the exporter has seen it begin in an outage. A value that is older than the polls may be left over if
//! other nodes have another one, because a restart brings back the value of the configuration file. A change outside an outage is
//! deliberate. While the outage lasts, the value is needed and is not reported.

use crate::checks::framework::remembered::{setting_before_change, was_changed_in_outage};
use crate::checks::prelude::*;
use rce_trackers::settings::{EMERGENCY_VALUES, EmergencyValue, Outages};

#[derive(Default)]
pub(super) struct EmergencyValues {
    pub(super) findings: Vec<Finding>,
    /// The pairs of node and setting that `config_drift` does not compare, because their emergency value is still needed or has its own
    /// finding.
    pub(super) explained: BTreeSet<(NodeId, &'static str)>,
}

/// The nodes that have an emergency value, each with the value that it should have.
type Holders<'a> = Vec<(&'a Member, &'a str)>;

/// Whether this is the emergency value of a setting.
pub(super) fn is_emergency_value(setting: &str, value: &str) -> bool {
    EMERGENCY_VALUES.iter().any(|row| row.setting == setting && row.value == value)
}

pub(super) fn find_emergency_values(context: &Context<'_>) -> EmergencyValues {
    let outages =
        Outages::new(context.view, &context.history.flushes, !context.history.data_losses.is_empty());
    let mut found = EmergencyValues::default();
    for row in &EMERGENCY_VALUES {
        let mut seen = Holders::new();
        let mut suspected = Holders::new();
        let of_others = find_value_of_others(context, row);
        for node in context.replying_nodes().filter(|node| node.setting(row.setting) == Some(row.value)) {
            let id = node.member.id;
            let (usual, holders) = match (setting_before_change(context, id, row.setting), of_others) {
                (Seen { value, .. }, _) if was_changed_in_outage(context, id, row.setting) => {
                    (value, Some(&mut seen))
                }
                (NeverSeen, Some((value, is_rare))) => {
                    (value, (is_rare && !row.is_default).then_some(&mut suspected))
                }
                _ => continue,
            };

            let is_needed = (row.is_needed)(&outages, node.member, usual);
            if is_needed || holders.is_some() {
                found.explained.insert((id, row.setting));
            }
            if !is_needed && let Some(holders) = holders {
                holders.push((node.member, usual));
            }
        }

        found.findings.extend(build_left_over(row, &seen));
        found.findings.extend(build_suspected(row, &suspected));
    }
    found
}

/// Finds the most frequent value other than the emergency value. Also returns whether at most as many nodes have it as have the
/// emergency value. Settings that protect a file get `None`, because nodes may differ on purpose in what they save.
fn find_value_of_others<'a>(context: &Context<'a>, row: &EmergencyValue) -> Option<(&'a str, bool)> {
    if row.protects_file {
        return None;
    }
    let values = context.replying_nodes().filter_map(|node| node.member.setting(row.setting));
    let mut by_value = group_by(values, |value| *value);
    let holders = by_value.remove(row.value)?.len();
    let (value, others) = by_value.into_iter().max_by_key(|(_, nodes)| nodes.len())?;
    Some((value, others.len() <= holders))
}

fn build_left_over(row: &EmergencyValue, holders: &Holders<'_>) -> Option<Finding> {
    let headline = format!("Emergency value left behind: {}.", describe_holders(row, holders)?);
    let details = format!("The value was set during an outage that is over. {}", row.risk);
    let situation = if row.protects_file { "automatic_saves_left_off" } else { "emergency_value_left" };
    Some(build_finding(row, holders, headline).with_details(details).in_situation(situation))
}

fn build_suspected(row: &EmergencyValue, holders: &Holders<'_>) -> Option<Finding> {
    let headline = format!("Possible emergency value: {}.", describe_holders(row, holders)?);
    let details =
        format!("Other nodes have {}. It may be left from an outage. {}", holders.first()?.1, row.risk);
    Some(
        build_finding(row, holders, headline).with_details(details).in_situation("emergency_value_suspected"),
    )
}

/// Names the setting, its value and the nodes; `None` without nodes.
fn describe_holders(row: &EmergencyValue, holders: &Holders<'_>) -> Option<String> {
    let place = match &holders[..] {
        [] => return None,
        [(one, _)] => one.to_string(),
        several => format!("{} nodes", several.len()),
    };
    Some(format!("{} is {} on {place}", row.setting, quote_for_shell(row.value)))
}

fn build_finding(row: &EmergencyValue, holders: &Holders<'_>, headline: String) -> Finding {
    let nodes = holders.iter().map(|(node, _)| *node);
    let values = EvidenceValue::map([(row.value, EvidenceValue::list(nodes.clone()))]);
    Finding::new(Subject::nodes(nodes.clone()), headline)
        .with_map("settings", [(row.setting, values)])
        .with_nodes("LEFT", nodes)
        .with_word("SETTING", row.setting)
        .with_words(
            "OLD_VALUE",
            holders.iter().map(|(_, usual)| quote_for_shell(usual).into_owned()).collect(),
        )
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::checks::CHECKS;

    #[test]
    fn table_has_every_setting_that_a_runbook_changes_for_a_while() {
        // Active defragmentation is no emergency value: many clusters leave it on.
        let checks = CHECKS.iter().filter(|check| !check.steps.has_follow_ups_as_advice);
        let calls = checks.flat_map(|check| check.runbook.split("#change-a-setting) `").skip(1));
        let settings = Vec::from_iter(calls.filter_map(|call| call.split('`').next()));

        assert!(!settings.is_empty());
        for setting in settings {
            assert!(EMERGENCY_VALUES.iter().any(|row| row.setting == setting), "{setting}");
        }
    }
}

//! The rows of the checks in the reference of the alerts, with their defaults or with the values of a configuration.

use std::collections::BTreeMap;

use itertools::Itertools;

use super::alert_name;
use rce_analysis::poll_result::AnalysisSettings;
use rce_cluster::model::formats::join_first;
use rce_cluster::model::grouping::group_by;
use rce_cluster::model::markdown_escape::escape_markdown;
use rce_cluster::model::units::format_duration;
use rce_diagnosis::checks::{CHECKS, Check};

/// The most clusters that a cell names for one value. The list at the end has all of them.
const MAX_NAMED: usize = 5;

/// Begins a generated table in the reference. The codes of the table's checks follow on the same line.
const TABLE_START: &str = "<!-- checks: ";
const TABLE_END: &str = "<!-- end: checks -->";

/// What the configuration of one cluster sets for the checks.
pub struct ClusterValues<'a> {
    settings: &'a AnalysisSettings,
    limits: BTreeMap<String, String>,
}

impl<'a> ClusterValues<'a> {
    pub fn new(settings: &'a AnalysisSettings) -> Self {
        Self { settings, limits: settings.limits.format_values(&settings.expect) }
    }

    /// The value of `priority`, `hold` or a limit; empty if it is not set.
    fn format_value(&self, check: &Check, key: &str) -> String {
        let overrides = &self.settings.overrides;
        match key {
            "priority" => check.find_severity(overrides).map_or("disabled", |it| it.as_str()).to_owned(),
            "hold" => format_duration(check.find_hold(overrides)),
            _ => self.limits.get(key).cloned().unwrap_or_default(),
        }
    }
}

/// Formats the value of a check's setting. If the clusters differ, each value is followed by its clusters:
/// `3 (orders) or 1.5 (chat, sessions)`.
fn format_values(check: &Check, key: &str, clusters: &[ClusterValues<'_>]) -> String {
    let by_value = group_by(clusters, |cluster| cluster.format_value(check, key));
    let mut values = by_value.iter().map(|(value, group)| {
        let names = join_first(group.iter().map(|it| &it.settings.cluster), MAX_NAMED);
        match value.as_str() {
            _ if by_value.len() == 1 => value.clone(),
            "" => format!("not set ({names})"),
            _ => format!("{value} ({names})"),
        }
    });

    // Markdown does not read `[]` as a link, so an empty list needs no escapes.
    escape_markdown(&values.join(" or ")).replace(r"\[\]", "[]")
}

/// The row of a check with the values of these clusters: alert, priority, hold, meaning and thresholds.
pub fn list_check_cells(check: &Check, clusters: &[ClusterValues<'_>]) -> [String; 5] {
    let values = |key| format_values(check, key, clusters);
    let hold = values("hold");

    [
        format!("[{}](../runbooks/{code}.md)<br>`{code}`", alert_name(check), code = check.code),
        values("priority"),
        if hold == "0s" { "-".to_owned() } else { hold },
        check.summary.to_owned(),
        check.limits.iter().map(|key| format!("`{key}` {}", values(key)).trim_end().to_owned()).join(", "),
    ]
}

/// Writes each marked table of the reference, with the values of these clusters.
pub fn write_check_tables(reference: &str, clusters: &[AnalysisSettings]) -> String {
    let clusters = Vec::from_iter(clusters.iter().map(ClusterValues::new));
    let mut text = String::new();
    let mut lines = reference.lines();

    while let Some(line) = lines.next() {
        text.extend([line, "\n"]);
        let Some(codes) = line.strip_prefix(TABLE_START) else { continue };

        text += "\n| Alert and runbook | Priority | Hold | Meaning | Thresholds |\n|---|---|---|---|---|\n";
        for check in codes.split(' ').filter_map(|code| CHECKS.iter().find(|check| check.code == code)) {
            text += &format!("| {} |\n", list_check_cells(check, &clusters).join(" | "));
        }
        text.extend(["\n", lines.find(|line| *line == TABLE_END).unwrap_or_default(), "\n"]);
    }

    text
}

/// Writes the reference of the alerts with the values of these clusters, and appends a list of the values that differ from the
/// defaults.
pub fn insert_configured_values(reference: &str, clusters: &[AnalysisSettings]) -> String {
    let text = write_check_tables(reference, clusters);
    let clusters = Vec::from_iter(clusters.iter().map(ClusterValues::new));
    let unconfigured = AnalysisSettings::default();
    let defaults = ClusterValues::new(&unconfigured);

    let mut changes = String::new();
    for check in CHECKS {
        for key in ["priority", "hold"].iter().chain(check.limits) {
            let mut by_value = group_by(&clusters, |cluster| cluster.format_value(check, key));
            by_value.remove(&defaults.format_value(check, key));
            for (value, group) in by_value {
                let names = if group.len() == clusters.len() {
                    "all clusters".to_owned()
                } else {
                    escape_markdown(&group.iter().map(|it| &it.settings.cluster).join(", "))
                };
                changes +=
                    &format!("- `{}`: `{key}` is {} for {names}.\n", check.code, escape_markdown(&value));
            }
        }
    }

    let rest =
        if changes.is_empty() { "All are the defaults.\n" } else { "These differ from the defaults:\n\n" };
    format!("{text}\n## Your configuration\n\nThe tables above have the values in force. {rest}{changes}")
}

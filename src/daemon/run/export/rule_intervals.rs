//! Adapts the intervals of the alert rules to the priorities in the configuration.

use std::collections::BTreeSet;

/// What begins a group of rules, and the line with its interval.
const GROUP: &str = "\n  - name: ";
const INTERVAL: &str = "    interval: ";

/// The interval of the alerts that are P1 by default.
const SHORTEST_INTERVAL: &str = "15s";

/// Gives the shortest interval to each group with a check whose priority is raised in any cluster. Its page would otherwise wait for the
/// interval of its default priority.
pub(super) fn adapt_alert_intervals(rules: &str, raised: &BTreeSet<String>) -> String {
    let mut groups = Vec::new();
    for group in rules.split(GROUP) {
        let is_urgent = raised.iter().any(|code| group.contains(&format!("labels: {{ check: {code} }}")));
        let adapted = match group.lines().find(|line| line.starts_with(INTERVAL)) {
            Some(line) if is_urgent => group.replacen(line, &format!("{INTERVAL}{SHORTEST_INTERVAL}"), 1),
            _ => group.to_owned(),
        };
        groups.push(adapted);
    }
    groups.join(GROUP)
}

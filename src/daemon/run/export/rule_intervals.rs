//! Adapts the intervals of the alert rules to the priorities in the configuration.

use std::collections::BTreeSet;

use serde_json::Value as Json;

use super::replacement::replace_part;
use rce_output::generators::P1_RULE_INTERVAL;

/// Gives the interval of the P1 alerts to each group with a check whose priority is raised in any cluster. Its page would otherwise wait for the
/// interval of its default priority.
pub(super) fn adapt_alert_intervals(rules: &str, raised: &BTreeSet<String>) -> anyhow::Result<String> {
    let mut text = rules.to_owned();
    if raised.is_empty() {
        return Ok(text);
    }

    // The parsed file only selects the groups. Writing it again would lose its comments.
    let file: Json = serde_saphyr::from_str(rules)?;
    for group in list_items(&file["groups"]) {
        let mut codes =
            list_items(&group["rules"]).iter().filter_map(|rule| rule["labels"]["check"].as_str());
        if codes.any(|code| raised.contains(code)) {
            let name = group["name"].as_str().unwrap_or_default();
            let interval = group["interval"].as_str().unwrap_or_default();
            text = replace_part(&text, &format_head(name, interval), &format_head(name, P1_RULE_INTERVAL))?;
        }
    }
    Ok(text)
}

fn list_items(list: &Json) -> &[Json] {
    list.as_array().map_or(&[], Vec::as_slice)
}

/// Formats the first two lines of a group.
fn format_head(name: &str, interval: &str) -> String {
    format!("  - name: {name}\n    interval: {interval}\n")
}

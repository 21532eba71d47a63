//! Tables of `docs/reference/alerts.md`: the questions, the alerts of each question with their thresholds, which alert inhibits which, and the
//! alerts about the exporter itself.

use anyhow::{Context, Result};
use itertools::Itertools;
use serde_json::Value;

use super::blocks::{codes, replace_block, table};
use super::questions::{SECTIONS, Section};
use crate::alerts::EXPORTER_RULES;
use rce_analysis::poll_result::AnalysisSettings;
use rce_cluster::model::finding::Severity;
use rce_diagnosis::checks::{CHECKS, Check};
use rce_output::generators::{ClusterValues, list_check_cells, write_check_tables};

/// The document with current tables.
pub(crate) fn update_reference(document: &str) -> Result<String> {
    let head = ["Question", "What the checks look for", "Checks with priority P1"];
    let mut text = replace_block(document, "# Alerts", &table(head, SECTIONS.iter().map(question_row)))?;

    for section in &SECTIONS {
        text = update_codes(&text, section)?;
    }
    text = write_check_tables(&text, &[AnalysisSettings::default()]);

    let causes = CHECKS.into_iter().filter(|check| !check.explains.is_empty());
    let inhibited = causes.map(|cause| [codes([cause.code]), codes(cause.explains)]);
    let inhibited = table(["While this check fires", "the alerts of these checks are not sent"], inhibited);
    text = replace_block(&text, "## Inhibition", &inhibited)?;

    let head = ["Alert", "Priority", "Hold", "Meaning", "First action"];
    replace_block(&text, "### Alerts about the exporter", &table(head, list_exporter_alerts()?))
}

/// Replaces the comment that lists the checks of a section. The table of the section is written from this comment, also by the command
/// `checks`.
fn update_codes(document: &str, section: &Section) -> Result<String> {
    const START: &str = "<!-- checks: ";
    let heading = format!("## {}", section.heading);
    let (before, rest) = document.split_once(&heading).with_context(|| format!("found no `{heading}`"))?;
    let old = rest.lines().find(|line| line.starts_with(START));
    let old = old.with_context(|| format!("found no `{START}` below `{heading}`"))?;

    let codes = section.list_checks().iter().map(|check| check.code).join(" ");
    let rest = rest.replacen(old, &format!("{START}{codes} -->"), 1);
    Ok(format!("{before}{heading}{rest}"))
}

/// The row of a check without a configuration: alert, priority, hold, meaning and thresholds.
fn list_default_cells(check: &Check) -> [String; 5] {
    list_check_cells(check, &[ClusterValues::new(&AnalysisSettings::default())])
}

/// The page about P1 alerts with a current table.
pub(crate) fn update_pages(document: &str) -> Result<String> {
    let urgent = CHECKS.into_iter().filter(|check| check.severity == Severity::P1);
    let rows = urgent.map(|check| {
        let [_, _, hold, summary, _] = list_default_cells(check);
        [format!("[`{0}`](runbooks/{0}.md)", check.code), hold, summary]
    });
    replace_block(document, "## The P1 alerts", &table(["check and runbook", "hold", "meaning"], rows))
}

fn question_row(section: &Section) -> [String; 3] {
    let urgent = section.list_checks().into_iter().filter(|check| check.severity == Severity::P1);
    [section.format_link(), section.topics.to_owned(), codes(urgent.map(|check| check.code))]
}

/// The rows for the alerts of `alerts/exporter.rules.yml`.
fn list_exporter_alerts() -> Result<Vec<[String; 5]>> {
    let file: Value = serde_saphyr::from_str(EXPORTER_RULES)?;
    let rules =
        file["groups"][0]["rules"].as_array().context("the alerts about the exporter have no rules")?;
    rules.iter().filter(|rule| rule["alert"].is_string()).map(exporter_alert_row).collect()
}

fn exporter_alert_row(rule: &Value) -> Result<[String; 5]> {
    let name = &rule["alert"];
    let read_text = |pointer: &str| {
        let text = rule.pointer(pointer).and_then(Value::as_str);
        text.map(|text| text.trim().to_owned()).with_context(|| format!("the alert {name} lacks {pointer}"))
    };

    let description = read_text("/annotations/description")?;
    let action = description.split_once("First: ").and_then(|(_, action)| action.split_at_checked(1));
    let (first_letter, rest) =
        action.with_context(|| format!("the description of {name} lacks `First: `"))?;

    Ok([
        read_text("/alert")?,
        read_text("/labels/priority")?,
        read_text("/for")?,
        read_text("/annotations/summary")?,
        first_letter.to_uppercase() + rest.trim(),
    ])
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config_example::config_keys;
    use rce_output::generators::alert_name;

    const REFERENCE: &str = include_str!("../../docs/reference/alerts.md");

    /// A question without a section would have no table, and a section whose question was removed would keep its old table.
    #[test]
    fn document_has_one_row_for_each_check() {
        let document = update_reference(REFERENCE).unwrap();

        for check in CHECKS {
            let rows = document.matches(&format!("| [{}](", alert_name(check))).count();
            assert_eq!(rows, 1, "rows of {} in the document", check.code);
        }
    }

    /// `docs/reference/configuration.md` has no table of the thresholds.
    #[test]
    fn document_lists_every_threshold() {
        let document = update_reference(REFERENCE).unwrap();

        for key in config_keys() {
            let Some(name) = key.path.strip_prefix("defaults.limits.") else { continue };
            assert!(document.contains(&format!("`{name}`")), "{name}");
        }
    }

    #[test]
    fn rows_have_the_limits_and_defaults_of_the_example_configuration() {
        let keys = config_keys();

        for check in CHECKS {
            let limits = keys.iter().filter(|key| key.checks.contains(&check.code)).map(|key| {
                let name = key.path.trim_start_matches("defaults.").trim_start_matches("limits.");
                key.default.as_ref().map_or_else(|| format!("`{name}`"), |value| format!("`{name}` {value}"))
            });

            assert_eq!(list_default_cells(check)[4], Vec::from_iter(limits).join(", "), "{}", check.code);
        }
    }
}

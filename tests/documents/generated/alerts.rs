//! Tables of `docs/reference/alerts.md`: the questions, the alerts of each question with their thresholds, which alert inhibits which, and the
//! alerts about the exporter itself.

use rce_cluster::model::finding::Severity;
use rce_diagnosis::checks::CHECKS;
use rce_output::generators::{alert_name, list_default_cells};
use serde_json::Value;

use super::blocks::{codes, replace_block, table};
use super::questions::{SECTIONS, Section};
use common::config_example::config_keys;

/// The document with current tables.
pub(crate) fn update(document: &str) -> String {
    let head = ["Question", "What the checks look for", "Checks with priority P1"];
    let mut text = replace_block(document, "# Alerts", &table(head, SECTIONS.iter().map(question_row)));

    for section in &SECTIONS {
        let (before, rest) = text.split_once(&format!("## {}", section.heading)).expect(section.heading);
        let old = rest.lines().find(|line| line.starts_with("<!-- checks: ")).expect(section.heading);
        let codes = Vec::from_iter(section.list_checks().iter().map(|check| check.code)).join(" ");
        let rest = rest.replacen(old, &format!("<!-- checks: {codes} -->"), 1);
        text = format!("{before}## {}{rest}", section.heading);
    }
    text = rce_output::generators::write_check_tables(&text, &[Default::default()]);

    let causes = CHECKS.into_iter().filter(|check| !check.explains.is_empty());
    let inhibited = causes.map(|cause| [codes([cause.code]), codes(cause.explains)]);
    let inhibited = table(["While this check fires", "the alerts of these checks are not sent"], inhibited);
    text = replace_block(&text, "## Inhibition", &inhibited);

    let head = ["Alert", "Priority", "Hold", "Meaning", "First action"];
    replace_block(&text, "### Alerts about the exporter", &table(head, exporter_alerts()))
}

/// The page about P1 alerts with a current table.
pub(crate) fn update_pages(document: &str) -> String {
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

/// The alerts of `alerts/exporter.rules.yml`.
fn exporter_alerts() -> Vec<[String; 5]> {
    let rules: Value =
        serde_saphyr::from_str(include_str!("../../../alerts/exporter.rules.yml")).expect("valid YAML");
    let rules = rules["groups"][0]["rules"].as_array().expect("rules");
    let text = |value: &Value| value.as_str().expect("a text").trim().to_owned();
    let row = |rule: &Value| {
        let notes = &rule["annotations"];
        let (_, action) =
            notes["description"].as_str().and_then(|text| text.split_once("First: ")).expect("an action");
        let (first, rest) = action.split_at(1);
        [
            text(&rule["alert"]),
            text(&rule["labels"]["priority"]),
            text(&rule["for"]),
            text(&notes["summary"]),
            first.to_uppercase() + rest.trim(),
        ]
    };

    rules.iter().filter(|rule| rule["alert"].is_string()).map(row).collect()
}

/// A section whose question was removed would keep its old table.
#[test]
fn document_has_one_row_for_each_check() {
    let document = update(include_str!("../../../docs/reference/alerts.md"));

    for check in CHECKS {
        let rows = document.matches(&format!("| [{}](", alert_name(check))).count();
        assert_eq!(rows, 1, "rows of {} in the document", check.code);
    }
}

/// `docs/reference/configuration.md` has no table of the thresholds.
#[test]
fn document_lists_every_threshold() {
    let document = update(include_str!("../../../docs/reference/alerts.md"));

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

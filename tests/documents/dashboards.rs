//! Grafana dashboards: valid JSON, queries of exported metrics only, thresholds equal to those of the checks, and for
//! every query a result from a real cluster.
//!
//! `UPDATE=1` normalises the files and updates the summaries of the checks in them. A dashboard can thus be changed in
//! Grafana, exported to its file and reviewed as a diff.

mod data;
mod evaluate;
pub(crate) mod file;
mod first_screen;
mod grafana;
pub(crate) mod lint;
pub(crate) mod meaning;
mod promql;
mod provisioning;
mod several_exporters;
mod two_rates;
mod zoom;

use crate::common::golden::golden;
use file::{Dashboard, Panel, all_dashboards, path};

/// Fails with all problems at once.
fn assert_no_problems(problems: &[String]) {
    assert!(problems.is_empty(), "\n{}", problems.join("\n"));
}

#[test]
fn files_are_normalised_and_up_to_date() {
    for dashboard in all_dashboards() {
        let name = dashboard.name;
        golden(&path(name), &dashboard.with_summaries().to_normalised_text());
    }
}

/// `kubectl apply` repeats a `ConfigMap` as JSON in an annotation of at most 256 KiB, with six bytes for each of `<`, `>` and `&`.
#[test]
fn files_fit_into_a_config_map() {
    for dashboard in all_dashboards() {
        let escaped = serde_json::Value::from(dashboard.to_normalised_text()).to_string();
        let size = escaped.len() + 5 * escaped.matches(['<', '>', '&']).count();
        assert!(size < 254 * 1024, "{}: {size} bytes", dashboard.name);
    }
}

#[test]
fn json_has_no_lint_problems() {
    assert_no_problems(&all_dashboards().iter().flat_map(lint::problems).collect::<Vec<_>>());
}

#[test]
fn queries_use_only_exported_metrics() {
    let catalogue = meaning::Catalogue::new();
    assert_no_problems(
        &all_dashboards().iter().flat_map(|dashboard| catalogue.problems(dashboard)).collect::<Vec<_>>(),
    );
}

#[test]
fn thresholds_are_those_of_the_checks() {
    let limits = meaning::Limit::all();
    let dashboards = all_dashboards();
    let panels = || dashboards.iter().flat_map(Dashboard::data_panels);
    assert_no_problems(
        &panels().flat_map(|panel| meaning::threshold_problems(panel, &limits)).collect::<Vec<_>>(),
    );
    let astray = panels().filter(|panel| !meaning::steps_ascend(*panel)).map(Panel::location);
    assert_no_problems(&astray.collect::<Vec<_>>());
}

#[test]
fn cluster_verdict_is_unknown_under_the_same_condition_as_in_the_program() {
    for dashboard in all_dashboards().iter().filter(|dashboard| dashboard.name != "node") {
        let conditions = meaning::unknown_conditions(dashboard);
        assert!(!conditions.is_empty(), "{}: no verdict", dashboard.name);
        assert!(
            conditions.iter().all(|codes| *codes == meaning::majority_checks()),
            "{}: {conditions:?}",
            dashboard.name
        );
    }
}

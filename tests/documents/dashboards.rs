//! Grafana dashboards: valid JSON, queries of exported metrics only, thresholds equal to those of the checks, and for
//! every query a result from a real cluster.

mod data;
mod ended_problems;
mod evaluate;
pub(crate) mod file;
mod first_screen;
mod grafana;
pub(crate) mod lint;
mod load;
pub(crate) mod meaning;
mod present;
mod promql;
mod provisioning;
mod scrape_intervals;
mod several_exporters;
mod two_rates;
mod zoom;

use file::{Dashboard, Panel, all_dashboards};

/// Fails with all problems at once.
fn assert_no_problems(problems: &[String]) {
    assert!(problems.is_empty(), "\n{}", problems.join("\n"));
}

/// `kubectl apply` repeats a `ConfigMap` as JSON in an annotation of at most 256 KiB, with six bytes for each of `<`, `>` and `&`.
#[test]
fn files_fit_into_a_config_map() {
    for name in file::NAMES {
        let escaped = serde_json::Value::from(file::read(name)).to_string();
        let size = escaped.len() + 5 * escaped.matches(['<', '>', '&']).count();
        assert!(size < 254 * 1024, "{name}: {size} bytes");
    }
}

#[test]
fn json_has_no_lint_problems() {
    assert_no_problems(&all_dashboards().iter().flat_map(lint::problems).collect::<Vec<_>>());
}

#[test]
fn queries_use_only_exported_metrics() {
    let catalogue = meaning::Catalogue::new();
    let problems = all_dashboards().iter().flat_map(|dashboard| catalogue.problems(dashboard));
    assert_no_problems(&Vec::from_iter(problems));
}

#[test]
fn thresholds_are_those_of_the_checks() {
    let limits = meaning::Limit::all();
    let dashboards = all_dashboards();
    let panels = || dashboards.iter().flat_map(Dashboard::data_panels);

    let problems = panels().flat_map(|panel| meaning::threshold_problems(panel, &limits));
    assert_no_problems(&Vec::from_iter(problems));

    let astray = panels().filter(|panel| !meaning::steps_ascend(*panel)).map(Panel::location);
    assert_no_problems(&astray.collect::<Vec<_>>());
}

//! People review the rules, templates and dashboards before they load them. So these stay short, and read none of the exporter's sentences.

use std::collections::BTreeSet;

use redis_cluster_exporter::generated::notification_templates;

use super::alert_rules::alerts;
use super::dashboards::file::{Dashboard, all_dashboards, text};

/// The lengths with white space collapsed, ascending.
fn measure<'a>(queries: impl Iterator<Item = &'a str>) -> Vec<usize> {
    let mut lengths =
        Vec::from_iter(queries.map(|query| Vec::from_iter(query.split_whitespace()).join(" ").len()));
    lengths.sort_unstable();
    lengths
}

fn list_queries() -> Vec<String> {
    all_dashboards().iter().flat_map(Dashboard::queries).map(|(_, query)| query).collect()
}

#[test]
fn queries_of_the_dashboards_are_short() {
    let lengths = measure(list_queries().iter().map(String::as_str));
    let (median, longest, total) =
        (lengths[lengths.len() / 2], lengths[lengths.len() - 1], lengths.iter().sum::<usize>());
    assert!(
        median <= 200 && longest <= 750 && total <= 58_000,
        "median {median}, longest {longest}, total {total}"
    );
}

#[test]
fn alerts_of_all_checks_but_five_have_three_lines_and_one_for_their_causes() {
    let alerts = alerts();
    let lengths = measure(alerts.iter().map(|alert| text(&alert["expr"])));
    assert!(lengths[lengths.len() / 2] <= 450, "{lengths:?}");
    let is_long =
        |expression: &str| expression.lines().count() > 3 + usize::from(expression.contains("ALERTS"));
    let longer = alerts.iter().filter(|alert| is_long(text(&alert["expr"])));
    let longer = BTreeSet::from_iter(longer.filter_map(|alert| alert["labels"]["check"].as_str()));
    assert_eq!(
        longer,
        ["cluster_unreachable", "commands_refused", "failover_happened", "node_failed", "slots_uncovered"]
            .into()
    );
}

#[test]
fn templates_are_short() {
    assert!(notification_templates().len() <= 15_000, "{} bytes", notification_templates().len());
}

#[test]
fn no_regular_expression_reads_a_sentence() {
    let mut texts = list_queries();
    texts.push(notification_templates());
    for alert in alerts() {
        let annotations = alert["annotations"].as_object().unwrap().values();
        texts.extend(annotations.chain([&alert["expr"]]).map(|value| text(value).to_owned()));
    }
    let all = texts.concat();
    for label in ["text", "more_steps", "headline", "finding", "first_step"] {
        // The last one is the source of a `label_replace`.
        for reading in [format!("{label}=~"), format!("{label}!~"), format!("\", \"{label}\", \"")] {
            assert!(!all.contains(&reading), "{reading}");
        }
    }
    let mut words = BTreeSet::new();
    for call in all.split("reReplaceAll ").skip(1).chain(all.split("match ").skip(1)) {
        let pattern = call.split(call.chars().next().unwrap()).nth(1).unwrap();
        words.extend(pattern.split(|c: char| !c.is_alphabetic()).filter(|word| word.len() > 1));
    }
    assert_eq!(words, ["alnum", "alpha", "http"].into());
}

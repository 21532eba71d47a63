//! The rules, templates and dashboards read none of the exporter's sentences, so that a new wording cannot change what they do.

use std::collections::BTreeSet;

use rce_output::generators::notification_templates;

use super::alert_rules::alerts;
use super::dashboards::file::{Dashboard, all_dashboards, text};

fn list_queries() -> Vec<String> {
    all_dashboards().iter().flat_map(Dashboard::queries).map(|(_, query)| query).collect()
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

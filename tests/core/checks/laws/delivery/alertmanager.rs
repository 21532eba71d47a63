//! Applies the generated inhibition rules as Alertmanager does.

use std::sync::LazyLock;

use rce_analysis::alerts::Alert;
use rce_diagnosis::checks::CHECKS;
use rce_generate::alerts::generate_alertmanager_example;
use rce_output::generators::alert_name;
use serde_json::Value;

struct InhibitRule {
    source: Vec<Matcher>,
    target: Vec<Matcher>,
    equal: Vec<String>,
}

/// A condition such as `priority!="P3"`. The regular expressions of the rules are plain alternatives.
struct Matcher {
    label: String,
    values: Vec<String>,
    is_negated: bool,
}

/// The labels of an alert that the rules read.
pub(super) struct Labels<'a> {
    name: String,
    alert: &'a Alert,
}

static RULES: LazyLock<Vec<InhibitRule>> = LazyLock::new(|| {
    let config: Value = serde_saphyr::from_str(&generate_alertmanager_example()).unwrap();

    let mut rules = Vec::new();
    for rule in config["inhibit_rules"].as_array().unwrap() {
        rules.push(InhibitRule {
            source: list_texts(&rule["source_matchers"]).map(Matcher::parse).collect(),
            target: list_texts(&rule["target_matchers"]).map(Matcher::parse).collect(),
            equal: list_texts(&rule["equal"]).map(str::to_owned).collect(),
        });
    }
    rules
});

fn list_texts(list: &Value) -> impl Iterator<Item = &str> {
    list.as_array().unwrap().iter().map(|text| text.as_str().unwrap())
}

impl Matcher {
    fn parse(text: &str) -> Self {
        let (label_and_operator, quoted) = text.split_once('"').unwrap();

        Self {
            label: label_and_operator.trim_end_matches(['=', '~', '!']).to_owned(),
            values: quoted.trim_end_matches('"').split('|').map(str::to_owned).collect(),
            is_negated: label_and_operator.contains('!'),
        }
    }

    fn matches(&self, labels: &Labels<'_>) -> bool {
        let is_listed = self.values.iter().any(|value| value == labels.get(&self.label));
        is_listed != self.is_negated
    }
}

impl<'a> Labels<'a> {
    pub(super) fn new(alert: &'a Alert) -> Self {
        let check = CHECKS.into_iter().find(|check| check.code == alert.check).unwrap();
        Self { name: alert_name(check), alert }
    }

    fn get(&self, label: &str) -> &str {
        match label {
            "alertname" => &self.name,
            "priority" => self.alert.severity.as_str(),
            "redis_shard" => &self.alert.place.shard,
            "redis_node" => &self.alert.place.node,
            "redis_cluster" | "redis_environment" | "cluster" => "",
            _ => panic!("the rules read the unknown label {label}"),
        }
    }

    /// Whether one of the firing alerts inhibits this alert.
    pub(super) fn is_inhibited_by(&self, firing: &[Labels<'_>]) -> bool {
        for rule in RULES.iter() {
            if !rule.target.iter().all(|matcher| matcher.matches(self)) {
                continue;
            }

            for source in firing {
                let is_source = rule.source.iter().all(|matcher| matcher.matches(source));
                if is_source && rule.equal.iter().all(|label| source.get(label) == self.get(label)) {
                    return true;
                }
            }
        }
        false
    }
}

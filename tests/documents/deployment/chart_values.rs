//! Generates the chart's table of values and the schema that `helm` checks values with. Both are made from `values.yaml`,
//! where the comment above a key explains it.

use serde_json::{Value, json};

use super::chart::CHART;
use super::{at, text, yaml};
use common::golden::golden;

/// A key of `values.yaml` with its comment.
struct Documented {
    /// Such as `image.tag`.
    path: String,
    comment: String,
    default: Value,
}

impl Documented {
    fn pointer(&self) -> String {
        format!("/{}", self.path.replace('.', "/"))
    }
}

/// All keys with a comment, in the order of the file. A key without one belongs to the value of the key around it, or is a
/// section whose keys have comments.
fn documented_values() -> Vec<Documented> {
    let values = yaml(&format!("{CHART}/values.yaml"));
    let mut found = Vec::new();
    let mut comment = Vec::new();
    let mut parents = Vec::new();

    for line in text(&format!("{CHART}/values.yaml")).lines() {
        let inner = line.trim_start();
        if let Some(words) = inner.strip_prefix("# ") {
            comment.push(words.to_owned());
            continue;
        }
        if inner.starts_with('-') {
            comment.clear();
            continue;
        }
        let Some((key, _)) = inner.split_once(':') else {
            comment.clear();
            continue;
        };

        parents.truncate((line.len() - inner.len()) / 2);
        parents.push(key.to_owned());
        if !comment.is_empty() {
            let mut value =
                Documented { path: parents.join("."), comment: comment.join(" "), default: Value::Null };
            value.default = at(&values, &value.pointer()).clone();
            found.push(value);
            comment.clear();
        }
    }
    found
}

/// The allowed values of keys that have only a few.
const CHOICES: [(&str, &[&str]); 3] = [
    ("scrape", &["all", "split", "rules"]),
    ("image.pullPolicy", &["Always", "IfNotPresent", "Never"]),
    ("service.type", &["ClusterIP", "NodePort", "LoadBalancer"]),
];

fn schema_of(value: &Documented) -> Value {
    let mut schema = match &value.default {
        Value::String(_) => json!({ "type": "string" }),
        Value::Bool(_) => json!({ "type": "boolean" }),
        Value::Number(_) => json!({ "type": "integer", "minimum": 1 }),
        Value::Array(_) => json!({ "type": "array" }),
        Value::Object(_) => json!({ "type": "object" }),
        Value::Null => panic!("{} has no default", value.path),
    };

    schema["description"] = json!(value.comment);
    if let Some((_, choices)) = CHOICES.iter().find(|(path, _)| *path == value.path) {
        schema["enum"] = json!(choices);
    }
    schema
}

/// The JSON schema of the values. Unknown keys are errors, except below keys that take any object.
fn schema() -> Value {
    let section = || json!({ "type": "object", "additionalProperties": false, "properties": {} });
    let mut schema = section();
    schema["$schema"] = json!("http://json-schema.org/draft-07/schema#");
    // Helm adds it where the chart is part of another one.
    schema["properties"]["global"] = json!({ "type": "object" });

    for value in documented_values() {
        let mut around = &mut schema;
        let (sections, key) = value.path.rsplit_once('.').unwrap_or(("", &value.path));
        for name in sections.split('.').filter(|name| !name.is_empty()) {
            let inner = &mut around["properties"][name];
            if inner.is_null() {
                *inner = section();
            }
            around = inner;
        }
        around["properties"][key] = schema_of(&value);
    }
    schema
}

fn table() -> String {
    let mut table = "| value | default | meaning |\n|---|---|---|\n".to_owned();
    for Documented { path, comment, default } in documented_values() {
        let default = if default == json!("") { String::new() } else { format!("`{default}`") };
        table += &format!("| `{path}` | {default} | {comment} |\n");
    }
    table
}

#[test]
fn schema_is_up_to_date() {
    golden(&format!("{CHART}/values.schema.json"), &format!("{:#}\n", schema()));
}

#[test]
fn values_in_the_readme_are_up_to_date() {
    let path = format!("{CHART}/README.md");
    let readme = text(&path);
    let (before, _) = readme.split_once("| value | default | meaning |").expect("a table of the values");
    golden(&path, &format!("{before}{}", table()));
}

#[test]
fn every_value_is_documented() {
    let paths: Vec<String> = documented_values().iter().map(Documented::pointer).collect();
    let values = yaml(&format!("{CHART}/values.yaml"));

    for (name, value) in values.as_object().unwrap() {
        let pointer = format!("/{name}");
        let keys = value.as_object().into_iter().flat_map(|map| map.keys());
        let all_documented = || keys.map(|key| format!("{pointer}/{key}")).all(|key| paths.contains(&key));
        assert!(paths.contains(&pointer) || all_documented(), "{name} has no comment");
    }
}

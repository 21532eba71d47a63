//! Generates the chart's table of values and the schema that `helm` checks values with. Both are made from `values.yaml`,
//! where the comment above a key explains it.

use anyhow::{Context, Result, bail};
use serde_json::{Value, json};

const VALUES: &str = include_str!("../deploy/helm/redis-cluster-exporter/values.yaml");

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
fn documented_values() -> Result<Vec<Documented>> {
    let values: Value = serde_saphyr::from_str(VALUES)?;
    let mut found = Vec::new();
    let mut comment = Vec::new();
    let mut parents = Vec::new();

    for line in VALUES.lines() {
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
            let default = values.pointer(&value.pointer());
            value.default = default.with_context(|| format!("values.yaml has no {}", value.path))?.clone();
            found.push(value);
            comment.clear();
        }
    }
    Ok(found)
}

/// The allowed values of keys that have only a few.
const CHOICES: [(&str, &[&str]); 3] = [
    ("scrape", &["all", "split", "rules"]),
    ("image.pullPolicy", &["Always", "IfNotPresent", "Never"]),
    ("service.type", &["ClusterIP", "NodePort", "LoadBalancer"]),
];

fn build_key_schema(value: &Documented) -> Result<Value> {
    let mut schema = match &value.default {
        Value::String(_) => json!({ "type": "string" }),
        Value::Bool(_) => json!({ "type": "boolean" }),
        Value::Number(_) => json!({ "type": "integer", "minimum": 1 }),
        Value::Array(_) => json!({ "type": "array" }),
        Value::Object(_) => json!({ "type": "object" }),
        Value::Null => bail!("{} has no default", value.path),
    };

    schema["description"] = json!(value.comment);
    if let Some((_, choices)) = CHOICES.iter().find(|(path, _)| *path == value.path) {
        schema["enum"] = json!(choices);
    }
    Ok(schema)
}

/// The JSON schema of the values. Unknown keys are errors, except below keys that take any object.
pub(crate) fn generate_schema() -> Result<String> {
    let section = || json!({ "type": "object", "additionalProperties": false, "properties": {} });
    let mut schema = section();
    schema["$schema"] = json!("http://json-schema.org/draft-07/schema#");
    // Helm adds it where the chart is part of another one.
    schema["properties"]["global"] = json!({ "type": "object" });

    for value in documented_values()? {
        let mut around = &mut schema;
        let (sections, key) = value.path.rsplit_once('.').unwrap_or(("", &value.path));
        for name in sections.split('.').filter(|name| !name.is_empty()) {
            let inner = &mut around["properties"][name];
            if inner.is_null() {
                *inner = section();
            }
            around = inner;
        }
        around["properties"][key] = build_key_schema(&value)?;
    }
    Ok(format!("{schema:#}\n"))
}

/// Replaces the table of the values, with which the README of the chart ends.
pub(crate) fn update_readme(readme: &str) -> Result<String> {
    const HEAD: &str = "| value | default | meaning |";
    let (before, _) = readme.split_once(HEAD).with_context(|| format!("found no table with `{HEAD}`"))?;

    let mut text = format!("{before}{HEAD}\n|---|---|---|\n");
    for Documented { path, comment, default } in documented_values()? {
        let default = if default == json!("") { String::new() } else { format!("`{default}`") };
        text += &format!("| `{path}` | {default} | {comment} |\n");
    }
    Ok(text)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_value_is_documented() {
        let paths: Vec<String> = documented_values().unwrap().iter().map(Documented::pointer).collect();
        let values: Value = serde_saphyr::from_str(VALUES).unwrap();

        for (name, value) in values.as_object().unwrap() {
            let pointer = format!("/{name}");
            let keys = value.as_object().into_iter().flat_map(|map| map.keys());
            let all_documented =
                || keys.map(|key| format!("{pointer}/{key}")).all(|key| paths.contains(&key));
            assert!(paths.contains(&pointer) || all_documented(), "{name} has no comment");
        }
    }
}

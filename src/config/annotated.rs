//! Writes what file, environment and flags set as one configuration file, with the comments of the example and without
//! passwords.

mod secrets;

use serde_json::{Map, Value};

use super::errors::{ConfigErrors, Report};
use super::sources::Sources;
use rce_cluster::model::control_characters::escape_in_json;
use rce_cluster::model::sorting::Ordered;
use secrets::remove_secrets;

/// The configuration file that explains every key.
pub const EXAMPLE: &str = include_str!("../../config.example.yaml");

type Keys = Map<String, Value>;

/// Renders a valid configuration as YAML with absolute paths and without secrets. Also returns instructions that tell the user how to add
/// the secrets again.
///
/// # Errors
/// The configuration file cannot be read or parsed.
pub fn render_annotated(sources: &Sources) -> Result<(String, Vec<String>), ConfigErrors> {
    let (_, values) = super::read_values(sources, &mut Report::default())?;
    let mut sections: Keys = values.try_deserialize()?;
    // The defaults are merged into each cluster already.
    sections.remove("defaults");
    let storage = sections.remove("storage").unwrap_or_default();

    let mut text =
        "# Configuration of redis-cluster-exporter. config.example.yaml has all keys with their defaults.\n"
            .to_owned();
    let mut tasks = Vec::new();
    for (name, section) in &mut sections {
        text += &format!("\n{name}:\n");
        for cluster in section.as_array_mut().into_iter().flatten().filter_map(Value::as_object_mut) {
            make_portable(cluster);
            tasks.extend(remove_secrets(cluster));
            text += &render_keys(cluster, "  - ");
        }
        if let Some(keys) = section.as_object_mut() {
            make_portable(keys);
            text += &render_keys(keys, "  ");
        }
    }

    Ok((text + &render_storage(&storage["path"]), tasks))
}

/// Renders the section `storage`. Without a configured path, the state is kept next to the file.
fn render_storage(configured: &Value) -> String {
    let path = match configured.as_str().map(std::path::absolute) {
        Some(Ok(path)) => path.display().to_string().into(),
        _ if configured.is_null() => "state".into(),
        _ => configured.clone(),
    };
    format!("\nstorage:\n{}", render_keys(&Keys::from_iter([("path".to_owned(), path)]), "  "))
}

/// Makes paths absolute, and removes keys without a value, because their only purpose was to cancel a default. `tls` without a value is
/// kept, because whether it means TLS or plain text depends on the servers.
fn make_portable(keys: &mut Keys) {
    keys.retain(|key, value| !value.is_null() || key == "tls");
    for (key, value) in keys {
        if let Some(below) = value.as_object_mut() {
            make_portable(below);
        } else if key.ends_with("_file")
            && let Some(Ok(path)) = value.as_str().map(std::path::absolute)
        {
            *value = path.display().to_string().into();
        }
    }
}

/// Renders keys with their comments. Values are JSON, which YAML reads.
fn render_keys(keys: &Keys, before_first: &str) -> String {
    let indent = " ".repeat(before_first.len());
    let sorted = keys.iter().ordered_by_key(|(key, _)| (*key != "name", *key != "seeds"));
    let mut text = String::new();
    for (n, (key, value)) in sorted.enumerate() {
        for line in find_comment(key) {
            text += &format!("{indent}{line}\n");
        }
        let value = escape_in_json(&value.to_string());
        text += &format!("{}{key}: {value}\n", if n == 0 { before_first } else { &indent });
    }
    text
}

/// The lines of the comment above a key in the example.
fn find_comment(key: &str) -> Vec<&'static str> {
    let mut comment = Vec::new();
    for line in EXAMPLE.lines().map(str::trim_start) {
        if line.starts_with("# ") {
            comment.push(line);
        } else if line.trim_start_matches(['#', '-', ' ']).split(':').next() == Some(key) {
            break;
        } else {
            comment.clear();
        }
    }
    comment
}

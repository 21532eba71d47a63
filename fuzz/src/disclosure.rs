//! Finds secrets in configuration files at places where the exporter must not show them.

use serde_json::Value;

/// The secret in the seeds.
pub const SECRET: &str = "kZ4vQ9secretW7xJ";

/// The file format.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Form {
    /// A file that ends in `.yaml`.
    Yaml,
    /// A file that ends in `.toml`.
    Toml,
}

/// Whether the text contains [`SECRET`], and only in secret values: those for which `is_secret` returns true, given the
/// keys above a value and the value. If the text cannot be parsed, only text after a `:` or `=` counts as a value.
pub fn hides(text: &str, form: Form, is_secret: fn(&[&str], &str) -> bool) -> bool {
    if !text.contains(SECRET) {
        return false;
    }

    let tree: Option<Value> = match form {
        Form::Yaml => serde_saphyr::from_str(text).ok(),
        Form::Toml => toml::from_str(text).ok(),
    };
    match tree {
        Some(tree) => only_secret(&tree, &mut Vec::new(), is_secret),
        None => text.lines().filter(|line| line.contains(SECRET)).all(is_value),
    }
}

/// Whether all values that contain the secret are secret.
fn only_secret<'a>(tree: &'a Value, path: &mut Vec<&'a str>, is_secret: fn(&[&str], &str) -> bool) -> bool {
    match tree {
        Value::String(text) => !text.contains(SECRET) || is_secret(path, text),
        Value::Array(items) => items.iter().all(|item| only_secret(item, path, is_secret)),
        Value::Object(map) => {
            for (key, value) in map {
                path.push(key);
                let is_hidden = !key.contains(SECRET) && only_secret(value, path, is_secret);
                path.pop();
                if !is_hidden {
                    return false;
                }
            }
            true
        }
        _ => true,
    }
}

/// Whether the secret is the value in this line, and not a key.
fn is_value(line: &str) -> bool {
    let (before, after) = line.split_once(SECRET).unwrap_or((line, ""));
    before.contains([':', '=']) && !after.contains([':', '='])
}

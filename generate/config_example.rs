//! Reads `config.example.yaml`: the keys, their defaults, and the comments that explain them.

use rce_config::{EXAMPLE, PREFIX};
use rce_diagnosis::checks::CHECKS;

/// One key of the configuration.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ConfigKey {
    /// Path of the key: `poll.interval`. The path of a cluster's setting begins with `defaults.`.
    pub path: String,
    /// The default as it is written; `None` if the key has none.
    pub default: Option<String>,
    /// An example for a key without default.
    pub example: Option<String>,
    /// The comment above the key, without the names of checks at its beginning.
    pub meaning: String,
    /// The checks that use a threshold.
    pub checks: Vec<&'static str>,
}

impl ConfigKey {
    /// The environment variable that sets the key; `None` for keys that contain other keys.
    pub fn variable(&self) -> Option<String> {
        self.default.as_ref().or(self.example.as_ref())?;
        let path = self.path.replace("clusters.", "cluster.");
        Some(format!("{PREFIX}{}", path.to_uppercase().replace('.', "__")))
    }

    /// The value of the key in the example, written as for its environment variable.
    pub fn plain_value(&self) -> String {
        let value = self.default.as_ref().or(self.example.as_ref()).map_or("", String::as_str);
        value.trim_matches(['[', ']', '"']).to_owned()
    }
}

/// All keys that have a comment, in the order of the file.
pub fn config_keys() -> Vec<ConfigKey> {
    let mut keys = Vec::new();
    let mut comment = Vec::new();
    // The sections around the current line, each with its indentation.
    let mut sections: Vec<(usize, String)> = Vec::new();

    for line in EXAMPLE.lines() {
        let text = line.trim();
        if let Some(words) = text.strip_prefix("# ") {
            comment.push(words);
            continue;
        }

        let is_commented_out = text.starts_with('#');
        let Some((key, value)) = text.trim_start_matches(['#', '-', ' ']).split_once(':') else {
            comment.clear();
            continue;
        };

        let spaces = line.len() - line.trim_start_matches(' ').len();
        let list_marker = if text.starts_with("- ") { 2 } else { 0 };
        let indent = spaces + list_marker;
        sections.retain(|(other, _)| *other < indent);
        sections.push((indent, key.to_owned()));
        let path = sections.iter().map(|(_, key)| key.as_str()).collect::<Vec<_>>().join(".");

        let value = Some(value.trim().to_owned()).filter(|value| !value.is_empty());
        let (checks, meaning) = split_checks(&comment.join(" "));
        comment.clear();
        if !meaning.is_empty() {
            let mut key = ConfigKey { path, default: None, example: None, meaning, checks };
            if is_commented_out {
                key.example = value;
            } else {
                key.default = value;
            }
            keys.push(key);
        }
    }

    keys
}

/// Splits `node_slow: response time …` into the codes of checks and the rest.
fn split_checks(comment: &str) -> (Vec<&'static str>, String) {
    let find = |code: &str| CHECKS.iter().map(|check| check.code).find(|known| *known == code);
    let parts = comment.split_once(": ");
    let codes = parts.and_then(|(codes, _)| codes.split(", ").map(find).collect::<Option<Vec<_>>>());
    match (codes, parts) {
        (Some(codes), Some((_, rest))) => (codes, rest.to_owned()),
        _ => (Vec::new(), comment.to_owned()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reads_keys_with_sections_defaults_and_checks() {
        let keys = config_keys();
        let find =
            |path: &str| keys.iter().find(|key| key.path == path).unwrap_or_else(|| panic!("no {path}"));

        assert_eq!(find("poll.interval").default.as_deref(), Some("5s"));
        assert_eq!(find("clusters.seeds").default.as_deref(), Some(r#"["127.0.0.1:6379"]"#));
        assert_eq!(find("defaults.tls.ca_file").example.as_deref(), Some("ca.pem"));
        assert_eq!(find("defaults.limits.node_response_seconds").checks, ["node_slow", "node_stalled"]);
        assert_eq!(find("defaults.limits.fragmentation_bytes").checks.len(), 2);
        assert!(find("log.format").meaning.starts_with("Output format"));
    }
}

//! Checks for configuration files.

use std::fs;
use std::path::PathBuf;
use std::sync::LazyLock;

use rce_config::{self as config, Config, ConfigErrors, Sources, web_config};
use tempfile::TempDir;

use super::Outcome;
use super::disclosure::{Form, SECRET, hides};

/// A temporary directory with the certificate and key that valid files refer to.
static PLACE: LazyLock<TempDir> = LazyLock::new(|| {
    let dir = TempDir::with_prefix("rce-fuzz-").expect("a temporary directory");
    let pair = rcgen::generate_simple_self_signed(vec!["localhost".to_owned()]).expect("a certificate");

    fs::write(dir.path().join("server.crt"), pair.cert.pem()).expect("written");
    fs::write(dir.path().join("server.key"), pair.signing_key.serialize_pem()).expect("written");
    dir
});

/// Loads the bytes as the configuration, as YAML and as TOML.
pub fn config(bytes: &[u8]) -> Outcome {
    let mut outcome = Outcome::Refused;
    for form in [Form::Yaml, Form::Toml] {
        let file = write(form, bytes);
        let hidden = std::str::from_utf8(bytes).is_ok_and(|text| hides(text, form, is_secret));

        match config::load(&Sources { file: Some(file), ..Sources::default() }) {
            Ok(config) => {
                check_consistency(&config);
                let shown = format!("{config:?}");
                assert!(!hidden || !shown.contains(SECRET), "shown in {shown}");
                outcome = Outcome::Accepted;
            }
            Err(errors) => check_errors(&errors, hidden),
        }
    }
    outcome
}

/// Loads the bytes as the web configuration, which is YAML.
pub fn web_config(bytes: &[u8]) -> Outcome {
    let file = write(Form::Yaml, bytes);
    let hidden = std::str::from_utf8(bytes).is_ok_and(|text| hides(text, Form::Yaml, is_web_secret));

    let reading = web_config::read(&file);

    let shown = format!("{reading:?}");
    assert!(!hidden || !shown.contains(SECRET), "shown in {shown}");
    if let Err(errors) = &reading.outcome {
        check_errors(errors, hidden);
    }
    Outcome::of(&reading.outcome)
}

fn write(form: Form, bytes: &[u8]) -> PathBuf {
    let file = PLACE.path().join(if form == Form::Toml { "file.toml" } else { "file.yaml" });
    fs::write(&file, bytes).expect("written");
    file
}

fn is_secret(path: &[&str], text: &str) -> bool {
    let in_seed = || text.rsplit_once(SECRET).is_some_and(|(_, rest)| rest.contains('@'));
    match path {
        [.., "password"] => true,
        [.., "seeds"] => in_seed(),
        _ => false,
    }
}

fn is_web_secret(path: &[&str], _: &str) -> bool {
    matches!(path, ["basic_auth_users", _] | ["tls_server_config", "key"])
}

/// Checks what must hold for every valid configuration.
fn check_consistency(config: &Config) {
    assert!(config.poll.timeout < config.poll.interval, "{:?}", config.poll);
    assert!(config.poll.slow_interval >= config.poll.interval);
    assert!(config.poll.concurrency > 0);

    let names: std::collections::BTreeSet<_> = config.clusters.iter().map(|cluster| &cluster.name).collect();
    assert_eq!(names.len(), config.clusters.len(), "a cluster name occurs twice");
    for cluster in &config.clusters {
        assert!(!cluster.seeds.is_empty(), "{cluster:?}");
        assert!(!cluster.name.is_empty(), "{cluster:?}");
    }

    assert!(!config.web.listen.is_empty());
}

/// Checks the errors for an invalid file: at least one, each on one line, without secrets.
fn check_errors(errors: &ConfigErrors, hidden: bool) {
    assert!(!errors.0.is_empty(), "rejected without an error");
    for error in &errors.0 {
        let text = error.to_string();
        assert!(!text.contains(char::is_control), "control character: {text:?}");
        assert!(!hidden || !text.contains(SECRET), "secret in error: {text}");
    }
}

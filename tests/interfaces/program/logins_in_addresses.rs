//! `redis://WORD@host`, whose word is the password or the user name; and what `export` writes of a login.

use std::fs;
use std::process::Command;

use rce_config::{Config, Secret, Sources, load};
use tempfile::tempdir;

const SEED: &str = "seeds: ['redis://hunter2@127.0.0.1:1']";

fn load_yaml(text: &str) -> Config {
    let file = tempfile::NamedTempFile::with_suffix(".yaml").unwrap();
    fs::write(&file, text).unwrap();
    load(&Sources { file: Some(file.path().to_owned()), ..Sources::default() }).unwrap()
}

#[test]
fn word_is_the_password_unless_another_one_is_given() {
    let secret = |text: &str| Secret::Value(text.into());
    // Each row: the defaults, the keys of the cluster, the resulting user name and password, and the number of warnings.
    for (defaults, own, username, password, warnings) in [
        ("", "", None, "hunter2", 0),
        ("", "username: monitor", Some("monitor"), "hunter2", 0),
        ("username: monitor", "", Some("monitor"), "hunter2", 0),
        ("password: other", "password: null", None, "hunter2", 0),
        ("", "password: other", Some("hunter2"), "other", 1),
        ("username: monitor, password: other", "", Some("hunter2"), "other", 1),
    ] {
        let config = load_yaml(&format!("defaults: {{{defaults}}}\nclusters: [{{name: a, {SEED}, {own}}}]"));

        let credentials = &config.clusters[0].credentials;
        assert!(credentials.username == username.map(secret), "{defaults} / {own}");
        assert!(credentials.password == Some(secret(password)), "{defaults} / {own}");
        assert_eq!(config.warnings.len(), warnings, "{:?}", config.warnings);
        assert!(!config.warnings.concat().contains("hunter2"));
    }
}

#[test]
fn empty_login_takes_back_the_default_password_and_a_bus_port_does_not() {
    for (seed, has_password) in [("redis://:@127.0.0.1:1", false), ("127.0.0.1:1@2", true)] {
        let config =
            load_yaml(&format!("defaults: {{password: other}}\nclusters: [{{name: a, seeds: ['{seed}']}}]"));
        assert_eq!(config.clusters[0].credentials.password.is_some(), has_password, "{seed}");
    }
}

/// Exports the configuration of one cluster. Returns its config.yaml and what was printed.
fn export(keys: &str) -> String {
    let dir = tempdir().unwrap();
    fs::write(dir.path().join("same"), "hunter2\r\n").unwrap();
    fs::write(dir.path().join("other"), "other\n").unwrap();
    fs::write(dir.path().join("own.yaml"), format!("clusters: [{{name: a, {keys}}}]")).unwrap();

    let mut command = Command::new(env!("CARGO_BIN_EXE_redis-cluster-exporter"));
    let output =
        command.current_dir(&dir).args(["export", "out", "--config.file", "own.yaml"]).output().unwrap();

    let printed = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
    let written =
        fs::read_to_string(dir.path().join("out/config.yaml")).unwrap_or_else(|_| panic!("{printed}"));
    load_yaml(&written);
    written + &printed
}

#[test]
fn export_writes_no_word_that_may_be_the_password() {
    for (own, wanted) in [
        ("", "write the password of \"a\" into a.password"),
        ("password: hunter2", "write the username"),
        ("password_file: same", "write the username"),
        ("password_file: absent", "write the username"),
        ("password_command: [token]", "write the username"),
    ] {
        let text = export(&format!("{SEED}, {own}"));
        assert!(text.contains(wanted), "{own}: {text}");
        assert!(!text.contains("hunter2"), "{own}: {text}");
    }

    assert!(export(&format!("{SEED}, password_file: other")).contains("username: \"hunter2\""));
}

#[test]
fn export_writes_no_argument_of_a_command_line() {
    for (command, program) in [
        ("token --key hunter2", "token"),
        ("['/bin/token hunter2', x]", "/bin/token"),
        ("KEY=hunter2 token", "PROGRAM"),
    ] {
        let text = export(&format!("seeds: ['127.0.0.1:1'], password_command: {command}"));
        assert!(text.contains(&format!("password_command: [\"{program}\"]")), "{text}");
        assert!(!text.contains("hunter2"), "{text}");
        assert!(text.contains("add the arguments"), "{text}");
        assert!(text.contains("no shell splits this text"), "{text}");
    }
}

//! Secrets in wrong places: no output, error or `Debug` text repeats them.

use std::fs;
use std::path::Path;
use std::process::Command;

use rce_config::{Sources, load, web_config};
use tempfile::tempdir;

const SECRET: &str = "hunter2";

/// Runs the program in an empty directory with these files; returns its exit code and everything that it prints.
fn run(files: &[(&str, &str)], arguments: &[&str], environment: &[(&str, &str)]) -> (i32, String) {
    let directory = tempdir().unwrap();
    for (name, text) in files {
        fs::write(directory.path().join(name), text).unwrap();
    }

    let mut command = Command::new(env!("CARGO_BIN_EXE_redis-cluster-exporter"));
    command.env_clear().envs(environment.iter().copied()).args(arguments).current_dir(&directory);
    let output = command.output().unwrap();
    let printed = [output.stdout, output.stderr].concat();
    (output.status.code().unwrap(), String::from_utf8(printed).unwrap())
}

/// What a line of YAML can become if a character is missing, or if the first one of a secret has a meaning in YAML.
const YAML_MISTAKES: [&str; 27] = [
    "hunter2: REST",
    "KEY:hunter2",
    "KEY=hunter2",
    "KEY hunter2",
    "KEY :hunter2",
    "hunter2: KEY",
    "hunter2",
    "- hunter2: 1",
    "KEY: {hunter2: 1}",
    "KEY: {hunter2}",
    "KEY: [{hunter2: 1}]",
    "KEY: [[hunter2]]",
    "KEY: &hunter2",
    "KEY: [&hunter2 ]",
    "KEY: &hunter2 x",
    "KEY: *hunter2",
    "KEY: !hunter2 x",
    "KEY: !!hunter2",
    "KEY: !<hunter2> x",
    "KEY: |hunter2",
    "KEY: \"hunter2",
    "KEY: 'x' hunter2",
    "KEY: @hunter2",
    "KEY: 5s\n      password:hunter2",
    "KEY: \"-----BEGIN PRIVATE KEY-----\\nhunter2/x\"",
    "KEY: redis://:hunter2",
    "KEY: [redis://u:hunter2, 'u:hunter2@h', 'http://u:hunter2@h:1', 'unix:///r?hunter2']",
];

const TOML_MISTAKES: [&str; 12] = [
    "hunter2 = REST",
    "KEY:hunter2",
    "KEY: hunter2",
    "KEY = hunter2",
    "KEY = 'hunter2",
    "KEY hunter2",
    "hunter2 = 1",
    "'KEY`, `hunter2`, expected `' = 1",
    "KEY = { hunter2 = 1 }",
    "KEY = [{ hunter2 = 1 }]",
    "KEY = 'x' hunter2",
    "KEY = 'redis://:hunter2'",
];

/// Replaces each line of a configuration in turn by each mistake, and returns all results.
fn spoil<'a>(text: &'a str, separator: &str, mistakes: &'a [&str]) -> Vec<String> {
    let lines: Vec<&str> = text.lines().collect();
    let mut spoiled = Vec::new();
    for (n, line) in lines.iter().enumerate() {
        let Some((key, rest)) = line.split_once(separator) else { continue };
        let start = key.trim_start_matches([' ', '-']);
        let indent = key.strip_suffix(start).unwrap();
        for mistake in mistakes {
            let mut lines = lines.clone();
            let wrong = format!("{indent}{}", mistake.replace("KEY", start).replace("REST", rest));
            lines[n] = &wrong;
            spoiled.push(lines.join("\n"));
        }
    }

    assert!(spoiled.len() > 100);
    spoiled
}

/// Loads a text as configuration and as web configuration; returns their errors and `Debug` texts.
fn load_text(directory: &Path, name: &str, text: &str) -> String {
    let file = directory.join(name);
    fs::write(&file, text).unwrap();
    let sources = Sources { file: Some(file.clone()), ..Sources::default() };
    let web = web_config::read(&file).outcome;

    let errors = [load(&sources).err(), web.as_ref().err().cloned()];
    let errors = errors.iter().flatten().map(ToString::to_string).collect::<String>();
    format!("{errors}{:?}{web:?}", load(&sources))
}

const YAML: &str = "\
poll:
  interval: 5s
  concurrency: 8
defaults:
  username: monitor
  password: secret
  tls:
    key_file: client.key
    cert_file: client.pem
    server_name: x
  limits:
    clock_skew_seconds: 2m
  checks:
    config_risky:
      severity: P2
  address_map:
    10.0.0.1:6379: 10.0.0.2:6379
  service: auto
  expect:
    nodes: 6
clusters:
  - name: a
    seeds: [10.0.0.1:6379]
    password_command: [/bin/token]
  - seeds: [10.0.0.1:6379]
    name: b
    username_file: user
    password_file: password
shard:
  index: 0
web:
  enable_lifecycle: false
log:
  level: info
";

const WEB_YAML: &str = "\
tls_server_config:
  key: text
  key_file: server.key
  cert_file: server.pem
  min_version: TLS12
  client_auth_type: NoClientCert
  client_allowed_sans: [a]
  cipher_suites: [a]
http_server_config:
  http2: true
  headers:
    X-Frame-Options: deny
    Content-Security-Policy: self
basic_auth_users:
  alice: x
rate_limit:
  interval: 1s
";

const TOML: &str = "\
[poll]
interval = '5s'
[defaults]
password = 'x'
tls = {}
limits = { clock_skew_seconds = 1 }
checks = { config_risky = { severity = 'P2' } }
[[clusters]]
name = 'a'
seeds = ['10.0.0.1:6379']
password_file = 'x'
address_map = { 'a:1' = 'b:1' }
[log]
level = 'info'
";

#[test]
fn files_with_a_secret_in_any_position_are_read_without_printing_it() {
    let directory = tempdir().unwrap();
    for (name, text, separator, mistakes) in [
        ("c.yaml", YAML, ":", &YAML_MISTAKES[..]),
        ("c.yaml", WEB_YAML, ":", &YAML_MISTAKES),
        ("c.toml", TOML, " = ", &TOML_MISTAKES),
    ] {
        for text in spoil(text, separator, mistakes) {
            let printed = load_text(directory.path(), name, &text);
            assert!(!printed.contains(SECRET), "{text}\n{}", printed.replace(SECRET, "<<<<hunter2>>>>"));
        }
    }
}

#[test]
fn other_files_given_as_configuration_are_refused_without_printing_them() {
    for text in [
        "hunter2",
        "hunter2\n",
        "&hunter2",
        "\"hunter2",
        "%hunter2",
        "hunter2: ",
        "12345 hunter2",
        "10.0.0.1:5432:*:monitor:hunter2\n",
        "# secrets\nREDIS_USER=monitor\nREDIS_PASSWORD=hunter2\n",
        "export REDIS_PASSWORD='hunter2'\n",
        "REDIS_PASSWORD: hunter2\n",
        "requirepass hunter2\nuser default on >hunter2 ~* +@all\n",
        "admin:$2y$10$hunter2\n",
        "{\"redis://10.0.0.1:6379\": \"hunter2\"}",
        "ts=2026-11-22T17:51:29Z level=info msg=\"AUTH: hunter2\"\n",
        "{\"msg\":\"hunter2\"}\n{\"msg\":\"hunter2\"}\n",
        "-----BEGIN PRIVATE KEY-----\nhunter2\n-----END PRIVATE KEY-----\n",
        "-----BEGIN hunter2\n",
    ] {
        let good = ("good.yaml", "clusters: [{name: a, seeds: [h]}]");
        for name in ["file", "file.toml"] {
            for arguments in [
                &["config", "check", "--config.file", name][..],
                &["config", "check", "--config.file", name, "--poll.interval", "5s"],
                &["config", "check", "--config.file", "good.yaml", "--web.config.file", name],
                &["--config.file", name, "127.0.0.1:1"],
            ] {
                let (code, printed) = run(&[(name, text), good], arguments, &[]);

                assert_eq!(code, 4, "{text}\n{arguments:?}: {code} {printed}");
                assert!(!printed.contains(SECRET), "{text}\n{arguments:?}: {code} {printed}");
                assert!(printed.contains(&format!("{name}:")), "{printed}");
            }
        }
    }
}

#[test]
fn arguments_with_a_secret_are_refused_without_printing_it() {
    for arguments in [
        &["--cluster.password=hunter2", "h:1"][..],
        &["--cluster.password", "hunter2"],
        &["--password:hunter2"],
        &["--hunter2"],
        &["-phunter2"],
        &["config", "hunter2"],
        &["config", "check", "hunter2"],
        &["help", "hunter2"],
        &["check", "--format", "hunter2"],
        &["config", "check", "--poll.interval", "5s password=hunter2"],
        &["config", "check", "--config.file", "clusters:\n- password: hunter2"],
        &["config", "check", "--web.listen-address", "https://admin:hunter2"],
        &["check", "redis://:hunter2"],
        &["check", "u:hunter2@127.0.0.1:1"],
        &["check", "127.0.0.1:1", "redis://u:hunter2@127.0.0.1:1/x"],
        &["ok-to-stop", "redis://u:hunter2@127.0.0.1:1"],
        &["ok-to-stop", "--exporter", "admin:hunter2", "u:hunter2@127.0.0.1:1"],
        &["plan", "drain", "redis://u:hunter2@127.0.0.1:1"],
        &["config", "from-redis-exporter", "hunter2"],
        &["config", "from-redis-exporter", "--redis.password", "x", "hunter2"],
        &["config", "from-redis-exporter", "--redis.token", "-hunter2"],
        &["config", "from-redis-exporter", "--redis.addr=redis://:hunter2"],
        &["config", "from-redis-exporter", "--redis.addr=u:hunter2@h:1"],
        &["config", "from-redis-exporter", "--tls-client-key-file=-----BEGIN PRIVATE KEY-----hunter2"],
    ] {
        let (code, printed) = run(&[], arguments, &[]);
        assert_eq!(code, 4, "{arguments:?}: {code} {printed}");
        assert!(!printed.contains(SECRET), "{arguments:?}: {code} {printed}");
    }
}

#[test]
fn variables_with_a_secret_are_refused_without_printing_it() {
    for (name, value) in [
        ("CLUSTER__SEEDS", "redis://:x,hunter2@127.0.0.1:1"),
        ("CLUSTER__SEEDS", "redis://:hunter2,x@127.0.0.1:1"),
        ("CLUSTER__SEEDS", "redis://u:hunter2"),
        ("CLUSTER__ADDRESS_MAP", "hunter2"),
        ("CLUSTER__PASSWORD__hunter2", "x"),
        ("CLUSTER__hunter2", "x"),
        ("hunter2", "x"),
        ("hunter2__", "x"),
        ("DEFAULTS__CHECKS__hunter2__SEVERITY", "P9"),
        ("DEFAULTS__TLS", "hunter2"),
        ("DEFAULTS__TLS__KEY_FILE", "-----BEGIN PRIVATE KEY-----\nhunter2"),
        ("LOG", "level:hunter2"),
        ("CONFIG__FILE", "defaults: {password: hunter2}\n"),
    ] {
        let name = format!("REDIS_CLUSTER_EXPORTER_{name}");
        let file = [("c.yaml", "clusters: [{name: a, seeds: ['127.0.0.1:1']}]")];
        let (code, printed) = run(&file, &["config", "check"], &[(&name, value)]);

        let lower = printed.to_lowercase();
        assert_eq!(code, 4, "{name}={value}: {code} {printed}");
        assert!(!lower.contains(SECRET), "{name}={value}: {code} {printed}");
    }
}

/// Passwords and paths can be confused: `check` reads the files, and its report has the errors.
#[test]
fn secret_in_place_of_a_path_is_not_printed() {
    for key in [
        "password_file: hunter2",
        "password_file: a/hunter2",
        "username_file: hunter2\n    password: x",
        "password_command: echo hunter2",
        "password_command: hunter2",
    ] {
        let text = format!("clusters:\n  - name: a\n    seeds: ['127.0.0.1:1']\n    {key}");
        let arguments =
            ["check", "--config.file", "c.yaml", "--poll.interval", "200ms", "--log.level", "trace"];
        let (code, printed) = run(&[("c.yaml", &text)], &arguments, &[]);

        assert!((1..4).contains(&code), "{key}: {code} {printed}");
        assert!(!printed.contains(SECRET), "{key}: {code} {printed}");
    }
}

//! `config from-redis-exporter`: its output is a valid configuration with the same meaning, and contains no password.

use std::fs;
use std::process::Command;

use rce_config::{Cluster, Secret, Sources, load};
use tempfile::tempdir;

/// Runs the command; returns its exit code, standard output and standard error.
fn convert(arguments: &[&str], environment: &[(&str, &str)]) -> (i32, String, String) {
    let mut command = Command::new(env!("CARGO_BIN_EXE_redis-cluster-exporter"));
    command.args(["config", "from-redis-exporter"]).args(arguments);
    let output = command.env_clear().envs(environment.iter().copied()).output().unwrap();
    let text = |bytes| String::from_utf8(bytes).unwrap();
    (output.status.code().unwrap(), text(output.stdout), text(output.stderr))
}

/// The converted configuration, and the one cluster in it after loading.
fn converted(arguments: &[&str], environment: &[(&str, &str)]) -> (String, Cluster) {
    let (text, mut clusters) = converted_clusters(arguments, environment);
    assert_eq!(clusters.len(), 1);
    (text, clusters.remove(0))
}

fn converted_clusters(arguments: &[&str], environment: &[(&str, &str)]) -> (String, Vec<Cluster>) {
    let (code, text, error) = convert(arguments, environment);
    assert_eq!(code, 0, "{arguments:?}");
    assert_eq!(error.as_str(), "", "{arguments:?}");
    assert!(!text.contains("hunter2"), "a password in the output:\n{text}");

    let dir = tempdir().unwrap();
    let file = dir.path().join("config.yaml");
    fs::write(&file, &text).unwrap();

    let config = load(&Sources { file: Some(file), ..Sources::default() });
    let config = config.unwrap_or_else(|errors| panic!("{errors}\n{text}"));
    (text, config.clusters.iter().map(|cluster| Cluster::clone(cluster)).collect())
}

#[test]
fn converts_address_and_credentials_from_flags_and_environment() {
    let variables =
        [("REDIS_ADDR", "redis://10.0.0.1:7000"), ("REDIS_USER", "monitor"), ("REDIS_PASSWORD", "hunter2")];
    let flags =
        ["--redis.addr=redis://10.0.0.1:7000", "-redis.user", "monitor", "--redis.password", "hunter2"];
    let in_address = ["--redis.addr", "redis://monitor:hunter2@10.0.0.1:7000"];

    for (arguments, environment) in [(&[][..], &variables[..]), (&flags, &[]), (&in_address, &[])] {
        let (text, cluster) = converted(arguments, environment);

        assert_eq!(cluster.seeds[0].to_string(), "10.0.0.1:7000", "{text}");
        assert!(
            matches!(&cluster.credentials.password, Some(Secret::File(path)) if path.is_absolute()),
            "{text}"
        );
        assert!(cluster.credentials.username.is_some(), "{text}");
        assert!(cluster.tls.is_none(), "{text}");
        assert!(cluster.command_stats, "{text}");
    }
}

#[test]
fn flags_override_the_environment_and_the_default_address_is_kept() {
    let (_, cluster) = converted(&["--redis.addr=a:1"], &[("REDIS_ADDR", "b:2")]);
    assert_eq!(cluster.seeds[0].to_string(), "a:1");
    assert_eq!(converted(&[], &[]).1.seeds[0].to_string(), "localhost:6379");
}

#[test]
fn converts_tls_settings_only_for_tls_addresses() {
    let flags =
        ["--tls-ca-cert-file=/etc/ca.pem", "--tls-server-name=redis.example.com", "--skip-tls-verification"];

    let (text, cluster) = converted(&[&["--redis.addr=rediss://h:1"], &flags[..]].concat(), &[]);
    let tls = cluster.tls.unwrap();
    assert_eq!(tls.ca_file.unwrap().to_str(), Some("/etc/ca.pem"), "{text}");
    assert_eq!(tls.server_name.as_deref(), Some("redis.example.com"));
    assert!(tls.insecure_skip_verify);

    let (text, cluster) = converted(&flags, &[]);
    assert!(cluster.tls.is_none(), "{text}");
    assert!(text.contains("# --tls-ca-cert-file: redis_exporter uses TLS only if"), "{text}");
}

#[test]
fn names_every_setting_without_a_counterpart() {
    let flags = [
        "--is-cluster",
        "--check-keys=db0=a*",
        "--include-config-metrics=false",
        "--basic-auth-password",
        "hunter2",
    ];
    let variables =
        [("REDIS_EXPORTER_INCL_MODULES_METRICS", "true"), ("REDIS_PASSWORD_FILE", "/run/passwords.json")];

    let (text, _) = converted(&flags, &variables);

    let comments = text.split_once("# Not converted:\n").unwrap().1;
    let names: Vec<_> = comments.lines().map(|line| line.split(' ').nth(1).unwrap()).collect();
    assert_eq!(names, ["REDIS_EXPORTER_INCL_MODULES_METRICS:", "--basic-auth-password:", "--check-keys:"]);
    assert!(text.contains("REDIS_PASSWORD_FILE cannot be read here."), "{text}");
}

#[test]
fn clients_and_key_groups_become_settings() {
    let (_, plain) = converted(&["--export-client-list=false"], &[]);
    let (_, with_flags) = converted(&["--export-client-list", "--check-key-groups", "^(.*):"], &[]);
    let (_, with_variable) = converted(&[], &[("REDIS_EXPORTER_EXPORT_CLIENT_LIST", "true")]);

    assert!(!plain.opt_ins.client_stats && !plain.opt_ins.key_prefixes);
    assert!(with_flags.opt_ins.client_stats && with_flags.opt_ins.key_prefixes);
    assert!(with_variable.opt_ins.client_stats);
}

#[test]
fn unknown_flag_is_a_comment_and_a_warning_without_its_value() {
    for (arguments, warning) in [
        (&["--include-new-metrics"][..], "--include-new-metrics is left out"),
        (&["--redis.token", "hunter2"], "--redis.token is left out"),
        (&["--redis.token=hunter2"], "--redis.token is left out"),
        (&["--redis.token", "--hunter2"], "argument 2 is left out"),
        (&["--redis.password:hunter2"], "argument 1 is left out"),
        (&["-include-new-metrics=hunter2"], "--include-new-metrics is left out"),
        (&["--redis.adr=h"], "did you mean `redis.addr`?"),
    ] {
        let (code, text, error) = convert(&[arguments, &["--redis.addr", "node:7000"]].concat(), &[]);

        assert_eq!(code, 0, "{arguments:?}: {error}");
        assert!(text.contains("node:7000"), "{text}");
        for output in [text, error] {
            assert!(output.contains(warning) && !output.contains("hunter2"), "{output}");
        }
    }
}

#[test]
fn rejects_arguments_that_are_no_flags_and_invalid_addresses() {
    for (arguments, message) in [
        (&["redis://h:1"][..], "wanted flags of redis_exporter"),
        (&["--redis.addr="], "gets its targets from Prometheus"),
        (&["--redis.addr"], "--redis.addr needs a value"),
        (&["--redis.addr=http://u:hunter2@h"], "unknown scheme"),
    ] {
        let (code, text, error) = convert(arguments, &[]);

        assert_eq!(code, 4, "{arguments:?}: {error}");
        assert_eq!(text.as_str(), "", "{arguments:?}: {error}");
        assert!(error.contains(message), "{error}");
        assert!(!error.contains("hunter2"), "{error}");
    }
}

#[test]
fn password_file_is_converted_by_its_content() {
    let dir = tempdir().unwrap();
    let file = dir.path().join("redis-password");
    let variables = [("REDIS_PASSWORD_FILE", file.to_str().unwrap())];

    fs::write(&file, "{hunter2\n").unwrap();
    let (text, cluster) = converted(&[], &variables);
    assert_eq!(cluster.credentials.password, Some(Secret::File(file.clone())));
    assert!(!text.contains("JSON"), "{text}");
    assert!(text.contains("No address was given"), "{text}");

    let nodes = r#"{"redis://a:1": "hunter2", "redis://b:1": "hunter2", "redis://c:1": "", "rediss://u@d:1": "hunter2"}"#;
    fs::write(&file, format!("\u{feff}{nodes}\r\n")).unwrap();
    for arguments in [&[][..], &["--redis.addr="]] {
        let (text, clusters) = converted_clusters(arguments, &variables);

        let [pair, open, tls] = &clusters[..] else { panic!("{text}") };
        assert!(text.contains(r#"seeds: ["a:1", "b:1"]"#), "{text}");
        assert!(text.contains("as JSON"), "{text}");
        assert!(open.credentials.password.is_none(), "{text}");
        assert!(tls.tls.is_some(), "{text}");
        assert!(tls.credentials.username.is_some(), "{text}");
        assert_ne!(pair.credentials.password, tls.credentials.password);
    }

    assert_eq!(converted(&["--redis.addr=b:1"], &variables).1.seeds.len(), 1);

    fs::write(&file, nodes.trim_end_matches('}')).unwrap();
    let (code, _, error) = convert(&[], &variables);
    assert_eq!(code, 4, "{error}");
    assert!(error.contains("line 1: wanted JSON"), "{error}");
    assert!(!error.contains("hunter2"), "{error}");
}

#[test]
fn word_before_the_at_sign_is_never_printed_if_it_may_be_the_password() {
    let dir = tempdir().unwrap();
    let file = dir.path().join("redis-password");
    fs::write(&file, "hunter2\n").unwrap();

    for more in [
        &[][..],
        &["--redis.password=hunter2"],
        &["--redis.password-file", file.to_str().unwrap()],
        &["--redis.password-file=/absent"],
    ] {
        let (text, cluster) = converted(&[&["--redis.addr=redis://hunter2@h"], more].concat(), &[]);
        assert!(cluster.credentials.username.is_none(), "{text}");
        assert!(cluster.credentials.password.is_some(), "{text}");
    }

    let (text, cluster) = converted(&["--redis.addr=redis://monitor@h", "--redis.password=hunter2"], &[]);
    assert!(cluster.credentials.username == Some(Secret::Value("monitor".into())), "{text}");
    assert!(text.contains("Warning"), "{text}");
}

#[test]
fn line_ends_of_windows_change_nothing() {
    let variables = [
        ("REDIS_ADDR", "rediss://h:1"),
        ("REDIS_USER", "monitor"),
        ("REDIS_PASSWORD", "hunter2"),
        ("REDIS_PASSWORD_FILE", ""),
        ("REDIS_EXPORTER_SKIP_TLS_VERIFICATION", "true"),
        ("REDIS_EXPORTER_TLS_CA_CERT_FILE", "/ca.pem"),
        ("REDIS_EXPORTER_LOG_FORMAT", "json"),
    ];
    let with_ends = variables.map(|(name, value)| (name, format!("{value}\r")));
    let with_ends: Vec<_> = with_ends.iter().map(|(name, value)| (*name, value.as_str())).collect();

    assert_eq!(converted(&["--debug\r", "\r"], &with_ends).0, converted(&["--debug"], &variables).0);
}

#[test]
fn password_file_that_is_neither_json_nor_one_password_is_refused() {
    let file = tempfile::NamedTempFile::new().unwrap();
    for text in [
        "// all caches\n{\"redis://a:1\": \"hunter2\"}\n",
        "/* all */ {\"a:1\": \"hunter2\"}",
        "# production\nhunter2\n",
    ] {
        fs::write(&file, text).unwrap();
        let (code, _, error) = convert(&["--redis.password-file", file.path().to_str().unwrap()], &[]);

        assert_eq!(code, 4, "{text}: {error}");
        assert!(error.contains("without comments"), "{text}: {error}");
        assert!(!error.contains("hunter2"), "{text}: {error}");
    }
}

#[test]
fn converts_command_lines_as_units_have_them() {
    for line in [
        "--redis.addr=tcp://10.0.0.1:7000",
        "--redis.addr=10.0.0.1:7000 --is-cluster true",
        "/usr/local/bin/redis_exporter -redis.addr 10.0.0.1:7000",
    ] {
        let (text, cluster) = converted(&Vec::from_iter(line.split(' ')), &[]);
        assert_eq!(cluster.seeds[0].to_string(), "10.0.0.1:7000");
        assert!(!text.contains("Warning"), "{text}");
    }

    let (text, cluster) = converted(&["--skip-tls-verification", "false", "--redis.addr=rediss://db"], &[]);
    assert!(text.contains("turns --skip-tls-verification on"));
    assert!(!cluster.tls.unwrap().insecure_skip_verify);

    let (code, _, error) = convert(&["--redis.password hunter2"], &[]);
    assert_eq!(code, 4, "{error}");
    assert!(error.contains("--redis.password=VALUE"), "{error}");
    assert!(!error.contains("hunter2"), "{error}");
}

#[test]
fn converts_single_keys_and_streams_and_explains_the_others() {
    let flags = [
        "--check-single-keys=db0=celery, bull%3A%7Bmail%7D%3Await,0=a+b%2C%22%0A,db1=other,a=b=c",
        "--check-keys=a*",
    ];
    let variables = [("REDIS_EXPORTER_CHECK_SINGLE_STREAMS", "orders,celery")];

    let (text, cluster) = converted(&flags, &variables);

    let keys = Vec::from_iter(cluster.watched_keys.iter().map(|key| &**key));
    assert_eq!(keys, ["celery", "bull:{mail}:wait", "a b,\"\n", "orders"], "{text}");
    for comment in [
        "item \"db1=other\": only keys of database 0",
        "item \"a=b=c\": wanted NAME or db0=NAME",
        "--check-keys: patterns are not supported",
    ] {
        assert!(text.contains(comment), "{comment}\n{text}");
    }
}

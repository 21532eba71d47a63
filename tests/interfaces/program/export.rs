//! `export`: the files are complete, their programs accept them, and they contain no password.

use std::fs;
use std::path::Path;
use std::process::Command;

use rce_config::{Config, Secret, Sources, load};
use serde_json::{Value, json};
use tempfile::tempdir;

use super::config::without_file_name;
use common::real_servers::available;
use common::tools::{files, run};

/// Runs the command in a directory; returns its exit code and all output.
pub(super) fn export(directory: &Path, arguments: &str) -> (i32, String) {
    let mut command = Command::new(env!("CARGO_BIN_EXE_redis-cluster-exporter"));
    command.env_clear().current_dir(directory).arg("export").args(arguments.split(' '));
    let output = command.output().unwrap();
    (output.status.code().unwrap(), String::from_utf8([output.stdout, output.stderr].concat()).unwrap())
}

fn load_file(file: &Path) -> Config {
    let sources = Sources { file: Some(file.to_owned()), ..Sources::default() };
    without_file_name(load(&sources).unwrap_or_else(|errors| panic!("{errors}")))
}

/// The rules of all groups in a rule file, which must have at least one.
fn list_rules(file: &Value) -> Vec<&Value> {
    let groups = file["groups"].as_array().unwrap();
    let rules = Vec::from_iter(groups.iter().flat_map(|group| group["rules"].as_array().unwrap()));
    assert!(!rules.is_empty());
    rules
}

#[test]
fn writes_all_rules_and_dashboards_with_the_given_labels() {
    let dir = tempdir().unwrap();
    let flags = ". --job 1 --label service=a\"b --node-label pod --web.listen-address :7";

    assert_eq!(export(dir.path(), flags).0, 0);

    let read = |name: &str| fs::read_to_string(dir.path().join(name)).expect(name);
    for (source, ending) in [("alerts", ".rules.yml"), ("dashboards", ".json")] {
        for file in files(source).iter().filter(|file| file.ends_with(ending)) {
            read(&file.replace("alerts/migration", "migration").replace("alerts/", "rules/"));
        }
    }
    assert!(read("prometheus.yml").contains("[\"localhost:7\"]"));
    assert!(read("config.yaml").contains("    # Name of the cluster"));

    let acl = read("acl.txt");
    assert!(acl.contains(" ACL SETUSER monitor on ") && acl.contains("'+config|get'"), "{acl}");
    assert!(acl.contains("passwords (requirepass"), "{acl}");

    let migration = "migration/redis-exporter.rules.yml";
    let rules: Value = serde_saphyr::from_str(&read(migration)).unwrap();
    for rule in list_rules(&rules) {
        assert_eq!(rule["labels"], json!({"job": "1", "service": "a\"b"}));
        assert!(rule["expr"].as_str().unwrap().contains("\"pod\""), "{rule}");
    }

    if available("promtool") {
        let check = |kind, name| run("promtool", &["check", kind, dir.path().join(name).to_str().unwrap()]);
        assert!(check("config", "prometheus.yml").contains("health.rules.yml"));
        check("rules", migration);
    }
}

#[test]
fn configuration_means_the_same_in_another_directory() {
    let dir = tempdir().unwrap();
    let file = dir.path().join("own.yaml");
    let own = "poll: {slow_interval: 20s}\nlog:\n\
        defaults: {tls: {ca_file: ca.pem}, password_file: secret, limits: {memory_used_ratio: 0.7}}\n\
        clusters:\n- {name: a, seeds: ['rediss://[::1]'], address_map: {'10.0.0.1:1': '127.0.0.1:1'}}\n\
        - {name: b, seeds: '127.0.0.1:2, 127.0.0.1:3', tls: null, checks: {big_keys: {enabled: false}}}\n";
    fs::write(&file, own).unwrap();

    let (code, output) = export(dir.path(), "out --config.file own.yaml");

    assert_eq!(code, 0, "{output}");
    let own = load_file(&file);
    let exported = load_file(&dir.path().join("out/config.yaml"));
    assert_eq!(own.clusters, exported.clusters);
    assert_eq!(own.poll, exported.poll);
    let rules = fs::read_to_string(dir.path().join("out/migration/redis-exporter.rules.yml")).unwrap();
    assert!(rules.contains("interval: 20s\n"));
}

#[test]
fn passwords_are_left_out_and_asked_for() {
    let dir = tempdir().unwrap();
    let own = "defaults: {password: hunter2}\nclusters:\n- {name: a, seeds: ['rediss://u:hunter2@127.0.0.1:1']}\n\
        - {name: b, seeds: ['127.0.0.1:2']}\n- {name: c, seeds: ['127.0.0.1:3'], password_command: [echo, hunter2]}\n";
    fs::write(dir.path().join("own.yaml"), own).unwrap();

    let (_, output) = export(dir.path(), ". --config.file own.yaml");

    assert_eq!(output.matches("To do: ").count(), 3, "{output}");
    let file = dir.path().join("config.yaml");
    assert!(!(fs::read_to_string(&file).unwrap() + &output).contains("hunter2"));

    let cluster = &load_file(&file).clusters[0];
    assert_eq!(cluster.credentials.username, Some(Secret::Value("u".into())));
    assert_eq!(cluster.credentials.password, Some(Secret::File(dir.path().join("a.password"))));
    assert!(cluster.tls.is_some());
}

#[test]
fn writes_nothing_if_an_argument_is_wrong() {
    let dir = tempdir().unwrap();
    fs::write(dir.path().join("alertmanager.yml"), "mine").unwrap();

    for (arguments, wanted, message) in [
        ("out --receiver slak", 4, "wanted one of slack, pagerduty"),
        ("out --receiver P4=slack", 4, "as in P1=pagerduty"),
        ("out --email-to nobody", 4, "wanted an address"),
        ("out --smtp-server mail.example.com", 4, "wanted a host and a port"),
        ("alertmanager.yml", 1, "is a file, wanted a directory"),
        ("127.0.0.1:1", 4, "wanted a directory before the seeds"),
        ("redis://:hunter2@localhost", 4, "wanted a directory before the seeds"),
        ("out --label a", 4, "wanted NAME=VALUE"),
        ("out --label instance=a", 4, "set this label themselves"),
        ("out --node-label a.b", 4, "wanted the name of a label"),
    ] {
        let (code, output) = export(dir.path(), arguments);

        assert_eq!(code, wanted, "{code}: {output}");
        assert!(output.contains(message), "{code}: {output}");
        assert!(!output.contains("hunter2"), "{code}: {output}");
    }

    assert_eq!(fs::read_dir(dir.path()).unwrap().count(), 1);

    // A directory can be written a second time.
    assert_eq!(export(dir.path(), "out").0, 0);
    assert_eq!(export(dir.path(), "out").0, 0);
}

#[test]
fn every_alert_links_to_grafana_also_after_the_next_export() {
    let dir = tempdir().unwrap();
    for wrong in ["grafana:3000", "http://a:b@g", "http://g/?orgId=1", "http://g/{{.}}", "http://g/d/abc"] {
        let (code, error) = export(dir.path(), &format!(". --grafana-url {wrong}"));
        assert_eq!(code, 4, "{error}");
        assert!(error.contains("wanted the address of Grafana"), "{error}");
    }

    let read = |name: &str| fs::read_to_string(dir.path().join(name)).unwrap();
    for (flags, has_link) in
        [(". --receiver pagerduty", false), (". --grafana-url https://g/sub/", true), (".", true)]
    {
        assert_eq!(export(dir.path(), flags).0, 0);
        assert_eq!(read("alertmanager.yml").contains("dashboard_url"), has_link);
        for file in ["rules/health.rules.yml", "rules/exporter.rules.yml"] {
            let rules: Value = serde_saphyr::from_str(&read(file)).unwrap();
            for rule in list_rules(&rules) {
                assert_eq!(rule["annotations"]["dashboard_url"].is_string(), has_link, "{rule}");
            }
        }
    }

    // promtool expands the link of a real rule, for an alert with a cluster and for an alert without one.
    let mut rules: Value = serde_saphyr::from_str(&read("rules/health.rules.yml")).unwrap();
    let link = rules["groups"][0]["rules"][0]["annotations"]["dashboard_url"].take();
    let rule = json!({ "alert": "A", "expr": "a", "annotations": { "link": link } });
    let rule_file = json!({ "groups": [{ "name": "a", "rules": [rule] }] });
    fs::write(dir.path().join("a.json"), rule_file.to_string()).unwrap();

    let uid =
        |name: &str| serde_json::from_str::<Value>(&read(name)).unwrap()["uid"].as_str().unwrap().to_owned();
    let of_cluster =
        format!("https://g/sub/d/{}?var-redis_cluster=a%20%26%7C%29%2B", uid("dashboards/cluster.json"));
    let test = json!({ "rule_files": ["a.json"], "tests": [{
        "interval": "1m",
        "input_series": [{ "series": "a{redis_cluster='a &|)+'}", "values": "1" }, { "series": "a", "values": "1" }],
        "alert_rule_test": [{ "eval_time": "0m", "alertname": "A", "exp_alerts": [
            { "exp_labels": { "redis_cluster": "a &|)+" }, "exp_annotations": { "link": of_cluster } },
            { "exp_annotations": { "link": format!("https://g/sub/d/{}", uid("dashboards/fleet.json")) } },
        ] }],
    }] });
    let file = dir.path().join("test.json");
    fs::write(&file, test.to_string()).unwrap();

    if available("promtool") {
        run("promtool", &["test", "rules", file.to_str().unwrap()]);
    }
}

//! The monitoring users of docs/reference/kubernetes.md work on a restarted server.

use serde_json::Value as Json;

use super::denied_settings::check;
use common::real_servers::{Cluster, Standalone, available, cli, server};

/// SHA-256 of `pw`, the password that `check` uses.
const HASH: &str = "30c952fab122c3f9759f02a6d95c3758b246b4fee239957b2d4fee46e26170c4";

/// Each recipe: a text in its YAML block, and the path of its user there.
const RECIPES: [(&str, &str); 3] = [
    ("configmap:", "/redis/configmap"),
    ("kind: ConfigMap", "/data/redis-additional.conf"),
    ("kind: ValkeyCluster", "/spec/users/0/permissions"),
];

/// The line that a recipe adds to the configuration of the servers.
fn read_user(text: &str, path: &str) -> String {
    let page = std::fs::read_to_string(concat!(env!("CARGO_MANIFEST_DIR"), "/docs/reference/kubernetes.md"))
        .unwrap();
    let mut blocks = page.split("```yaml\n").skip(1).filter_map(|rest| rest.split("```").next());
    let yaml: Json = serde_saphyr::from_str(blocks.find(|block| block.contains(text)).unwrap()).unwrap();
    let value = yaml.pointer(path).and_then(Json::as_str).unwrap().trim_end();
    // valkey-operator writes the beginning of the line itself.
    if path.ends_with("permissions") { format!("user monitor on #HASH {value}") } else { value.to_owned() }
}

/// Leaves out the subcommands that the installed server is too old for.
fn without_unknown_commands(line: &str) -> String {
    let server = Standalone::start();
    let is_unknown = |rule: &str| {
        rule.contains('|') && cli(&server.address, None, &["COMMAND", "INFO", &rule[1..]]).is_empty()
    };
    line.split(' ').filter(|rule| !is_unknown(rule)).collect::<Vec<_>>().join(" ")
}

#[test]
fn user_of_each_recipe_survives_a_restart_and_leaves_the_default_user_locked() {
    if !available(&server()) {
        return;
    }

    for (text, path) in RECIPES {
        let line = without_unknown_commands(&read_user(text, path)).replace("HASH", HASH);
        let cluster = Cluster::of(1, 0).password("correct-horse").conf(&line).boot();
        let node = cluster.primary(0);

        cluster.kill(node);
        cluster.start(node);

        assert!(cli(node, None, &["PING"]).starts_with("NOAUTH"), "{line}");
        let as_monitor = |words: &[&str]| cli(node, Some("pw"), &[&["--user", "monitor"], words].concat());
        assert!(as_monitor(&["GET", "key"]).starts_with("NOPERM"), "{line}");
        assert!(as_monitor(&["CONFIG", "GET", "maxmemory"]).starts_with("maxmemory"), "{line}");

        let (_, report) = check(&cluster);
        // Only a user who can read the node table finds that there is a single primary.
        let findings = report["findings"].as_array().unwrap();
        let checks: Vec<&Json> = findings.iter().map(|finding| &finding["check"]).collect();
        assert_eq!(checks, ["too_few_primaries"], "{report}");
    }
}

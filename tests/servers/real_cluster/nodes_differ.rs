//! Differences between real nodes, as `check` and `ok-to-stop` report them.

use serde_json::Value;

use super::denied_settings::{check, create_user, run, seed};
use common::real_servers::{Cluster, available, server, set};

fn list_situations(report: &Value) -> Vec<&str> {
    let findings = report["findings"].as_array().unwrap().iter();
    findings.filter(|it| it["check"] == "nodes_differ").map(|it| it["situation"].as_str().unwrap()).collect()
}

#[test]
fn differences_are_findings_and_risks_of_a_handover() {
    if !available(&server()) {
        return;
    }

    let cluster = Cluster::of(3, 1).boot();
    create_user(&cluster, true);
    cluster.cli(cluster.primary(0), &["ACL", "SETUSER", "app", "on"]);

    let (code, report) = check(&cluster);
    assert_eq!((code, list_situations(&report)), (Some(0), vec![]), "{report:#}");
    assert_eq!(report["notes"], Value::Array(Vec::new()));

    cluster.all(&["ACL", "SETUSER", "monitor", "+acl|users"]);
    set(&cluster, cluster.replica(1), "notify-keyspace-events", "Ex");
    let library = "#!lua name=app\nredis.register_function('one', function() return 1 end)";
    let has_functions = cluster.cli(cluster.primary(0), &["FUNCTION", "LOAD", library]) == "app";
    let expected = ["functions_are_missing", "settings_differ", "users_differ"];
    assert_eq!(list_situations(&check(&cluster).1), expected[usize::from(!has_functions)..]);

    let (_, answer) = run(&["ok-to-stop", "--seed", &seed(&cluster), cluster.primary(0)]);
    assert_eq!(answer.matches("risk: nodes_differ").count(), 1, "{answer}");
    assert!(answer.contains(&format!("app (missing on {})", cluster.replica(0))), "{answer}");
}

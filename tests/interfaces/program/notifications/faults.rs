//! The messages in Slack about common faults. With `RCE_SLACK_TEXTS=DIRECTORY`, they are saved there.

use std::time::Duration;

use rce_analysis::poll_result::PollResult;
use rce_cluster::model::cluster_nodes::FailureFlag;
use serde_json::{Value, json};

use super::alertmanager::Alertmanager;
use super::{SERVICES, convert_alert, unescape};
use common::scenario::Analyzer;
use common::simulated_cluster::Cluster;

const EXPORTER: &str = "redis-cluster-exporter.monitoring:9122";

/// Sends alerts as a group of their own. Returns title and text as the reader sees them.
fn send(alertmanager: &Alertmanager, name: &str, mut alerts: Vec<Value>) -> String {
    let is_group = alerts.len() > 1;
    for alert in &mut alerts {
        alert["labels"]["redis_cluster"] = json!(name);
        // Alertmanager sends an old alert at once, before the others have joined its group.
        if is_group {
            alert.as_object_mut().unwrap().remove("startsAt");
        }
    }

    let message = &alertmanager.send(&alerts)["slack"];
    let text = format!("{}\n{}", message.title, unescape("slack", message).trim_end());

    assert!(text.contains(&format!("<http://{EXPORTER}/clusters/")), "{text}");
    assert!(text.matches('`').count().is_multiple_of(2), "{text}");
    assert!(!text.contains("Step 2"), "{text}");
    text
}

/// Polls a healthy cluster, and then the faulty one until an alert of the check is due.
fn poll_until_due(healthy: &Cluster, cluster: &Cluster, check: &str) -> PollResult {
    let mut analyzer = Analyzer::new();
    analyzer.analyze_without_replays(&healthy.replies());

    for poll in 1..200 {
        let replies = cluster.clone().later(Duration::from_secs(poll * 5)).replies();
        let result = analyzer.analyze_without_replays(&replies);
        if result.alerts.iter().any(|alert| alert.check == check && alert.is_due) {
            return result;
        }
    }
    panic!("{check} is never due");
}

/// The alerts of a check after a healthy cluster has got a fault, and the commands in the first step of the first alert.
fn find_alerts(healthy: &Cluster, cluster: &Cluster, check: &str) -> (Vec<Value>, Vec<String>) {
    let result = poll_until_due(healthy, cluster, check);
    let due = Vec::from_iter(result.alerts.iter().filter(|alert| alert.check == check && alert.is_due));

    let alerts = due.iter().map(|alert| convert_alert(alert, EXPORTER)).collect();
    let mut commands =
        Vec::from_iter(due.iter().map(|alert| list_first_commands(alert.text.as_deref().unwrap())));
    (alerts, commands.remove(0))
}

/// The commands in the first step of an alert's text, which must have a step.
fn list_first_commands(text: &str) -> Vec<String> {
    let text = text.replace('\n', "");
    let first = text.split(" First: ").nth(1).unwrap().split(" Step 2: ").next().unwrap();
    let code = first.split('`').skip(1).step_by(2);
    code.filter(|code| code.contains("redis-cl")).map(str::to_owned).collect()
}

fn fail(mut cluster: Cluster, names: &[&str]) -> Cluster {
    for name in names {
        cluster = cluster.kill(name).seen_by_all(name, FailureFlag::Fail);
    }
    cluster
}

/// Lets these primaries hang and fail, while their replicas may not take over.
fn hang_without_failover(mut cluster: Cluster, names: &[&str]) -> Cluster {
    for name in names {
        cluster = cluster.setting(&name.replace('m', "r"), "cluster-replica-no-failover", "yes");
        cluster = cluster.hang(name).seen_by_all(name, FailureFlag::Fail);
    }
    cluster
}

fn fill_memory(cluster: Cluster, name: &str) -> Cluster {
    let limited = cluster.setting(name, "maxmemory", "1000000000").info(name, "maxmemory", "1000000000");
    limited.info(name, "used_memory", "999000000").info(name, "total_system_memory", "8000000000")
}

#[test]
fn slack_message_about_one_cause_has_the_first_step() {
    let Some(alertmanager) = super::groups::start(&SERVICES[..1], |config| config) else { return };
    let small = Cluster::healthy(3, 1);
    let large = Cluster::healthy(7, 1);
    let three = ["m1", "m2", "m3"];

    let mut found_commands = 0;
    // Each row: the name of the fault, its check, the number of its alerts, and the cluster.
    for (name, check, count, cluster) in [
        ("dead-shard", "slots_uncovered", 1, fail(small.clone(), &["m1", "r1"])),
        ("silent-primary", "slots_uncovered", 1, hang_without_failover(small.clone(), &["m1"])),
        ("failover", "node_failed", 1, fail(small.clone(), &["m1"]).promote("r1")),
        ("split-brain", "split_brain", 1, small.clone().split(&["m1"]).promote("r1").claims("m1", 0..=5460)),
        ("full-memory", "memory_exhaustion", 1, fill_memory(fill_memory(small.clone(), "m1"), "r1")),
        (
            "stuck-migration",
            "migration_stalled",
            1,
            small.clone().open_slot(300, "m1", "m2").key_count("m1", 300, 5),
        ),
        ("three-shards", "slots_uncovered", 3, hang_without_failover(large.clone(), &three)),
        (
            "three-failovers",
            "node_failed",
            3,
            fail(large.clone(), &three).promote("r1").promote("r2").promote("r3"),
        ),
    ] {
        let (alerts, commands) = find_alerts(if count == 1 { &small } else { &large }, &cluster, check);
        assert_eq!(alerts.len(), count, "{name}");

        let text = send(&alertmanager, name, alerts);
        if let Ok(directory) = std::env::var("RCE_SLACK_TEXTS") {
            std::fs::write(format!("{directory}/slack-{name}.txt"), format!("{text}\n")).unwrap();
        }

        assert!(text.contains("\nFirst: "), "{text}");
        assert!(text.contains("10.0.0."), "{text}");
        if count == 1 {
            assert!(commands.iter().all(|command| text.contains(&format!("`{command}`"))), "{text}");
            found_commands += commands.len();
        } else {
            assert!(three.iter().all(|node| text.contains(&cluster.address(node).to_string())), "{text}");
        }
    }
    assert!(found_commands > 0);
}

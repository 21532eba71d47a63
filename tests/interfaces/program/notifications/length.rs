//! A message in Slack has at most 700 characters. With `RCE_SLACK_TEXTS=DIRECTORY`, the messages about faults are saved there.

use std::time::Duration;

use redis_cluster_exporter::checks::CHECKS;
use redis_cluster_exporter::generated::alert_name;
use redis_cluster_exporter::model::cluster_nodes::FailureFlag;
use serde_json::{Value, json};

use super::alertmanager::Alertmanager;
use super::{SERVICES, to_alert, unescape};
use crate::common::real_servers::available;
use crate::common::scenario::Analyzer;
use crate::common::simulated_cluster::Cluster;
use crate::common::tools::tool;

const EXPORTER: &str = "redis-cluster-exporter.monitoring:9122";

fn start_alertmanager() -> Option<Alertmanager> {
    let program = tool("RCE_ALERTMANAGER", "alertmanager");
    available(&program).then(|| Alertmanager::start(&program, &SERVICES[..1]))
}

/// Sends alerts as a group of their own. Returns title and text as the reader sees them, and fails if they are too long.
fn send(alertmanager: &Alertmanager, name: &str, mut alerts: Vec<Value>) -> String {
    let is_group = alerts.len() > 1;
    for alert in &mut alerts {
        alert["labels"]["redis_cluster"] = json!(name);
        let description = alert["annotations"]["description"].as_str().unwrap().split_once(':').unwrap().1;
        alert["annotations"]["description"] = json!(format!("{name}:{description}"));
        // Alertmanager sends an old alert at once, before the others have joined its group.
        if is_group {
            alert.as_object_mut().unwrap().remove("startsAt");
        }
    }
    let message = &alertmanager.send(&alerts)["slack"];
    let text = format!("{}\n{}", message.title, unescape("slack", message).trim_end());
    assert!(message.title.chars().count() + message.text.trim_end().chars().count() <= 700, "{text}");
    assert!(text.contains(&format!("<http://{EXPORTER}/clusters/")), "{text}");
    assert!(text.matches('`').count().is_multiple_of(2) && !text.contains("Step 2"), "{text}");
    text
}

/// The alerts of a check after a healthy cluster has got a fault, and the commands in the first step of the first alert.
fn find_alerts(healthy: &Cluster, cluster: &Cluster, check: &str) -> (Vec<Value>, Vec<String>) {
    let mut analyzer = Analyzer::new();
    analyzer.analyze_without_replays(&healthy.replies());
    let mut polls = (1..200).map(|poll| {
        analyzer.analyze_without_replays(&cluster.clone().later(Duration::from_secs(poll * 5)).replies())
    });
    let result =
        polls.find(|result| result.alerts.iter().any(|it| it.check == check && it.is_due)).expect(check);
    let (mut alerts, mut commands) = (Vec::new(), None);
    for due in result.alerts.iter().filter(|alert| alert.check == check && alert.is_due) {
        let text = due.text.as_deref().unwrap().replace('\n', "");
        let mut alert = to_alert(check, due.severity.as_str(), &text, EXPORTER);
        alert["labels"]["alertname"] = json!(alert_name(CHECKS.iter().find(|it| it.code == check).unwrap()));
        alert["labels"]["redis_shard"] = json!(*due.place.shard);
        alert["labels"]["redis_node"] = json!(*due.place.node);
        alerts.push(alert);
        let first = text.split(" First: ").nth(1).unwrap().split(" Step 2: ").next().unwrap();
        let code = first.split('`').skip(1).step_by(2).filter(|code| code.contains("redis-cl"));
        commands.get_or_insert(Vec::from_iter(code.map(str::to_owned)));
    }
    (alerts, commands.unwrap())
}

fn fail(cluster: Cluster, names: &[&str]) -> Cluster {
    names.iter().fold(cluster, |cluster, name| cluster.kill(name).seen_by_all(name, FailureFlag::Fail))
}

fn fill_memory(cluster: Cluster, name: &str) -> Cluster {
    let limited = cluster.setting(name, "maxmemory", "1000000000").info(name, "maxmemory", "1000000000");
    limited.info(name, "used_memory", "999000000").info(name, "total_system_memory", "8000000000")
}

#[test]
fn slack_message_about_one_cause_has_the_first_step_within_the_limit() {
    let Some(alertmanager) = start_alertmanager() else { return };
    let (small, large) = (Cluster::healthy(3, 1), Cluster::healthy(7, 1));
    let silent = |cluster: Cluster, name: &&str| {
        let unelected = cluster.setting(&name.replace('m', "r"), "cluster-replica-no-failover", "yes");
        unelected.hang(name).seen_by_all(name, FailureFlag::Fail)
    };
    let three = ["m1", "m2", "m3"];
    for (name, check, count, cluster) in [
        ("dead-shard", "slots_uncovered", 1, fail(small.clone(), &["m1", "r1"])),
        ("silent-primary", "slots_uncovered", 1, silent(small.clone(), &"m1")),
        ("failover", "node_failed", 1, fail(small.clone(), &["m1"]).promote("r1")),
        ("split-brain", "split_brain", 1, small.clone().split(&["m1"]).promote("r1").claims("m1", 0..=5460)),
        ("full-memory", "memory_exhaustion", 1, ["m1", "r1"].into_iter().fold(small.clone(), fill_memory)),
        (
            "stuck-migration",
            "migration_stalled",
            1,
            small.clone().open_slot(300, "m1", "m2").key_count("m1", 300, 5),
        ),
        ("three-shards", "slots_uncovered", 3, three.iter().fold(large.clone(), silent)),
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
        assert!(text.contains("\nFirst: ") && text.contains("10.0.0."), "{text}");
        match count {
            1 => assert!(commands.iter().all(|command| text.contains(&format!("`{command}`"))), "{text}"),
            _ => {
                assert!(three.iter().all(|node| text.contains(&cluster.address(node).to_string())), "{text}");
            }
        }
    }
}

#[test]
fn slack_message_loses_sentences_before_it_loses_a_command() {
    let Some(alertmanager) = start_alertmanager() else { return };
    let title = "10.0.0.1:6379 (redis-0) is down, and no replica has taken over: 33 % of the slots are uncovered, and 100 % of \
                 commands fail because of cluster-require-full-coverage.";
    let finding = format!("{title} {}", "Another sentence has some details. ".repeat(5));
    let prose = "Look at the host of `10.0.0.1:6379`. If the server runs there, let it continue, because it has the newest \
                 keys. If the host is dead, promote `10.0.0.4:6379`.";
    let send_with = |name: &str, shards: usize, length: usize| {
        let command = format!("`redis-cluster-exporter repair {}`", "x".repeat(length - 30));
        let text = format!("{finding}First: {prose} {command} Step 2: Start it.");
        let alerts = (1..=shards).map(|shard| {
            let mut alert =
                to_alert("slots_uncovered", "P1", &text.replace(".1:", &format!(".{shard}:")), EXPORTER);
            alert["labels"]["redis_shard"] = json!(shard.to_string().repeat(40));
            alert
        });
        let message = send(&alertmanager, name, alerts.collect());
        let has_command = message.contains(&format!("promote `10.0.0.4:6379`.\n{command}\n"));
        assert_eq!(has_command, message.contains(" repair "), "{message}");
        (has_command, message.contains(prose), message.contains(title), message.contains("some details.\n"))
    };
    assert_eq!(send_with("usual", 1, 170), (true, true, true, true));
    assert_eq!(send_with("three", 3, 220), (true, true, true, false));
    assert_eq!(send_with("kubectl", 1, 300), (true, false, true, false));
    assert_eq!(send_with("long", 1, 370), (true, false, false, false));
    assert_eq!(send_with("older-exporter", 1, 610), (false, false, true, true));
}

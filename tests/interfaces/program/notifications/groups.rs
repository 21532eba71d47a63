//! Which alerts share a message or an incident, how such a message is titled, and its link to the dashboard.

use serde_json::{Value, json};

use super::alertmanager::Alertmanager;
use super::{SERVICES, start_alertmanagers, to_alert};
use common::exporter::CLUSTER;
use common::real_servers::available;
use common::tools::tool;

/// Changes the routes so that all alerts of a cluster and a priority share a group.
fn group_by_cluster(config: String) -> String {
    config.replace("[redis_cluster, alertname,", "[redis_cluster,")
}

pub(super) fn start(services: &'static [&'static str], change: fn(String) -> String) -> Option<Alertmanager> {
    let program = tool("RCE_ALERTMANAGER", "alertmanager");
    available(&program).then(|| Alertmanager::start_with(&program, services, change))
}

fn in_shard(name: &str, priority: &str, shard: &str) -> Value {
    let text = format!("{name} in {shard}.");
    let mut alert = to_alert(&format!("RedisCluster{name}"), priority, &text, "exporter.example");
    alert["labels"]["redis_shard"] = json!(shard);
    alert["annotations"]["summary"] = json!(format!("{name}: it hurts."));
    alert
}

pub(super) fn resolve(mut alert: Value) -> Value {
    alert["endsAt"] = json!("2020-01-01T01:00:00Z");
    alert
}

#[test]
fn full_memory_is_one_incident_in_either_order_and_other_refusals_are_another() {
    let Some(alertmanager) = start(&SERVICES[1..2], |config| config) else { return };
    let find_incident = |alert: Value| alertmanager.send(&[alert])["pagerduty"].incident.clone();
    let refuse_writes = |shard| {
        let mut alert = in_shard("CommandsRefused", "P1", shard);
        alert["labels"]["related_check"] = json!("memory_exhaustion");
        alert
    };

    let first = find_incident(refuse_writes("s1"));

    assert_eq!(find_incident(in_shard("MemoryExhaustion", "P1", "s2")), first);
    assert_eq!(find_incident(refuse_writes("s2")), first);
    assert_ne!(find_incident(in_shard("CommandsRefused", "P1", "s3")), first);
}

#[test]
fn end_of_an_alert_that_was_never_sent_is_in_no_message_of_another_check() {
    let Some(alertmanager) = start(&SERVICES[..1], |config| config) else { return };
    let sent = in_shard("NodeFailed", "P2", "s1");
    alertmanager.send(std::slice::from_ref(&sent));

    let ended = [in_shard("ReplicasMissing", "P2", "s1"), sent].map(resolve);
    let message = &alertmanager.send(&ended)["slack"];

    assert_eq!(message.title, format!("Resolved: P2 {CLUSTER}: NodeFailed in s1."));
    assert!(!message.text.contains("ReplicasMissing"), "{message:#?}");
}

#[test]
fn end_of_an_alert_that_was_never_sent_is_no_title_of_its_group() {
    let Some(alertmanager) = start(&SERVICES[..1], group_by_cluster) else { return };
    for (unsent, shard, title) in
        [("NodeFailed", "s2", "NodeFailed: it hurts."), ("ConfigDrift", "s3", "Several problems.")]
    {
        let sent = in_shard("NodeFailed", "P2", shard);
        alertmanager.send(std::slice::from_ref(&sent));

        let message = &alertmanager.send(&[in_shard(unsent, "P2", "s1"), sent].map(resolve))["slack"];

        assert_eq!(message.title, format!("Resolved: P2 {CLUSTER}: {title} (and 1 more)"));
        assert!(message.text.contains(&format!("NodeFailed in {shard}.")), "{message:#?}");
    }
}

#[test]
fn environments_neither_inhibit_each_other_nor_share_an_incident() {
    let Some(alertmanager) = start(&SERVICES[1..2], |config| config) else { return };
    for label in ["redis_environment", "cluster"] {
        let find_incident = |name, environment| {
            let mut alert = in_shard(name, "P1", "s1");
            alert["labels"][label] = json!(environment);
            let message = &alertmanager.send(&[alert])["pagerduty"];
            assert_eq!(message.title, format!("P1 {CLUSTER} ({environment}): {name} in s1."));
            message.incident.clone()
        };

        find_incident("ClusterUnreachable", "staging");
        assert_ne!(find_incident("SlotsUncovered", "production"), find_incident("SlotsUncovered", "test"));
    }
}

#[test]
fn message_about_full_memory_begins_with_the_refused_commands() {
    let Some(alertmanager) = start(&SERVICES[..1], |config| config) else { return };
    let mut alerts = ["MemoryExhaustion", "CommandsRefused"].map(|name| {
        let mut alert = in_shard(name, "P1", "s1");
        alert["annotations"]["first_step"] = json!("Free memory.");
        alert.as_object_mut().unwrap().remove("startsAt");
        alert
    });
    alerts[1]["labels"]["related_check"] = json!("memory_exhaustion");

    let message = &alertmanager.send(&alerts)["slack"];

    assert_eq!(message.title, format!("P1 {CLUSTER}: CommandsRefused in s1. (and 1 more)"));
    let beginning = format!("First: Free memory.\nAlso firing in {CLUSTER}: MemoryExhaustion in s1.\n");
    assert!(message.text.starts_with(&beginning), "{message:#?}");
}

#[test]
fn title_is_that_of_the_worst_alert_and_no_headline_is_repeated() {
    let mut alerts = Vec::new();
    for (shard, headline) in ["Mild.", "Mild.", "Bad.", "Bad.", "Medium."].into_iter().enumerate() {
        let text = format!("{headline} In shard {shard}. First: Look.");
        let mut alert = to_alert("node_slow", "P2", &text, "exporter.example");
        alert["labels"]["redis_shard"] = json!(shard.to_string());
        alert.as_object_mut().unwrap().remove("startsAt");
        alerts.push(alert);
    }
    alerts[2]["annotations"]["worst"] = json!("true");

    for alertmanager in start_alertmanagers() {
        for message in alertmanager.send(&alerts).into_values() {
            assert_eq!(message.title, format!("P2 {CLUSTER}: Bad. (and 4 more)"));

            let plain = message.text.split("text/html").next().unwrap().replace(&message.title, "");
            for (part, count) in [("Bad.", 0), ("Mild.", 1), ("Medium.", 1), ("In shard 2.", 1)] {
                assert_eq!(plain.matches(part).count(), count, "{part}: {message:#?}");
            }
        }
    }
}

#[test]
fn message_links_to_the_dashboard() {
    let url = "http://grafana.example/d/rediscluster-cluster?var-redis_cluster=a%20b";
    let mut alert = in_shard("NodeFailed", "P2", "s1");
    alert["annotations"]["dashboard_url"] = json!(url);

    for alertmanager in start_alertmanagers() {
        for message in alertmanager.send(std::slice::from_ref(&alert)).into_values() {
            assert!(message.text.contains(url), "{message:#?}");
        }
    }
}

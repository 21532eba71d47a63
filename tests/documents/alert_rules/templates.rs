//! What the templates write about a group whose alerts are in different states. amtool renders them.

use std::fs;
use std::process::Command;

use rce_output::generators::notification_templates;
use serde_json::{Map, Value, json};

use super::installed_program;

/// The templates for the title and the text of each service.
const TEMPLATES: [[&str; 2]; 6] = [
    ["slack.title", "slack.text"],
    ["pagerduty.title", "pagerduty.text"],
    ["opsgenie.title", "opsgenie.text"],
    ["teams.title", "teams.text"],
    ["email.subject", "email.text"],
    ["email.subject", "email.html"],
];

struct Message {
    title: String,
    text: String,
}

/// An alert whose problem is open.
fn firing(headline: &str) -> Value {
    json!({
        "status": "firing",
        "labels": { "redis_cluster": "orders", "priority": "P2", "check": "node_failed" },
        "annotations": { "summary": "Failed node.", "headline": headline, "finding": "It is down.", "first_step": "Start it." },
        "startsAt": "2026-01-01T10:00:00Z",
    })
}

/// An alert that still fires, with the text about the end of its problem.
fn ending(headline: &str, finding: &str) -> Value {
    let mut alert = firing(headline);
    alert["annotations"] = json!({ "summary": "Failed node.", "headline": headline, "finding": finding });
    alert
}

fn resolved(headline: &str, finding: &str, time: &str) -> Value {
    let mut alert = ending(headline, finding);
    alert["status"] = json!("resolved");
    alert["endsAt"] = json!(format!("2026-01-01T{time}:00Z"));
    alert
}

/// Makes an alert one of many clusters that are unreachable together.
fn together(mut alert: Value, cluster: &str) -> Value {
    alert["labels"]["together"] = json!("true");
    alert["labels"]["redis_cluster"] = json!(cluster);
    alert["annotations"]["headline"] = json!("Many clusters are unreachable.");
    alert
}

/// The labels or annotations that all alerts have.
fn find_common(alerts: &[Value], kind: &str) -> Map<String, Value> {
    let mut common = alerts[0][kind].as_object().unwrap().clone();
    common.retain(|name, value| alerts.iter().all(|alert| alert[kind][name] == *value));
    common
}

/// The message of each service about a group, in the order of [`TEMPLATES`].
fn render(alerts: &[Value]) -> Vec<Message> {
    const SEPARATOR: &str = "=====";
    let Some(amtool) = installed_program("RCE_AMTOOL", "amtool") else { return Vec::new() };

    let group = json!({
        "alerts": alerts,
        "commonLabels": find_common(alerts, "labels"),
        "commonAnnotations": find_common(alerts, "annotations"),
    });
    let directory = tempfile::tempdir().unwrap();
    fs::write(directory.path().join("group.json"), group.to_string()).unwrap();
    fs::write(directory.path().join("all.tmpl"), notification_templates()).unwrap();

    let calls = TEMPLATES.map(|[title, text]| {
        format!(
            "{{{{ template \"redis_cluster.{title}\" . }}}}\n{{{{ template \"redis_cluster.{text}\" . }}}}"
        )
    });
    let output = Command::new(amtool)
        .current_dir(&directory)
        .args(["template", "render", "--template.glob=all.tmpl", "--template.data=group.json"])
        .arg(format!("--template.text={}", calls.join(SEPARATOR)))
        .output()
        .unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));

    let mut messages = Vec::new();
    for message in String::from_utf8(output.stdout).unwrap().split(SEPARATOR) {
        let (title, text) = message.split_once('\n').unwrap();
        messages.push(Message { title: title.to_owned(), text: text.to_owned() });
    }

    assert_eq!(messages.len(), TEMPLATES.len());
    messages
}

#[test]
fn resolution_leads_with_the_alert_that_ended_last() {
    let older = resolved("Ended at 10:11.", "Record 1111.", "10:15");
    let newer = resolved("Ended at 10:22.", "Record 2222.", "10:25");
    // This alert has expired with its last text.
    let mut older_with_step = older.clone();
    older_with_step["annotations"]["first_step"] = json!("Start it.");

    for alerts in [[older.clone(), newer.clone()], [newer.clone(), older], [older_with_step, newer]] {
        for Message { text, .. } in render(&alerts) {
            let (first, others) = text.split_once("Also resolved in orders: ").unwrap();
            assert!(first.contains("Ended at 10:22. Record 2222."), "{text}");
            assert!(others.starts_with("Ended at 10:11."), "{text}");
            assert!(!text.contains("1111"), "{text}");
        }
    }
}

#[test]
fn ended_problem_is_neither_called_nor_counted_as_firing() {
    let alerts = [ending("Ended at 10:16.", ""), firing("Node a has failed."), firing("Node b has failed.")];

    for (Message { title, text }, [_, template]) in render(&alerts).into_iter().zip(TEMPLATES) {
        assert_eq!(title, "P2 orders: Node a has failed. (and 1 more)");
        let (_, after_firing) = text.split_once("Also firing in orders: Node b has failed.").unwrap();
        assert!(after_firing.contains("Also in orders: Ended at 10:16."), "{text}");

        let has_counts = text.starts_with("2 firing, 1 ending, 0 resolved\n");
        assert_eq!(has_counts, template == "pagerduty.text", "{text}");
    }
}

#[test]
fn open_problem_without_a_text_comes_before_an_ended_one() {
    let mut without_text = firing("");
    without_text["annotations"] =
        json!({ "summary": "Failed node.", "description": "Open the status page." });

    for Message { title, text } in render(&[ending("Ended at 10:16.", "Record 1111."), without_text]) {
        assert_eq!(title, "P2 orders: Failed node.");
        assert!(text.contains("Open the status page."), "{text}");
    }
}

#[test]
fn many_ended_problems_leave_room_for_the_open_ones() {
    let mut alerts = Vec::from_iter((10..22).map(|minute| ending(&format!("Ended at 10:{minute}."), "")));
    alerts.extend([firing("Node a has failed."), firing("Node b has failed.")]);

    for Message { text, .. } in render(&alerts) {
        assert!(text.contains("Also firing in orders: Node b has failed."), "{text}");
        assert_eq!(text.matches("Also ").count(), 9, "{text}");
    }
}

#[test]
fn cluster_that_replies_again_is_not_listed_as_unreachable() {
    let mut without_text = firing("");
    without_text["annotations"] = json!({});
    let alerts = [
        together(resolved("", "Ended at 10:11.", "10:15"), "a"),
        together(ending("", "Ended at 10:16."), "b"),
        together(firing(""), "c"),
        together(without_text, "d"),
    ];

    for Message { title, text } in render(&alerts) {
        assert_eq!(title, "P2: Many clusters are unreachable. (and 1 more)");
        for line in ["Clusters: c, d", "Alert ending for: b", "Alert resolved for: a"] {
            assert!(text.contains(line), "{text}");
        }
    }

    for Message { title, .. } in render(&alerts[..2]) {
        assert_eq!(title, "P2: Many clusters were unreachable at once.");
    }
}

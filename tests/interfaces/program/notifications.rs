//! Notifications as people get them: a real Alertmanager sends the exporter's texts to mocks of the services.

mod alertmanager;
mod faults;
mod groups;

use std::time::Duration;

use rce_analysis::alerts::Alert;
use rce_diagnosis::checks::CHECKS;
use rce_output::generators::alert_name;
use serde_json::{Value, json};

use alertmanager::{Alertmanager, Message};
use common::exporter::{CLUSTER, Exporter};
use common::fake_cluster::Served;
use common::real_servers::available;
use common::scenario::{Analyzer, commands};
use common::simulated_cluster::Cluster;
use common::tools::{program_name, run, tool};

const SERVICES: [&str; 5] = ["slack", "pagerduty", "opsgenie", "email", "teams"];

/// The installed Alertmanager, which may be too old for Teams, and the newer one of `scripts/setup`.
fn start_alertmanagers() -> impl Iterator<Item = Alertmanager> {
    let installed = program_name("RCE_ALERTMANAGER", "prometheus-alertmanager");
    let programs = [(installed, &SERVICES[..4]), (tool("RCE_ALERTMANAGER", "alertmanager"), &SERVICES[..])];
    programs
        .into_iter()
        .filter(|(program, _)| available(program))
        .map(|(it, names)| Alertmanager::start(&it, names))
}

/// An alert with a made-up text, which has at most one step.
fn to_alert(check: &str, priority: &str, text: &str, exporter: &str) -> Value {
    let (summary, step) = text.split_once(" First: ").unwrap_or((text, ""));
    let (headline, finding) = summary.split_at(summary.find(". ").map_or(summary.len(), |end| end + 1));
    json!({
        "labels": { "alertname": check, "check": check, "redis_cluster": CLUSTER, "priority": priority },
        "annotations": {
            "description": format!("{CLUSTER}: {text}"),
            "headline": headline, "finding": finding.trim_start(), "first_step": step,
            "status_url": format!("http://{exporter}/clusters/{CLUSTER}"),
            "runbook_url": format!("http://{exporter}/runbooks/{check}"),
        },
        "startsAt": "2020-01-01T00:00:00Z",
    })
}

/// An alert of the exporter, as the rules make it.
fn convert_alert(due: &Alert, exporter: &str) -> Value {
    let message = due.message.as_ref().unwrap();
    let check = CHECKS.iter().find(|check| check.code == due.check).unwrap();
    let text = due.text.as_ref().unwrap().replace('\n', "");

    let mut alert = to_alert(due.check, due.severity.as_str(), &text, exporter);
    alert["labels"]["alertname"] = json!(alert_name(check));
    alert["labels"]["redis_shard"] = json!(*due.place.shard);
    alert["labels"]["redis_node"] = json!(*due.place.node);
    alert["annotations"]["summary"] = json!(check.summary);
    alert["annotations"]["headline"] = json!(message.headline);
    alert["annotations"]["finding"] = json!(message.finding);
    alert["annotations"]["first_step"] = json!(message.first_step);
    if message.is_worst {
        alert["annotations"]["worst"] = json!("true");
    }
    alert
}

/// The alert of a check that is due in a cluster, as the rules make it, and its first command.
fn find_alert(cluster: &Cluster, check: &str, exporter: &str) -> (Value, String) {
    let mut analyzer = Analyzer::new();
    for poll in 0..200 {
        let checked = analyzer.poll(&cluster.clone().later(Duration::from_secs(poll * 5)));
        if checked.is_due(check) == Some(true) {
            let alert = checked.0.alerts.iter().find(|alert| alert.check == check && alert.is_due).unwrap();
            return (convert_alert(alert, exporter), commands(&checked, check)[0].replace(" --yes", ""));
        }
    }
    panic!("{check} is never due");
}

/// The text as the reader sees it.
fn unescape(service: &str, message: &Message) -> String {
    match service {
        "slack" => message.text.replace("&lt;", "<").replace("&gt;", ">").replace("&amp;", "&"),
        "teams" => {
            message.text.split("\\\\").map(|part| part.replace('\\', "")).collect::<Vec<_>>().join("\\")
        }
        _ => message.text.clone(),
    }
}

fn assert_links_work(message: &Message, exporter: &Exporter, check: &str) {
    let start = format!("http://{}", exporter.address);
    let paths =
        message.text.split(&start).skip(1).filter_map(|rest| rest.split(['|', ')', '"', '\n']).next());
    let paths = std::collections::BTreeSet::from_iter(paths.map(str::to_owned));

    let page = format!("/clusters/{CLUSTER}");
    assert_eq!(Vec::from_iter(&paths), [&page, &format!("/runbooks/{check}")]);
    for path in paths {
        assert_eq!(exporter.get(&path, "").unwrap().code, 200, "{path}");
    }
}

#[test]
fn page_and_ticket_have_priority_node_command_and_links_until_they_are_resolved() {
    let served = Served::start(Cluster::healthy(1, 1));
    let exporter = Exporter::start(&[&served.seed("m1")]);

    let named = Cluster::healthy(3, 1).hostname("m1", "redis-0.redis.shop.svc.cluster.local");
    let split = named.clone().split(&["m1"]).claims("r1", 0..=5460);
    let risky = named.setting("m1", "cluster-node-timeout", "500");
    // Each case: check, priority, the alert with its command, and its level in Slack, PagerDuty and Opsgenie.
    let cases = [
        (
            "split_brain",
            "P1",
            find_alert(&split, "split_brain", &exporter.address),
            ["danger", "critical", "P1"],
        ),
        (
            "config_risky",
            "P3",
            find_alert(&risky, "config_risky", &exporter.address),
            ["#439fe0", "info", "P3"],
        ),
    ];

    for alertmanager in start_alertmanagers() {
        for (check, priority, (mut alert, command), levels) in cases.clone() {
            let messages = alertmanager.send(&[alert.clone()]);

            assert_eq!(Vec::from_iter(SERVICES[..3].iter().map(|name| &messages[name].level)), levels);
            for (service, message) in messages {
                let text = unescape(service, &message);
                assert!(message.title.starts_with(&format!("{priority} {CLUSTER}: ")), "{message:#?}");
                assert!((message.title.clone() + &text).contains("10.0.0.1:6379 (redis-0"), "{message:#?}");
                assert!(text.contains("First: "), "{command}: {message:#?}");
                assert!(text.contains(&format!("\n`{command}`")), "{command}: {message:#?}");
                assert!(!text.contains("` `"), "two commands in one line: {message:#?}");
                assert_links_work(&message, &exporter, check);
            }

            alert["endsAt"] = json!("2020-01-01T01:00:00Z");
            for (service, message) in alertmanager.send(&[alert]) {
                let level = message.level.to_lowercase();
                assert!(service == "email" || ["good", "resolved"].contains(&&*level), "{message:#?}");
                // Opsgenie closes the alert without a message.
                if service != "opsgenie" {
                    assert!(
                        message.title.starts_with(&format!("Resolved: {priority} {CLUSTER}: ")),
                        "{message:#?}"
                    );
                    assert!(
                        (message.title.clone() + &message.text).contains("10.0.0.1:6379"),
                        "{message:#?}"
                    );
                    assert!(!message.text.contains("redis-cli"), "{message:#?}");
                    assert_links_work(&message, &exporter, check);
                }
            }
        }
    }
}

#[test]
fn large_group_stays_within_the_limits_and_has_one_whole_step() {
    let command = format!("redis-cli CONFIG SET a '*' && echo {} >/dev/null", "_x".repeat(300));
    let steps = format!(" First: Run: `{command}` (Caution: one.)");
    let mut alerts = Vec::new();
    for node in 10..40 {
        let text = format!(
            "Nöde 10.0.0.{node}:6379 has {}much. Second sentence.{steps}",
            "10.0.0.1:6379 ".repeat(15)
        );
        let mut alert = to_alert("node_slow", "P2", &text, "exporter.example");
        alert["labels"]["redis_node"] = json!(node.to_string());
        // Alertmanager sends an old alert at once, before the others have joined its group.
        alert.as_object_mut().unwrap().remove("startsAt");
        alerts.push(alert);
    }

    for alertmanager in start_alertmanagers() {
        for (service, message) in alertmanager.send(&alerts) {
            let title = &message.title;
            let text = unescape(service, &message);
            let is_cut_after_word = title.ends_with(":6379… (and 29 more)") && title.chars().count() <= 130;
            assert_eq!(is_cut_after_word, service == "opsgenie", "{message:#?}");
            if service != "email" {
                assert!(title.len() <= 1024, "{message:#?}");
                assert!(message.text.len() < 8000, "{message:#?}");
            }

            let plain = text.split("text/html").next().unwrap();
            let count = |part: &str| plain.matches(part).count();
            assert_eq!(count(&format!("`{command}` (Caution: one.)")), 1, "{message:#?}");
            assert_eq!(count("redis-cli"), 1, "{message:#?}");
            assert_eq!(count("Also firing"), 9, "{message:#?}");
        }
    }
}

#[test]
fn alert_about_clients_does_not_join_the_group_of_another_alert() {
    let failed = to_alert("RedisClusterNodeFailed", "P2", "Node has failed.", "exporter.example");
    let failing = to_alert("RedisClusterRequestsFailing", "P2", "Requests fail.", "exporter.example");
    let alertmanager = tool("RCE_ALERTMANAGER", "alertmanager");
    if available(&alertmanager) {
        let alertmanager = Alertmanager::start(&alertmanager, &SERVICES[..1]);
        alertmanager.send(&[failed]);

        assert_eq!(alertmanager.send(&[failing])["slack"].title, format!("P2 {CLUSTER}: Requests fail."));
    }
}

#[test]
fn webhook_gets_the_alert_and_its_end() {
    let program = tool("RCE_ALERTMANAGER", "alertmanager");
    if !available(&program) {
        return;
    }
    let alertmanager = Alertmanager::start(&program, &["webhook"]);
    let mut alert = to_alert("RedisClusterNodeFailed", "P2", "Node has failed.", "exporter.example");

    let firing = alertmanager.send(&[alert.clone()]);
    alert["endsAt"] = json!("2020-01-01T01:00:00Z");
    let resolved = alertmanager.send(&[alert]);

    assert_eq!(firing["webhook"].title, "Node has failed.");
    assert_eq!(firing["webhook"].level, "firing");
    assert_eq!(resolved["webhook"].level, "resolved");
}

#[test]
fn owner_is_in_the_title_and_clusters_that_are_unreachable_together_share_one_message() {
    let cause = "Many clusters are unreachable at once: the exporter's own network may be the cause.";
    let mut alerts = Vec::new();
    for number in 0..200 {
        let cluster = format!("cluster-{number:03}");
        let labels = json!({ "alertname": "RedisClusterClusterUnreachable", "priority": "P1", "together": "true",
            "redis_cluster": cluster, "redis_owner": "<a>", "redis_environment": "test" });
        let annotations =
            json!({ "headline": cause, "finding": "No node replies.", "first_step": "Test a node." });
        alerts.push(json!({ "labels": labels, "annotations": annotations }));
    }

    let mut alone = to_alert("node_slow", "P2", "Node is slow.", "exporter.example");
    alone["labels"]["redis_environment"] = json!("test");

    for alertmanager in start_alertmanagers() {
        for (service, message) in alertmanager.send(&alerts) {
            let text = unescape(service, &message);
            let owner = match service {
                "slack" => "&lt;a&gt;",
                "teams" => r"\<a>",
                _ => "<a>",
            };

            assert!(
                service == "email" || message.title == format!("P1 ({owner}, test): {cause} (and 199 more)"),
                "{message:#?}"
            );
            assert!(text.contains("Clusters: cluster-000, cluster-001, "), "{message:#?}");
            assert!(!text.contains("cluster-050"), "{message:#?}");
            assert!(text.contains("No node replies."), "{message:#?}");
            assert!(text.contains("First: Test a node."), "{message:#?}");
            assert!(!text.contains("cluster-001 ("), "{message:#?}");
        }

        for message in alertmanager.send(std::slice::from_ref(&alone)).into_values() {
            assert_eq!(message.title, format!("P2 {CLUSTER} (test): Node is slow."));
        }
    }
}

#[test]
fn text_from_servers_stays_text() {
    let name = "<!channel> <a href=x>a</a> *b* [c](http://d) {{ .e }} &lt;";
    let text = format!("User {name} differs. Again: {name} # f");
    let alert = to_alert("nodes_differ", "P3", &text, "exporter.example");

    for alertmanager in start_alertmanagers() {
        for (service, Message { title, text, .. }) in alertmanager.send(std::slice::from_ref(&alert)) {
            let wanted = match service {
                "slack" => {
                    "&lt;!channel&gt; &lt;a href=x&gt;a&lt;/a&gt; `*b*` [c](http://d) {{ .e }} &amp;lt;"
                }
                "teams" => r"\<!channel> \<a href=x>a\</a> \*b\* \[c](http://d) {{ .e }} &lt;",
                "opsgenie" => "&lt;!channel> &lt;a href=x>a&lt;/a> *b* [c](http://d) {{ .e }} &lt;",
                "email" => "&lt;!channel&gt; &lt;a href=x&gt;a&lt;/a&gt; *b* [c](http://d) {{ .e }} &amp;lt;",
                _ => name,
            };
            assert!(text.contains(&format!("Again: {wanted} # f")), "{service}: {text}");
            assert!(!["slack", "teams"].contains(&service) || !title.contains(" <"), "{service}: {title}");
        }
    }
}

#[test]
fn printed_command_sends_a_test_page_and_other_alerts_have_their_summary() {
    for alertmanager in start_alertmanagers() {
        let about_exporter = json!({
            "labels": { "alertname": "RedisClusterExporterAbsent", "priority": "P2" },
            "annotations": { "summary": "No exporter: none is scraped.", "description": "For long. First: look." },
        });
        for message in alertmanager.send(&[about_exporter]).into_values() {
            assert_eq!(message.title, "P2: No exporter: none is scraped.");
            assert!(message.text.contains("For long."), "{message:#?}");
            assert!(message.text.contains(" First: look."), "{message:#?}");
        }

        let command =
            alertmanager.printed.lines().last().unwrap().replace("localhost:9093", &alertmanager.address);
        run("sh", &["-c", &command]);

        for message in alertmanager.await_messages().into_values() {
            assert_eq!(message.title, "P1 test: This is a test page.");
        }
    }
}

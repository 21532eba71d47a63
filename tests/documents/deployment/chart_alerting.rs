//! The chart with kube-prometheus-stack: the AlertmanagerConfig, the links of alerts, and the label `release`.

use std::process::Command;

use serde_json::{Value, json};

use super::chart::{CHART, find, render};
use super::rendered::parse_objects;
use super::{as_text, at, list, yaml};
use common::tools::helm;

fn render_example(helm: &str, example: &str) -> Vec<Value> {
    parse_objects(&render(helm, CHART, &[&format!("--values={CHART}/ci/{example}-values.yaml")]))
}

/// Matchers as the operator writes them for Alertmanager.
fn format_matchers(matchers: &Value) -> Value {
    let format = |it: &Value| format!("{}{}{}", as_text(&it["name"]), as_text(&it["matchType"]), it["value"]);
    list(matchers).iter().map(format).collect()
}

#[test]
fn routes_and_inhibition_rules_are_those_of_the_example() {
    let Some(helm) = helm() else { return };

    let objects = parse_objects(&render(&helm, CHART, &["--set=alertmanagerConfig.enabled=true"]));
    let spec = &find(&objects, "AlertmanagerConfig")["spec"];
    let example = yaml("alerts/alertmanager.example.yml");

    let rules = list(&spec["inhibitRules"]).iter().map(|rule| {
        let [source, target] = ["sourceMatch", "targetMatch"].map(|key| format_matchers(&rule[key]));
        json!({ "source_matchers": source, "target_matchers": target, "equal": rule["equal"] })
    });
    assert_eq!(Value::from_iter(rules), example["inhibit_rules"]);

    let routes = list(at(spec, "/route/routes"));
    assert_eq!(routes.len(), 4);
    for (route, wanted) in routes.iter().zip(list(at(&example, "/route/routes"))) {
        assert_eq!(format_matchers(&route["matchers"]), wanted["matchers"]);
        for (key, wanted_key) in
            [("receiver", "receiver"), ("groupBy", "group_by"), ("groupWait", "group_wait")]
        {
            assert_eq!(route[key], wanted[wanted_key]);
        }
    }
}

#[test]
fn each_priority_has_its_receivers_with_their_secrets() {
    let Some(helm) = helm() else { return };

    let objects = render_example(&helm, "receivers");
    let spec = &find(&objects, "AlertmanagerConfig")["spec"];

    for (pointer, key) in [
        ("/receivers/1/pagerdutyConfigs/0/routingKey", "pagerduty.key"),
        ("/receivers/1/slackConfigs/0/apiURL", "slack.url"),
        ("/receivers/2/opsgenieConfigs/0/apiKey", "opsgenie.key"),
        ("/receivers/2/webhookConfigs/0/urlSecret", "webhook.url"),
        ("/receivers/3/msteamsv2Configs/0/webhookURL", "teams.url"),
        ("/receivers/3/emailConfigs/0/authPassword", "email.password"),
    ] {
        assert_eq!(*at(spec, pointer), json!({ "name": "redis-alerts", "key": key }));
    }

    let sizes = list(&spec["receivers"]).iter().map(|receiver| receiver.as_object().unwrap().len() - 1);
    assert_eq!(Vec::from_iter(sizes), [0, 2, 2, 2, 0]);
    assert_eq!(at(spec, "/receivers/4/name"), at(spec, "/route/routes/0/receiver"));
    assert_eq!(
        *at(spec, "/route/routes/2/groupBy"),
        json!(["redis_cluster", "alertname", "redis_environment", "cluster"])
    );

    // The operator loads no file with templates.
    let text = as_text(at(spec, "/receivers/1/slackConfigs/0/text"));
    assert!(super::text("alerts/notifications.tmpl").contains(text));
    assert!(!spec.to_string().contains("{{ template"));
}

#[test]
fn all_objects_have_the_release_and_targets_the_url() {
    let Some(helm) = helm() else { return };

    let objects = render_example(&helm, "receivers");
    for object in &objects {
        assert_eq!(at(object, "/metadata/labels/release"), "kube-prometheus-stack", "{}", object["kind"]);
    }

    let rule = at(find(&objects, "ServiceMonitor"), "/spec/endpoints/0/relabelings/0");
    assert_eq!(rule["targetLabel"], "exporter_url");
    assert_eq!(rule["replacement"], "https://redis.example.com");

    let objects = render_example(&helm, "all");
    assert_eq!(
        at(find(&objects, "ScrapeConfig"), "/spec/relabelings/0/replacement"),
        "https://${1}.example.com"
    );
}

#[test]
fn alerts_link_to_grafana_if_its_address_is_set() {
    let Some(helm) = helm() else { return };

    let enabled = "--set=prometheusRule.enabled=true,alertmanagerConfig.enabled=true,alertmanagerConfig.receivers={pagerduty}";
    for (url, links) in [("", 2), ("https://g/", 3)] {
        let objects = parse_objects(&render(&helm, CHART, &[enabled, &format!("--set=grafanaUrl={url}")]));

        let pager = at(find(&objects, "AlertmanagerConfig"), "/spec/receivers/1/pagerdutyConfigs/0");
        assert_eq!(list(&pager["pagerDutyLinkConfigs"]).len(), links);

        let rules = find(&objects, "PrometheusRule").to_string();
        assert_eq!(rules.contains("https://g/d/rediscluster-"), !url.is_empty());
        assert!(rules.len() < 256 * 1024, "`kubectl apply` keeps the object in an annotation");
    }
}

#[test]
fn wrong_values_are_explained() {
    let Some(helm) = helm() else { return };

    for (value, message) in [
        ("alertmanagerConfig.receivers={slak}", "wanted one of email, opsgenie"),
        ("alertmanagerConfig.receivers={P4=slack}", "as in P1=pagerduty"),
        ("alertmanagerConfig.receivers={email}", "needs a recipient"),
        ("alertmanagerConfig.fields.mail.to=a", "fields has \"mail\""),
        ("prometheusRule.enabled=true,grafanaUrl=https://a:b@g", "without a login"),
        ("exporterUrl=redis.example.com", "wanted a URL"),
    ] {
        let enabled = "--set=alertmanagerConfig.enabled=true,serviceMonitor.enabled=true";
        let output = Command::new(&helm).args(["template", CHART, enabled, "--set", value]).output().unwrap();

        let error = String::from_utf8_lossy(&output.stderr);
        assert!(!output.status.success(), "{value}: {error}");
        assert!(error.contains(message), "{value}: {error}");
    }
}

#[test]
fn chart_renders_without_the_new_defaults_as_in_an_upgrade_that_reuses_values() {
    let Some(helm) = helm() else { return };

    let old = "--set=alertmanagerConfig=null,exporterUrl=null,releaseLabel=null,serviceMonitor.enabled=true";
    assert!(!render(&helm, CHART, &[old]).contains("AlertmanagerConfig"));

    let enabled = "--set=alertmanagerConfig.enabled=true,alertmanagerConfig.receivers=null,alertmanagerConfig.fields=null";
    assert!(render(&helm, CHART, &[enabled]).contains("slackConfigs"));
}

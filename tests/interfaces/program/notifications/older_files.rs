//! Rules and templates of different versions give a usable message together.

use serde_json::Value;

use super::alertmanager::Alertmanager;
use super::groups::{resolve, start};
use super::{SERVICES, find_alert, unescape};
use crate::common::simulated_cluster::Cluster;

fn find_split_brain() -> (Value, String) {
    let split = Cluster::healthy(3, 1).split(&["m1"]).claims("r1", 0..=5460);
    find_alert(&split, "split_brain", "exporter.example")
}

fn assert_command_until_the_end(alertmanager: &Alertmanager, alert: Value, command: &str) {
    for (service, message) in alertmanager.send(std::slice::from_ref(&alert)) {
        assert!(message.title.contains("Split brain"), "{message:#?}");
        assert!(unescape(service, &message).contains(&format!("`{command}`")), "{message:#?}");
    }

    for message in alertmanager.send(&[resolve(alert)]).into_values() {
        assert!(!message.text.contains('`'), "{message:#?}");
    }
}

#[test]
fn templates_print_the_description_of_older_rules() {
    let Some(alertmanager) = start(&SERVICES, |config| config) else { return };
    let (mut alert, command) = find_split_brain();
    let annotations = alert["annotations"].as_object_mut().unwrap();
    annotations.retain(|name, _| !["headline", "finding", "first_step"].contains(&&**name));

    assert_command_until_the_end(&alertmanager, alert, &command);
}

#[test]
fn released_templates_read_the_description_of_these_rules() {
    const FILE: &str = concat!("'", env!("CARGO_MANIFEST_DIR"), "/tests/released/0.8.0/notifications.tmpl'");
    let Some(alertmanager) = start(&SERVICES, |config| config.replace("templates/*.tmpl", FILE)) else {
        return;
    };
    let (alert, command) = find_split_brain();
    assert_command_until_the_end(&alertmanager, alert, &command);
}

//! An incident in the running program: its routes, and its lines in the log.

use serde_json::Value as Json;

use common::exporter::{CLUSTER, Exporter};
use common::fake_cluster::Served;
use common::real_servers::await_that;
use common::simulated_cluster::Cluster;

/// Waits for a line of the log with this name and these fields.
fn await_line(exporter: &Exporter, event: &str, fields: &[(&str, &str)]) -> Json {
    let is_wanted =
        |line: &Json| line["event"] == event && fields.iter().all(|(key, value)| line[*key] == *value);

    let mut found = None;
    await_that(&format!("the log has {event} {fields:?}"), || {
        let log = exporter.log();
        let mut lines = log.lines().filter_map(|line| serde_json::from_str::<Json>(line).ok());
        found = lines.find(is_wanted);
        found.is_some()
    });
    found.unwrap()
}

#[test]
fn incident_is_logged_and_served_after_its_end() {
    let mut served = Served::start(Cluster::healthy(3, 1));
    let wrapper = ["env", "REDIS_CLUSTER_EXPORTER_POLL__SLOW_INTERVAL=1s"];
    let exporter = Exporter::start_through(&wrapper, &["--log.format", "json", &served.seed("m1")]);
    exporter.fresh();

    served.change(|cluster| cluster.setting("m2", "timeout", "7"));
    await_line(&exporter, "setting_changed", &[("setting", "timeout"), ("before", "0"), ("value", "7")]);

    served.change(|cluster| cluster.info("r2", "run_id", "new").info("r2", "uptime_in_seconds", "1"));
    await_line(&exporter, "node_restarted", &[("node", &served.label("r2"))]);

    let mut healthy = None;
    served.change(|cluster| {
        healthy = Some(cluster.clone());
        cluster.claims("r1", 0..=5460)
    });
    let fields = [("cluster", CLUSTER), ("check", "split_brain"), ("priority", "P1")];
    let opened = await_line(&exporter, "finding_opened", &fields);
    assert!(opened["summary"].as_str().unwrap().starts_with("Split brain"));
    await_line(&exporter, "alert_due", &fields);

    served.change(|_| healthy.unwrap());
    let closed = await_line(&exporter, "finding_closed", &fields);
    assert!(closed["seconds"].as_u64().unwrap() >= 9);
    let id = await_line(&exporter, "incident_ended", &fields)["id"].clone();

    let page = format!("/clusters/{CLUSTER}/incidents/{id}");
    assert!(exporter.get(&format!("/api/v1/clusters/{CLUSTER}/incidents"), "").unwrap().body.contains(&page));
    for (path, beginning) in [(page.clone(), "<!DOCTYPE html>"), (format!("{page}.md"), "## Incident in ")] {
        let body = exporter.get(&path, "").unwrap().body;
        assert!(body.starts_with(beginning), "{body}");
        assert!(body.contains("timeout changed from 0 to 7"), "{body}");
    }
    for path in [format!("{page}0"), format!("{page}.txt"), format!("/clusters/nobody/incidents/{id}")] {
        assert_eq!(exporter.get(&path, "").unwrap().code, 404, "{path}");
    }
}

//! Changes of the wall clock: they change the times that are shown, and no computed value.

use std::time::{SystemTime, UNIX_EPOCH};

use serde_json::Value;

use super::{REACHABLE, cluster_metric, start_clusters, wait_until_reachable};
use common::exporter::{CLUSTER, Exporter};
use common::samples::Samples;
use common::simulated_servers::Deviation;

const POLLS: &str = "rediscluster_exporter_polls_total";

/// Allowed difference in seconds: far more than a poll takes, far less than the changes of the clock.
const TOLERANCE: f64 = 30.0;

/// Seconds since the Unix epoch, by the machine's clock.
fn now() -> f64 {
    SystemTime::now().duration_since(UNIX_EPOCH).expect("after 1970").as_secs_f64()
}

fn json(exporter: &Exporter, path: &str) -> Value {
    serde_json::from_str(&exporter.get(path, "").expect("a response").body).expect("JSON")
}

fn events(exporter: &Exporter) -> Vec<Value> {
    let all = json(exporter, &format!("/api/v1/clusters/{CLUSTER}/events"));
    all["events"].as_array().expect("a list").clone()
}

/// Checks that all times shown are current, by a clock that is `ahead` seconds ahead of the machine's.
fn assert_current_time(exporter: &Exporter, samples: &Samples, ahead: f64) {
    let is_near = |what: &str, shown: f64| {
        let off = now() + ahead - shown;
        assert!((-1.0..TOLERANCE).contains(&off), "{what} is {off} s ago with the clock at {ahead:+} s");
    };
    is_near("the last poll", samples.value("rediscluster_poll_timestamp_seconds", &[]));
    is_near("the start", samples.value("process_start_time_seconds", &[]));
    is_near(
        "the configuration",
        samples.value("rediscluster_exporter_config_last_reload_success_timestamp_seconds", &[]),
    );

    let cluster = &json(exporter, &format!("/api/v1/clusters/{CLUSTER}"))["clusters"][0];
    is_near("the check results", cluster["judged_at"].as_f64().expect("a number"));
    assert_eq!(cluster["stale"], false);
    for event in events(exporter) {
        is_near("an event", event["at"].as_f64().expect("a number"));
    }
}

/// Checks for two polls that nothing is missing, stale or unhealthy, and that no finding appears.
fn assert_unaffected(exporter: &Exporter, ahead: f64, happened: &[Value]) {
    let polls = |samples: &Samples| cluster_metric(samples, POLLS, CLUSTER).expect("it is configured");
    let begin = polls(&exporter.scrape());

    exporter.until("two more polls", |samples| {
        assert_eq!(cluster_metric(samples, REACHABLE, CLUSTER), Some(3.0));
        assert_eq!(samples.all("rediscluster_node_up", &[]).count(), 3, "series of nodes are missing");
        let unknown = samples.value("rediscluster_check_unknown", &[("check", "redirect_storm")]);
        assert_eq!(unknown, 0.0, "rates are unknown");
        assert_eq!(exporter.get("/-/healthy", "").map(|response| response.code), Some(200));
        assert_current_time(exporter, samples, ahead);
        polls(samples) >= begin + 2.0
    });

    assert_eq!(events(exporter).len(), happened.len(), "a finding was opened or closed");
}

#[test]
fn changed_wall_clock_changes_only_the_shown_times() {
    let fleet = start_clusters(1);
    let seed = fleet.address(0).to_string();
    let interval = ["--poll.interval", "1s", "--poll.timeout", "900ms", &*seed];
    let Some(exporter) = Exporter::with_wall_clock("+0", &interval) else { return };
    wait_until_reachable(&exporter, CLUSTER);

    fleet.deviate(1, Deviation::Silent);
    exporter.until("one node is missing", |samples| cluster_metric(samples, REACHABLE, CLUSTER) == Some(2.0));

    fleet.deviate(1, Deviation::None);
    exporter.until("rates are known", |samples| {
        cluster_metric(samples, REACHABLE, CLUSTER) == Some(3.0)
            && samples.value("rediscluster_check_unknown", &[("check", "redirect_storm")]) == 0.0
    });

    let happened = events(&exporter);
    assert!(!happened.is_empty());

    for ahead in [0.0, 60.0, 86_400.0, -3600.0] {
        exporter.set_wall_clock(&format!("{ahead:+}"));
        assert_unaffected(&exporter, ahead, &happened);
    }
}

#[test]
fn shows_the_right_time_after_a_start_in_1970() {
    let fleet = start_clusters(1);
    let seed = fleet.address(0).to_string();
    let Some(exporter) = Exporter::with_wall_clock("@1970-01-01 00:00:30", &[&seed]) else { return };

    let samples = wait_until_reachable(&exporter, CLUSTER);
    let shown = samples.value("rediscluster_poll_timestamp_seconds", &[]);
    assert!(shown < 86_400.0 * 2.0, "{shown}: wanted the time of the wrong clock");

    exporter.set_wall_clock("+0");
    assert_current_time(&exporter, &exporter.scrape(), 0.0);
}

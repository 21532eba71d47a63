//! A state file stops growing, however many nodes are replaced.

use std::ops::Range;
use std::time::Duration;

use rce_cluster::model::address::{Address, Target};
use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::event_log::EventLog;

use super::timeline::{Timeline, failed};
use common::simulated_cluster::Cluster;

/// Gives a node the id and the address of the server with this number.
fn place_server(cluster: Cluster, name: &str, number: u64) -> Cluster {
    let id = NodeId::parse(format!("{number:040x}").as_bytes()).unwrap();
    let address = Address::new(&format!("10.1.{}.{}", number / 250, number % 250 + 1), 6379);
    cluster.with_id(name, id).at(name, &address)
}

fn poll_each_minute(timeline: &mut Timeline, cluster: &Cluster, minutes: u64) {
    timeline.analyzer.setup.interval = Duration::from_secs(60);
    for _ in 0..minutes {
        timeline.seconds += 60;
        let replies = cluster.clone().later(Duration::from_secs(timeline.seconds)).replies();
        timeline.analyzer.analyze_without_replays(&replies);
    }
}

/// The cluster in which the server with this number is the first primary. With each number, another replica has restarted and a setting
/// has changed, so that all four groups of events fill up.
fn build_cluster(number: u64) -> Cluster {
    let cluster = place_server(Cluster::healthy(3, 1), "m1", number);
    let cluster = place_server(cluster, "r1", number + 1).epoch("m1", 10 + number);
    let cluster = cluster.info("r3", "run_id", &number.to_string());
    cluster.setting("m2", "maxclients", &(10_000 + number).to_string())
}

/// Lets these servers die one after the other, each as the first primary. Ten of them make one incident, whose record is then full.
/// Returns the bytes of the state file at the end.
fn replace_servers(timeline: &mut Timeline, numbers: Range<u64>) -> usize {
    for number in numbers {
        let cluster = build_cluster(number);
        let begins_incident = number % 10 == 0;
        poll_each_minute(timeline, &cluster, if begins_incident { 10 } else { 1 });

        let cluster = failed(cluster, "m1");
        poll_each_minute(timeline, &cluster, 2);
        poll_each_minute(timeline, &cluster.promote("r1"), 1);
    }

    let seeds = [Target::Unix("/seed".into())];
    timeline.analyzer.history.to_state(&seeds).unwrap().to_bytes().unwrap().len()
}

#[test]
fn state_file_stops_growing_while_nodes_are_replaced() {
    let mut timeline = Timeline::new();

    let full = replace_servers(&mut timeline, 10..400);
    let result = timeline.poll(&build_cluster(400), 1).0;
    assert_eq!(result.history.event_log.newest_first().len(), 4 * EventLog::MAX_PER_GROUP);
    assert!(result.incidents.len() >= 30, "{} incidents", result.incidents.len());

    let later = replace_servers(&mut timeline, 400..700);

    // The histories for forecasts still grow. Keeping only the id of each departed node would add 12 kB.
    assert!(later < full + 10_000, "{full}, and later {later}");
    assert!(
        (650_000..750_000).contains(&later),
        "the reference gives 0.7 MB, and the file has {later} bytes"
    );
}

//! A primary that takes a second for each request: polls go on, and all keys are counted in the end.

use std::time::Duration;

use rce_cluster::model::reply::Reply;

use super::fault_test::reachable;
use common::exporter::Exporter;
use common::fake_cluster::Served;
use common::fake_node::Fault;
use common::simulated_cluster::Cluster;

/// The last slots that the second and the third primary own.
const LAST: [(&str, &str); 2] = [("m2", "10921"), ("m3", "16383")];

#[test]
fn polls_go_on_while_keys_of_a_slow_primary_are_counted() {
    let served = Served::start(Cluster::healthy(3, 1));
    for name in served.names() {
        served.node(&name).set_reply("DBSIZE", Reply::Int(0));
        served.node(&name).set_reply("CLUSTER COUNTKEYSINSLOT", Reply::Int(0));
    }
    served.node("m1").set_fault(Fault::Slow(Duration::from_secs(1)));

    let pace = ["--poll.interval", "2s", "--poll.timeout", "1900ms"];
    let exporter = Exporter::start(&[&pace[..], &[&*served.seed("m1")]].concat());
    exporter.until("all nodes reply", |samples| reachable(samples) == 6.0);

    let is_counted = |(node, slot): (&str, &str)| {
        let last = format!("CLUSTER COUNTKEYSINSLOT {slot}");
        served.node(node).commands().contains(&last)
    };

    let mut polls = 0;
    while polls < 6 || !LAST.into_iter().all(is_counted) {
        exporter.until("a new result, in good health", |samples| {
            assert_eq!(exporter.get("/-/healthy", "").expect("an answer").code, 200);
            samples.value("rediscluster_exporter_polls_total", &[]) > f64::from(polls)
        });
        polls += 1;
    }
}

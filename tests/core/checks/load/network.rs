//! Cuts, lost packets and full links are told apart from each other, and from stalls.

use rce_cluster::model::node_snapshot::pings::Scope::{EachConnection, OneConnection};

use super::workload::Work::{self, Counter, Cpu, Lost, Ping, Queued};
use super::workload::with;
use super::{USUAL, Workload, describe, firing};
use common::scenario::CheckedPoll;
use common::simulated_cluster::Cluster;

const BURST: Work = Counter("total_net_output_bytes", 2e6);
const DELAYS: [Work; 4] = [Ping(400, EachConnection); 4];

/// The stalls of the first primary after a fault of 70 s without clients. Its counter of wake-ups grows at this `rate` meanwhile.
fn count_stalls(
    fault: fn(Cluster, &str) -> Cluster,
    counter: &'static str,
    rate: f64,
    bus_pings: u64,
) -> u64 {
    let usual = with(&USUAL, &[Counter(counter, 30.0)]);
    let mut workload = Workload::unobserved();
    let healthy = workload.cluster.clone().info("m1", "configured_hz", "10");
    // Like Redis 7.0, the node counts no cycles, unless they are the `counter`.
    let healthy = healthy.info("m1", "eventloop_cycles", "?");
    let with_pings = |count: u64| {
        healthy.clone().cluster_info("m1", "cluster_stats_messages_ping_sent", &count.to_string())
    };

    workload.cluster = with_pings(0);
    workload.poll(&usual, 6);
    workload.cluster = fault(healthy.clone(), "m1");
    workload.poll(&[Counter(counter, rate)], 14);
    workload.cluster = with_pings(bus_pings);
    workload.poll(&usual, 2).0.history.loads[0].stall_totals.unwrap().0
}

#[test]
fn node_behind_a_cut_was_blocked_only_if_its_timer_stood_still() {
    assert_eq!(count_stalls(Cluster::black_hole, "total_reads_processed", 0.0, 10), 0);
    assert_eq!(count_stalls(Cluster::black_hole, "eventloop_cycles", 10.0, 10), 0);
    assert_eq!(count_stalls(Cluster::black_hole, "eventloop_cycles", 0.0, 10), 1);
}

#[test]
fn silent_node_that_kept_pinging_its_peers_was_not_blocked() {
    assert_eq!(count_stalls(Cluster::hang, "total_reads_processed", 0.0, 70), 0);
    assert_eq!(count_stalls(Cluster::hang, "total_reads_processed", 0.0, 10), 1);
}

fn lose(workload: &mut Workload, lost: u64, polls: usize) -> CheckedPoll {
    workload.poll(&with(&USUAL, &[Lost(lost), Queued(1300), Ping(70, OneConnection)]), polls)
}

#[test]
fn heavy_loss_is_an_alert_that_calls_no_server_slow() {
    for nodes in [vec!["m1"], vec!["m1", "m2", "m3"]] {
        let mut workload = Workload::new();
        workload.nodes.clone_from(&nodes);

        let checked = lose(&mut workload, 4, 30);
        assert_eq!(firing(&checked), [""; 0]);
        assert_eq!(checked.is_due("node_unreachable"), Some(true));

        let findings = checked.findings("node_unreachable");
        assert_eq!(findings.len(), nodes.len());
        assert_eq!(
            findings[0].headline,
            "Packet loss holds up 20 % of the exporter's requests to 10.0.0.1:6379."
        );

        assert!(workload.poll(&with(&USUAL, &[Lost(0)]), 3).is_clear("node_unreachable"));
    }
}

#[test]
fn light_or_short_loss_sends_no_alert() {
    let mut workload = Workload::new();
    let checked = lose(&mut workload, 2, 60);
    assert!(checked.is_clear("node_unreachable"));
    assert_eq!(firing(&checked), [""; 0]);

    lose(&mut workload, 10, 6);
    assert_ne!(lose(&mut workload, 0, 12).is_due("node_unreachable"), Some(true));
}

#[test]
fn heavy_loss_explains_a_missed_poll_but_no_long_silence() {
    let mut workload = Workload::new();
    lose(&mut workload, 8, 8);

    workload.cluster = workload.cluster.clone().hang("m1");
    assert_eq!(describe(&workload.poll(&USUAL, 1), "node_unreachable").0, "packets_are_lost");
    assert_eq!(describe(&workload.poll(&USUAL, 3), "node_unreachable").0, "no_reply");
}

/// Every fourth poll has the work of a `burst`, and the others have the work `between`.
fn repeat_bursts(workload: &mut Workload, burst: &[Work], between: &[Work], times: usize) -> CheckedPoll {
    let usual =
        with(&USUAL, &[Counter("total_net_output_bytes", 1e4), Counter("total_net_input_bytes", 0.0)]);
    workload.poll(&with(&usual, between), 3);
    let checked = workload.poll(&with(&usual, burst), 1);
    if times > 1 { repeat_bursts(workload, burst, between, times - 1) } else { checked }
}

#[test]
fn delays_in_bursts_of_traffic_are_a_full_link() {
    let mut workload = Workload::unobserved();
    let checked = repeat_bursts(&mut workload, &with(&DELAYS, &[BURST]), &[], 7);

    let (situation, summary) = describe(&checked, "node_slow");
    assert_eq!(situation, "link_is_full");
    assert!(summary.contains("up to 2.0 MB/s while replies waited, and 10.0 kB/s otherwise"), "{summary}");
    assert_eq!(checked.is_due("node_slow"), Some(true));

    assert_eq!(firing(&workload.poll(&USUAL, 9)), [""; 0]);
}

#[test]
fn link_is_not_full_unless_only_its_bursts_are_delayed() {
    let delayed_burst = with(&DELAYS, &[BURST]);
    let cases: [(&str, &[Work], &[Work]); 6] = [
        ("no delay", &[BURST], &[]),
        ("no traffic", &DELAYS, &[]),
        ("steady traffic", &delayed_burst, &[BURST]),
        ("steady delays", &delayed_burst, &DELAYS),
        ("light loss", &[BURST, Ping(600, OneConnection)], &[]),
        ("busy thread", &with(&delayed_burst, &[Cpu(0.4)]), &[]),
    ];

    for (name, burst, between) in cases {
        let mut workload = Workload::unobserved();
        repeat_bursts(&mut workload, &[], &[], 1);
        assert_eq!(firing(&repeat_bursts(&mut workload, burst, between, 7)), [""; 0], "{name}");
    }
}

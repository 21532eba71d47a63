//! Tests the simulated servers: no check fires while they are healthy, and every deviation shows where it should.

use std::sync::Arc;
use std::time::Duration;

use common::simulated_servers::{Deviation, Fleet, RequestCounts, Shape};
use rce_analysis::history::History;
use rce_analysis::poll_result::PollResult;
use rce_cluster::model::address::{Address, Target};
use rce_cluster::model::finding::CheckState;
use rce_config::{Cluster, Poll};
use rce_polling::poll::{Poller, PollerContext};

const CLUSTERS: Shape = Shape { clusters: 2, primaries: 5, replicas: 1 };

fn poller(fleet: &Fleet, cluster: usize) -> Poller {
    poller_with_timeout(fleet, cluster, Duration::from_secs(1))
}

fn poller_with_timeout(fleet: &Fleet, cluster: usize, timeout: Duration) -> Poller {
    let seed = fleet.address(cluster * CLUSTERS.nodes());
    let seeds = vec![Target::Tcp(Address::new(&seed.ip().to_string(), seed.port()))];
    let cluster = Arc::new(Cluster { name: "fleet".into(), seeds, ..common::node_client::cluster() });
    let poll = Poll {
        interval: Duration::from_secs(2),
        timeout,
        slow_interval: Duration::from_secs(2),
        sweep_interval: Duration::from_secs(300),
        concurrency: 64,
    };
    Poller::new(&cluster, poll, History::default(), PollerContext::default())
}

/// Code and summary of all findings.
fn findings(result: &PollResult) -> Vec<String> {
    let found = result.problems.check_results().iter().flat_map(|check_result| {
        let code = check_result.check.code;
        check_result.state.findings().iter().map(move |found| format!("{code}: {}", found.summary()))
    });
    found.collect()
}

/// Codes of the checks whose result is unknown.
fn unknown_checks(result: &PollResult) -> Vec<&str> {
    let unknown = result
        .problems
        .check_results()
        .iter()
        .filter(|check_result| matches!(check_result.state, CheckState::Unknown(_)));
    unknown.map(|check_result| check_result.check.code).collect()
}

/// CLUSTER INFO of a node: number of known nodes, and of slots whose owner it flags PFAIL.
fn cluster_info_counts(result: &PollResult, fleet: &Fleet, node: usize) -> (u64, Option<u64>) {
    let is_it = |address: &Address| *address.host == *fleet.address(node).ip().to_string();
    let mut members = result.view.members.iter();
    let member = members.find(|member| member.announced_address.as_ref().is_some_and(is_it)).unwrap();
    let info = member.snapshot.as_ref().unwrap().cluster_info.as_ref().unwrap();
    (info.known_nodes, info.lines.text("cluster_slots_pfail").and_then(|text| text.parse().ok()))
}

#[tokio::test]
async fn healthy_clusters_have_no_findings_and_growing_counters() {
    let fleet = Fleet::start(CLUSTERS, 0).unwrap();
    for cluster in 0..CLUSTERS.clusters {
        let mut poller = poller(&fleet, cluster);

        let first = poller.poll().await;
        assert_eq!(first.view.members.len(), CLUSTERS.nodes());
        assert_eq!(first.view.count_reachable(), CLUSTERS.nodes());
        assert_eq!(first.view.node_tables.len(), 1);

        poller.count_all_keys(Duration::from_secs(60)).await;
        let second = poller.poll().await;
        assert_eq!(findings(&second), Vec::<String>::new());

        // Rates may need more time between two polls.
        let unknown = unknown_checks(&second);
        let with_rates = [
            "redirect_storm",
            "clients_rejected",
            "gossip_rate_high",
            "load_imbalanced",
            "config_risky",
            "shard_overloaded",
            "node_saturated",
            "node_stalled",
        ];
        assert!(unknown.iter().all(|check| with_rates.contains(check)), "{unknown:?}");

        let commands = |result: &PollResult| {
            let info = result.view.members[0].snapshot.as_ref().unwrap().info.clone().unwrap();
            info.text("total_commands_processed").unwrap().parse::<u64>().unwrap()
        };
        assert!(commands(&second) > commands(&first));
        assert!(second.history.replication.lags.iter().flatten().count() > 0, "replicas have a lag");
    }

    assert!(fleet.heard_by_all().tables >= 4 * CLUSTERS.nodes() as u64);
}

#[tokio::test]
async fn deviation_shows_on_one_node_only() {
    let fleet = Fleet::start(CLUSTERS, 0).unwrap();
    let mut poller = poller(&fleet, 0);
    let slots = Some(3277);
    let size = CLUSTERS.nodes() as u64;

    for (act, known, suspected) in [
        (Deviation::Suspects(1), size, slots),
        (Deviation::Suspects(6), size, Some(0)),
        (Deviation::Outdated(1), size, Some(0)),
        (Deviation::Forgets(6), size - 1, Some(0)),
    ] {
        poller.poll().await;
        fleet.deviate(4, act);
        let result = poller.poll().await;

        assert_eq!(result.view.node_tables.len(), 2, "{act:?}");
        assert_eq!(result.view.node_tables[1].reported_by.len(), 1, "{act:?}");
        assert_eq!(cluster_info_counts(&result, &fleet, 4), (known, suspected), "{act:?}");
        assert_eq!(cluster_info_counts(&result, &fleet, 3), (size, Some(0)), "{act:?}");

        fleet.deviate(4, Deviation::None);
    }

    fleet.deviate(7, Deviation::Promoted);
    let result = poller.poll().await;
    assert_eq!(result.view.node_tables.len(), 2);
    assert_eq!(cluster_info_counts(&result, &fleet, 7), (size, Some(0)));
    assert!(!findings(&result).is_empty());

    fleet.deviate(7, Deviation::Silent);
    assert_eq!(poller.poll().await.view.count_reachable(), CLUSTERS.nodes() - 1);

    fleet.deviate(7, Deviation::None);
    let before = fleet.heard(7);
    assert_eq!(poller.poll().await.view.count_reachable(), CLUSTERS.nodes());
    let RequestCounts { tables, bytes, .. } = fleet.heard(7);
    assert!(tables > before.tables && bytes > before.bytes);
}

#[tokio::test]
async fn split_brain_in_a_large_cluster_is_confirmed_by_new_tables_and_then_kept() {
    let fleet = Fleet::start(Shape { clusters: 1, primaries: 101, replicas: 1 }, 0).unwrap();
    let mut poller = poller_with_timeout(&fleet, 0, Duration::from_secs(600));
    poller.poll().await;

    fleet.deviate(150, Deviation::Promoted);
    let mut polls = Vec::new();
    for _ in 0..5 {
        let before = fleet.heard(49).tables;
        let is_open = findings(&poller.poll().await).iter().any(|it| it.starts_with("split_brain"));
        polls.push((is_open, fleet.heard(49).tables > before));
    }

    assert_eq!(polls[..2], [(false, true), (true, true)]);
    assert!(polls[2..].iter().all(|(is_open, _)| *is_open) && polls.contains(&(true, false)), "{polls:?}");
}

#[tokio::test]
async fn all_tables_are_read_again_although_no_poll_has_time_for_all() {
    let fleet = Fleet::start(Shape { clusters: 1, primaries: 101, replicas: 1 }, 0).unwrap();
    let mut poller = poller_with_timeout(&fleet, 0, Duration::from_secs(6));
    poller.poll().await;

    for node in 1..202 {
        fleet.deviate(node, Deviation::SuspectsSlowly(0, Duration::from_millis(300)));
    }

    let mut flags = Vec::new();
    while flags.last() != Some(&201) {
        assert!(flags.len() < 20, "{flags:?}");
        let result = poller.poll().await;
        flags.extend(result.view.members.iter().map(|node| node.flagged_by).max());
    }

    assert!(flags.len() > 1);
}

#[tokio::test]
async fn nodes_without_a_table_are_asked_although_the_time_for_tables_is_over() {
    let fleet = Fleet::start(Shape { clusters: 1, primaries: 101, replicas: 1 }, 0).unwrap();
    let mut poller = poller_with_timeout(&fleet, 0, Duration::from_secs(6));
    let deviate_all_but_the_seed = |deviation| {
        for node in 1..202 {
            fleet.deviate(node, deviation);
        }
    };
    // With eight tables in 300 ms, the three seconds for tables are enough for 88 nodes.
    let slow = Deviation::Delayed(Duration::from_millis(300));

    deviate_all_but_the_seed(slow);
    assert_eq!(poller.poll().await.view.count_reachable(), 202, "in the first poll");

    deviate_all_but_the_seed(Deviation::Silent);
    assert_eq!(poller.poll().await.view.count_reachable(), 1);

    deviate_all_but_the_seed(slow);
    assert_eq!(poller.poll().await.view.count_reachable(), 202, "when the nodes return");
}

//! Identity of nodes: one node with two addresses, without an address, or with another name.

use std::sync::Arc;
use std::time::Duration;

use common::scenario::{Analyzer, evidence};
use common::simulated_cluster::{Cluster, START};
use rce_analysis::history::History;
use rce_analysis::poll_result::{self, AnalysisSettings, PollResult};
use rce_cluster::commands::Replies;
use rce_cluster::model::address::{Address, AddressTranslator, Target};
use rce_cluster::model::event_log::TopologyChange;

fn analyze(naming: &AddressTranslator, replies: &[Replies], history: &mut History) -> PollResult {
    let setup = AnalysisSettings {
        cluster: Arc::from("sim"),
        naming: naming.clone(),
        interval: Duration::from_secs(5),
        ..AnalysisSettings::default()
    };
    poll_result::analyze(&setup, replies, history, START, Duration::ZERO)
}

#[test]
fn node_behind_a_seed_alias_is_shown_with_its_own_address() {
    let cluster = Cluster::healthy(3, 0);
    let own = Target::Tcp(cluster.address("m1"));

    // One alias sorts before the addresses of all nodes, the other after them.
    for alias in ["10.0.0.0", "lb.example"] {
        let mut replies = cluster.replies();
        let mut seed = replies.iter().find(|replies| replies.target == own).unwrap().clone();
        seed.target = Target::Tcp(Address::new(alias, 6379));
        replies.push(seed);
        replies.sort_by(|a, b| a.target.cmp(&b.target));

        let result = analyze(&AddressTranslator::default(), &replies, &mut History::default());

        assert_eq!(result.view.members.len(), 3);
        let snapshot = result.view.member(cluster.id("m1")).unwrap().snapshot.as_ref().unwrap();
        assert_eq!(snapshot.target, own, "with the alias {alias}");
    }
}

/// The replies of a cluster, and those of a server that runs with a copy of the files of `name`.
fn with_copy(cluster: &Cluster, name: &str) -> Vec<Replies> {
    let address = Address::new("10.0.9.9", 6379);
    let copy = cluster.clone().at(name, &address).info(name, "run_id", "copy").info(name, "db0", "keys=0");
    let mut replies = cluster.replies();
    replies.push(copy.replies_of(name));
    replies
}

#[test]
fn two_servers_with_the_same_node_id_are_reported() {
    let cluster = Cluster::healthy(3, 1).info("m1", "db0", "keys=1000,expires=0,avg_ttl=0");

    for (name, code) in [("m1", "split_brain"), ("r1", "membership_disagrees")] {
        let mut analyzer = Analyzer::new();
        analyzer.poll(&cluster);

        for _ in 0..2 {
            // Peers change between the two addresses.
            let flapping = cluster.clone().told("m2", name, |row| {
                row.address = Some(Address::new("10.0.9.9", 6379));
                row.link_up = false;
            });

            let checked = analyzer.replies(&with_copy(&flapping, name));

            assert_eq!(checked.firing(), [code]);
            let finding = checked.finding(code);
            assert_eq!(evidence(finding, "same_id"), cluster.id(name).to_string());
            assert_eq!(evidence(finding, "probable_copy"), "10.0.9.9:6379");
        }
    }
}

#[test]
fn temporarily_missing_address_is_not_a_change() {
    let cluster = Cluster::healthy(3, 1);
    let mut history = History::default();
    let mut changes = |cluster: &Cluster| {
        let result = analyze(&AddressTranslator::default(), &cluster.replies(), &mut history);
        result.history.topology.changes.into_iter().map(|event| event.change).collect::<Vec<_>>()
    };

    assert_eq!(changes(&cluster), []);
    assert_eq!(changes(&cluster.clone().noaddr("r1")), []);
    assert_eq!(changes(&cluster), []);

    let before = Arc::from(cluster.address("r1").to_string());
    let moved = cluster.everywhere("r1", |row| row.address = Some(Address::new("10.9.9.9", 6379)));
    assert_eq!(changes(&moved), [TopologyChange::AddressChanged { before }]);
}

#[test]
fn host_name_instead_of_address_is_not_a_change() {
    let cluster = Cluster::healthy(3, 0).hostname("m1", "one.example");
    let mut history = History::default();
    let by_address = AddressTranslator::default();
    let by_name = AddressTranslator { prefer_hostnames: true, ..AddressTranslator::default() };

    for naming in [&by_address, &by_name, &by_address] {
        let result = analyze(naming, &cluster.replies(), &mut history);

        assert_eq!(result.history.topology.changes, []);
        let label = &result.view.member(cluster.id("m1")).unwrap().label;
        assert_eq!(label.starts_with("one.example:"), naming.prefer_hostnames, "{label}");
    }
}

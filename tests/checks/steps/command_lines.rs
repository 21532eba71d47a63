//! The options and addresses in printed commands.

use redis_cluster_exporter::model::address::Address;

use crate::checks::polls::healthy;
use crate::common::scenario::{Analyzer, analyze, commands};
use crate::common::simulated_cluster::{Cluster, Link};

#[test]
fn commands_for_servers_with_tls_use_tls() {
    let mut analyzer = Analyzer::new();
    analyzer.setup.service.uses_tls = true;
    let checked = analyzer.poll(&healthy().link("r1", Link::Down { seconds: 60 }));
    let command = &commands(&checked, "replica_link_down")[1];
    assert!(command.starts_with("timeout 5 redis-cli --tls -h 10.0.0."), "{command}");
}

#[test]
fn commands_for_the_whole_cluster_have_ipv6_addresses_without_brackets() {
    let cluster = Cluster::healthy(2, 0).assign("m1", 0..=16000).at("m1", &Address::new("2001:db8::1", 6379));
    let checked = analyze(&cluster);
    let rebalance = commands(&checked, "slots_imbalanced");
    assert_eq!(rebalance, ["redis-cluster-exporter plan rebalance '[2001:db8::1]:6379'"]);
    let alone = analyze(&Cluster::healthy(1, 0).at("m1", &Address::new("2001:db8::1", 6379)));
    let add = commands(&alone, "too_few_primaries");
    assert_eq!(add[0], "timeout 300 redis-cli --cluster add-node NEW_HOST:NEW_PORT 2001:db8::1:6379");
}

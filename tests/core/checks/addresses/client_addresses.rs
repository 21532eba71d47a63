//! Wrong addresses that the replicas of a primary do not reveal: port 0, and Valkey's addresses for clients.

use rce_cluster::commands::Replies;
use rce_cluster::model::address::{Address, Target};
use rce_cluster::model::errors::QueryError;

use common::scenario::{Analyzer, CheckedPoll, analyze, commands};
use common::simulated_cluster::{Cluster, START, Server};

const CHECK: &str = "address_lost";
const PRIMARIES: [&str; 3] = ["m1", "m2", "m3"];

fn with_port_zero(mut cluster: Cluster) -> Cluster {
    let address = Address::new(&cluster.address("m1").host, 0);
    for viewer in ["m2", "m3", "r1", "r2", "r3"] {
        cluster = cluster.told(viewer, "m1", |row| row.address = Some(address.clone()));
    }
    cluster
}

#[test]
fn redirects_to_port_zero_are_a_lost_address() {
    let checked = analyze(&with_port_zero(Cluster::healthy(3, 1)));

    assert_eq!(checked.firing_of(&[CHECK]), [CHECK]);
    assert_eq!(
        commands(&checked, CHECK)[0],
        "redis-cli -h 10.0.0.1 -p 6379 CONFIG SET cluster-announce-port 6379"
    );
}

#[test]
fn port_zero_of_a_node_without_the_protocol_of_the_exporter_is_wrong_only_before_7_2() {
    let cluster =
        with_port_zero(Cluster::healthy(3, 1)).silent("m1", QueryError::Tls("no port for TLS".to_owned()));

    assert!(analyze(&cluster).is_clear(CHECK));

    let old = analyze(&cluster.info("m2", "redis_version", "7.0.15"));
    assert_eq!(old.finding(CHECK).situation, "wrong_announced_address");
}

/// The named primaries send clients to another host or port, where the exporter gets `error`. They reply at their own address.
fn announce(
    mut cluster: Cluster,
    names: &[&str],
    setting: &str,
    value: &str,
    error: &QueryError,
) -> CheckedPoll {
    let mut failed = Vec::new();
    for name in names {
        let own = cluster.address(name);
        let announced = match value.parse() {
            Ok(port) => Address::new(&own.host, port),
            Err(_) => Address::new(value, 7000 + failed.len() as u16),
        };

        cluster = cluster
            .setting(name, setting, value)
            .everywhere(name, |row| row.address = Some(announced.clone()));
        failed.push(Replies::from_error(Target::Tcp(announced), START, Default::default(), error.clone()));
    }

    Analyzer::new().replies(&[cluster.server(Server::Valkey9).replies(), failed].concat())
}

fn refused() -> QueryError {
    QueryError::Connect("Connection refused (os error 111)".to_owned())
}

#[test]
fn wrong_address_for_clients_is_lost_although_replicas_are_connected() {
    let timeout = QueryError::Timeout { during: "connecting", after_ms: 2000 };
    let healthy = || Cluster::healthy(3, 1);

    let port = announce(healthy(), &["m1"], "cluster-announce-client-port", "7999", &refused());
    assert_eq!(
        commands(&port, CHECK)[0],
        "redis-cli -h 10.0.0.1 -p 6379 CONFIG SET cluster-announce-client-port 6379"
    );
    assert!(
        port.0.notes.iter().all(|note| !note.content.summary().contains("address_map")),
        "a map would hide it"
    );

    let all_ports = announce(healthy(), &PRIMARIES, "cluster-announce-client-port", "7999", &refused());
    assert_eq!(all_ports.findings(CHECK).len(), 3);

    let host = announce(healthy(), &["m1"], "cluster-announce-client-ipv4", "192.0.2.1", &timeout);
    assert_eq!(host.firing_of(&[CHECK]), [CHECK]);
}

#[test]
fn addresses_for_clients_of_another_network_do_not_page() {
    let outside =
        announce(Cluster::healthy(3, 1), &PRIMARIES, "cluster-announce-client-ipv4", "192.0.2.1", &refused());
    assert!(outside.is_clear(CHECK));

    // The port belongs to the host name, which leads to a load balancer.
    let mut by_name = Cluster::healthy(3, 1);
    for name in by_name.names() {
        by_name = by_name.hostname(&name, "redis.example");
        by_name = by_name.setting(&name, "cluster-preferred-endpoint-type", "hostname");
    }

    let balanced = announce(by_name, &PRIMARIES, "cluster-announce-client-port", "7999", &refused());
    assert!(balanced.is_clear(CHECK));
}

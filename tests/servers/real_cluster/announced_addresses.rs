//! Nodes whose addresses are not their own: NAT, announced host names, a load balancer as seed.

use std::net::TcpListener;

use common::exporter::{CLUSTER, Exporter};
use common::real_servers::{Cluster, available, await_that, free_port, has_loopback, server};
use common::tcp_relay::Relay;

fn host_and_port(address: &str) -> (&str, u16) {
    let (host, port) = address.rsplit_once(':').expect("host:port");
    (host, port.parse().expect("a port"))
}

#[test]
fn address_map_makes_nodes_behind_nat_reachable() {
    if !available(&server()) {
        return;
    }

    // At these addresses nodes reach each other's bus through relays. Clients cannot connect: no other port is open
    // there.
    const INSIDE: &str = "127.0.0.77";
    if !has_loopback(INSIDE) {
        return;
    }

    let cluster = Cluster::of(3, 0).boot();
    let mut relays = Vec::new();
    let mut announced = Vec::new();
    for node in cluster.nodes() {
        let config = cluster.cli(node, &["CONFIG", "GET", "cluster-port"]);
        let bus: u16 = config.lines().nth(1).expect("a value").parse().expect("a port");
        let relay = TcpListener::bind((INSIDE, 0)).expect("bind");
        let (_, outside) = host_and_port(node);
        let inside_bus = relay.local_addr().expect("address").port().to_string();
        relays.push(Relay::new(relay, &format!("127.0.0.1:{bus}")));

        let inside = outside + 30_000;
        // All at once: peers that learn only the bus port would lose the node.
        let command = format!(
            "CONFIG SET cluster-announce-bus-port {inside_bus} cluster-announce-port {inside} cluster-announce-ip {INSIDE}"
        );
        assert_eq!(cluster.cli(node, &command.split(' ').collect::<Vec<_>>()), "OK");
        announced.push(format!("{INSIDE}:{inside}"));
    }

    await_that("every node has the new addresses of the others", || {
        cluster.nodes().iter().all(|viewer| {
            let nodes = cluster.cli(viewer, &["CLUSTER", "NODES"]);
            let connected = nodes.lines().filter(|line| line.contains(" connected")).count();
            connected == 3 && announced.iter().all(|address| nodes.contains(&format!(" {address}@")))
        })
    });

    let map: Vec<_> =
        announced.iter().zip(cluster.nodes()).map(|(a, b)| format!("\"{a}\": \"{b}\"")).collect();
    let yaml = |map: &str| {
        format!(
            "clusters: [{{name: {CLUSTER}, seeds: [\"{}\"], address_map: {{{map}}}}}]",
            cluster.primary(1)
        )
    };

    let exporter = Exporter::with_file(&yaml(&map.join(", ")));
    let samples =
        exporter.until("all nodes reply", |s| s.find("rediscluster_nodes_reachable", &[]) == Some(3.0));
    assert_eq!(samples.value("rediscluster_nodes_known", &[]), 3.0);
    assert_eq!(samples.value("rediscluster_slots_covered", &[]), 16384.0);
    assert_eq!(samples.all("rediscluster_node_ask_error", &[]).count(), 0);
    for node in cluster.nodes() {
        assert_eq!(samples.value("rediscluster_node_up", &[("redis_node", node)]), 1.0);
    }
    assert!(!exporter.text().contains(INSIDE), "an address that clients cannot reach is shown");

    // Without the map, nodes are shown with the addresses that they announce, and still queried where they replied.
    exporter.reload(&yaml(""));
    exporter.until("the announced addresses are shown", |s| {
        s.find("rediscluster_node_up", &[("redis_node", &announced[0])]) == Some(1.0)
    });

    // An exporter that never had the map reaches only the seed.
    let exporter = Exporter::with_file(&yaml(""));
    let samples = exporter.until("the others cannot be reached", |s| {
        s.find("rediscluster_node_up", &[("redis_node", &announced[0])]) == Some(0.0)
    });
    assert_eq!(samples.value("rediscluster_node_up", &[("redis_node", &announced[1])]), 1.0);
    assert_eq!(samples.value("rediscluster_node_up", &[("redis_node", &announced[2])]), 0.0);
    assert_eq!(samples.value("rediscluster_nodes_known", &[]), 3.0);
    let labels = [("redis_node", announced[2].as_str()), ("error", "connect")];
    assert_eq!(samples.value("rediscluster_node_ask_error", &labels), 1.0);
}

#[test]
fn announced_host_names_are_used_and_shown() {
    if !available(&server()) {
        return;
    }

    let cluster = Cluster::of(3, 0).conf("cluster-announce-hostname localhost").boot();
    let yaml = |prefer: bool| {
        let seed = cluster.primary(2);
        format!("clusters: [{{name: {CLUSTER}, seeds: [\"{seed}\"], prefer_hostnames: {prefer}}}]")
    };
    await_that("every node has the host names of the others", || {
        cluster.nodes().iter().all(|node| {
            cluster.cli(node, &["CLUSTER", "NODES"]).lines().all(|line| line.contains(",localhost"))
        })
    });

    let exporter = Exporter::with_file(&yaml(true));
    let samples =
        exporter.until("all nodes reply", |s| s.find("rediscluster_nodes_reachable", &[]) == Some(3.0));
    assert_eq!(samples.value("rediscluster_nodes_known", &[]), 3.0);
    for node in cluster.nodes() {
        let label = format!("localhost:{}", host_and_port(node).1);
        assert_eq!(samples.value("rediscluster_node_up", &[("redis_node", &label)]), 1.0);
        assert_eq!(samples.all("rediscluster_node_up", &[("redis_node", node)]).count(), 0);
    }

    exporter.reload(&yaml(false));
    let samples = exporter.until("addresses are shown again", |s| {
        cluster
            .nodes()
            .iter()
            .all(|node| s.find("rediscluster_node_up", &[("redis_node", node)]) == Some(1.0))
    });
    assert!(!exporter.text().contains("localhost:"));
    assert_eq!(samples.value("rediscluster_nodes_reachable", &[]), 3.0);
}

/// Checks that the whole cluster is found through a relay, and that the exporter then stops using the relay.
fn assert_found_through(cluster: &Cluster, relay: &Relay) {
    let exporter = Exporter::start(&[&relay.address]);
    exporter.until("all nodes reply", |s| s.find("rediscluster_nodes_reachable", &[]) == Some(3.0));

    await_that(&format!("no connection uses {} any more", relay.address), || relay.open() == 0);
    // One of the seven connections so far went through the relay.
    let before = exporter.settled(7);
    let taken = relay.taken();
    let connections = cluster.list_poll_connections();

    exporter.fresh();
    let samples = exporter.fresh();

    assert_eq!(relay.taken(), taken, "the relay was used again");
    for samples in [&before, &samples] {
        assert_eq!(samples.value("rediscluster_nodes_known", &[]), 3.0);
        assert_eq!(samples.value("rediscluster_nodes_reachable", &[]), 3.0);
        assert_eq!(samples.all("rediscluster_node_up", &[]).count(), 3);
        for node in cluster.nodes() {
            assert_eq!(samples.value("rediscluster_node_up", &[("redis_node", node)]), 1.0);
        }
    }
    assert_eq!(cluster.list_poll_connections(), connections);
}

#[test]
fn load_balancer_as_seed_is_not_used_once_the_nodes_reply() {
    if !available(&server()) {
        return;
    }

    let cluster = Cluster::of(3, 0).boot();
    // One relay sorts before all nodes, the other after them: the order of queries must not matter.
    for low in [true, false] {
        let listener =
            if low { bind_below_the_nodes() } else { TcpListener::bind("127.0.0.1:0").expect("bind") };
        let relay = Relay::new(listener, cluster.primary(1));
        assert_eq!(low, relay.address.as_str() < cluster.primary(0), "{}", relay.address);
        assert_found_through(&cluster, &relay);
    }
}

/// Binds a port below 20000, the lowest port of the nodes.
fn bind_below_the_nodes() -> TcpListener {
    let first = 10_000 + free_port() % 9_000;
    (first..20_000).find_map(|port| TcpListener::bind(("127.0.0.1", port)).ok()).expect("a free port")
}

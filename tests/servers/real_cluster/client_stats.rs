//! The connections by user and client name, with real servers.

use super::command_totals::start_exact_exporter;
use common::real_servers::{Cluster, available, server, set};

const CONNECTIONS: &str = "rediscluster_client_connections";

fn connect(node: &str, name: &str) -> redis::Connection {
    let client = redis::Client::open(format!("redis://shop:any@{node}")).unwrap();
    let mut connection = client.get_connection().unwrap();
    redis::cmd("CLIENT").arg("SETNAME").arg(name).exec(&mut connection).unwrap();
    connection
}

fn boot(primaries: usize) -> Cluster {
    Cluster::of(primaries, 0).conf("user shop on nopass ~* &* +@all").boot()
}

#[test]
fn connections_of_all_nodes_add_up_and_have_no_name_by_default() {
    if !available(&server()) {
        return;
    }
    let cluster = boot(3);
    let mut connections =
        Vec::from_iter((0..30).map(|id| connect(cluster.primary(id % 3), &format!("checkout-{id}"))));
    redis::cmd("SUBSCRIBE").arg("news").exec(&mut connections[0]).unwrap();
    let labels = [("user", "shop"), ("client_name", "checkout-*")];

    let exporter = start_exact_exporter(cluster.primary(0), "client_stats: true");
    exporter.until("all connections count", |samples| samples.find(CONNECTIONS, &labels) == Some(30.0));

    connections.truncate(5);
    exporter.until("closed connections are gone", |samples| samples.find(CONNECTIONS, &labels) == Some(5.0));

    exporter.reload(&format!("clusters: [{{name: e2e, seeds: ['{}']}}]", cluster.primary(0)));
    exporter.until("the metrics are off", |samples| samples.kind(CONNECTIONS).is_none());
    assert!(!exporter.text().contains("checkout"));
}

#[test]
fn commands_of_a_client_count_where_the_server_reports_them() {
    if !available("valkey-9") {
        return;
    }
    let cluster = Cluster::of(1, 0).program("valkey-9").conf("user shop on nopass ~* +@all").boot();
    let mut connection = connect(cluster.primary(0), "search");
    let exporter = start_exact_exporter(cluster.primary(0), "client_stats: true");
    let await_commands = |count| {
        exporter.until("the commands count", |it| {
            it.find("rediscluster_client_commands_total", &[("user", "shop")]) == Some(count)
        })
    };
    await_commands(0.0);

    for _ in 0..12 {
        redis::cmd("GET").arg("a").exec(&mut connection).unwrap();
    }

    await_commands(12.0);
}

#[test]
fn list_that_does_not_fit_below_maxmemory_is_not_read() {
    if !available(&server()) {
        return;
    }
    let cluster = boot(1);
    let node = cluster.primary(0);
    let _connections = Vec::from_iter((0..400).map(|_| connect(node, "checkout")));
    set(&cluster, node, "maxmemory", "1mb");

    let exporter = start_exact_exporter(node, "client_stats: true");

    let samples = exporter.until("the connections count", |samples| samples.kind(CONNECTIONS).is_some());
    assert!(samples.value(CONNECTIONS, &[("user", "other")]) > 400.0);
    assert!(!cluster.cli(node, &["INFO", "commandstats"]).contains("client|list"));
}

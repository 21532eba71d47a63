//! The counter of slow commands.

use std::io::{Read, Write};

use crate::common::exporter::Exporter;
use crate::common::real_servers::{Cluster, available, server};

const SLOW: &str = "rediscluster_node_slow_commands_total";

#[test]
fn each_slow_command_counts_once_with_a_full_log_a_reset_and_a_restart() {
    if !available(&server()) {
        return;
    }
    let shape = Cluster::of(3, 0).conf("slowlog-max-len 2").conf("slowlog-log-slower-than -1");
    let cluster = shape.conf("user monitor on >secret +@all -acl").node_timeout_ms(60_000).boot();
    let node = cluster.primary(0);
    // In a transaction, no command of the exporter comes in between. The first CONFIG SET is logged, too.
    let log = |node: &str, count: usize| {
        let mut client = std::net::TcpStream::connect(node).unwrap();
        let (set, pings) = ("CONFIG SET slowlog-log-slower-than", "PING\r\n".repeat(count - 1));
        client
            .write_all(format!("MULTI\r\n{set} 0\r\n{pings}{set} -1\r\nEXEC\r\nQUIT\r\n").as_bytes())
            .unwrap();
        client.read_to_end(&mut Vec::new()).unwrap();
    };
    log(node, 7);
    log(cluster.primary(2), 7);
    cluster.cli(cluster.primary(2), &["SLOWLOG", "RESET"]);
    let exporter =
        Exporter::with_file(&format!("clusters: [{{name: e2e, seeds: ['redis://monitor:secret@{node}']}}]"));
    let labels = [("redis_node", node)];
    let await_count = |count: f64| {
        exporter.until(&format!("{count} slow commands"), |it| it.find(SLOW, &labels) == Some(count))
    };
    await_count(0.0);
    log(node, 50);
    cluster.cli(node, &["SLOWLOG", "RESET"]);
    log(node, 1);
    await_count(51.0);
    cluster.kill(node);
    cluster.start(node);
    log(node, 5);
    await_count(56.0);
    assert_eq!(exporter.fresh().value(SLOW, &labels), 56.0);

    // These logs were empty at the start. Only the second one had entries before.
    log(cluster.primary(1), 9);
    log(cluster.primary(2), 1);
    for (shard, count) in [(1, 9.0), (2, 1.0)] {
        let labels = [("redis_node", cluster.primary(shard))];
        exporter.until(&format!("{count} slow commands"), |it| it.find(SLOW, &labels) == Some(count));
    }
}

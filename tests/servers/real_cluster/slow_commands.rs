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
    let log = |count: usize| {
        let mut client = std::net::TcpStream::connect(node).unwrap();
        let (set, pings) = ("CONFIG SET slowlog-log-slower-than", "PING\r\n".repeat(count - 1));
        client
            .write_all(format!("MULTI\r\n{set} 0\r\n{pings}{set} -1\r\nEXEC\r\nQUIT\r\n").as_bytes())
            .unwrap();
        client.read_to_end(&mut Vec::new()).unwrap();
    };
    log(7);
    let exporter =
        Exporter::with_file(&format!("clusters: [{{name: e2e, seeds: ['redis://monitor:secret@{node}']}}]"));
    let labels = [("redis_node", node)];
    let await_count = |count: f64| {
        exporter.until(&format!("{count} slow commands"), |it| it.find(SLOW, &labels) == Some(count))
    };
    await_count(0.0);
    log(50);
    cluster.cli(node, &["SLOWLOG", "RESET"]);
    log(1);
    await_count(51.0);
    cluster.kill(node);
    cluster.start(node);
    log(5);
    await_count(56.0);
    assert_eq!(exporter.fresh().value(SLOW, &labels), 56.0);
}

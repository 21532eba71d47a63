//! Keys that block a server for seconds while they are read or written.

use super::harness::{Client, Operator, boot, count_keys, list_way_forward, setting};
use common::real_servers::{Cluster, Standalone, cli};

/// Writes the small key `{b}small`, and the hash `{b}large` with about 30 MB in its `DUMP` and 80 MB of memory.
fn write_huge_key(node: &str) {
    assert_eq!(cli(node, None, &["CONFIG", "SET", "rdbcompression", "no"]), "OK");
    let script = "for n = 1, 100000 do redis.call('HSET', KEYS[1], ARGV[1] .. ':' .. n, n) end return 'OK'";
    for part in 0..16 {
        assert_eq!(cli(node, None, &["EVAL", script, "1", "{b}large", &format!("part{part}")]), "OK");
    }
    Client::new(node).send("SET {b}small value");
}

#[test]
fn key_that_can_cause_a_failover_moves_only_under_a_longer_node_timeout() {
    skip_without_server!();
    let source = Standalone::start();
    write_huge_key(&source.address);
    let operator = Operator::new();
    operator.run(&format!("save {} keys --yes", source.address)).expect(0, "Caution: The key \"{b}large\"");
    let cluster = boot(Cluster::of(3, 0));
    let node = cluster.primary(0);

    for source in ["keys", &source.address] {
        operator
            .run(&format!("restore {source} {node} --dry-run"))
            .expect(0, "so it can fail over. So it is left out");
    }
    let printed = operator.run(&format!("restore keys {node} --yes")).expect(1, "1 item was not restored");
    assert_eq!(count_keys(&cluster, node), 1);

    operator.follow_way_forward(&printed);
    assert_eq!(count_keys(&cluster, node), 2);
    assert_eq!(setting(&cluster, node, "cluster-node-timeout"), "2000");
    operator.run(&format!("restore keys {node} --yes")).expect(0, "0 keys restored, 2 in the cluster");

    let printed = operator.run(&format!("save {node} again --yes")).expect(1, "so it can fail over");
    assert_eq!(list_way_forward(&printed), [format!("save {node} --yes")]);
}

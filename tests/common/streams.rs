//! A stream with a consumer group on a real server.

use super::real_servers::Cluster;

/// Adds 30 entries. The consumer `first` of the group `workers` reads 10 of them, and acknowledges none.
pub fn fill_stream(cluster: &Cluster, owner: &str, key: &str) {
    let add = "for i = 1, 30 do redis.call('XADD', KEYS[1], '*', 'order', i) end return 1";
    assert_eq!(cluster.cli(owner, &["EVAL", add, "1", key]), "1");
    assert_eq!(cluster.cli(owner, &["XGROUP", "CREATE", key, "workers", "0"]), "OK");
    cluster.cli(owner, &["XREADGROUP", "GROUP", "workers", "first", "COUNT", "10", "STREAMS", key, ">"]);
}

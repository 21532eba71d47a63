//! What a client can do with a cluster, measured without code of the exporter.

use std::collections::BTreeSet;
use std::time::Duration;

use redis::{Connection, RedisResult, cmd};

use crate::common::real_servers::{Cluster, field};

/// Number of keys that are written before the fault.
pub(super) const KEYS: usize = 61;

/// Number of those keys that are not in the first of three shards.
pub(super) const KEYS_OF_OTHER_SHARDS: usize = 37;

/// A key of slot 0 that becomes a command if a step does not quote it.
const HOSTILE_KEY: &[u8] = b"{06S}\" & \\ \xff\nFLUSHALL\n";

const VALUE: &str = "as it was";

/// Time limit of each command to a node, which may hang.
const TIMEOUT: Duration = Duration::from_secs(2);

fn keys() -> impl Iterator<Item = Vec<u8>> {
    (1..KEYS).map(|key| format!("key:{}", key - 1).into_bytes()).chain([HOSTILE_KEY.to_vec()])
}

pub(super) fn connect(cluster: &Cluster, node: &str) -> RedisResult<Connection> {
    let login = cluster.password().map(|password| format!(":{password}@")).unwrap_or_default();
    let connection =
        redis::Client::open(format!("redis://{login}{node}"))?.get_connection_with_timeout(TIMEOUT)?;
    connection.set_read_timeout(Some(TIMEOUT))?;
    Ok(connection)
}

/// Writes all keys. Each node refuses those of the others.
pub(super) fn write_keys(cluster: &Cluster) {
    let mut written = 0;
    for node in cluster.nodes() {
        let mut connection = connect(cluster, node).expect("a connection");
        for key in keys() {
            let result = cmd("SET").arg(&key).arg(VALUE).exec(&mut connection);
            if result.is_ok() {
                written += 1;
            }
        }
    }

    assert_eq!(written, KEYS);
}

#[derive(Debug, Default)]
pub(super) struct ClientView {
    /// Numbers of the keys that some primary returns.
    pub(super) readable: BTreeSet<usize>,
    /// Numbers of the readable keys that their primary also writes.
    pub(super) writable: BTreeSet<usize>,
    /// Replicas that are connected to a primary.
    pub(super) replicas: usize,
    /// Connected replicas that acknowledge these writes.
    pub(super) replicas_in_sync: usize,
}

impl ClientView {
    pub(super) fn read(cluster: &Cluster) -> Self {
        let mut view = Self::default();
        for node in cluster.nodes() {
            // A node that does not reply adds nothing.
            let Ok(connection) = connect(cluster, node) else { continue };
            drop(view.add_node(connection));
        }
        view
    }

    fn add_node(&mut self, mut node: Connection) -> RedisResult<()> {
        let info: String = cmd("INFO").arg("replication").query(&mut node)?;
        if !info.contains("role:master") {
            return Ok(());
        }

        let replicas: usize = field(&info, "connected_slaves").expect("a field").parse().expect("a number");
        self.replicas += replicas;

        let mut own = Vec::new();
        for (number, key) in keys().enumerate() {
            let stored = cmd("GET").arg(&key).query::<String>(&mut node);
            if stored.is_ok_and(|value| value == VALUE) {
                self.readable.insert(number);
                own.push((number, key));
            }
        }

        for (number, key) in own {
            cmd("SET").arg(key).arg(VALUE).exec(&mut node)?;
            self.writable.insert(number);
        }

        self.replicas_in_sync += cmd("WAIT").arg(replicas).arg(1000).query::<usize>(&mut node)?;
        Ok(())
    }
}

//! Sends PING on further connections while the reply of a node is late, to tell a stalled server from a lost packet. Only nodes that were
//! late have such connections.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::{Semaphore, SemaphorePermit};
use tokio::task::JoinSet;

use crate::query::{Connector, FURTHER_CONNECTIONS, LONGEST_WAIT, NodeClient, PingId, SharedConnection};
use crate::system_clock::now;
use rce_cluster::model::address::Target;
use rce_cluster::model::time::MonotonicTime;

/// Limits the further connections of all clusters.
static CONNECTIONS: Semaphore = Semaphore::const_new(192);
/// A further connection is kept for reuse only if this many permits of `CONNECTIONS` are free, so that idle connections cannot use up the
/// limit.
const RESERVE: usize = 96;
/// Time after which an idle further connection is closed, unless its node was late within `WATCH_TIME`.
const IDLE_TIME: Duration = Duration::from_secs(10);
/// Time for which a node is watched after a late reply: its further connections stay open, and it gets a PING at each tick.
pub(super) const WATCH_TIME: Duration = Duration::from_secs(300);
/// Time for which a node gets no further PINGs after one has failed, because each refused connection or login raises its error counters.
const PAUSE_AFTER_FAILURE: Duration = Duration::from_secs(30);

struct FurtherConnection {
    client: NodeClient,
    node: SharedConnection,
    used_at: MonotonicTime,
    _permit: SemaphorePermit<'static>,
}

/// The further connections to the nodes of one cluster.
pub(super) struct FurtherPings {
    connector: Arc<Connector>,
    tasks: JoinSet<FurtherConnection>,
    idle: Vec<FurtherConnection>,
    failed_at: BTreeMap<Target, MonotonicTime>,
}

impl FurtherPings {
    pub(super) fn new(connector: Arc<Connector>) -> Self {
        Self { connector, tasks: JoinSet::new(), idle: Vec::new(), failed_at: BTreeMap::new() }
    }

    /// Takes back the connections whose PINGs have ended, and closes those that are no longer needed.
    pub(super) fn collect_connections(&mut self, now: MonotonicTime) {
        while let Some(Ok(connection)) = self.tasks.try_join_next() {
            let kept = self.idle.iter().filter(|it| it.client.target() == connection.client.target()).count();
            if !connection.client.is_connected() {
                self.failed_at.insert(connection.client.target().clone(), connection.used_at);
            } else if kept < FURTHER_CONNECTIONS && CONNECTIONS.available_permits() >= RESERVE {
                self.idle.push(connection);
            }
        }

        self.failed_at.retain(|_, at| now.duration_since(*at) < PAUSE_AFTER_FAILURE);
        self.idle.retain(|connection| !connection.node.lock().is_short_of_places);
        self.idle.retain(|connection| {
            let is_watched = now.duration_since(connection.node.lock().waited_at) < WATCH_TIME;
            let max_idle_time = if is_watched { WATCH_TIME } else { IDLE_TIME };
            let is_open = connection.client.idle.lock().probe_connection();
            is_open && now.duration_since(connection.used_at) < max_idle_time
        });
    }

    /// Sends a PING on a further connection if the node's reply is late enough. Returns whether other nodes should get a PING, too, to show
    /// that the exporter's own network works.
    pub(super) fn send_if_due(&mut self, target: &Target, node: &SharedConnection) -> bool {
        let mut state = node.lock();
        if state.refuses_pings || state.is_short_of_places || self.failed_at.contains_key(target) {
            return false;
        }
        let Some(wait) = &mut state.wait else { return false };
        if !wait.needs_further_ping() {
            return false;
        }

        let (client, permit) = match self.idle.iter().rposition(|it| it.client.target() == target) {
            Some(index) => {
                let FurtherConnection { client, _permit: permit, .. } = self.idle.remove(index);
                (client, permit)
            }
            None => {
                let Ok(permit) = CONNECTIONS.try_acquire() else { return false };
                (NodeClient::for_probes(target.clone(), Arc::clone(&self.connector)), permit)
            }
        };

        let connection = FurtherConnection { client, node: node.clone(), used_at: now(), _permit: permit };
        let id = wait.start_further_ping(connection.used_at);
        self.tasks.spawn(send_ping(id, connection));
        wait.needs_other_nodes()
    }
}

async fn send_ping(id: PingId, mut connection: FurtherConnection) -> FurtherConnection {
    let trip = connection.client.ping(LONGEST_WAIT).await;
    let mut node = connection.node.lock();
    if let Some(wait) = &mut node.wait {
        wait.end_further_ping(id, trip);
    }
    node.read_pong();
    drop(node);
    connection
}

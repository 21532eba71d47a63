//! The connections of a node, and their limit.

use super::Node;

pub struct Connections {
    /// The connections that count towards the limit.
    pub in_use: u64,
    /// `maxclients` minus `maxclients-reserved`.
    pub limit: u64,
    pub maxclients: u64,
    pub reserved: Option<u64>,
    pub clients: u64,
    pub replicas: u64,
    pub bus: u64,
}

impl Node<'_> {
    pub fn maxclients(&self) -> Option<u64> {
        let limit = self.unsigned("maxclients").or_else(|| self.snapshot.unsigned_setting("maxclients"));
        limit.filter(|limit| *limit > 0)
    }

    /// Whether all connections that the node allows are in use.
    pub fn is_full(&self) -> bool {
        self.count_connections().is_some_and(|connections| connections.in_use >= connections.limit)
    }

    /// Counts the connections of the node; `None` if it does not report them.
    pub fn count_connections(&self) -> Option<Connections> {
        let clients = self.unsigned("connected_clients")?;
        let maxclients = self.maxclients()?;
        let reserved = self.snapshot.unsigned_setting("maxclients-reserved").filter(|reserved| *reserved > 0);
        let with_priority = reserved.and_then(|_| self.unsigned("connected_priority_clients"));
        let clients = clients.saturating_sub(with_priority.unwrap_or(0));
        let limit = maxclients.saturating_sub(reserved.unwrap_or(0)).max(1);
        let replicas = self.amount("connected_slaves");
        let bus = self.amount("cluster_connections");
        let in_use = clients.saturating_add(replicas).saturating_add(bus);
        Some(Connections { in_use, limit, maxclients, reserved, clients, replicas, bus })
    }
}

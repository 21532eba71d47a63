//! Keeps the last list of a node's clients, and finds the client that has grown most there, or else the one with most connections.

use std::collections::BTreeMap;

use crate::earlier_states::{EarlierState, EarlierStates, PartGrowth};
use rce_cluster::model::time::MonotonicTime;
use rce_cluster::parse::client_names::{ClientName, OTHER};

/// The number of connections in each group.
type Connections = BTreeMap<ClientName, u64>;

/// The client that explains the connections of a node.
#[derive(Clone, Debug)]
pub struct LeadingClient {
    pub client: ClientName,
    pub connections: u64,
    /// `None` if nothing has grown, and the client only has the most connections.
    pub growth: Option<PartGrowth>,
}

/// What is kept of the last list of a node.
#[derive(Clone, Debug, Default)]
pub(super) struct ListedClients {
    pub(super) listed_at: MonotonicTime,
    pub(super) connections: Connections,
    /// The id of each connection with its commands, ascending.
    pub(super) commands: Vec<(u64, u64)>,
}

#[derive(Clone, Debug, Default)]
pub(super) struct NodeClients {
    /// `None` without a recent list.
    pub(super) list: Option<ListedClients>,
    states: EarlierStates<Connections>,
}

impl ListedClients {
    /// The commands of a connection; 0 if it was not listed.
    pub(super) fn find_commands(&self, id: u64) -> u64 {
        let position = self.commands.binary_search_by_key(&id, |(id, _)| *id);
        position.map_or(0, |position| self.commands[position].1)
    }

    fn count_connections(&self) -> f64 {
        self.connections.values().sum::<u64>() as f64
    }
}

impl NodeClients {
    pub(super) fn add_list(&mut self, list: ListedClients) {
        let parts = list.connections.clone();
        self.states.add(EarlierState { at: list.listed_at, total: list.count_connections(), parts });
        self.list = Some(list);
    }

    /// Returns `None` if no client stands out, for example because all have grown alike.
    pub(super) fn find_leading(&self) -> Option<LeadingClient> {
        let list = self.list.as_ref()?;
        let total = list.count_connections();
        let start = self.states.find_start(total)?;
        let has_grown = start.has_grown_to(total);

        let measure = |client: &ClientName, connections: u64| {
            let before = if has_grown { start.parts.get(client).copied().unwrap_or(0) } else { 0 };
            connections.saturating_sub(before)
        };
        let (client, connections) =
            list.connections.iter().max_by_key(|(name, count)| measure(name, **count))?;
        let amount = measure(client, *connections) as f64;
        if client.user == OTHER || amount <= start.find_notable_amount(total) {
            return None;
        }

        let growth = has_grown.then_some(PartGrowth { amount, since: start.at });
        Some(LeadingClient { client: client.clone(), connections: *connections, growth })
    }
}

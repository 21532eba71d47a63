//! Adds up the connections and commands of the whole cluster by user and client name, with a limited number of groups.
//!
//! A group keeps its place from list to list, so that random names do not create new series all the time. Connections whose name has no
//! place count for their user, under the name `other`.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::time::Duration;

use itertools::Itertools;

use crate::counters::count_growth;
use crate::per_node::PerNode;
use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::cluster_view::ClusterView;
use rce_cluster::model::time::MonotonicTime;
use rce_cluster::parse::client_names::{ClientName, ConnectionsByName, OTHER};

/// The most client names of one user.
const MAX_NAMES_PER_USER: usize = 20;
/// The most client names of all users together.
const MAX_NAMES: usize = 100;
/// The most users that have a group for their further names.
const MAX_USERS: usize = 50;
/// A group is dropped when it has had no connection for this long.
const IDLE_TIME: Duration = Duration::from_secs(900);

#[derive(Clone, Copy, Debug, Default)]
pub struct ClientGroup {
    pub connections: u64,
    /// The commands since the group was first seen; `None` if the servers do not count the commands of a connection.
    pub commands: Option<u64>,
    last_connected_at: MonotonicTime,
}

pub type ClientGroups = BTreeMap<ClientName, ClientGroup>;

/// What is kept of the last list of a node.
#[derive(Clone, Debug, Default)]
struct ListedClients {
    /// The number of connections in each group.
    connections: BTreeMap<ClientName, u64>,
    /// The id of each connection with its commands, ascending.
    commands: Vec<(u64, u64)>,
}

#[derive(Clone, Debug, Default)]
pub struct ClientGroupTracker {
    new_lists: Vec<(NodeId, ConnectionsByName)>,
    nodes: PerNode<ListedClients>,
    groups: ClientGroups,
}

impl ClientGroupTracker {
    pub fn add_list(&mut self, node: NodeId, list: ConnectionsByName) {
        self.new_lists.push((node, list));
    }

    /// Applies the new lists, and returns the groups. They have the connections of the nodes that reply.
    pub(crate) fn update(&mut self, view: &ClusterView) -> ClientGroups {
        let lists = std::mem::take(&mut self.new_lists);
        self.place_names(&lists, view.polled_at);
        for (node, list) in lists {
            self.apply_list(node, list);
        }

        self.nodes.forget_departed(view);
        self.sum_connections(view);
        self.groups.retain(|_, group| view.polled_at.duration_since(group.last_connected_at) <= IDLE_TIME);
        self.groups.clone()
    }

    /// Gives groups to the new names in these lists, first to those with the most connections.
    fn place_names(&mut self, lists: &[(NodeId, ConnectionsByName)], now: MonotonicTime) {
        let mut new_names = BTreeMap::<&ClientName, u64>::new();
        for (name, connections) in lists.iter().flat_map(|(_, list)| list) {
            if !self.groups.contains_key(name) {
                *new_names.entry(name).or_default() += connections.count;
            }
        }

        for (name, connections) in new_names.into_iter().sorted_by_key(|(_, count)| Reverse(*count)) {
            let has_place = name.name != OTHER && self.make_place(name, connections);
            if has_place {
                self.groups.insert(
                    name.clone(),
                    ClientGroup { connections, commands: None, last_connected_at: now },
                );
            }
        }
    }

    /// Returns whether a new name can have a group. If there is no free place, it takes that of a group with less than half its connections.
    fn make_place(&mut self, new: &ClientName, connections: u64) -> bool {
        let mut rivals = self.groups.iter().filter(|(name, _)| name.name != OTHER).collect_vec();
        let of_user = rivals.iter().filter(|(name, _)| name.user == new.user).count();
        if of_user >= MAX_NAMES_PER_USER {
            rivals.retain(|(name, _)| name.user == new.user);
        } else if rivals.len() < MAX_NAMES {
            return true;
        }

        let Some((name, smallest)) = rivals.into_iter().min_by_key(|(_, group)| group.connections) else {
            return false;
        };
        // A single connection displaces no group, because its name may be random.
        if connections < 2 * (smallest.connections + 1) {
            return false;
        }

        let name = name.clone();
        self.groups.remove(&name);
        true
    }

    /// Replaces the last list of a node, and adds the commands since that list to the groups. All commands of a new connection count.
    /// A list that follows one without ids counts as a first one, because it cannot show which connections are new.
    fn apply_list(&mut self, node: NodeId, list: ConnectionsByName) {
        let earlier = self.nodes.remove(&node).filter(ListedClients::has_ids);
        let mut listed = ListedClients::default();

        for (name, connections) in list {
            let name = choose_group(&self.groups, &name);
            let group = self.groups.entry(name.clone()).or_default();
            for (id, commands) in &connections.commands {
                let growth = earlier.as_ref().map_or(0, |it| count_growth(*commands, it.find_commands(*id)));
                group.commands = Some(growth.saturating_add(group.commands.unwrap_or(0)));
            }

            *listed.connections.entry(name).or_default() += connections.count;
            listed.commands.extend(connections.commands);
        }

        listed.commands.sort_unstable();
        self.nodes.insert(node, listed);
    }

    fn sum_connections(&mut self, view: &ClusterView) {
        for group in self.groups.values_mut() {
            group.connections = 0;
        }

        let replying = self.nodes.iter().filter(|(id, _)| view.replying_node(**id).is_some());
        for (name, connections) in replying.flat_map(|(_, listed)| &listed.connections) {
            let name = choose_group(&self.groups, name);
            let group = self.groups.entry(name).or_default();
            group.connections += connections;
            group.last_connected_at = view.polled_at;
        }
    }
}

impl ListedClients {
    /// Whether the list has the ids of its connections. The stand-in for a node that was not listed has only their number.
    fn has_ids(&self) -> bool {
        self.connections.is_empty() || !self.commands.is_empty()
    }

    /// The commands of a connection; 0 if it was not listed.
    fn find_commands(&self, id: u64) -> u64 {
        let position = self.commands.binary_search_by_key(&id, |(id, _)| *id);
        position.map_or(0, |position| self.commands[position].1)
    }
}

/// The group in which the connections with a name count: its own, else the rest of its user, else the rest of all users.
fn choose_group(groups: &ClientGroups, name: &ClientName) -> ClientName {
    if groups.contains_key(name) {
        return name.clone();
    }

    let of_user = ClientName::new(&name.user, OTHER);
    if groups.contains_key(&of_user) || groups.keys().filter(|name| name.name == OTHER).count() < MAX_USERS {
        return of_user;
    }
    ClientName::new(OTHER, OTHER)
}

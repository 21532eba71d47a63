//! Adds up the connections and commands of the whole cluster by user and client name, with a limited number of groups.
//!
//! A group keeps its place from list to list, so that random names do not create new series all the time. Connections whose name has no
//! place count for their user, under the name `other`.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::time::Duration;

use itertools::Itertools;

use super::node_clients::{LeadingClient, ListedClients, NodeClients};
use crate::counters::count_growth;
use crate::per_node::PerProcess;
use crate::usage_age::choose_max_age;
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

type ClientGroups = BTreeMap<ClientName, ClientGroup>;

/// The lists of the nodes that were read after one poll.
#[derive(Clone, Debug, Default)]
pub struct ClientLists {
    pub by_node: BTreeMap<NodeId, ConnectionsByName>,
    pub listed_at: MonotonicTime,
    /// The usual time until the next lists.
    pub interval: Duration,
}

#[derive(Clone, Debug, Default)]
pub struct Clients {
    /// The connections of the nodes that reply.
    pub groups: ClientGroups,
    pub leading: BTreeMap<NodeId, LeadingClient>,
}

#[derive(Clone, Debug, Default)]
pub struct ClientGroupTracker {
    /// The newest lists, until a poll applies them; `None` before the first ones.
    lists: Option<ClientLists>,
    nodes: PerProcess<NodeClients>,
    groups: ClientGroups,
}

impl ClientGroupTracker {
    pub fn add_lists(&mut self, lists: ClientLists) {
        self.lists = Some(lists);
    }

    /// Applies the new lists, and counts the connections. Those of a node without a recent list count as `other`.
    pub(crate) fn update(&mut self, view: &ClusterView) -> Clients {
        let Some(lists) = &mut self.lists else { return Clients::default() };
        let listed_at = lists.listed_at;
        let max_age = choose_max_age(lists.interval);
        let mut new_lists = std::mem::take(&mut lists.by_node);
        let now = view.polled_at;

        self.place_names(&new_lists, now);
        for group in self.groups.values_mut() {
            group.connections = 0;
        }

        let groups = &mut self.groups;
        let leading = self.nodes.update(view, |clients, node| {
            clients.list.take_if(|list| now.duration_since(list.listed_at) >= max_age);
            if let Some(list) = new_lists.remove(&node.member.id) {
                clients.add_list(count_commands(groups, list, listed_at, clients.list.as_ref()));
            }

            let Some(list) = &clients.list else {
                let connections = node.amount("connected_clients").min(u32::MAX.into());
                add_connections(groups, &ClientName::new(OTHER, OTHER), connections, now);
                return None;
            };
            for (name, connections) in &list.connections {
                add_connections(groups, name, *connections, now);
            }
            clients.find_leading()
        });

        groups.retain(|_, group| now.duration_since(group.last_connected_at) <= IDLE_TIME);
        Clients { groups: groups.clone(), leading }
    }

    /// Gives groups to the new names in these lists, first to those with the most connections.
    fn place_names(&mut self, lists: &BTreeMap<NodeId, ConnectionsByName>, now: MonotonicTime) {
        let mut new_names = BTreeMap::<&ClientName, u64>::new();
        for (name, connections) in lists.values().flatten() {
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
}

/// Adds the commands since the `earlier` list of a node to the groups, and returns what is kept of the new list. All commands of a new
/// connection count. A first list adds none, because it cannot show which connections are new.
fn count_commands(
    groups: &mut ClientGroups,
    list: ConnectionsByName,
    listed_at: MonotonicTime,
    earlier: Option<&ListedClients>,
) -> ListedClients {
    let mut listed = ListedClients { listed_at, ..ListedClients::default() };
    for (name, connections) in list {
        let name = choose_group(groups, &name);
        let group = groups.entry(name.clone()).or_default();
        for (id, commands) in &connections.commands {
            let growth = earlier.map_or(0, |it| count_growth(*commands, it.find_commands(*id)));
            group.commands = Some(growth.saturating_add(group.commands.unwrap_or(0)));
        }

        *listed.connections.entry(name).or_default() += connections.count;
        listed.commands.extend(connections.commands);
    }

    listed.commands.sort_unstable();
    listed
}

fn add_connections(groups: &mut ClientGroups, name: &ClientName, connections: u64, now: MonotonicTime) {
    let group = groups.entry(choose_group(groups, name)).or_default();
    group.connections += connections;
    group.last_connected_at = now;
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

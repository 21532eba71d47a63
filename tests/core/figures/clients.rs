//! Judges the connections and the commands of the clients by the errors that the manual states.

use std::collections::BTreeMap;

use rce_analysis::history::History;
use rce_cluster::model::cluster_view::ClusterView;
use rce_cluster::parse::client_names::parse_client_names;
use rce_trackers::connections::ClientLists;

use super::random::Random;
use super::world::{Condition, SLOW_INTERVAL, World};
use super::{Figures, RECENT_POLLS};
use common::samples::Samples;
use common::simulated_cluster::Cluster;

const CONNECTIONS: &str = "rediscluster_client_connections";
const COMMANDS: &str = "rediscluster_client_commands_total";

struct Application {
    user: &'static str,
    /// The value of `client_name`.
    label: &'static str,
    /// Writes the name of a connection from its id.
    write_name: fn(u64) -> String,
    /// The connections that it opens to each node at its start.
    pool: usize,
    /// The most connections that it opens to a node in each poll, and never uses again.
    leaked: usize,
    /// The most commands of a connection in each poll.
    commands: usize,
}

const fn application(user: &'static str, label: &'static str, write_name: fn(u64) -> String) -> Application {
    Application { user, label, write_name, pool: 10, leaked: 0, commands: 0 }
}

static APPLICATIONS: [Application; 5] = [
    Application {
        commands: 900,
        ..application("shop", "checkout-*", |id| format!("checkout-7d9f8b6c4-x{id}kq"))
    },
    Application { leaked: 12, ..application("shop", "worker-*", |id| format!("worker-{id}")) },
    Application { pool: 40, ..application("reports", "pool", |_| "pool".to_owned()) },
    Application { commands: 5, ..application("default", "", |_| String::new()) },
    Application { pool: 2, ..application("admin", "*", |id| format!("ann{id}@example.com")) },
];

struct Connection {
    id: u64,
    application: usize,
    commands: u64,
}

/// What was true on one node at one poll.
struct NodeTruth {
    poll: u32,
    condition: Condition,
    /// By the index of the application.
    connections: [f64; APPLICATIONS.len()],
    new_commands: [f64; APPLICATIONS.len()],
}

#[derive(Default)]
struct NodeClients {
    connections: Vec<Connection>,
    truths: Vec<NodeTruth>,
}

#[derive(Default)]
pub(super) struct Clients {
    nodes: BTreeMap<String, NodeClients>,
    is_running: [bool; APPLICATIONS.len()],
    /// The polls at which each application has closed its connections.
    stops: Vec<(u32, usize)>,
    last_id: u64,
    judged_series: usize,
}

impl NodeClients {
    fn list_recent(&self) -> &[NodeTruth] {
        &self.truths[self.truths.len().saturating_sub(RECENT_POLLS as usize)..]
    }

    /// Whether the node was listed after each slow poll from `first` to `last`.
    fn was_listed(&self, first: u32, last: u32) -> bool {
        let mut truths = self.truths.iter().filter(|truth| (first..=last).contains(&truth.poll));
        truths.all(|truth| truth.condition == Condition::Healthy)
    }
}

impl Clients {
    /// The least and the most connections that the recent truths of the replying nodes add up to.
    fn find_connections(&self, world: &World, read: impl Fn(&NodeTruth) -> (f64, f64)) -> (f64, f64) {
        let mut range = (0.0, 0.0);
        for (node, _) in world.list_nodes().filter(|(_, condition)| *condition != Condition::Silent) {
            let truths = self.nodes[node].list_recent();
            range.0 += truths.iter().map(|truth| read(truth).0).fold(f64::MAX, f64::min);
            range.1 += truths.iter().map(|truth| read(truth).1).fold(0.0, f64::max);
        }
        range
    }

    /// The least and the most commands of an application. They can be missing before the first list, while a node is not listed, and just
    /// before their connections end.
    fn find_commands(&self, world: &World, application: usize) -> (f64, f64) {
        let mut range = (0.0, 0.0);
        for node in self.nodes.values() {
            for truth in node.truths.iter().filter(|truth| truth.poll > 1) {
                let ends_soon =
                    |stop: &(u32, usize)| stop.1 == application && stop.0.abs_diff(truth.poll) <= 2;
                let is_due = truth.poll + RECENT_POLLS <= world.poll + 1;
                if is_due
                    && node.was_listed(truth.poll - 2, truth.poll + 2)
                    && !self.stops.iter().any(ends_soon)
                {
                    range.0 += truth.new_commands[application];
                }
                range.1 += truth.new_commands[application];
            }
        }
        range
    }
}

fn check(name: &str, figure: f64, (least, most): (f64, f64)) -> Result<(), String> {
    if (least..=most).contains(&figure) {
        Ok(())
    } else {
        Err(format!("{name} are {figure}, and not {least} to {most}"))
    }
}

impl Figures for Clients {
    fn run_workload(&mut self, world: &World, random: &mut Random) {
        for (index, is_running) in self.is_running.iter_mut().enumerate() {
            let changes = random.has_chance(if world.poll == 1 { 0.7 } else { 0.06 });
            if changes && *is_running {
                self.stops.push((world.poll, index));
            }
            *is_running ^= changes;
        }

        for (name, condition) in world.list_nodes() {
            let node = self.nodes.entry(name.to_owned()).or_default();
            node.connections.retain(|connection| self.is_running[connection.application]);

            let mut truth =
                NodeTruth { poll: world.poll, condition, connections: [0.0; 5], new_commands: [0.0; 5] };
            for (index, application) in
                APPLICATIONS.iter().enumerate().filter(|(index, _)| self.is_running[*index])
            {
                let has_pool = node.connections.iter().any(|connection| connection.application == index);
                for _ in 0..if has_pool { random.draw(0..=application.leaked) } else { application.pool } {
                    self.last_id += 1;
                    node.connections.push(Connection { id: self.last_id, application: index, commands: 3 });
                    truth.new_commands[index] += 3.0;
                }
            }

            for connection in &mut node.connections {
                let commands = random.draw(0..=APPLICATIONS[connection.application].commands);
                connection.commands += commands as u64;
                truth.new_commands[connection.application] += commands as f64;
                truth.connections[connection.application] += 1.0;
            }
            node.truths.push(truth);
        }
    }

    fn add_to_replies(&self, _: &World, mut cluster: Cluster) -> Cluster {
        for (name, node) in &self.nodes {
            cluster = cluster.info(name, "connected_clients", &node.connections.len().to_string());
        }
        cluster
    }

    fn read_between_polls(
        &mut self,
        world: &mut World,
        view: &ClusterView,
        history: &mut History,
        _: &mut Random,
    ) {
        if !world.is_slow_poll() {
            return;
        }

        let mut lists =
            ClientLists { listed_at: view.polled_at, interval: SLOW_INTERVAL, ..ClientLists::default() };
        for (name, _) in world.list_nodes().filter(|(_, condition)| *condition == Condition::Healthy) {
            let mut reply = String::new();
            for Connection { id, application, commands } in &self.nodes[name].connections {
                let Application { user, write_name, .. } = APPLICATIONS[*application];
                reply +=
                    &format!("id={id} name={} flags=N user={user} tot-cmds={commands}\n", write_name(*id));
            }
            lists.by_node.insert(world.find_id(name), parse_client_names(reply.as_bytes()));
        }
        history.add_client_lists(lists);
    }

    fn judge(&mut self, world: &World, scrape: &Samples) -> Result<(), String> {
        let sum = scrape.all(CONNECTIONS, &[]).map(|(_, connections)| connections).sum();
        if world.poll == 1 {
            return check("the connections before any list", sum, (0.0, 0.0));
        }

        for (labels, _) in scrape.all(CONNECTIONS, &[]).filter(|(labels, _)| labels["user"] != "other") {
            let name = labels.get("client_name").map_or("", String::as_str);
            if !APPLICATIONS.iter().any(|it| it.user == labels["user"] && it.label == name) {
                return Err(format!("{labels:?} are the labels of no application"));
            }
            self.judged_series += 1;
        }

        for (index, Application { user, label, .. }) in APPLICATIONS.iter().enumerate() {
            let read = |metric| scrape.find(metric, &[("user", user), ("client_name", label)]).unwrap_or(0.0);
            let connections = self.find_connections(world, |truth| {
                let count = truth.connections[index];
                (if truth.condition == Condition::Healthy { count } else { 0.0 }, count)
            });
            check(&format!("the connections of {label:?}"), read(CONNECTIONS), connections)?;
            check(&format!("the commands of {label:?}"), read(COMMANDS), self.find_commands(world, index))?;
        }

        let all = self.find_connections(world, |truth| {
            let sum = truth.connections.iter().sum();
            (sum, sum)
        });
        check("all connections", sum, all)
    }

    fn judge_run(&self) -> Result<(), String> {
        if self.judged_series == 0 { Err("no scrape had clients".to_owned()) } else { Ok(()) }
    }
}

//! What a cluster is used for: its commands, its clients, its key prefixes and its hot keys, each with the largest first.

use std::cmp::Reverse;

use super::node_facts::format_quantile;
use super::prefix_rows::list_prefix_rows;
use super::shard_row::find_costliest_node;
use rce_analysis::poll_result::PollResult;
use rce_cluster::model::cluster_view::ClusterView;
use rce_cluster::model::command_kinds::format_command;
use rce_cluster::model::formats::{format_rate, format_short_percent, format_short_time, format_with_commas};
use rce_cluster::model::node_snapshot::KeyLoad;
use rce_trackers::histogram::Quantile;
use rce_trackers::memory::KeyPrefixes;

pub(in crate::status) struct Usage<'a> {
    /// The commands with calls between the last two slow polls, those with the most time first.
    pub(in crate::status) commands: Vec<CommandUse<'a>>,
    /// The clients with connections, those with the most first.
    pub(in crate::status) clients: Vec<ClientUse<'a>>,
    pub(in crate::status) keys: &'a KeyPrefixes,
    result: &'a PollResult,
}

pub(in crate::status) struct CommandUse<'a> {
    pub(in crate::status) name: &'a str,
    pub(in crate::status) calls_per_second: f64,
    /// The command's share of the time of all listed commands.
    pub(in crate::status) time_ratio: f64,
    pub(in crate::status) mean_seconds: f64,
    /// `None` without the histograms of the servers.
    pub(in crate::status) p99: Option<Quantile>,
}

pub(in crate::status) struct ClientUse<'a> {
    pub(in crate::status) user: &'a str,
    pub(in crate::status) name: &'a str,
    pub(in crate::status) connections: u64,
}

/// One list of a [`Usage`] in words, as the page and `check` print it.
pub(in crate::status) struct UsageTable {
    pub(in crate::status) title: &'static str,
    pub(in crate::status) columns: &'static [&'static str],
    /// The cells can have any text of users.
    pub(in crate::status) rows: Vec<Vec<String>>,
}

impl<'a> Usage<'a> {
    pub(in crate::status) fn new(result: &'a PollResult) -> Self {
        let history = &result.history;

        let mut clients = Vec::new();
        for (name, group) in history.clients.groups.iter().filter(|(_, group)| group.connections > 0) {
            clients.push(ClientUse { user: &name.user, name: &name.name, connections: group.connections });
        }
        clients.sort_by_key(|client| Reverse(client.connections));

        Self { commands: list_commands(result), clients, keys: &history.key_prefixes, result }
    }

    /// Writes the lists that have entries, each with at most `limit` of them.
    pub(in crate::status) fn list_tables(&self, limit: usize) -> Vec<UsageTable> {
        let mut tables = vec![
            UsageTable {
                title: "Commands",
                columns: &["Command", "Calls", "Share of time", "Mean", "p99", "Most time on"],
                rows: self
                    .commands
                    .iter()
                    .take(limit)
                    .map(|command| command.list_cells(self.result))
                    .collect(),
            },
            UsageTable {
                title: "Clients",
                columns: &["User", "Name", "Connections"],
                rows: self.clients.iter().take(limit).map(ClientUse::list_cells).collect(),
            },
            UsageTable {
                title: "Key prefixes",
                columns: &["Prefix", "Keys", "Memory", "Without TTL"],
                rows: list_prefix_rows(self.keys, &self.result.view, limit),
            },
            UsageTable {
                title: "Hot keys",
                columns: &["Hot key", "Node", "Load"],
                rows: list_hot_key_rows(&self.result.view, limit),
            },
        ];
        tables.retain(|table| !table.rows.is_empty());
        tables
    }
}

/// Lists the keys that the servers have found busiest, with `hot_keys` only.
fn list_hot_key_rows(view: &ClusterView, limit: usize) -> Vec<Vec<String>> {
    let mut keys = Vec::new();
    for node in view.replying_nodes() {
        for key in node.snapshot.hot_keys.iter().flatten() {
            let (rank, load) = match key.load {
                // A share of an idle node is little load, so it is weighed with the commands of that node.
                KeyLoad::CpuRatio(share) => (
                    share * node.amount("instantaneous_ops_per_sec") as f64,
                    format!("{} of CPU time", format_short_percent(share)),
                ),
                KeyLoad::PerSecond(rate) => (rate, format_rate(rate)),
            };
            keys.push((rank, vec![key.name.clone(), node.member.to_string(), load]));
        }
    }

    keys.sort_by(|(one, _), (other, _)| other.total_cmp(one));
    keys.into_iter().take(limit).map(|(_, row)| row).collect()
}

fn list_commands(result: &PollResult) -> Vec<CommandUse<'_>> {
    let totals = &result.history.commands;
    let all_time: f64 = totals.iter().map(|(_, total)| total.recent.time_share).sum();

    let mut commands = Vec::new();
    for (name, total) in totals.iter().filter(|(_, total)| total.recent.per_second > 0.0) {
        let recent = &total.recent;
        commands.push(CommandUse {
            name,
            calls_per_second: recent.per_second,
            time_ratio: if all_time > 0.0 { recent.time_share / all_time } else { 0.0 },
            mean_seconds: recent.time_share / recent.per_second,
            p99: recent.durations.and_then(|durations| durations.estimate_quantile(0.99)),
        });
    }

    commands.sort_by(|one, other| other.time_ratio.total_cmp(&one.time_ratio));
    commands
}

impl CommandUse<'_> {
    fn list_cells(&self, result: &PollResult) -> Vec<String> {
        vec![
            format_command(self.name),
            format_rate(self.calls_per_second),
            format_short_percent(self.time_ratio),
            format_short_time(self.mean_seconds),
            self.p99.map(|p99| format_quantile(p99, format_short_time)).unwrap_or_default(),
            find_costliest_node(result, self.name).map(ToString::to_string).unwrap_or_default(),
        ]
    }
}

impl ClientUse<'_> {
    fn list_cells(&self) -> Vec<String> {
        let name = if self.name.is_empty() { "(no name)" } else { self.name };
        vec![self.user.to_owned(), name.to_owned(), format_with_commas(self.connections)]
    }
}

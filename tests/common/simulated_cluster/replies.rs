//! Renders the replies of a simulated cluster: which commands succeed, CLUSTER NODES and CLUSTER INFO.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::sync::Arc;
use std::time::Duration;

use rce_cluster::commands::{CommandId, CommandReply, Replies};
use rce_cluster::model::address::Target;
use rce_cluster::model::cluster_nodes::{FailureFlag, SlotDirection};
use rce_cluster::model::errors::CommandError;
use rce_cluster::model::node_snapshot::CertificateExpiry;
use rce_cluster::model::reply::Reply;
use rce_cluster::model::slots::{SLOT_COUNT, SlotSet};
use rce_cluster::model::time::MonotonicTime;

use super::info::{bulk, links, settings};
use super::{Cluster, Link, Node, Process, Row, Server};

/// Duration of a query.
const TOOK: Duration = Duration::from_micros(900);
/// Time to the first byte of the first reply.
const RESPONSE: Duration = Duration::from_micros(200);

/// Parts of the replies that are equal on all nodes, rendered once.
pub struct Shared {
    /// Lines of CLUSTER NODES by node name, without `myself`.
    lines: BTreeMap<String, String>,
    /// The counts of CLUSTER INFO for a node table without changes.
    counts: Counts,
    pub(super) replicas: BTreeMap<String, Vec<String>>,
    links: Arc<Reply>,
    pub(super) empty: Arc<Reply>,
}

#[derive(Clone, Copy, Default)]
struct Counts {
    assigned: u32,
    pfail: u32,
    fail: u32,
    known: usize,
    size: usize,
    reachable: usize,
}

impl Cluster {
    /// The replies of every node in one poll, in the order of the names.
    pub fn replies(&self) -> Vec<Replies> {
        let shared = self.shared();
        let asked = self.nodes.iter().filter(|(_, node)| node.process != Process::Gone);
        asked.map(|(name, _)| self.node_replies(name, &shared)).collect()
    }

    /// The replies of one node.
    pub fn replies_of(&self, name: &str) -> Replies {
        self.node_replies(name, &self.shared())
    }

    pub fn shared(&self) -> Shared {
        let mut replicas: BTreeMap<String, Vec<String>> = BTreeMap::new();
        for (name, node) in &self.nodes {
            // A replica that only the exporter does not reach stays connected.
            let answers = match node.process {
                Process::Silent(_) => self
                    .rows
                    .get(name)
                    .is_some_and(|row| row.link_up && row.health == FailureFlag::NotFlagged),
                Process::Gone => false,
                _ => true,
            };
            let is_linked = matches!(node.link, Link::Up | Link::Syncing);
            if answers
                && is_linked
                && let Some(primary) = &self.seen(name, name).primary
            {
                replicas.entry(primary.clone()).or_default().push(name.clone());
            }
        }

        Shared {
            lines: self.rows.iter().map(|(name, row)| (name.clone(), self.line(name, row, None))).collect(),
            counts: count(self.rows.values()),
            replicas,
            links: Arc::new(links(self.nodes.len())),
            empty: Arc::new(Reply::Array(Vec::new())),
        }
    }

    fn node_replies(&self, name: &str, shared: &Shared) -> Replies {
        let node = &self.nodes[name];
        let target = Target::Tcp(node.address.clone());
        let asked_at = self.at.plus(node.late);
        if let Process::Silent(why) = &node.process {
            return Replies::from_error(target, asked_at, TOOK, why.clone());
        }

        let asked = CommandId::ALL.into_iter().filter(|command_id| {
            !command_id.definition().is_opt_in()
                && ![CommandId::ClientList, CommandId::LatencyHistogram, CommandId::SlowlogGet]
                    .contains(command_id)
        });
        let answer = |command_id| CommandReply {
            command: command_id,
            sent_at: asked_at,
            duration: TOOK,
            reply: self.reply(name, command_id, shared),
        };
        let refusal = node.refused.get(&CommandId::CountKeysInSlot);
        let key_count = |(slot, keys): (&u16, &u64)| {
            (*slot, refusal.map_or(Reply::Int(*keys as i64), |error| Reply::error(error)))
        };

        Replies {
            target,
            queried_at: asked_at,
            response_time: Some(RESPONSE),
            duration: TOOK,
            error: None,
            error_cause: None,
            command_replies: asked.map(answer).collect(),
            slot_key_counts: node.key_counts.iter().map(key_count).collect(),
            full_key_count: Err(CommandError::NotQueried),
            certificate_expiry: CertificateExpiry::default(),
            exporter_commands: 0,
        }
    }

    /// The reply of one node to one command.
    pub fn reply(&self, name: &str, command_id: CommandId, shared: &Shared) -> Arc<Reply> {
        let node = &self.nodes[name];
        if let Some(error) = self.refusal(node, command_id) {
            return Arc::new(Reply::error(&error));
        }

        let text = |text: String| Arc::new(Reply::Bulk(text.into_bytes()));
        let at = self.clock_of(node).0;
        match command_id {
            CommandId::Ping => Arc::new(Reply::Status("PONG".to_owned())),
            CommandId::Info => text(self.info_text(name, shared)),
            CommandId::ClusterInfo => text(self.cluster_info_text(name, shared)),
            CommandId::ClusterNodes => text(self.nodes_text(name, shared)),
            CommandId::ShardId => text(super::node_id(&node.shard, 1).to_string()),
            CommandId::SlotMigrations | CommandId::MigrationStatus => self.migrations(node, shared),
            CommandId::ClusterLinks => shared.links.clone(),
            CommandId::ConfigGet => Arc::new(settings(node)),
            CommandId::LastSave => Arc::new(Reply::Int((at / 1_000_000) as i64 - 100)),
            CommandId::Time => Arc::new(Reply::Array(vec![bulk(at / 1_000_000), bulk(at % 1_000_000)])),
            CommandId::SlowlogLen => Arc::new(Reply::Int(0)),
            CommandId::CountKeysInSlot | CommandId::DbSize => Arc::new(Reply::Int(0)),
            CommandId::AclUsers => {
                Arc::new(Reply::Array(node.users.iter().chain([&"default".to_owned()]).map(bulk).collect()))
            }
            CommandId::ClientList | CommandId::SlowlogGet => unreachable!("it is part of no poll"),
            CommandId::CommandStats => text("# Commandstats\r\n".to_owned()),
            CommandId::LatencyStats => text("# Latencystats\r\n".to_owned()),
            // The other commands list things of which a simulated node has none, such as hot keys.
            _ => shared.empty.clone(),
        }
    }

    /// The node's clock at the time of the query.
    pub(super) fn clock_of(&self, node: &Node) -> MonotonicTime {
        self.at.plus(node.late).plus(node.ahead).minus(node.set_back)
    }

    fn refusal(&self, node: &Node, command_id: CommandId) -> Option<String> {
        let answered_while_loading = matches!(
            command_id,
            CommandId::Info
                | CommandId::ConfigGet
                | CommandId::LastSave
                | CommandId::Time
                | CommandId::SlowlogLen
                | CommandId::LatencyLatest
        );
        let missing = match command_id {
            CommandId::SlotMigrations if self.server != Server::Valkey9 => Some("GETSLOTMIGRATIONS"),
            CommandId::SlotStats if !matches!(self.server, Server::Valkey9 | Server::Redis84) => {
                Some("SLOT-STATS")
            }
            CommandId::MigrationStatus if self.server != Server::Redis84 => Some("MIGRATION"),
            _ => None,
        };

        match &node.process {
            Process::Busy => Some("BUSY Redis is busy running a script.".to_owned()),
            Process::Loading if !answered_while_loading => {
                Some("LOADING Redis is loading the dataset in memory".to_owned())
            }
            _ => match node.refused.get(&command_id) {
                Some(error) => Some(error.clone()),
                None => missing.map(|name| format!("ERR unknown subcommand '{name}'. Try CLUSTER HELP.")),
            },
        }
    }

    /// The time since the last pong of a node. A link that broke within the last minute did so when its dead primary failed.
    fn measure_silence(&self, name: &str, row: &Row) -> Duration {
        if !matches!(self.nodes[name].process, Process::Silent(_)) || row.last_pong_ago.as_secs() != 1 {
            return row.last_pong_ago;
        }

        let replicas = self.rows.iter().filter(|(_, row)| row.primary.as_deref() == Some(name));
        let down = replicas.filter_map(|(replica, _)| match self.nodes[replica].link {
            Link::Down { seconds: seconds @ 1..=60 } => Some(Duration::from_secs(seconds)),
            _ => None,
        });
        down.min().unwrap_or(row.last_pong_ago)
    }

    /// One line of CLUSTER NODES. For the replying node, `own` has its open slots.
    fn line(&self, name: &str, row: &Row, own: Option<&str>) -> String {
        let node = &self.nodes[name];

        let mut flags = Vec::new();
        if own.is_some() {
            flags.push("myself");
        }
        match &row.primary {
            _ if row.handshake => flags.push("handshake"),
            Some(_) => flags.push("slave"),
            None => flags.push("master"),
        }
        match row.health {
            FailureFlag::NotFlagged => {}
            FailureFlag::Pfail => flags.push("fail?"),
            FailureFlag::Fail => flags.push("fail"),
        }
        if row.address.is_none() {
            flags.push("noaddr");
        }
        if row.nofailover {
            flags.push("nofailover");
        }

        let address = row.address.as_ref().map_or(":0@0".to_owned(), |address| {
            format!("{}:{}@{}", address.host, address.port, address.port.saturating_add(10_000))
        });
        let hostname = row.hostname.as_ref().map(|host| format!(",{host}")).unwrap_or_default();
        let primary =
            row.primary.as_ref().map_or("-".to_owned(), |primary| self.nodes[primary].id.to_string());
        let ping = match row.unanswered_for {
            Some(wait) => self.at.minus(wait).0 / 1000,
            None if row.link_up => 0,
            None => self.at.0 / 1000 - 500,
        };
        let link = if row.link_up || own.is_some() { "connected" } else { "disconnected" };
        let pong = self.at.0 / 1000 - self.measure_silence(name, row).as_millis() as u64;

        let mut line = format!(
            "{} {address}{hostname} {} {primary} {ping} {pong} {} {link}",
            node.id,
            flags.join(","),
            row.epoch
        );
        if !row.slots.is_empty() {
            write!(line, " {}", row.slots).unwrap();
        }
        line.push_str(own.unwrap_or_default());
        line.push('\n');
        line
    }

    /// CLUSTER NODES of one node. Each node begins with another line, because the order differs between real nodes too.
    fn nodes_text(&self, viewer: &str, shared: &Shared) -> String {
        let node = &self.nodes[viewer];
        let told = self.told.get(viewer);
        let mut text = String::with_capacity(shared.lines.len() * 140);

        let (before, after): (Vec<_>, Vec<_>) = self.rows.keys().partition(|name| name.as_str() < viewer);
        for name in after.into_iter().chain(before).filter(|name| !node.unknown.contains(*name)) {
            if name == viewer {
                text.push_str(&self.line(name, self.seen(viewer, name), Some(&self.open_slots(node))));
            } else if let Some(row) = told.and_then(|told| told.get(name)) {
                text.push_str(&self.line(name, row, None));
            } else {
                text.push_str(&shared.lines[name]);
            }
        }
        text
    }

    fn open_slots(&self, node: &Node) -> String {
        let mut text = String::new();
        for (slot, direction, peer) in &node.open {
            let arrow = if *direction == SlotDirection::Migrating { "->-" } else { "-<-" };
            write!(text, " [{slot}{arrow}{}]", self.nodes[peer].id).unwrap();
        }
        text
    }

    fn counts(&self, viewer: &str, shared: &Shared) -> Counts {
        let unknown = &self.nodes[viewer].unknown;
        if unknown.is_empty() && !self.told.contains_key(viewer) {
            return shared.counts;
        }
        let known = self.rows.keys().filter(|name| !unknown.contains(*name));
        count(known.map(|name| self.seen(viewer, name)))
    }

    /// CLUSTER INFO of one node. `cluster_state` follows from its own node table, as with `cluster-require-full-coverage
    /// yes`.
    fn cluster_info_text(&self, viewer: &str, shared: &Shared) -> String {
        let counts = self.counts(viewer, shared);
        let own = self.seen(viewer, viewer);
        let covered = counts.assigned == u32::from(SLOT_COUNT) && counts.fail == 0;
        let ok = covered && counts.reachable > counts.size / 2;
        let primary = own.primary.as_ref().map_or(own, |primary| self.seen(viewer, primary));

        let mut lines: Vec<(String, String)> = [
            ("cluster_state", if ok { "ok" } else { "fail" }.to_owned()),
            ("cluster_slots_assigned", counts.assigned.to_string()),
            ("cluster_slots_ok", (counts.assigned.saturating_sub(counts.pfail + counts.fail)).to_string()),
            ("cluster_slots_pfail", counts.pfail.to_string()),
            ("cluster_slots_fail", counts.fail.to_string()),
            ("cluster_known_nodes", counts.known.to_string()),
            ("cluster_size", counts.size.to_string()),
            ("cluster_current_epoch", self.current_epoch.to_string()),
            ("cluster_my_epoch", primary.epoch.to_string()),
            ("cluster_stats_messages_ping_sent", "1000".to_owned()),
            ("cluster_stats_messages_pong_sent", "1010".to_owned()),
            ("cluster_stats_messages_sent", "2010".to_owned()),
            ("cluster_stats_messages_ping_received", "1010".to_owned()),
            ("cluster_stats_messages_pong_received", "1000".to_owned()),
            ("cluster_stats_messages_received", "2010".to_owned()),
            ("total_cluster_links_buffer_limit_exceeded", "0".to_owned()),
        ]
        .map(|(key, value)| (key.to_owned(), value))
        .to_vec();

        put(&mut lines, &self.nodes[viewer].cluster_info);
        lines.iter().map(|(key, value)| format!("{key}:{value}\r\n")).collect()
    }
}

/// Computes the counts of CLUSTER INFO from a node table.
fn count<'a>(rows: impl Iterator<Item = &'a Row>) -> Counts {
    let mut counts = Counts::default();
    let mut assigned = SlotSet::new();
    for row in rows {
        counts.known += 1;
        let slots = row.slots.len();
        if slots == 0 || row.primary.is_some() {
            continue;
        }

        assigned = assigned.union(&row.slots);
        counts.size += 1;
        match row.health {
            FailureFlag::NotFlagged => counts.reachable += 1,
            FailureFlag::Pfail => counts.pfail += slots,
            FailureFlag::Fail => counts.fail += slots,
        }
    }

    counts.assigned = assigned.len();
    counts
}

/// Replaces the lines of the changed keys; adds missing ones at the end.
pub(super) fn put(lines: &mut Vec<(String, String)>, changed: &[(String, String)]) {
    for (key, value) in changed {
        match lines.iter_mut().find(|(old, _)| old == key) {
            Some((_, old)) => old.clone_from(value),
            None => lines.push((key.clone(), value.clone())),
        }
    }
}

//! State of a cluster according to its servers: decides when a fault is visible, and when all is well again. Reads
//! `CLUSTER NODES`, `CLUSTER INFO` and `INFO` without code of the exporter.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::io::{Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::time::Duration;

use common::naive_parser::NaiveRow;
use common::real_servers::{Cluster, field};

/// Time limit of each command to a node, which may hang.
const TIMEOUT: Duration = Duration::from_millis(300);

/// Highest lag in bytes of a replica that counts as in sync. A busy primary keeps writing between the two commands.
const MAX_LAG: u64 = 1_000_000;

/// Queries the nodes of one or several clusters.
#[derive(Clone, Default)]
pub(crate) struct ServerState {
    nodes: Vec<String>,
}

impl ServerState {
    /// For the current nodes of these clusters.
    pub(crate) fn of(clusters: &[&Cluster]) -> Self {
        Self { nodes: clusters.iter().flat_map(|cluster| cluster.nodes()).cloned().collect() }
    }

    /// The node table of a node; empty if it does not reply.
    pub(crate) fn rows(&self, node: &str) -> Vec<NaiveRow> {
        send_command(node, "CLUSTER NODES").unwrap_or_default().lines().map(NaiveRow::read).collect()
    }

    /// The node's own row in its node table.
    fn own_row(&self, node: &str) -> Option<NaiveRow> {
        self.rows(node).into_iter().find(|row| has(row, "myself"))
    }

    /// Whether the node claims a slot as a primary in its own node table.
    pub(crate) fn owns(&self, node: &str, slot: u16) -> bool {
        self.own_row(node).is_some_and(|row| has(&row, "master") && row.slots.contains(&slot))
    }

    /// Whether the node table of `viewer` gives the slot to this node.
    pub(crate) fn lists_as_owner(&self, viewer: &str, node: &str, slot: u16) -> bool {
        find_row(&self.rows(viewer), node).is_some_and(|row| row.slots.contains(&slot))
    }

    /// Whether the majority of the other primaries that reply flag the node FAIL.
    pub(crate) fn is_failed(&self, node: &str) -> bool {
        let views = self.nodes.iter().filter(|viewer| *viewer != node).map(|viewer| self.rows(viewer));
        let votes = |rows: &Vec<NaiveRow>| {
            rows.iter().any(|row| has(row, "myself") && has(row, "master") && !row.slots.is_empty())
        };
        let views: Vec<_> = views.filter(votes).collect();
        let accusing = views.iter().filter(|rows| has_any_flag(rows, node, &["fail"])).count();
        accusing * 2 > views.len()
    }

    /// Whether `viewer` flags the node PFAIL or FAIL.
    pub(crate) fn flags_node(&self, viewer: &str, node: &str) -> bool {
        has_any_flag(&self.rows(viewer), node, &["fail", "fail?"])
    }

    /// Whether any node flags this one PFAIL or FAIL.
    pub(crate) fn is_flagged(&self, node: &str) -> bool {
        self.nodes.iter().any(|viewer| self.flags_node(viewer, node))
    }

    /// Whether the node replies.
    pub(crate) fn replies(&self, node: &str) -> bool {
        send_command(node, "INFO server").is_some()
    }

    /// One field of the node's INFO.
    pub(crate) fn info(&self, node: &str, key: &str) -> Option<String> {
        field(&send_command(node, "INFO")?.replace('\r', ""), key)
    }

    /// Whether a replica reports that its replication link is down.
    pub(crate) fn link_is_down(&self, replica: &str) -> bool {
        self.info(replica, "master_link_status").as_deref() == Some("down")
    }

    /// Whether every node reports a healthy cluster. All reply with `cluster_state:ok` and have the same node table, with
    /// all slots and without flags of failures. All bus links are connected, because a failover started before gets no
    /// votes. No slot is open, and every replica is in sync with its primary.
    pub(crate) fn is_healthy(&self) -> bool {
        let trouble = self.find_problem();
        LAST_TROUBLE.set(trouble.clone());
        trouble.is_none()
    }

    fn find_problem(&self) -> Option<String> {
        let mut tables = BTreeMap::new();
        for node in &self.nodes {
            let rows = self.rows(node);
            let state = send_command(node, "CLUSTER INFO").unwrap_or_default();
            if !state.contains("cluster_state:ok") {
                return Some(format!("{node} does not report cluster_state:ok: {state:?}"));
            }

            let flags = ["fail", "fail?", "handshake", "noaddr"];
            let is_bad = |row: &&NaiveRow| {
                flags.iter().any(|flag| has(row, flag)) || !row.open.is_empty() || !row.connected
            };
            if let Some(bad) = rows.iter().find(is_bad) {
                return Some(format!("{node} has {bad:?}"));
            }

            let slots: usize = rows.iter().map(|row| row.slots.len()).sum();
            if slots != 16384 {
                return Some(format!("{node} has {slots} assigned slots"));
            }

            let mut table: Vec<_> = rows.iter().map(NaiveRow::topology).collect();
            table.sort();
            tables.insert(table.concat(), node);
        }

        if tables.len() != 1 {
            return Some(format!("the node tables differ: {tables:#?}"));
        }

        self.find_replica_problem()
    }

    fn find_replica_problem(&self) -> Option<String> {
        let rows = self.rows(self.nodes.first()?);
        let mut offsets = BTreeMap::new();
        for row in &rows {
            let Some(offset) = offset(row) else {
                return Some(format!("no replication link, or no reply: {row:?}"));
            };
            offsets.insert(row.id.clone(), offset);
        }

        let (primaries, replicas): (Vec<_>, Vec<_>) = rows.iter().partition(|row| has(row, "master"));
        let is_behind = |row: &&&NaiveRow| {
            let primary = row.primary.as_ref().and_then(|id| offsets.get(id));
            primary.is_none_or(|theirs| theirs.saturating_sub(offsets[&row.id]) >= MAX_LAG)
        };
        let is_alone = |row: &&&NaiveRow| {
            let follows = |it: &&NaiveRow| it.primary.as_ref() == Some(&row.id);
            !row.slots.is_empty() && !replicas.is_empty() && !replicas.iter().any(follows)
        };
        let wrong = replicas.iter().find(is_behind).or_else(|| primaries.iter().find(is_alone));
        if let Some(row) = wrong {
            return Some(format!("{row:?}: {offsets:?}"));
        }

        let epochs: BTreeSet<u64> = primaries.iter().map(|row| row.epoch).collect();
        if epochs.len() != primaries.len() {
            return Some("epochs collide".to_owned());
        }

        None
    }
}

thread_local! {
    static LAST_TROUBLE: RefCell<Option<String>> = const { RefCell::new(None) };
}

/// The problem that the last call of [`ServerState::is_healthy`] on this thread has found.
pub(crate) fn last_problem() -> Option<String> {
    LAST_TROUBLE.take()
}

/// Replication offset of a primary, or of a replica whose link is up.
fn offset(row: &NaiveRow) -> Option<u64> {
    let (host, port) = row.address.as_ref()?;
    let info = send_command(&format!("{host}:{port}"), "INFO replication")?.replace('\r', "");
    let is_primary = field(&info, "role").as_deref() == Some("master");
    let is_up = field(&info, "master_link_status").as_deref() == Some("up");
    let key = if is_primary { "master_repl_offset" } else { "slave_repl_offset" };
    let offset = field(&info, key)?.parse().ok()?;
    (is_primary || is_up).then_some(offset)
}

fn has(row: &NaiveRow, flag: &str) -> bool {
    row.flags.iter().any(|have| have == flag)
}

fn find_row<'a>(rows: &'a [NaiveRow], node: &str) -> Option<&'a NaiveRow> {
    let (host, port) = node.rsplit_once(':').expect("host:port");
    rows.iter().find(|row| row.address.as_ref().is_some_and(|(h, p)| h == host && p.to_string() == port))
}

/// Whether a node table has one of these flags for the node.
fn has_any_flag(rows: &[NaiveRow], node: &str, flags: &[&str]) -> bool {
    find_row(rows, node).is_some_and(|row| flags.iter().any(|flag| has(row, flag)))
}

/// The bulk reply to a command; `None` for errors and other replies, or without a reply.
pub(crate) fn send_command(node: &str, command: &str) -> Option<String> {
    let address: SocketAddr = node.parse().expect("host:port");
    let mut stream = TcpStream::connect_timeout(&address, TIMEOUT).ok()?;
    stream.set_read_timeout(Some(TIMEOUT)).ok()?;
    stream.write_all(format!("{command}\r\n").as_bytes()).ok()?;

    let mut head = Vec::new();
    let mut byte = [0];
    while !head.ends_with(b"\r\n") {
        stream.read_exact(&mut byte).ok()?;
        head.push(byte[0]);
    }

    let length = std::str::from_utf8(&head).ok()?.strip_prefix('$')?.trim().parse().ok()?;
    let mut text = vec![0; length];
    stream.read_exact(&mut text).ok()?;
    String::from_utf8(text).ok()
}

//! The parts of a text: each part is one reply, or a piece of it.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::sync::Arc;

use rce_cluster::model::address::Address;

/// The key under which `Part::entries` stores the id of the row with the flag `myself`.
pub(super) const MYSELF: &str = "myself";

/// The beginnings of keys which show that some fields are a reply, and not a configuration or a log.
const SIGNS_OF_A_REPLY: [&str; 12] = [
    "# ",
    "cluster_state",
    "cluster_slots_",
    "redis_version",
    "used_memory",
    "mem_",
    "maxmemory",
    "role",
    "connected_",
    "rdb_",
    "aof_",
    "master_link",
];

/// Consecutive lines of a text.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Lines {
    /// The name of the text.
    pub text: Arc<str>,
    /// The number of the first line, from 1.
    pub first: usize,
    /// The number of the last line.
    pub last: usize,
}

impl fmt::Display for Lines {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { text, first, last } = self;
        if first == last {
            write!(f, "{text}, line {first}")
        } else {
            write!(f, "{text}, lines {first}-{last}")
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ReplyKind {
    ClusterNodes,
    /// A node table as a node has saved it in its `nodes.conf`.
    NodesConf,
    ClusterInfo,
    /// The reply to INFO, or some of its sections.
    Info,
    ClusterCheck,
}

impl ReplyKind {
    /// The name of the command or file.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::ClusterNodes => "CLUSTER NODES",
            Self::NodesConf => "nodes.conf",
            Self::ClusterInfo => "CLUSTER INFO",
            Self::Info => "INFO",
            Self::ClusterCheck => "--cluster check",
        }
    }

    pub(super) fn is_table(self) -> bool {
        matches!(self, Self::ClusterNodes | Self::NodesConf)
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SkipReason {
    /// The lines are no part of a reply.
    NotRecognised,
    /// The lines resemble rows of a node table.
    DamagedRow,
    /// The lines mark that something was left out.
    Omission,
    /// The text ends in a value that may have been longer.
    MayBeCutOff,
    /// Another reply of the same node to the same command is judged.
    Repeated,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Skipped {
    pub lines: Lines,
    pub reason: SkipReason,
}

/// A reply, or some sections of INFO.
pub(super) struct Part {
    pub(super) kind: ReplyKind,
    pub(super) lines: Lines,
    /// The words that can identify the node, from the name of the file, the heading and the prompt, in this order.
    pub(super) name: [Arc<str>; 3],
    /// The address in the heading or prompt.
    pub(super) address: Option<Address>,
    /// Whether the command prints only a part of the reply.
    pub(super) is_filtered: bool,
    /// Whether a damaged row or an omission stands in the part or next to it.
    pub(super) has_gap: bool,
    /// The content of the reply. A node table maps node ids to rows. INFO and CLUSTER INFO map field names to values, and section headings
    /// to empty texts. No reply has a key twice.
    pub(super) entries: BTreeMap<String, String>,
}

impl Part {
    /// Whether this part and the `other` one can be pieces of one reply.
    pub(super) fn can_join(&self, other: &Self) -> bool {
        self.kind == other.kind && other.entries.keys().all(|key| !self.entries.contains_key(key))
    }

    /// The id in the row flagged `myself`.
    pub(super) fn own_id(&self) -> Option<&str> {
        self.get(MYSELF)
    }

    /// The row with this id, or the value of this field.
    pub(super) fn get(&self, key: &str) -> Option<&str> {
        self.entries.get(key).map(String::as_str)
    }

    /// Iterates over the content of the reply: node ids with their rows for a node table, or else field names with their values.
    pub(super) fn entries(&self) -> impl Iterator<Item = (&str, &str)> {
        self.entries
            .iter()
            .filter(|(key, _)| *key != MYSELF)
            .map(|(key, value)| (key.as_str(), value.as_str()))
    }

    /// Whether the command line or a gap shows that lines of the part are missing.
    pub(super) fn is_partial(&self) -> bool {
        self.is_filtered || self.has_gap
    }

    /// Whether the part is a reply, and not a configuration or a log with similar lines.
    pub(super) fn is_reply(&self) -> bool {
        self.kind.is_table()
            || self.entries.keys().any(|key| SIGNS_OF_A_REPLY.iter().any(|sign| key.starts_with(sign)))
    }
}

pub(super) fn count_ids(parts: &[Part]) -> usize {
    let tables = parts.iter().filter(|part| part.kind.is_table());
    tables.flat_map(Part::entries).map(|(id, _)| id).collect::<BTreeSet<_>>().len()
}

/// Whether the texts seem to be about several clusters: the first node table has no node in common with a later one. Only tables count that
/// have at least three nodes, the row `myself` and no known gap.
pub(super) fn has_several_clusters(parts: &[Part]) -> bool {
    let mut tables = parts.iter().filter(|part| part.own_id().is_some() && !part.is_partial());
    let Some(first) = tables.find(|table| table.entries().count() > 2) else { return false };
    tables.any(|table| table.entries().count() > 2 && table.entries().all(|(id, _)| first.get(id).is_none()))
}

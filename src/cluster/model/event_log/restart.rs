//! The restart of a server, with the last known state of its previous process. A server does not know why its previous process ended,
//! so that state can only suggest a cause.

use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::model::cluster_nodes::NodeId;
use crate::model::formats::{format_bytes, format_seconds};
use crate::model::time::MonotonicTime;

/// An observation that suggests the cause of a restart.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum RestartSign {
    /// The memory of the process had grown within a minute. The value is its size before the growth, in bytes.
    MemoryGrew(u64),
    /// The process used most of the memory of its host. The value is the memory of the host, in bytes.
    HostMemoryFull(u64),
    /// The process had a child process, which needs a copy of each page that is written.
    Fork,
    /// The process was loading its dataset, or receiving it in a full sync.
    Loading,
    /// The process accepted connections, and did not reply.
    Blocked,
    /// The host neither accepted nor refused connections, and the peers flagged the node.
    HostSilent,
    /// The new process has another address. A container that is restarted within its pod keeps its address.
    NewAddress,
    /// The new process has another version.
    NewVersion,
}

impl RestartSign {
    /// Stable short name.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::MemoryGrew(_) => "memory_grew",
            Self::HostMemoryFull(_) => "host_memory_full",
            Self::Fork => "fork",
            Self::Loading => "loading",
            Self::Blocked => "blocked",
            Self::HostSilent => "host_silent",
            Self::NewAddress => "new_address",
            Self::NewVersion => "new_version",
        }
    }
}

/// What a process showed at its last reply.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub struct LastSeen {
    /// Time of the poll with the last reply.
    pub at: MonotonicTime,
    pub was_owner: bool,
    /// Seconds for which the process had run.
    pub uptime: Option<u64>,
    /// The resident memory of the process in bytes, which is what the kernel counts.
    pub memory: Option<u64>,
    /// The `maxmemory` of the process in bytes; 0 if it had no limit.
    pub maxmemory: Option<u64>,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Restart {
    pub node: NodeId,
    pub label: Arc<str>,
    /// The id of the new process, if it has lost its `nodes.conf`.
    pub new_id: Option<NodeId>,
    /// Time of the first poll that showed the new process.
    pub seen_at: MonotonicTime,
    /// The start of the new process by its uptime. It is set only if the exporter has missed that start by several polls.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub started_at: Option<MonotonicTime>,
    pub last_seen: LastSeen,
    pub sign: Option<RestartSign>,
}

impl Restart {
    /// Whether the restart may overlap an outage. `first` is the first poll of the outage, and `end` is the poll that showed its end.
    pub fn overlaps(&self, first: MonotonicTime, end: MonotonicTime) -> bool {
        // Allows 1 ms of error, because the end of an outage is computed from rounded times.
        self.seen_at >= first && end.seconds_since(self.last_seen.at) > 0.001
    }

    /// Describes `sign` in words that follow "restarted", such as " after a fork"; empty without a sign. The words claim no cause,
    /// because the server may have been stopped cleanly despite the sign.
    pub fn describe_cause(&self) -> &'static str {
        match self.sign {
            Some(RestartSign::MemoryGrew(_)) => " after its memory had grown",
            Some(RestartSign::HostMemoryFull(_)) => " after using most of the memory of its host",
            Some(RestartSign::Fork) => " after a fork",
            Some(RestartSign::Loading) => " while loading data",
            Some(RestartSign::Blocked) => " after being blocked",
            Some(RestartSign::HostSilent) => " after its host had stopped replying",
            Some(RestartSign::NewAddress) => " at a new address",
            Some(RestartSign::NewVersion) => " with another version",
            None => "",
        }
    }

    /// A sentence about the memory of the previous process, with a space before it; empty if it did not report its memory.
    pub fn describe_memory(&self) -> String {
        let LastSeen { memory: Some(memory), uptime, maxmemory, .. } = self.last_seen else {
            return String::new();
        };

        let age = uptime.map(|uptime| format!(", {} after its start", format_seconds(uptime as f64)));
        let sign = match self.sign {
            Some(RestartSign::MemoryGrew(from)) => {
                format!(", up from {} within a minute", format_bytes(from))
            }
            Some(RestartSign::HostMemoryFull(host)) => format!(" on a host with {}", format_bytes(host)),
            Some(RestartSign::Fork) => ", and a fork for a snapshot needed more".to_owned(),
            _ => String::new(),
        };
        let limit = match maxmemory {
            Some(0) => " It had no maxmemory.".to_owned(),
            Some(limit) => format!(" Its maxmemory was {}.", format_bytes(limit)),
            None => String::new(),
        };

        let age = age.unwrap_or_default();
        let memory = format_bytes(memory);
        format!(" When last seen{age}, the process used {memory} of memory{sign}.{limit}")
    }

    /// Describes the restart for the list of events.
    pub(crate) fn describe(&self) -> String {
        let id = if self.new_id.is_some() { " with a new id" } else { "" };
        format!("{} restarted{id}{}.", self.label, self.describe_cause())
    }
}

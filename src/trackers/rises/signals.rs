//! Defines the signals, which are the numbers that are watched for rises: the fields in `FIELDS`, every command and every error code. Other
//! INFO fields are left out, because their kind and unit are unknown, and their largest rises are only offsets, percentiles and peaks.

use rce_cluster::model::command_kinds::{CommandName, format_command};
use rce_cluster::model::error_codes::{NOAUTH, OTHER, WRONGPASS};
use rce_cluster::model::finding::ChangeUnit;

/// The unit of a signal, and the amount below which its rises do not matter.
#[derive(Clone, Copy, Debug)]
pub struct Scale {
    pub unit: ChangeUnit,
    /// The amount that is added to the earlier value before a comparison, so that a rise from almost nothing to little does not
    /// count.
    pub(crate) floor: f32,
}

const EVENTS: Scale = Scale { unit: ChangeUnit::PerSecond, floor: 0.02 };
pub(super) const ITEMS: Scale = Scale { unit: ChangeUnit::PerSecond, floor: 10.0 };
pub(super) const TIME: Scale = Scale { unit: ChangeUnit::TimeRatio, floor: 0.02 };
const NETWORK: Scale = Scale { unit: ChangeUnit::BytesPerSecond, floor: 200e3 };
const MEMORY: Scale = Scale { unit: ChangeUnit::Bytes, floor: 4e6 };
const CLIENTS: Scale = Scale { unit: ChangeUnit::Count, floor: 10.0 };
const OBJECTS: Scale = Scale { unit: ChangeUnit::Count, floor: 200.0 };

/// A group of signals that usually rise together. Only one rise of each family is shown.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Family<'a> {
    Evictions,
    Expiry,
    Misses,
    Dataset,
    Freeing,
    Defragmentation,
    Scripts,
    Connections,
    BlockedClients,
    Subscriptions,
    ClientBuffers,
    Network,
    Syncs,
    Forks,
    Disk,
    Handovers,
    Bus,
    Logins,
    Error(&'a str),
    Command(&'a str),
}

/// A field of INFO or CLUSTER INFO. Times are in milliseconds.
pub(super) struct Field {
    pub(super) name: &'static str,
    /// The fields that are subtracted, where the server has them.
    pub(super) without: &'static [&'static str],
    words: &'static str,
    pub(super) scale: Scale,
    family: Family<'static>,
}

impl Field {
    const fn without(self, parts: &'static [&'static str]) -> Self {
        Self { without: parts, ..self }
    }
}

const fn row(name: &'static str, words: &'static str, scale: Scale, family: Family<'static>) -> Field {
    Field { name, without: &[], words, scale, family }
}

/// The fields of INFO and CLUSTER INFO that are watched for rises. If several rows of a family have risen, the first one is shown.
#[rustfmt::skip]
pub(super) static FIELDS: [Field; 31] = [
    row("evicted_keys", "evictions", ITEMS, Family::Evictions),
    row("total_eviction_exceeded_time", "the time above the limit for evictions", TIME, Family::Evictions),
    row("expired_keys", "expired keys", ITEMS, Family::Expiry),
    row("expire_cycle_cpu_milliseconds", "the time spent on expiring keys", TIME, Family::Expiry),
    row("keyspace_misses", "reads of missing keys", ITEMS, Family::Misses),
    row("used_memory_dataset", "the memory for keys", MEMORY, Family::Dataset),
    row("lazyfree_pending_objects", "deleted values that wait to be freed", OBJECTS, Family::Freeing),
    row("active_defrag_hits", "moves by active defragmentation", ITEMS, Family::Defragmentation),
    row("number_of_cached_scripts", "cached scripts", OBJECTS, Family::Scripts),
    row("used_memory_lua", "the memory of Lua", MEMORY, Family::Scripts),
    row("total_connections_received", "new connections", ITEMS, Family::Connections),
    row("connected_clients", "connected clients", CLIENTS, Family::Connections),
    row("rejected_connections", "rejected connections", EVENTS, Family::Connections),
    row("blocked_clients", "blocked clients", CLIENTS, Family::BlockedClients),
    row("pubsub_patterns", "subscribed patterns", OBJECTS, Family::Subscriptions),
    row("pubsub_channels", "subscribed channels", OBJECTS, Family::Subscriptions),
    row("tracking_total_keys", "keys tracked for caches in clients", OBJECTS, Family::Subscriptions),
    row("mem_clients_normal", "the memory of client buffers", MEMORY, Family::ClientBuffers),
    row("client_output_buffer_limit_disconnections", "disconnects for full output buffers", EVENTS, Family::ClientBuffers),
    row("evicted_clients", "disconnects for maxmemory-clients", EVENTS, Family::ClientBuffers),
    row("total_net_output_bytes", "data sent to clients", NETWORK, Family::Network)
        .without(&["total_net_repl_output_bytes", "total_net_cluster_slot_export_bytes"]),
    row("total_net_input_bytes", "data received from clients", NETWORK, Family::Network)
        .without(&["total_net_repl_input_bytes", "total_net_cluster_slot_import_bytes"]),
    row("sync_full", "full syncs", EVENTS, Family::Syncs),
    row("mem_clients_slaves", "the memory of replica buffers", MEMORY, Family::Syncs),
    row("total_forks", "forks for snapshots", EVENTS, Family::Forks),
    row("current_cow_size", "the memory copied during a snapshot", MEMORY, Family::Forks),
    row("aof_delayed_fsync", "delayed writes to the AOF", EVENTS, Family::Disk),
    row("cluster_stats_messages_mfstart_received", "requests for a manual failover", EVENTS, Family::Handovers),
    row("cluster_stats_messages_publish_received", "published messages from other nodes", ITEMS, Family::Bus),
    row("cluster_stats_messages_meet_received", "CLUSTER MEET messages", EVENTS, Family::Bus),
    row("mem_cluster_links", "the memory of cluster bus links", MEMORY, Family::Bus),
];

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Signal {
    /// A field of INFO or CLUSTER INFO, by its index in the table of fields.
    Field(usize),
    /// The errors with one code, in the form in which that code may be shown.
    Error(&'static str),
    CommandTime(CommandName),
    CommandCalls(CommandName),
}

impl Signal {
    pub fn scale(&self) -> Scale {
        match self {
            Self::Field(index) => FIELDS[*index].scale,
            Self::Error(_) => EVENTS,
            Self::CommandTime(_) => TIME,
            Self::CommandCalls(_) => ITEMS,
        }
    }

    pub fn family(&self) -> Family<'_> {
        match self {
            Self::Field(index) => FIELDS[*index].family,
            Self::Error(NOAUTH | WRONGPASS) => Family::Logins,
            Self::Error(code) => Family::Error(code),
            Self::CommandTime(name) | Self::CommandCalls(name) => match &**name {
                "psync" | "replconf" | "sync" => Family::Syncs,
                name => Family::Command(name),
            },
        }
    }

    /// Whether this signal normally rises when a node of the shard fails or returns, because clients reconnect and replicas sync.
    /// `was_away` is whether that was this node. Its time signals then do not count as a consequence, because they may show what blocked
    /// it.
    pub(super) fn follows_outages(&self, was_away: bool) -> bool {
        match self.family() {
            Family::Evictions | Family::Disk | Family::Handovers | Family::Logins => false,
            Family::Syncs => true,
            _ => !was_away || self.scale().unit != ChangeUnit::TimeRatio,
        }
    }

    /// Returns the name of the signal's INFO field, and a phrase that names the signal within a sentence.
    pub fn describe(&self) -> (String, String) {
        match self {
            Self::Field(index) => (FIELDS[*index].name.to_owned(), FIELDS[*index].words.to_owned()),
            Self::Error(code) => {
                let words = match *code {
                    NOAUTH | WRONGPASS => format!("refused logins ({code})"),
                    OTHER => "errors of scripts or modules".to_owned(),
                    _ => format!("replies with the error {code}"),
                };
                (format!("errorstat_{code}"), words)
            }
            Self::CommandTime(name) => {
                (format!("cmdstat_{:.40}", &**name), format!("the time spent in {}", format_command(name)))
            }
            Self::CommandCalls(name) => {
                (format!("cmdstat_{:.40}", &**name), format!("calls of {}", format_command(name)))
            }
        }
    }
}

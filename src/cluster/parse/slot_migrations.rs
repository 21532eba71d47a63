//! Parses the logs of atomic slot migrations: CLUSTER GETSLOTMIGRATIONS (Valkey 9) and CLUSTER MIGRATION STATUS ALL
//! (Redis 8.4). Both are arrays of flat maps, with different keys and time units.

use super::scalars::parse_slot_range;
use crate::model::cluster_nodes::NodeId;
use crate::model::errors::ParseError;
use crate::model::migration::{MigrationLogEntry, MigrationSide, MigrationStatus};
use crate::model::reply::Reply;
use crate::model::slots::SlotSet;
use crate::model::time::WallTime;

/// The field names in the migration log of Redis or of Valkey, and the unit of its times in microseconds.
pub(super) struct LogKeys {
    name: &'static str,
    slots: &'static str,
    source: &'static str,
    target: &'static str,
    message: &'static str,
    updated_at: &'static [&'static str],
    unit_micros: u64,
    /// The node that knows why a migration ended.
    knows_outcome: MigrationSide,
}

impl LogKeys {
    fn read_time(&self, entry: &Reply, key: &str) -> Option<WallTime> {
        let units = entry.get(key)?.unsigned().filter(|units| *units > 0)?;
        Some(WallTime(units.saturating_mul(self.unit_micros)))
    }
}

pub(super) const VALKEY: LogKeys = LogKeys {
    name: "name",
    slots: "slot_ranges",
    source: "source_node",
    target: "target_node",
    message: "message",
    updated_at: &["last_ack_time", "last_update_time"],
    unit_micros: 1_000_000,
    knows_outcome: MigrationSide::Source,
};

pub(super) const REDIS: LogKeys = LogKeys {
    name: "id",
    slots: "slots",
    source: "source",
    target: "dest",
    message: "last_error",
    updated_at: &["end_time"],
    unit_micros: 1_000,
    knows_outcome: MigrationSide::Target,
};

pub(super) fn parse_log(reply: &Reply, keys: &LogKeys) -> Result<Vec<MigrationLogEntry>, ParseError> {
    let entries = reply.array().ok_or_else(|| ParseError::new("an array", "slot migrations"))?;
    entries.iter().map(|entry| parse_entry(entry, keys)).collect()
}

/// The slots that a node imports atomically, from its reply to `CLUSTER GETSLOTMIGRATIONS`.
pub fn parse_atomic_imports(reply: &Reply) -> Result<SlotSet, ParseError> {
    let log = parse_log(reply, &VALKEY)?;
    let imports = log.iter().filter(|entry| entry.side == MigrationSide::Target && entry.is_open());
    Ok(SlotSet::union_of(imports.map(|entry| &entry.slots)))
}

fn parse_entry(entry: &Reply, keys: &LogKeys) -> Result<MigrationLogEntry, ParseError> {
    let side = match read_text(entry, "operation")?.to_ascii_lowercase().as_str() {
        "export" | "migrate" => MigrationSide::Source,
        "import" => MigrationSide::Target,
        other => return Err(ParseError::new("an operation import, export or migrate", other)),
    };
    let state = read_text(entry, "state")?;
    let status = match state {
        "success" | "completed" => MigrationStatus::Succeeded,
        "failed" => MigrationStatus::Failed,
        "cancelled" | "canceled" => MigrationStatus::Cancelled,
        _ => MigrationStatus::Running,
    };
    // Redis writes -1 while a migration is in progress. On the source it may never set an end time after a failure.
    let ended = entry.get("end_time").map_or(status != MigrationStatus::Running, |end| end.int() != Some(-1));
    Ok(MigrationLogEntry {
        name: read_text(entry, keys.name)?.to_owned(),
        side,
        knows_outcome: side == keys.knows_outcome,
        slots: parse_ranges(read_text(entry, keys.slots)?),
        source: read_text(entry, keys.source).ok().and_then(|id| NodeId::parse(id.as_bytes())),
        target: read_text(entry, keys.target).ok().and_then(|id| NodeId::parse(id.as_bytes())),
        status,
        server_state: state.to_owned(),
        message: read_text(entry, keys.message).unwrap_or_default().to_owned(),
        requested_at: keys.read_time(entry, "create_time"),
        updated_at: keys.updated_at.iter().filter_map(|key| keys.read_time(entry, key)).max(),
        ended,
    })
}

fn read_text<'a>(entry: &'a Reply, key: &str) -> Result<&'a str, ParseError> {
    entry.get(key).and_then(Reply::text).ok_or_else(|| ParseError::new("a text value", key))
}

/// Parses `0-199 300-310`, also with commas.
fn parse_ranges(text: &str) -> SlotSet {
    text.split([' ', ',']).filter_map(parse_slot_range).collect()
}

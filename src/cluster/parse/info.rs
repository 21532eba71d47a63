//! Parses INFO: `key:value` lines in sections, as one bulk reply.

use std::borrow::Cow;
use std::sync::Arc;

use crate::model::cluster_nodes::Role;
use crate::model::errors::ParseError;
use crate::model::info::{Info, sub_value};
use crate::model::node_snapshot::{ConnectedReplica, Database, PrimaryLink, Replication};
use crate::model::reply::Reply;
use crate::model::time::WallTime;

/// Parses the lines of INFO. `parse_lines` splits the text.
pub(super) fn parse_info(
    reply: &Reply,
    parse_lines: impl FnOnce(&str) -> Info,
) -> Result<Arc<Info>, ParseError> {
    Ok(Arc::new(parse_lines(&decode_text(reply)?)))
}

/// The text of a bulk reply. Bytes that are not UTF-8 (in a path or a name) become replacement characters.
fn decode_text(reply: &Reply) -> Result<Cow<'_, str>, ParseError> {
    let bytes = reply.bytes().ok_or_else(|| ParseError::new("a bulk reply", "INFO"))?;
    // The lossy conversion is slower, even if all bytes are valid.
    Ok(std::str::from_utf8(bytes).map_or_else(|_| String::from_utf8_lossy(bytes), Cow::Borrowed))
}

/// Parses the keyspace section: lines such as `db0:keys=5,expires=1,avg_ttl=20`. It also has lines `db0_distrib_…` about the
/// sizes of keys.
pub(super) fn parse_databases(info: &Info) -> Vec<Database> {
    info.with_prefix("db").filter_map(|(number, counts)| parse_database(number, counts)).collect()
}

fn parse_database(number: &str, counts: &str) -> Option<Database> {
    let count = |key: &str| sub_value(counts, key)?.parse().ok();
    Some(Database {
        number: number.parse().ok()?,
        keys: count("keys")?,
        expiring_keys: count("expires").unwrap_or(0),
        average_ttl_ms: count("avg_ttl").unwrap_or(0),
    })
}

const DOWN_SINCE: &str = "master_link_down_since_seconds";

const FIRST_REPLICAS: [&str; 3] = ["slave0", "slave1", "slave2"];

pub(super) fn parse_replication(info: &Info) -> Result<Replication, ParseError> {
    let role = match info.text("role") {
        Some("master" | "primary") => Role::Primary,
        Some("slave" | "replica") => Role::Replica,
        other => return Err(ParseError::new("role:master or role:slave", other.unwrap_or("no such line"))),
    };
    let offset = match role {
        Role::Primary => info.unsigned("master_repl_offset"),
        Role::Replica => info.unsigned("slave_repl_offset"),
    };

    // Some services send this line with a hidden value, so only `up` and `down` count.
    let status = info
        .text("master_link_status")
        .filter(|status| role == Role::Replica && matches!(*status, "up" | "down"));
    let link = status.map(|status| PrimaryLink {
        up: status == "up",
        sync_in_progress: info.text("master_sync_in_progress") == Some("1"),
        sync_read_bytes: info.unsigned("master_sync_read_bytes").unwrap_or(0),
        last_io_seconds: info.unsigned("master_last_io_seconds_ago"),
        down_seconds: info.unsigned(DOWN_SINCE),
        has_never_been_up: info.text(DOWN_SINCE) == Some("-1"),
    });

    Ok(Replication {
        role,
        replid: info.text("master_replid").unwrap_or_default().to_owned(),
        replid2: info.text("master_replid2").unwrap_or_default().to_owned(),
        offset,
        second_offset: info.unsigned("second_repl_offset"),
        server_time: info.unsigned("server_time_usec").map(WallTime),
        link,
        // Servers number the `slaveN` lines without gaps.
        replicas: (0..)
            .map_while(|n: usize| match FIRST_REPLICAS.get(n) {
                Some(field) => info.text(field),
                None => info.text(&format!("slave{n}")),
            })
            .filter_map(parse_connected_replica)
            .collect(),
    })
}

/// Parses `ip=…,port=…,state=…,offset=…,lag=…`.
fn parse_connected_replica(value: &str) -> Option<ConnectedReplica> {
    Some(ConnectedReplica {
        ip: sub_value(value, "ip")?.to_owned(),
        port: sub_value(value, "port")?.parse().ok()?,
        state: sub_value(value, "state")?.to_owned(),
        acked_offset: sub_value(value, "offset")?.parse().ok()?,
        ack_age_seconds: sub_value(value, "lag").and_then(|lag| lag.parse().ok()).unwrap_or(0),
    })
}

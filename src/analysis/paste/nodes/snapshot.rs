//! Writes the parts of a node as the replies that a server would send, and parses them.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use itertools::Itertools;

use crate::paste::parts::{Part, ReplyKind};
use rce_cluster::commands::{CommandId, CommandReply, Replies};
use rce_cluster::model::address::{Address, Target};
use rce_cluster::model::node_snapshot::NodeSnapshot;
use rce_cluster::model::reply::Reply;
use rce_cluster::model::time::MonotonicTime;
use rce_cluster::parse::{self, ParseCache};

/// Parses the parts of the node at this address. `number` differs for each node.
pub(super) fn parse_parts(parts: &[Part], address: Address, number: usize) -> NodeSnapshot {
    let table = super::find_table(parts).map(|table| write_table(table, &address, number));
    let texts = [
        (CommandId::Info, write_fields(parts, ReplyKind::Info)),
        (CommandId::ClusterInfo, write_fields(parts, ReplyKind::ClusterInfo)),
        (CommandId::ClusterNodes, table),
    ];

    let sent_at = MonotonicTime::default();
    let duration = Duration::ZERO;
    let mut replies = Replies::new(Target::Tcp(address), sent_at);
    for (command, text) in texts {
        let Some(text) = text else { continue };
        let reply = Arc::new(Reply::Bulk(text.into_bytes()));
        replies.command_replies.push(CommandReply { command, sent_at, duration, reply });
    }

    let snapshot = parse::parse_replies(&replies, &mut ParseCache::default());
    // A reply that was not pasted is no failure of the node.
    NodeSnapshot { query_result: Ok(()), error_cause: None, is_excerpt: true, ..snapshot }
}

/// The address in a row; `None` if the row has no host.
pub(super) fn find_address(row: &str) -> Option<Address> {
    parse::parse_node_row(row)?.address.filter(|address| !address.host.is_empty())
}

pub(super) fn find_port(row: &str) -> Option<u16> {
    Some(parse::parse_node_row(row)?.address?.port)
}

fn write_table(table: &Part, own: &Address, number: usize) -> String {
    let host = &own.host;
    let port = own.port;

    let mut rows = Vec::new();
    for (id, row) in table.entries() {
        let mut columns = row.split(' ').map(str::to_owned).collect_vec();
        // A node that has met no other one does not know its own address.
        if table.own_id() == Some(id) && find_address(row).is_none() {
            let bus = columns[1].split_once('@').map(|(_, rest)| format!("@{rest}")).unwrap_or_default();
            columns[1] = format!("{host}:{port}{bus}");
        }
        rows.push(columns.join(" "));
    }

    // The parser needs a row with the flag `myself`, so one with a made-up id is added. The node may have its real row in the table, too.
    if table.own_id().is_none() {
        rows.push(format!(
            "ffffffffffffffffffffffffffffffff{number:08x} {host}:{port} myself,noflags - 0 0 0 connected"
        ));
    }
    rows.join("\n")
}

fn write_fields(parts: &[Part], kind: ReplyKind) -> Option<String> {
    let entries = parts.iter().filter(|part| part.kind == kind).flat_map(Part::entries);
    let fields: BTreeMap<&str, &str> = entries.collect();
    if fields.is_empty() {
        return None;
    }

    let mut lines = Vec::new();
    for (key, value) in &fields {
        lines.push(if key.starts_with('#') { (*key).to_owned() } else { format!("{key}:{value}") });
    }
    if fields.contains_key("master_link_status") && !fields.contains_key("role") {
        lines.push("role:slave".to_owned());
    }

    // The fragmentation fields are computed if they are missing: servers before 5.0 lack the bytes, and people leave lines out.
    let [resident, used] = ["used_memory_rss", "used_memory"].map(|key| fields.get(key)?.parse::<i64>().ok());
    if let (Some(resident), Some(used), None) = (resident, used, fields.get("mem_fragmentation_bytes")) {
        lines.push(format!("mem_fragmentation_bytes:{}", resident.saturating_sub(used)));
    }
    if let (Some(resident), Some(used @ 1..), None) = (resident, used, fields.get("mem_fragmentation_ratio"))
    {
        lines.push(format!("mem_fragmentation_ratio:{:.2}", resident as f64 / used as f64));
    }

    Some(lines.join("\r\n") + "\r\n")
}

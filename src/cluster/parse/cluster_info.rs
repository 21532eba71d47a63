//! Parses CLUSTER INFO: `key:value` lines. Servers leave out message counters that are zero.

use crate::model::errors::ParseError;
use crate::model::info::Info;
use crate::model::node_snapshot::ClusterInfo;
use crate::model::reply::Reply;

const STATE: &str = "cluster_state";

/// Parses the lines that all versions have. A state other than `ok` is not an error. `parse_lines` splits the text.
pub(super) fn parse_cluster_info(
    reply: &Reply,
    parse_lines: impl FnOnce(&str) -> Info,
) -> Result<ClusterInfo, ParseError> {
    let text = reply.text().ok_or_else(|| ParseError::new("a bulk reply of text", "CLUSTER INFO"))?;
    let fields = parse_lines(text);
    let state = fields.text(STATE).ok_or_else(|| ParseError::new("a line", STATE))?;

    Ok(ClusterInfo {
        state_ok: state == "ok",
        known_nodes: required_number(&fields, "cluster_known_nodes")?,
        size: required_number(&fields, "cluster_size")?,
        current_epoch: required_number(&fields, "cluster_current_epoch")?,
        my_epoch: required_number(&fields, "cluster_my_epoch")?,
        active_migrations: fields.unsigned("cluster_slot_migration_active_tasks"),
        lines: fields,
    })
}

fn required_number(fields: &Info, field: &str) -> Result<u64, ParseError> {
    fields.unsigned(field).ok_or_else(|| ParseError::new("a line with an unsigned number", field))
}

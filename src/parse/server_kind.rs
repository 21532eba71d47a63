//! Recognises by INFO what kind of server it is that does not have the command CLUSTER.

use crate::model::errors::{NO_CLUSTER_MODE, PROXY, QueryError, SENTINEL};
use crate::model::node_snapshot::NodeSnapshot;

/// The error of a required command, with the kind of the server if that is its cause.
pub(super) fn explain_error(error: &QueryError, snapshot: &NodeSnapshot) -> QueryError {
    let QueryError::Unsupported(text) = error else { return error.clone() };
    if snapshot.cluster_nodes.is_ok() || text.contains(NO_CLUSTER_MODE) {
        return error.clone();
    }
    let has_proxy_section = snapshot.info.as_ref().is_ok_and(|info| info.has_section("Proxy"));
    let kind = match snapshot.text("redis_mode").or(snapshot.text("server_mode")) {
        Some("sentinel") => SENTINEL,
        Some("proxy") => PROXY,
        _ if has_proxy_section || snapshot.text("redis_version").is_none() => PROXY,
        // Servers call a renamed command unknown.
        _ if !text.to_lowercase().contains("unknown") => PROXY,
        Some("standalone") => NO_CLUSTER_MODE,
        _ => return error.clone(),
    };
    QueryError::Unsupported(format!("{kind}: {}", text.trim_end()))
}

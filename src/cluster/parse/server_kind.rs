//! Recognises by INFO what kind of server it is that does not have the command CLUSTER.

use crate::model::errors::{ClassifiedError, ErrorCause, QueryError};
use crate::model::node_snapshot::NodeSnapshot;

const PROXY: (ErrorCause, &str) = (ErrorCause::Proxy, "this looks like a proxy");

/// The error of a required command, with the kind of the server if that is its cause.
pub(super) fn explain_error(failure: ClassifiedError, snapshot: &NodeSnapshot) -> ClassifiedError {
    let QueryError::Unsupported(reply) = &failure.error else { return failure };
    if snapshot.cluster_nodes.is_ok() || failure.cause != ErrorCause::Other {
        return failure;
    }

    let has_proxy_section = snapshot.info.as_ref().is_ok_and(|info| info.has_section("Proxy"));
    let (cause, kind) = match snapshot.text("redis_mode").or(snapshot.text("server_mode")) {
        Some("sentinel") => (ErrorCause::Sentinel, "this is a Sentinel"),
        Some("proxy") => PROXY,
        _ if has_proxy_section || snapshot.text("redis_version").is_none() => PROXY,
        // Servers call a renamed command unknown.
        _ if !reply.to_lowercase().contains("unknown") => PROXY,
        Some("standalone") => (ErrorCause::NoClusterMode, "cluster support disabled"),
        _ => return failure,
    };
    QueryError::Unsupported(format!("{kind}: {}", reply.trim_end())).with_cause(cause)
}

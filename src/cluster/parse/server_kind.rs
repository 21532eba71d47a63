//! Recognises by INFO what kind of server it is that does not have the command CLUSTER.

use crate::model::errors::{ClassifiedError, ErrorCause, QueryError};
use crate::model::node_snapshot::NodeSnapshot;

const PROXY: (ErrorCause, &str) = (ErrorCause::Proxy, "this looks like a proxy");

/// Adds the kind of the server, such as a Sentinel or a proxy, to the error of an unsupported command. Other errors are returned unchanged.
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
        // A real server reports even a renamed command as "unknown", so any other wording comes from a proxy.
        _ if !reply.to_lowercase().contains("unknown") => PROXY,
        Some("standalone") => (ErrorCause::NoClusterMode, "cluster support disabled"),
        _ => return failure,
    };
    QueryError::Unsupported(format!("{kind}: {}", reply.trim_end())).with_cause(cause)
}

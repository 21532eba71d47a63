//! Writes the shell commands with which plans wait for a node, or start a handover. Each has a time limit, at which it fails. Scripts parse
//! these commands, so their form must not change.

use rce_cluster::model::cluster_view::Member;
use rce_diagnosis::checks::{Context, format_redis_cli};

/// A command that repeats a test until it succeeds. In the test, `"$@"` stands for `redis-cli` with the address of the node.
/// The test must not contain a single quote.
pub(super) fn write_wait(context: &Context<'_>, node: &Member, seconds: u64, test: &str) -> String {
    let redis_cli = format_redis_cli(context, node, "");
    format!("timeout {seconds} sh -c 'until {test}; do sleep 1; done' - {}", redis_cli.trim_end())
}

/// A time limit that grows with the memory of a node: these seconds, and as many again for each gigabyte.
pub(super) fn scale_by_memory(seconds: u64, node: &Member) -> u64 {
    let bytes = node.snapshot.as_ref().and_then(|snapshot| snapshot.unsigned("used_memory")).unwrap_or(0);
    seconds * (1 + (bytes >> 30))
}

/// The command that starts a handover to a replica. Installed copies of the script `wait-ok-to-stop` look for the words of the
/// command directly after the port.
pub(super) fn write_handover(context: &Context<'_>, replica: &Member) -> String {
    format!("timeout 5 {}", format_redis_cli(context, replica, "CLUSTER FAILOVER"))
}

/// The command that waits until a primary has become a replica, and fails if it does not.
pub(super) fn write_wait_for_demotion(context: &Context<'_>, primary: &Member) -> String {
    write_wait(context, primary, 20, r#""$@" INFO replication | grep role:slave"#)
}

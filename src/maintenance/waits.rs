//! Shell commands that wait for a node. They have the form of the waits in the procedures: they end, and fail at their limit.

use crate::checks::Context;
use crate::checks::redis_cli::format_redis_cli;
use crate::model::cluster_view::Member;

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

//! Command lines of `redis-cli` for the nodes of the cluster.

use crate::checks::prelude::*;
use crate::model::address::{Address, Target};

/// A `redis-cli` command line for one node.
pub(crate) fn format_redis_cli(context: &Context<'_>, member: &Member, command: &str) -> String {
    let redis_cli = context.view.redis_cli();
    match &member.target {
        Some(Target::Tcp(Address { host, port })) => {
            format!("{redis_cli} -h {} -p {port} {command}", quote_for_shell(host))
        }
        Some(Target::Unix(path)) => {
            format!("redis-cli -s {} {command}", quote_for_shell(&path.display().to_string()))
        }
        // Without an address, redis-cli would connect to the server on the machine where it is run.
        None => format!("{redis_cli} -h HOST -p PORT {command}  # HOST and PORT of {member}"),
    }
}

/// A `redis-cli --cluster` command line that finds the cluster through this node.
pub(crate) fn format_redis_cli_cluster(
    context: &Context<'_>,
    command: &str,
    member: &Member,
    arguments: &str,
) -> String {
    let node = match &member.target {
        // It does not understand an IPv6 address in brackets.
        Some(Target::Tcp(Address { host, port })) => format!("{host}:{port}"),
        _ => member.label.to_string(),
    };
    let redis_cli = context.view.redis_cli();
    format!("{redis_cli} --cluster {command} {} {arguments}", quote_for_shell(&node))
}

/// A node as an argument of this program, which finds the cluster through it. The options for TLS follow the node.
pub(super) fn format_seed(context: &Context<'_>, member: &Member) -> String {
    let address = member.replies_at().map_or_else(|| member.to_string(), Target::to_string);
    if !context.view.facts.uses_tls || matches!(member.replies_at(), Some(Target::Unix(_))) {
        return quote_for_shell(&address).into_owned();
    }
    format!("{}{}", quote_for_shell(&format!("rediss://{address}")), context.view.tls_options.exporter)
}

/// As [`format_seed`], for any node that replies.
pub(super) fn format_any_seed(context: &Context<'_>) -> String {
    context.view.any_replying_member().map_or_else(String::new, |member| format_seed(context, member))
}

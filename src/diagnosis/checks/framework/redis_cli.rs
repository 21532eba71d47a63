//! Command lines of `redis-cli` for the nodes of the cluster.

use crate::checks::prelude::*;
use rce_cluster::model::address::{Address, Target};

/// A `redis-cli` command line for one node.
pub fn format_redis_cli(context: &Context<'_>, member: &Member, command: &str) -> String {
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
pub fn format_redis_cli_cluster(
    context: &Context<'_>,
    command: &str,
    member: &Member,
    arguments: &str,
) -> String {
    let node = match &member.target {
        // `redis-cli --cluster` does not understand an IPv6 address in brackets.
        Some(Target::Tcp(Address { host, port })) => format!("{host}:{port}"),
        _ => member.label.to_string(),
    };
    let redis_cli = context.view.redis_cli();
    format!("{redis_cli} --cluster {command} {} {arguments}", quote_for_shell(&node))
}

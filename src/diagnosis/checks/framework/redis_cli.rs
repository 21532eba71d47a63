//! Command lines of `redis-cli` for the nodes of the cluster.

use crate::checks::prelude::*;
use rce_cluster::model::address::{Address, Target};

/// A `redis-cli` command line for one node.
pub fn format_redis_cli(context: &Context<'_>, member: &Member, command: &str) -> String {
    let redis_cli = context.view.redis_cli();
    let command = guard_user_placeholder(command);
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
    format!(
        "{redis_cli} --cluster {command} {} {}",
        quote_for_shell(&node),
        guard_user_placeholder(arguments)
    )
}

/// Changes the placeholder in `ACL SETUSER USER` to `'USER name'`. If the reader forgets to replace it, the server refuses the command,
/// because a user name must not contain a space. With plain `USER`, it would create a user of that name and reply `OK`.
pub fn guard_user_placeholder(command: &str) -> String {
    command.replace("ACL SETUSER USER ", "ACL SETUSER 'USER name' ")
}

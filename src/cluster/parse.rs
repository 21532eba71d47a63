//! Parses the replies of a node into a snapshot, with one file per command. Unknown fields, sections, flags and keys
//! are not an error, because servers add them in any version. Errors are stored in the snapshot: no module after this
//! one returns a `Result`.

mod acl_users;
pub mod blocked_clients;
mod cache;
pub mod client_list;
pub mod client_names;
mod cluster_info;
mod cluster_links;
mod cluster_nodes;
mod config_get;
mod hot_keys;
mod info;
pub mod latency_histogram;
mod latency_latest;
mod scalars;
mod server_kind;
mod slot_migrations;
mod slot_stats;
pub mod slow_log;
mod stream_groups;

pub use blocked_clients::parse_blocked_clients;
pub use cache::ParseCache;
pub use client_list::parse_redirected_clients;
pub use cluster_nodes::{parse_node_row, parse_single_table};
pub use scalars::{is_slot_range, parse_slot_range};
pub use slot_migrations::parse_atomic_imports;
use slot_migrations::{REDIS, VALKEY, parse_log};
pub use slot_stats::parse_slot_stats;
pub use slow_log::parse_slow_log;
pub use stream_groups::{parse_pending_age, parse_stream_groups};

use std::sync::Arc;

use crate::commands::reuse::{reuse_node_table, reuse_result};
use crate::commands::{COMMANDS, CommandId, CommandReply, Need, Replies};
use crate::model::cluster_nodes::{ClusterNodes, DoubtfulLink};
use crate::model::errors::{
    ClassifiedError, CommandError, CommandResult, MAX_TABLE_ROWS, ParseError, QueryError, released_texts,
};
use crate::model::info::Info;
use crate::model::migration::MigrationLogEntry;
use crate::model::node_snapshot::command_counts::CommandCounts;
use crate::model::node_snapshot::error_counts::ErrorCounts;
use crate::model::node_snapshot::new_connections::ConnectionProbe;
use crate::model::node_snapshot::pings::Pings;
use crate::model::node_snapshot::{CommandExecution, DeniedCommand, NodeSnapshot, Replication};
use crate::model::reply::Reply;
use crate::model::time::MonotonicTime;

/// Parses all replies of one node. What is in `cache` is not parsed again.
pub fn parse_replies(replies: &Replies, cache: &mut ParseCache) -> NodeSnapshot {
    parse_replies_with_previous(replies, cache, None)
}

/// Like [`parse_replies`], with the snapshot of the node in the previous poll. If a command that is kept in parsed form
/// was not sent this time, its result is taken from that snapshot.
pub fn parse_replies_with_previous(
    replies: &Replies,
    cache: &mut ParseCache,
    previous: Option<&NodeSnapshot>,
) -> NodeSnapshot {
    let target = &replies.target;
    let mut parser = Parser { replies, malformed: Vec::new() };
    let info = parser.parse(CommandId::Info, |reply| {
        info::parse_info(reply, |text| cache.info_layouts.parse_info(target, text))
    });
    let replication = info.clone().and_then(|info| Ok(info::parse_replication(&info)?));
    let command_stats = parse_command_stats(&mut parser, &info, previous);
    let setting_index = parser.parse(CommandId::ConfigGet, |reply| {
        config_get::parse_settings(reply, &mut cache.settings, |text| {
            cache.setting_layouts.parse_info(target, text)
        })
    });

    let table = parse_node_table(&mut parser, cache, &replication, replies.queried_at);
    let counts = replies.slot_key_counts.iter();
    let mut snapshot = NodeSnapshot {
        target: replies.target.clone(),
        queried_at: replies.queried_at,
        response_time: replies.response_time,
        duration: replies.duration,
        query_result: Ok(()),
        error_cause: None,
        databases: info.as_deref().map(info::parse_databases).unwrap_or_default(),
        error_counts: info.as_deref().map(ErrorCounts::from_info).unwrap_or_default(),
        replication,
        cluster_info: parser.parse(CommandId::ClusterInfo, |reply| {
            cluster_info::parse_cluster_info(reply, |text| {
                cache.cluster_info_layouts.parse_info(target, text)
            })
        }),
        cluster_nodes: table.nodes,
        doubtful_links: table.doubtful_links,
        shard_id: parser.parse(CommandId::ShardId, scalars::parse_text),
        bus_links: parser.parse(CommandId::ClusterLinks, cluster_links::parse_bus_links),
        setting_index: setting_index.as_ref().ok().cloned(),
        settings: setting_index.map(|index| Arc::clone(&index.settings)),
        migration_log: parse_migration_log(&mut parser),
        last_save: parser.parse(CommandId::LastSave, scalars::parse_unix_seconds),
        clock_reading: parser.parse(CommandId::Time, |reply| {
            scalars::parse_time(reply, exchange_times(replies, CommandId::Time))
        }),
        slowlog_length: parser.parse(CommandId::SlowlogLen, scalars::parse_count),
        latency_events: parser.parse(CommandId::LatencyLatest, latency_latest::parse_latency_events),
        command_stats_at: command_stats.is_ok().then_some(replies.queried_at),
        command_counts: command_stats.as_deref().ok().map(|stats| {
            let previous = previous.and_then(|previous| previous.command_counts.as_deref());
            Arc::new(CommandCounts::from_info(stats, previous, |text| cache.find_command_name(text)))
        }),
        command_stats,
        latency_stats: parser.parse(CommandId::LatencyStats, |reply| info::parse_info(reply, Info::parse)),
        slot_key_counts: counts.filter_map(|(slot, reply)| Some((*slot, reply.unsigned()?))).collect(),
        full_key_count: replies.full_key_count.clone(),
        slot_stats: parser.parse(CommandId::SlotStats, parse_slot_stats),
        hot_keys: parser.parse(CommandId::HotKeys, hot_keys::parse_hot_keys),
        user_names: parser
            .parse(CommandId::AclUsers, |reply| acl_users::parse_user_names(reply, &mut cache.user_names)),
        certificate_expiry: replies.certificate_expiry,
        exporter_commands: replies.exporter_commands,
        exporter_connections: 0,
        exporter_failed_logins: 0,
        exporter_denials: 0,
        own_reads: None,
        earlier_errors: None,
        connection_probe: ConnectionProbe::NotRecorded,
        pings: Pings::default(),
        is_excerpt: false,
        is_table_outdated: false,
        shared_pongs: None,
        executed_commands: parser.list_executed_commands(),
        denied_commands: replies.command_replies.iter().filter_map(find_denial).collect(),
        info,
    };

    if let Some(previous) = previous {
        add_previous_results(&mut snapshot, previous);
    }
    if let Some(ClassifiedError { error, cause }) = find_query_error(replies, &snapshot, previous) {
        snapshot.query_result = Err(error);
        snapshot.error_cause = Some(cause);
    }
    snapshot
}

/// Completes the snapshot `first` with the replies to CLUSTER NODES and CLUSTER LINKS. In a large cluster, these commands are sent
/// separately, later in the same poll.
pub fn add_growing_replies(first: &NodeSnapshot, replies: &Replies, cache: &mut ParseCache) -> NodeSnapshot {
    let mut parser = Parser { replies, malformed: Vec::new() };
    let table = parse_node_table(&mut parser, cache, &first.replication, first.queried_at);
    let mut snapshot = NodeSnapshot {
        cluster_nodes: table.nodes,
        doubtful_links: table.doubtful_links,
        bus_links: parser.parse(CommandId::ClusterLinks, cluster_links::parse_bus_links),
        ..first.clone()
    };

    let is_table_reused = reuse_node_table(&mut snapshot, first);
    if !is_table_reused {
        parser.replace_execution(&mut snapshot, CommandId::ClusterNodes);
    }

    let are_links_reused = reuse_result(&mut snapshot.bus_links, &first.bus_links);
    if !are_links_reused {
        parser.replace_execution(&mut snapshot, CommandId::ClusterLinks);
    }

    let error = find_query_error(replies, &snapshot, Some(first));
    snapshot.error_cause = error.as_ref().map(|it| it.cause);
    snapshot.query_result = error.map_or(Ok(()), |it| Err(it.error));
    snapshot
}

/// The parts of a snapshot that come from `CLUSTER NODES`.
struct ParsedTable {
    nodes: CommandResult<ClusterNodes>,
    doubtful_links: Option<Arc<[DoubtfulLink]>>,
}

/// Parses `CLUSTER NODES`. `replication` has the time of the server, from the INFO that was sent at `info_sent`.
fn parse_node_table(
    parser: &mut Parser<'_>,
    cache: &mut ParseCache,
    replication: &CommandResult<Replication>,
    info_sent: MonotonicTime,
) -> ParsedTable {
    let text = parser.replies.reply_to(CommandId::ClusterNodes).and_then(|found| found.reply.bytes());
    let rows = cluster_nodes::count_rows(text.unwrap_or_default());
    if rows > MAX_TABLE_ROWS {
        parser.malformed.push(CommandId::ClusterNodes);
        let error = CommandError::Failed(QueryError::TooManyNodes { rows });
        return ParsedTable { nodes: Err(error), doubtful_links: None };
    }

    let (sent, received) = exchange_times(parser.replies, CommandId::ClusterNodes);
    let server_time = replication.as_ref().ok().and_then(|replication| replication.server_time);
    let spread = received.duration_since(info_sent).as_secs_f64();
    let written = server_time.map(|earliest| cluster_nodes::ReplyTime { earliest, spread });

    let parsed = parser.parse(CommandId::ClusterNodes, |reply| {
        cluster_nodes::parse_with_links(reply, sent, written, &mut cache.node_tables)
    });
    match parsed {
        Ok((nodes, links)) => {
            ParsedTable { nodes: Ok(nodes), doubtful_links: (!links.is_empty()).then(|| links.into()) }
        }
        Err(error) => ParsedTable { nodes: Err(error), doubtful_links: None },
    }
}

/// Parses INFO commandstats, which is fast if it lists the same commands as in the `previous` snapshot. If the reply to plain INFO
/// contains that section, as recorded replies may, that reply is used instead.
fn parse_command_stats(
    parser: &mut Parser<'_>,
    info: &CommandResult<Arc<Info>>,
    previous: Option<&NodeSnapshot>,
) -> CommandResult<Arc<Info>> {
    let layout = previous.and_then(|previous| previous.command_stats.as_deref().ok()).map(Info::layout);
    let parse = |text: &str| {
        layout.and_then(|layout| Info::parse_with_layout(layout, text)).unwrap_or_else(|| Info::parse(text))
    };
    let own = parser.parse(CommandId::CommandStats, |reply| info::parse_info(reply, parse));
    match info {
        Ok(info) if info.with_prefix("cmdstat_").next().is_some() => Ok(Arc::clone(info)),
        _ => own,
    }
}

/// Takes the results of commands that were not sent in this poll from the `previous` snapshot.
fn add_previous_results(snapshot: &mut NodeSnapshot, previous: &NodeSnapshot) {
    for command in &COMMANDS {
        let Some(reuse_parsed) = command.reuse_parsed else { continue };
        let is_reused = reuse_parsed(snapshot, previous);
        if is_reused {
            let executed = previous.executed_commands.iter().filter(|it| it.command == command.name);
            let denied = previous.denied_commands.iter().filter(|it| it.command == command.name);
            snapshot.executed_commands.extend(executed.cloned());
            snapshot.denied_commands.extend(denied.cloned());
        }
    }
}

/// Finds the replies of one node, and remembers those that could not be parsed.
struct Parser<'a> {
    replies: &'a Replies,
    malformed: Vec<CommandId>,
}

impl Parser<'_> {
    /// Parses the reply to a command, or returns why there is none to parse.
    fn parse<T>(
        &mut self,
        command: CommandId,
        parse: impl FnOnce(&Reply) -> Result<T, ParseError>,
    ) -> CommandResult<T> {
        let Some(found) = self.replies.reply_to(command) else {
            return Err(self.replies.error.clone().map_or(CommandError::NotQueried, CommandError::Failed));
        };
        match &*found.reply {
            // A server without the command sends this error in every poll, so it is recognised first, without allocating an error text.
            _ if is_unsupported(found) => Err(CommandError::Unsupported),
            Reply::Error { code, text } => {
                Err(CommandError::Failed(QueryError::from_error_reply(code, text)))
            }
            reply => Ok(parse(reply).inspect_err(|_| self.malformed.push(command))?),
        }
    }

    /// All commands that have a reply, and whether it could be used.
    fn list_executed_commands(&self) -> Vec<CommandExecution> {
        let replies = &self.replies.command_replies;
        // The list has room for the commands that are later taken from the previous poll.
        let reusable = COMMANDS.iter().filter(|command| command.is_kept_parsed()).count();
        let mut executions = Vec::with_capacity(replies.len() + reusable);
        executions.extend(replies.iter().map(|reply| self.describe_execution(reply)));
        executions
    }

    fn describe_execution(&self, reply: &CommandReply) -> CommandExecution {
        let failed = matches!(*reply.reply, Reply::Error { .. }) || self.malformed.contains(&reply.command);
        CommandExecution {
            command: reply.command.definition().name,
            succeeded: (!is_unsupported(reply)).then_some(!failed),
        }
    }

    /// Replaces the entries of one command in the executed and the denied commands of `snapshot` by those for these replies.
    fn replace_execution(&self, snapshot: &mut NodeSnapshot, command: CommandId) {
        let name = command.definition().name;
        snapshot.executed_commands.retain(|it| it.command != name);
        snapshot.denied_commands.retain(|it| it.command != name);

        for reply in self.replies.command_replies.iter().filter(|reply| reply.command == command) {
            snapshot.executed_commands.push(self.describe_execution(reply));
            snapshot.denied_commands.extend(find_denial(reply));
        }
    }
}

/// Whether the reply shows that the server does not have this optional command. Any error reply to ACL USERS counts, too, because the
/// recommended ACL user lacks that permission, and that must not look like a fault.
fn is_unsupported(reply: &CommandReply) -> bool {
    let Reply::Error { code, text } = &*reply.reply else { return false };
    reply.command == CommandId::AclUsers
        || (reply.command.definition().need == Need::Optional && QueryError::is_unsupported_reply(code, text))
}

/// When the pipeline with a command was sent, and when its last reply came.
fn exchange_times(replies: &Replies, command: CommandId) -> (MonotonicTime, MonotonicTime) {
    let reply = replies.reply_to(command);
    reply.map(|reply| (reply.sent_at, reply.sent_at.plus(reply.duration))).unwrap_or_default()
}

/// Parses the log of atomic migrations. Valkey and Redis have different commands for it, so the reply that succeeded is used.
fn parse_migration_log(parser: &mut Parser<'_>) -> CommandResult<Vec<MigrationLogEntry>> {
    let from_valkey = parser.parse(CommandId::SlotMigrations, |reply| parse_log(reply, &VALKEY));
    let from_redis = parser.parse(CommandId::MigrationStatus, |reply| parse_log(reply, &REDIS));
    match (from_valkey, from_redis) {
        (Ok(log), _) | (_, Ok(log)) => Ok(log),
        (Err(CommandError::Unsupported), other) | (other, _) => other,
    }
}

/// Why the query failed; `None` if every required command succeeded.
fn find_query_error(
    replies: &Replies,
    snapshot: &NodeSnapshot,
    previous: Option<&NodeSnapshot>,
) -> Option<ClassifiedError> {
    if let Some(error) = &replies.error {
        return Some(error.clone().with_cause(released_texts::find_cause(error, replies.error_cause)));
    }

    let required = [
        (CommandId::Info, snapshot.info.as_ref().err()),
        (CommandId::ClusterInfo, snapshot.cluster_info.as_ref().err()),
        (CommandId::ClusterNodes, snapshot.cluster_nodes.as_ref().err()),
    ];
    let (command, error) = required.into_iter().find_map(|(command, error)| Some((command, error?)))?;
    let CommandError::Failed(error) = error else {
        let command = command.definition().args.join(" ");
        return Some(QueryError::Protocol(format!("{command}: {error}")).into());
    };

    let error = match replies.reply_to(command).map(|found| &*found.reply) {
        Some(Reply::Error { code, text }) => ClassifiedError::from_error_reply(code, text),
        // The command was not sent this time, and its error is that of the previous poll.
        _ => match previous.filter(|previous| previous.query_result.as_ref() == Err(error)) {
            Some(NodeSnapshot { error_cause: Some(cause), .. }) => error.clone().with_cause(*cause),
            _ => error.clone().into(),
        },
    };
    Some(server_kind::explain_error(error, snapshot))
}

fn find_denial(reply: &CommandReply) -> Option<DeniedCommand> {
    match &*reply.reply {
        Reply::Error { code, text } if code == "NOPERM" && !is_unsupported(reply) => {
            Some(DeniedCommand { command: reply.command.definition().name, text: format!("{code} {text}") })
        }
        _ => None,
    }
}
